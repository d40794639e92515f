package markdown

import (
	"os"
	"path/filepath"
	"testing"
)

func TestWriteSection(t *testing.T) {
	const mainSection Section = "make bench"
	file := filepath.Join(t.TempDir(), "page.md")
	write := func(text string) {
		t.Helper()
		if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	write("before\n" + mainSection.begin() + "old\n" + mainSection.end() + "after\n")
	for _, section := range []string{"first\n", "second\n"} {
		if err := mainSection.Write(file, section); err != nil {
			t.Fatal(err)
		}
		text, err := os.ReadFile(file)
		if want := "before\n" + mainSection.begin() + "\n" + section + "\n" + mainSection.end() + "after\n"; err != nil || string(text) != want {
			t.Errorf("the file has the text %q, want %q; error: %v", text, want, err)
		}
		if got, err := mainSection.Read(file); err != nil || got+"\n" != section {
			t.Errorf("read returned %q, want %q; error: %v", got, section, err)
		}
	}
	for _, text := range []string{"", mainSection.begin(), mainSection.end(), mainSection.end() + mainSection.begin()} {
		write(text)
		if err := mainSection.Write(file, "new\n"); err == nil {
			t.Errorf("write accepted the text %q, which lacks a marker", text)
		}
	}
}
