package replica

import (
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"blumfeld/integration/wait"
	"blumfeld/logstore/vfs"
)

// Only a recorded deletion removes logs and strays, at a start and later, and with a few syncs for all partitions.
func TestRecordedDeletion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const partitions = 50
		var syncs atomic.Int32
		fs := vfs.Inject(vfs.NewMem(time.Now), func(op vfs.Op) error {
			if op.Kind == vfs.OpSyncDir {
				syncs.Add(1)
			}
			return nil
		})
		s := newSet(t, fs)
		for id := byte(1); id <= 4; id++ { // each start makes strays of the previous topic
			s.Apply(imageWithID(t, 1, id, partitions))
			s.Stop()
			succeed(t, s.Dirs()[0].Close())
			s = newSet(t, fs)
		}
		expect := func(strays ...byte) {
			t.Helper()
			wait.Until(t, "the removal of the folders", func() bool {
				entries, err := fs.ReadDir("/data")
				succeed(t, err)
				return len(slices.DeleteFunc(entries, func(e vfs.Entry) bool { return !strings.HasPrefix(e.Name, "t-") })) <= 1+partitions*len(strays)
			})
			if got, n := slices.Compact(strayIDs(t, s)), syncs.Swap(0); !slices.Equal(got, strays) || n >= partitions/2 {
				t.Fatalf("the strays have the ids %v, after %d syncs; want %v", got, n, strays)
			}
		}
		syncs.Store(0)
		s.Apply(imageWithID(t, 2, 3, 1, 1, 3, 4)) // the id 3 has returned
		expect(2, 3)
		s.Apply(imageWithID(t, 3, 3, 1, 1, 2, 4))
		expect(3)
	})
}
