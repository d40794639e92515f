package network

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"blumfeld/internal/lib/oserr"
	"blumfeld/internal/lib/system"
)

func TestServeLocal(t *testing.T) {
	t.Chdir(t.TempDir())
	long := strings.Repeat("d", 110)
	if err := os.Mkdir(long, 0o700); err != nil {
		t.Fatal(err)
	}
	t.Run("short path", func(t *testing.T) { testServeLocal(t, "a.sock") })
	for name, tmp := range map[string]string{"long path": ".", "long path and TMPDIR": long} {
		t.Run(name, func(t *testing.T) {
			t.Setenv("TMPDIR", tmp)
			testServeLocal(t, filepath.Join(long, "a.sock"))
			if left, _ := filepath.Glob(filepath.Join(tmp, "blumfeld*")); len(left) > 0 {
				t.Errorf("temporary files are left: %q", left)
			}
		})
	}
}

func testServeLocal(t *testing.T, path string) {
	if err := os.WriteFile(path, []byte("1 of a killed process"), 0o644); err != nil {
		t.Fatal(err)
	}
	if _, err := (OS{}).Dial(t.Context(), "unix", path); !oserr.Is(err, syscall.ECONNREFUSED) && !oserr.Is(err, syscall.ENOTSOCK) {
		t.Errorf("without a listener: %v", err)
	}
	stop, err := ServeLocal(OS{}, path, slog.Default(), func(_ context.Context, nc net.Conn) { io.WriteString(nc, "hello") })
	if err != nil {
		t.Fatal(err)
	}
	if public, err := system.IsPublic(path); public || err != nil {
		t.Errorf("others can connect: %v", err)
	}
	nc, err := OS{}.Dial(t.Context(), "unix", path)
	if err != nil {
		t.Fatal(err)
	}
	defer nc.Close()
	if text, err := io.ReadAll(nc); string(text) != "hello" || err != nil {
		t.Errorf("got %q, error %v", text, err)
	}
	stop()
	if _, err := (OS{}).Dial(t.Context(), "unix", path); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("after the end: %v", err)
	}
}
