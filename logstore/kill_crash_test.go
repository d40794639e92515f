package logstore

import (
	"math/rand/v2"
	"slices"
	"testing"

	"blumfeld/logstore/vfs"
)

// A killed process leaves the topic id and the directory entries of a new log in the page cache. A flush by a later
// process must sync them too.
func TestFlushAfterKillSurvivesPowerLoss(t *testing.T) {
	for _, test := range []struct {
		name          string
		before, stops int // the records before the kill, and the clean stops after it
	}{{"empty", 0, 0}, {"records", 1, 0}, {"empty and stopped", 0, 1}, {"records and stopped", 1, 1}} {
		t.Run(test.name, func(t *testing.T) {
			open := func(mem *vfs.Mem, appends int) (*Dir, *Log) {
				d := openTestDirManual(t, mem, &clock{startMs})
				l, err := d.OpenWhole("t", 0, testTopicID, smallConfig())
				must(t, err)
				for range appends {
					sure(l.AppendAsLeader(records(1, startMs, "value"), 0))
				}
				return d, l
			}
			mem := vfs.NewMem(nil)
			killed, _ := open(mem, test.before)
			mem = mem.CloneUnsynced()
			must(t, killed.Close())
			for range test.stops {
				stopped, _ := open(mem, 0)
				must(t, stopped.Close())
			}
			d, l := open(mem, 1)
			defer d.Close()
			must(t, l.Flush())
			want := l.Offsets().LogEnd
			for seed := range uint64(30) {
				crashed, l := open(mem.CrashClone(rand.New(rand.NewPCG(seed, 0))), 0)
				if got := l.Offsets().LogEnd; got != want {
					t.Errorf("seed %d: the log ends at %d, want %d", seed, got, want)
				}
				must(t, crashed.Close())
			}
		})
	}
}

// After a truncation and a roll, the old segment looks intact to the next process, although its new size is unsynced.
func TestFlushAfterKillSyncsTruncation(t *testing.T) {
	mem := vfs.NewMem(nil)
	killed := openTestDirManual(t, mem, &clock{startMs})
	l := openTestLog(t, killed, smallConfig())
	sure(l.AppendAsLeader(records(1, startMs, "kept"), 0))
	sure(l.AppendAsLeader(records(1, startMs, "truncated"), 0))
	must(t, l.Flush())
	must(t, killed.Checkpoint())
	must(t, l.TruncateTo(1))
	sure(l.Roll(startMs))
	mem = mem.CloneUnsynced()
	must(t, killed.Close())

	d := openTestDirManual(t, mem, &clock{startMs})
	defer d.Close()
	l = openTestLog(t, d, smallConfig())
	sure(l.AppendAsLeader(records(1, startMs, "new"), 1))
	must(t, l.Flush())
	want := values(t, l, 0)
	for seed := range uint64(30) {
		crashed := openTestDirManual(t, mem.CrashClone(rand.New(rand.NewPCG(seed, 0))), &clock{startMs})
		got := values(t, openTestLog(t, crashed, smallConfig()), 0)
		if !slices.Equal(got, want) {
			t.Errorf("seed %d: the log has %v, want %v", seed, got, want)
		}
		must(t, crashed.Close())
	}
}
