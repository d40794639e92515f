package logstore

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"blumfeld/logstore/vfs"
)

// spareBlocks copies a log with one record, and gives its segment 4 MiB of blocks. It loads the copy, and returns the name of the segment.
func spareBlocks(t *testing.T, stopped bool) string {
	t.Helper()
	open := func(dir string) (*Dir, *Log) {
		d, err := OpenDir(vfs.OS{}, dir, DirOptions{NodeID: 1, Manual: true})
		must(t, err)
		t.Cleanup(func() { _ = d.Close() })
		return d, openTestLog(t, d, DefaultConfig())
	}
	original, copied := filepath.Join(t.TempDir(), "data"), filepath.Join(t.TempDir(), "data")
	d, l := open(original)
	sure(l.AppendAsLeader(records(1, startMs, "v"), 0))
	if stopped {
		must(t, d.Close())
		for _, suffix := range []string{indexSuffix, timeIndexSuffix} { // a stop of many logs writes none
			must(t, os.Remove(fileName(l.path, 0, suffix)))
		}
	}
	must(t, os.CopyFS(copied, os.DirFS(original)))
	name := fileName(filepath.Join(copied, "t-0"), 0, logSuffix)
	f := sure(vfs.OS{}.Open(name))
	must(t, f.Preallocate(0, 4<<20))
	must(t, f.Close())
	if _, l = open(copied); l.Offsets().LogEnd != 1 {
		t.Errorf("the log ends at %d, want 1", l.Offsets().LogEnd)
	}
	return name
}

// The blocks are from a time when `preallocate` was on.
func TestRecoveryFreesPreallocatedBlocks(t *testing.T) {
	var st syscall.Stat_t
	must(t, syscall.Stat(spareBlocks(t, false), &st))
	if bytes := st.Blocks * 512; bytes >= 1<<20 {
		t.Errorf("a segment of %d bytes still has %d bytes of blocks", st.Size, bytes)
	}
}

// Some file systems have very large blocks.
func TestSpareBlocksAfterAStopAreNoDamage(t *testing.T) {
	if rebuilt := sure(filepath.Glob(filepath.Join(filepath.Dir(spareBlocks(t, true)), "*index"))); len(rebuilt) > 0 {
		t.Errorf("the load has written %v", rebuilt)
	}
}
