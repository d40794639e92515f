//go:build long

package logstore

import (
	"fmt"
	"math/rand/v2"
	"syscall"
	"testing"

	"blumfeld/logstore/vfs"
)

// Each operation of a start, a wake and a stop fails once, and the power fails before each of them. The log keeps its old records and their
// epochs. If the stop was clean, it also has the new record.
func TestEveryFaultOfSleepingLog(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 1))
	for _, n := range []int{0, 3, 40} {
		stopped := stoppedLog(t, n)
		check := func(what string, mem *vfs.Mem, atLeast int) {
			d := sure(openSummarizing(t, mem))
			defer d.Close()
			l, err := d.OpenWhole("t", 0, testTopicID, sleepConfig())
			if err != nil {
				t.Fatalf("%d records, %s: %v", n, what, err)
			}
			got := values(t, l, 0)
			if len(got) < atLeast || len(got) > n+1 {
				t.Errorf("%d records, %s: the log has %v", n, what, got)
			}
			for i := range got {
				if epoch, _ := l.EpochAt(int64(i)); i < n && int(epoch) != i/2 || i == n && epoch != 100 {
					t.Errorf("%d records, %s: offset %d has the epoch %d", n, what, i, epoch)
				}
			}
		}
		for _, fault := range []error{syscall.EIO, syscall.ENOSPC} {
			for at, fired := int64(0), true; fired; at++ {
				mem, what := stopped.Clone(), "no fault"
				fired = false
				d, err := openSummarizing(t, vfs.Inject(mem, func(op vfs.Op) error {
					if op.N != at {
						return nil
					}
					fired, what = true, fmt.Sprintf("%s of %s", op.Kind, op.Path)
					check("crash before "+what, mem.CrashClone(rng), n)
					return fault
				}))
				if err != nil {
					continue
				}
				acknowledged := n
				if l, err := d.OpenWhole("t", 0, testTopicID, sleepConfig()); err == nil && errOf(l.AppendAsLeader(records(1, startMs, "v"), 100)) == nil {
					acknowledged++
				}
				durable := n
				if d.Close() == nil && d.Offline() == nil {
					durable = acknowledged
				}
				check(fmt.Sprint("kill after ", what, ": ", fault), mem.Clone(), acknowledged)
				check(fmt.Sprint("crash after ", what, ": ", fault), mem.CrashClone(rng), durable)
			}
		}
	}
}

// checkSummary compares a sleeping log with the same files after a full load, before and after retention.
func (h *history) checkSummary(mem *vfs.Mem) {
	if !h.log.Asleep() {
		return
	}
	h.ran.asleep++
	h.note("the log sleeps")
	now := h.clk.ms + h.clk.ms%7*1000
	describe := func(mem *vfs.Mem) string {
		d, err := h.openDir(mem)
		h.fatalIf(err)
		defer d.Close()
		d.RecordSizes()
		l, err := d.OpenWhole("t", 0, testTopicID, h.cfg)
		h.fatalIf(err)
		// A marker that the high watermark has once passed limits the last stable offset no more. Only a replay brings that limit back.
		hw := l.Offsets().HighWatermark
		l.SetHighWatermark(h.passed)
		l.SetHighWatermark(hw)
		state := fmt.Sprint(l.Offsets(), l.Size(), l.unverifiedEpochsFrom.Load())
		if d.cleanShutdown { // recovery forgets epochs that have only a gap, so after a crash only the epochs of batches must agree
			state += fmt.Sprint(l.epochs.Entries())
		}
		due := sure(l.peekCleanPlan()).Due
		deleted, err := l.Retain(now)
		h.fatalIf(l.ensureLoaded())
		for _, s := range l.segments.all() {
			h.fatalIf(s.eachHeader(0, func(h header) error {
				if b := h.batch; b.LastOffset() >= l.offsets.start.Load() {
					state += fmt.Sprintln(l.EpochAt(b.LastOffset()))
				}
				return nil
			}))
		}
		return fmt.Sprint(state, due, deleted, err, l.Producers(), l.Offsets())
	}
	without := mem.Clone()
	h.fatalIf(touchFolder(without))
	if got, want := describe(mem.Clone()), describe(without); got != want {
		h.t.Errorf("with its summary the log is\n\t%s\nand without it\n\t%s", got, want)
	}
}
