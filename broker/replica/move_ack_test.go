package replica

import (
	"math/rand/v2"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"blumfeld/logstore/vfs"
	"blumfeld/protocol/batch"
)

// A batch is appended before a move, and its writer waits for the flush only after the switch. The new log flushed the
// batch as a future log, but a power loss can still undo the rename, and the old log never flushed it.
func TestAcknowledgmentDuringSwitchOfMove(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, image := oneTopic(t)
		disk := vfs.NewMem(time.Now)
		var renamed atomic.Bool
		fs := vfs.Inject(disk, func(op vfs.Op) error {
			if op.Kind == vfs.OpRename && op.Path == "/b/t-0" {
				renamed.Store(true)
			}
			if op.Kind == vfs.OpSyncDir && op.Path == "/b" && renamed.Load() {
				return syscall.EMFILE
			}
			return nil
		})
		m := newMoveFixture(t, fs, image, 1)
		defer m.close()
		defer renamed.Store(false)
		if err := m.append(0); err != nil {
			t.Fatal(err)
		}
		p := m.partition()
		b := batch.NewBuilder().Add(batch.Record{Timestamp: 1, Value: []byte("1")}).Build()
		a, err := p.Append(b, 1, Verification{})
		if err != nil {
			t.Fatal(err)
		}
		if err := m.set.Move("t", 0, m.dirs[1]); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		if !renamed.Load() {
			t.Fatal("the move has not switched the logs")
		}

		acknowledged := int64(1)
		if p.waitFlushed(a) == nil {
			acknowledged++
		}
		for seed := range uint64(30) {
			restarted := newMoveFixture(t, disk.CrashClone(rand.New(rand.NewPCG(seed, 0))), image, 1)
			restarted.checkRecords(0, acknowledged)
			restarted.close()
		}
	})
}

// A kill after the switch leaves two equally long logs, but the tail of the new one is only in the page cache.
func TestPowerLossAfterKillDuringMove(t *testing.T) {
	const records = 100
	_, image := oneTopic(t)
	disk := vfs.NewMem(time.Now)
	var killed atomic.Pointer[vfs.Mem]
	var movingBack atomic.Bool
	m := newMoveFixture(t, vfs.Inject(disk, func(vfs.Op) error {
		if _, err := disk.Stat("/a/t-0"); err == nil && movingBack.Swap(false) {
			killed.Store(disk.CloneUnsynced())
		}
		return nil
	}), image, 1)
	for n := range int64(records) {
		if err := m.append(n); err != nil {
			t.Fatal(err)
		}
	}
	for _, to := range []int{1, 0} { // of two equal logs, startup prefers the one in the first directory
		movingBack.Store(to == 0)
		if err := m.set.Move("t", 0, m.dirs[to]); err != nil {
			t.Fatal(err)
		}
		m.waitForMoves()
	}
	m.close()

	var retired atomic.Pointer[vfs.Mem]
	newMoveFixture(t, vfs.Inject(killed.Load(), func(vfs.Op) error {
		if _, err := killed.Load().Stat("/b/t-0"); err != nil && retired.Load() == nil {
			retired.CompareAndSwap(nil, killed.Load().CloneUnsynced())
		}
		return nil
	}), image, 1).close()
	for seed := range uint64(30) {
		recovered := newMoveFixture(t, retired.Load().CrashClone(rand.New(rand.NewPCG(seed, 0))), image, 1)
		recovered.checkRecords(0, records)
		recovered.close()
	}
}
