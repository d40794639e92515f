package logstore

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"blumfeld/logstore/vfs"
)

// TestRecoveryFreesPreallocatedBlocks has a tiny segment that got its blocks while `preallocate` was still on.
func TestRecoveryFreesPreallocatedBlocks(t *testing.T) {
	running, killed := filepath.Join(t.TempDir(), "data"), filepath.Join(t.TempDir(), "data")
	open := func(dir string) *Log {
		d, err := OpenDir(vfs.OS{}, dir, DirOptions{NodeID: 1, Manual: true})
		must(t, err)
		t.Cleanup(func() { must(t, d.Close()) })
		return openTestLog(t, d, DefaultConfig())
	}
	_, err := open(running).AppendAsLeader(records(1, startMs, "v"), 0)
	must(t, err)
	must(t, os.CopyFS(killed, os.DirFS(running)))
	name := fileName(filepath.Join(killed, "t-0"), 0, logSuffix)
	f, err := vfs.OS{}.Open(name)
	must(t, err)
	must(t, f.Preallocate(0, 4<<20))
	must(t, f.Close())

	if end := open(killed).Offsets().LogEnd; end != 1 {
		t.Errorf("the log ends at %d, want 1", end)
	}
	var st syscall.Stat_t
	must(t, syscall.Stat(name, &st))
	if bytes := st.Blocks * 512; bytes >= 1<<20 {
		t.Errorf("a segment of %d bytes still has %d bytes of blocks", st.Size, bytes)
	}
}
