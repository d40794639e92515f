package main

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
)

func TestToolchainWithoutLicenseFile(t *testing.T) {
	goroot, module := t.TempDir(), t.TempDir()
	if err := os.WriteFile(filepath.Join(module, "LICENSE"), []byte("Go's license"), 0o600); err != nil {
		t.Fatal(err)
	}
	found := notices{}
	for _, listed := range []string{
		fmt.Sprintf(`{"Dir": %[1]q, "Root": %[1]q, "Standard": true}`, goroot),
		fmt.Sprintf(`{"Dir": %[1]q, "Module": {"Dir": %[1]q, "Path": "golang.org/x/sys"}}`, module),
	} {
		var p goPackage
		if err := json.Unmarshal([]byte(listed), &p); err != nil {
			t.Fatal(err)
		}
		if err := found.add(p); err != nil {
			t.Fatal(err)
		}
	}
	if got := found["Go's standard library"]; !slices.Equal(got, []string{"Go's license"}) {
		t.Errorf("the standard library has the licenses %q", got)
	}
}
