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
