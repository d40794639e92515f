package logstore

import (
	"errors"
	"math/rand/v2"
	"testing"

	"blumfeld/internal/lineage"
	"blumfeld/logstore/vfs"
)

// A log that ends before its saved start loses its producers, so it must not pass for a prefix of its leader's.
func TestLogThatIsEmptiedAtItsLoadLosesItsTerm(t *testing.T) {
	mem, rng := vfs.NewMem((&clock{}).now), rand.New(rand.NewPCG(1, 2))
	open := func(disk *vfs.Mem) *Log { return openTestLog(t, openTestDir(t, disk, &clock{}), smallConfig()) }
	l, terms := open(mem), lineage.Lineage("").With(lineage.Term{ID: 7})
	flushed := l.Flush()
	_, written := l.WriteWithLineage(records(2, 1, "v"), terms)
	l.SetHighWatermark(2)
	_, deleted := l.DeleteRecordsBefore(2)
	if err := errors.Join(flushed, written, deleted, l.dir.save(l)); err != nil {
		t.Fatal(err)
	}
	emptied := 0
	for range 20 {
		disk := mem.CrashClone(rng)
		if l := open(disk); l.Size() == 0 {
			emptied++
			if first, second := l.Lineage(), open(disk.Clone()).Lineage(); first.EndOf(7) != 1 || second != first {
				t.Fatalf("the log is %v, and after a kill %v; want that term 7 ends before the log", first, second)
			}
		}
	}
	if emptied == 0 {
		t.Error("no power failure has taken the batch")
	}
}
