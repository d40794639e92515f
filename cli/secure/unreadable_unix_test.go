//go:build unix

package secure

import (
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"blumfeld/broker/config"
	"blumfeld/logstore/vfs"
)

// makeUnreadable replaces a path with a symbolic link loop, which even root cannot read.
func makeUnreadable(t *testing.T, path string) {
	t.Helper()
	if err := os.RemoveAll(path); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink(path, path); err != nil {
		t.Fatal(err)
	}
}

func TestUnreadableSecureDirectoryRequiresFlag(t *testing.T) {
	p := config.Properties{"log.dirs": t.TempDir()}
	makeUnreadable(t, open(t, p).path(ownFolder))
	if CheckOpen(p) == nil {
		t.Error("the data opens without --secure")
	}
}

// The error may clear before the broker opens the directory.
func TestUnreadableMetadataDirectoryFailsCheck(t *testing.T) {
	failed := filepath.Join(t.TempDir(), "failed")
	makeUnreadable(t, failed)
	if err := CheckOpen(config.Properties{"log.dirs": failed}); !errors.Is(err, syscall.ELOOP) {
		t.Errorf("CheckOpen returned %v, want the read error", err)
	}
}

func TestFailedLogDirectoryDoesNotRequireFlag(t *testing.T) {
	failed := filepath.Join(t.TempDir(), "failed")
	makeUnreadable(t, failed)
	if err := CheckOpen(config.Properties{"log.dirs": t.TempDir() + "," + failed}); err != nil {
		t.Error(err)
	}
}

// If the marker were ignored, the previous admin password would remain valid.
func TestUnreadablePasswordResetMarker(t *testing.T) {
	p := config.Properties{"log.dirs": t.TempDir()}
	makeUnreadable(t, open(t, p).path(newAdminFile))
	s, err := Open(Complete(p), vfs.NoSync{}, slog.New(slog.DiscardHandler))
	if err == nil {
		s.Close()
	}
	if !errors.Is(err, syscall.ELOOP) {
		t.Errorf("Open returned %v, want the read error", err)
	}
}
