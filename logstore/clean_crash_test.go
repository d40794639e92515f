//go:build long

package logstore

import (
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"syscall"
	"testing"

	"blumfeld/logstore/vfs"
)

// TestCleanSurvives interrupts a cleaning at each of its file operations. The process is killed, or a power failure
// loses any part of the unsynced data, or the operation fails. Afterwards the log must have all records that compaction
// must keep. A second cleaning must give the same result as a cleaning without an interruption. If the log was not
// flushed before the cleaning, a power failure may remove the end of the log. In this case the remaining records must
// be the same as before the cleaning.
func TestCleanSurvives(t *testing.T) {
	for _, flushed := range []bool{true, false} {
		t.Run(fmt.Sprintf("flushed=%v", flushed), func(t *testing.T) { cleanSurvives(t, flushed) })
	}
}

func cleanSurvives(t *testing.T, flushed bool) {
	clk := &clock{startMs}
	var all, want []keyedRecord
	var total int64
	{
		var n int64
		armed := false
		d, l := dirtyLog(t, vfs.Inject(vfs.NewMem(nil), func(vfs.Op) error {
			if armed {
				n++
			}
			return nil
		}), clk, flushed)
		all = readRecords(t, l)
		armed = true
		if done, err := NewCleaner(l.logger()).Clean(t.Context(), l, unlimitedCleaner); err != nil || done.SegmentsAfter < 3 {
			t.Fatalf("the first cleaning returned %+v, error %v, want at least 3 new segments", done, err)
		}
		armed, total = false, n
		want = readRecords(t, l)
		checkCompacted(t, "cleaning without a fault", want, all)
		if len(want) > len(all)/2 {
			t.Fatalf("%d of %d records are left after the cleaning, want at most half", len(want), len(all))
		}
		d.Close()
	}
	t.Logf("the cleaning made %d file operations", total)
	first := firstSeed()
	// restart checks the files that an interrupted cleaning has left.
	restart := func(what string, files *vfs.Mem, endMayBeLost bool) {
		d := openTestDirManual(t, files, clk)
		defer func() {
			if err := d.Close(); err != nil {
				t.Errorf("%s: close: %v", what, err)
			}
		}()
		l := openTestLog(t, d, compactConfig())
		l.SetHighWatermark(math.MaxInt64)
		got := readRecords(t, l)
		if n := len(got); endMayBeLost && l.Offsets().LogEnd < int64(len(all)) {
			if !slices.Equal(got, all[:n]) {
				t.Errorf("%s: the crash removed the end of the log, but the remaining %d records have changed too", what, n)
			}
			return
		}
		checkCompacted(t, what, got, all)
		if _, err := NewCleaner(l.logger()).Clean(t.Context(), l, unlimitedCleaner); err != nil && !errors.Is(err, errAlreadyCleaned) {
			t.Errorf("%s: the second cleaning failed: %v", what, err)
		}
		if got := readRecords(t, l); !slices.Equal(got, want) {
			t.Errorf("%s: the log has %d records after the second cleaning, want %d", what, len(got), len(want))
		}
	}
	for n := range sample(total) {
		for mode, fault := range map[string]error{"stop": syscall.EIO, "EIO": syscall.EIO, "ENOSPC": syscall.ENOSPC} {
			mem := vfs.NewMem(nil)
			armed := false
			var at int64
			var failed vfs.Op
			d, l := dirtyLog(t, vfs.Inject(mem, func(op vfs.Op) error {
				if !armed {
					return nil
				}
				at++
				if at-1 == n {
					failed = op
				}
				if at-1 == n || at-1 > n && mode == "stop" { // the machine has stopped, so all later operations fail
					return fault
				}
				return nil
			}), clk, flushed)
			armed = true
			_, err := NewCleaner(l.logger()).Clean(t.Context(), l, unlimitedCleaner)
			what := fmt.Sprintf("seed %d, operation %d, %s of %s, %s", first, n, failed.Kind, failed.Path, mode)
			armed = false
			if mode == "ENOSPC" && !syncs(failed) {
				if d.Offline() != nil {
					t.Errorf("%s: the directory is offline: %v", what, d.Offline())
				}
				checkCompacted(t, what, readRecords(t, l), all)
			} else if err == nil && failed.Mutates() && failed.Kind != vfs.OpRemove {
				t.Errorf("%s: Clean did not return the error", what)
			}
			restart(what+", kill", mem.Clone(), false)
			if mode == "stop" {
				restart(what+", crash", mem.CrashClone(rand.New(rand.NewPCG(first, uint64(n)))), !flushed)
			}
			d.Close()
			if t.Failed() {
				return
			}
		}
	}
}
