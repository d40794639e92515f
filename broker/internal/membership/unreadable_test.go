package membership

import (
	"errors"
	"syscall"
	"testing"

	"blumfeld/broker/config"
	"blumfeld/logstore/vfs"
)

// A transient I/O error must not make a cluster member look like a new standalone node.
func TestUnreadableDirectoryIsNotEmpty(t *testing.T) {
	values, _, err := config.Parse(config.Properties{"log.dirs": t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	c := Config{Values: values, FS: vfs.Inject(vfs.NoSync{}, func(vfs.Op) error { return syscall.EIO })}

	if _, err := c.Identify(); !errors.Is(err, syscall.EIO) {
		t.Errorf("Identify returned %v, want the read error", err)
	}
	if _, err := c.LoadPause(); !errors.Is(err, syscall.EIO) {
		t.Errorf("LoadPause returned %v, want the read error", err)
	}
	if _, err := c.WasInCluster(); !errors.Is(err, syscall.EIO) {
		t.Errorf("WasInCluster returned %v, want the read error", err)
	}
	if _, err := c.HasServed(); !errors.Is(err, syscall.EIO) {
		t.Errorf("HasServed returned %v, want the read error", err)
	}
}
