package logstore

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"blumfeld/logstore/vfs"

	"github.com/twmb/franz-go/pkg/kerr"
)

// TestCleanIO checks the order of a cleaning's writes and syncs. When a step relies on earlier data, this data must
// already be on disk.
func TestCleanIO(t *testing.T) {
	mem, clk := vfs.NewMem(nil), &clock{startMs}
	var ops []string
	watching := false
	d := openTestDirManual(t, vfs.Inject(mem, func(op vfs.Op) error {
		if watching && op.Mutates() {
			ops = append(ops, fmt.Sprintf("%s %s", op.Kind, strings.TrimPrefix(op.Path, "/data/")))
		}
		return nil
	}), clk)
	defer d.Close()
	l := openTestLog(t, d, compactConfig())
	for range 2 {
		fillKeys(t, l, 3, 1)
		if _, err := l.Roll(clk.ms); err != nil {
			t.Fatal(err)
		}
	}
	d.UseFormat5()
	must(t, d.Checkpoint())
	watching = true
	if _, err := NewCleaner(l.logger()).Clean(t.Context(), l, unlimitedCleaner); err != nil {
		t.Fatal(err)
	}
	watching = false
	want := `sync t-0/00000000000000000000.log
sync t-0/00000000000000000000.index
sync t-0/00000000000000000000.timeindex
sync t-0/00000000000000000004.log
sync t-0/00000000000000000004.index
sync t-0/00000000000000000004.timeindex
sync t-0/00000000000000000008.log
create t-0/leader-epoch-checkpoint.tmp
truncate t-0/leader-epoch-checkpoint.tmp
write t-0/leader-epoch-checkpoint.tmp
sync t-0/leader-epoch-checkpoint.tmp
rename t-0/leader-epoch-checkpoint
sync t-0/00000000000000000004.snapshot
sync t-0/00000000000000000008.snapshot
sync t-0/partition.metadata
syncdir t-0
syncdir /data
write log-manifest
sync log-manifest
write log-manifest
remove t-0/00000000000000000000.log.cleaned
remove t-0/00000000000000000000.index.cleaned
remove t-0/00000000000000000000.timeindex.cleaned
remove t-0/00000000000000000000.txnindex.cleaned
create t-0/00000000000000000000.log.cleaned
write t-0/00000000000000000000.log.cleaned
create t-0/00000000000000000000.index.cleaned
create t-0/00000000000000000000.timeindex.cleaned
write t-0/00000000000000000000.timeindex.cleaned
sync t-0/00000000000000000000.log.cleaned
sync t-0/00000000000000000000.timeindex.cleaned
syncdir t-0
rename t-0/00000000000000000000.log.swap
rename t-0/00000000000000000000.index.swap
rename t-0/00000000000000000000.timeindex.swap
syncdir t-0
rename t-0/00000000000000000000.log.deleted
rename t-0/00000000000000000000.index.deleted
rename t-0/00000000000000000000.timeindex.deleted
rename t-0/00000000000000000004.log.deleted
rename t-0/00000000000000000004.index.deleted
rename t-0/00000000000000000004.timeindex.deleted
remove t-0/00000000000000000004.01020300000000000000000000000000-0.owner
remove t-0/00000000000000000004.snapshot
syncdir t-0
rename t-0/00000000000000000000.log
rename t-0/00000000000000000000.index
rename t-0/00000000000000000000.timeindex
syncdir t-0
write log-manifest
sync log-manifest
write log-manifest`
	got := strings.Join(ops, "\n")
	if got != want {
		t.Errorf("the cleaning made these file operations:\n%s\nwant:\n%s", got, want)
	}
}

// dirtyLog returns a log in which several groups of segments can be cleaned.
func dirtyLog(t testing.TB, fsys vfs.FS, clk *clock, flushed bool) (*Dir, *Log) {
	d := openTestDirManual(t, fsys, clk)
	l := openTestLog(t, d, compactConfig())
	fillKeys(t, l, 40, 9)
	if flushed {
		if err := l.Flush(); err != nil {
			t.Fatal(err)
		}
	}
	return d, l
}

// TestCleanCorrupt flips a bit in one of two logs. The cleaner must not clean this damaged log, and the error must
// give the position of the damage. The cleaner must clean the undamaged log.
func TestCleanCorrupt(t *testing.T) {
	mem, clk := vfs.NewMem(nil), &clock{startMs}
	d, l := dirtyLog(t, mem, clk, true)
	defer d.Close()
	other, err := d.Open("t", 1, testTopicID, compactConfig())
	if err != nil {
		t.Fatal(err)
	}
	fillKeys(t, other, 20, 20)
	f, err := mem.Open(l.segments.all()[1].path())
	if err != nil {
		t.Fatal(err)
	}
	var bit [1]byte
	if _, err := f.ReadAt(bit[:], 70); err != nil {
		t.Fatal(err)
	}
	bit[0] ^= 0x40
	f.WriteAt(bit[:], 70)
	before := segmentBytes(l)
	c := NewCleaner(d.logger)
	if _, err := c.Clean(t.Context(), l, unlimitedCleaner); !errors.Is(err, kerr.CorruptMessage) || !strings.Contains(err.Error(), "byte") {
		t.Errorf("cleaning a damaged log returned %v, want CorruptMessage with a position", err)
	}
	for range 3 {
		c.CleanDirtiest(t.Context(), []*Log{l, other}, unlimitedCleaner)
	}
	if !l.compaction.uncleanable.Load() || other.compaction.uncleanable.Load() || other.compaction.cleanedTo.Load() < 0 || d.Offline() != nil {
		t.Errorf("damaged log: uncleanable %v, want true; other log: uncleanable %v, want false, cleaned up to offset %d; error of the directory: %v, want none", l.compaction.uncleanable.Load(), other.compaction.uncleanable.Load(), other.compaction.cleanedTo.Load(), d.Offline())
	}
	if segmentBytes(l) != before {
		t.Error("a damaged log was changed")
	}
	entries, _ := mem.ReadDir("/data/t-0")
	for _, e := range entries {
		if strings.HasSuffix(e.Name, cleanedSuffix) || strings.HasSuffix(e.Name, swapSuffix) {
			t.Errorf("a file was not removed: %s", e.Name)
		}
	}
}

// segmentBytes returns the bytes of all segments of the log.
func segmentBytes(l *Log) string {
	var all []byte
	for _, s := range l.segments.all() {
		h, size, _, err := s.acquire()
		if err != nil {
			return err.Error()
		}
		all, _ = Slice{file: h, n: int(size)}.AppendTo(all)
		h.release()
	}
	return string(all)
}
