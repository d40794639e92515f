package replica

import (
	"errors"
	"math/rand/v2"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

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

// movedRecords is the number of durable records before unflushedMove.
const movedRecords = 100

// unflushedMove moves a log from /b to /a, and stops after the switch because /a is too full for a flush. Both logs
// then have all records, but the tail of the new one is only in the page cache. Startup prefers the one in /a.
func unflushedMove(t *testing.T, faults ...func(vfs.Op) error) (*moveFixture, *vfs.Mem) {
	_, image := oneTopic(t)
	disk := vfs.NewMem(time.Now)
	fs := vfs.FS(disk)
	for _, fault := range faults {
		fs = vfs.Inject(fs, fault)
	}
	var full atomic.Bool
	m := newMoveFixture(t, vfs.Inject(fs, func(op vfs.Op) error {
		if full.Load() && op.Kind == vfs.OpCreate && strings.HasPrefix(op.Path, "/a/t-0/") {
			return syscall.ENOSPC
		}
		// Prevent the background flush after the last roll from completing.
		_, notMarked := disk.Stat("/b/t-0/replaced-by-move")
		if full.Load() && notMarked == nil && op.Kind == vfs.OpSyncDir && strings.HasSuffix(op.Path, "-future") {
			return syscall.EMFILE
		}
		return nil
	}), image, 1)
	t.Cleanup(func() {
		full.Store(false)
		m.close()
	})
	for n := range int64(movedRecords) {
		if err := m.append(n); err != nil {
			t.Fatal(err)
		}
	}
	m.startMove(1)
	full.Store(true)
	m.startMove(0)
	if m.partition().Log().Dir() != m.dirs[0] || len(m.dirs[1].Logs()) != 1 {
		t.Fatal("the move has not stopped between the switch and the deletion of the old log")
	}
	return m, disk
}

func (m *moveFixture) startMove(to int) {
	if err := m.set.Move("t", 0, m.dirs[to]); err != nil {
		m.t.Fatal(err)
	}
	synctest.Wait()
}

func (m *moveFixture) checkAfterPowerLoss(disk *vfs.Mem) {
	for seed := range uint64(20) {
		recovered := newMoveFixture(m.t, disk.CrashClone(rand.New(rand.NewPCG(seed, 0))), m.image, 1)
		recovered.waitForMoves()
		recovered.checkRecords(0, movedRecords)
		recovered.close()
	}
}

func TestPowerLossAfterKillDuringMove(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, disk := unflushedMove(t)
		killed := disk.CloneUnsynced()
		var retired atomic.Pointer[vfs.Mem]
		newMoveFixture(t, vfs.Inject(killed, func(vfs.Op) error {
			if _, err := killed.Stat("/b/t-0"); err != nil && retired.Load() == nil {
				retired.CompareAndSwap(nil, killed.CloneUnsynced())
			}
			return nil
		}), m.image, 1).close()
		m.checkAfterPowerLoss(retired.Load())
	})
}

func TestPowerLossAfterUnflushedMoveIsReversed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, disk := unflushedMove(t)
		m.rate.Store(0)
		m.startMove(1)
		m.checkAfterPowerLoss(disk)
	})
}

func TestReversedMoveKeepsOldLogUntilRecordsAreSynced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var noDescriptors atomic.Bool
		m, disk := unflushedMove(t, func(op vfs.Op) error {
			opens := op.Kind == vfs.OpOpen || op.Kind == vfs.OpSyncDir
			if noDescriptors.Load() && opens && strings.HasPrefix(op.Path, "/a") {
				return syscall.EMFILE
			}
			return nil
		})
		m.rate.Store(0)
		noDescriptors.Store(true)
		if err := m.set.Move("t", 0, m.dirs[1]); !errors.Is(err, kerr.KafkaStorageError) {
			t.Errorf("Move returned %v, want a storage error", err)
		}
		m.checkAfterPowerLoss(disk)

		noDescriptors.Store(false)
		m.waitForMoves()
		m.startMove(1)
		m.checkAfterPowerLoss(disk)
	})
}

func TestMovedLogIsOfflineUntilSynced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, disk := unflushedMove(t)
		var recovered atomic.Bool
		restarted := newMoveFixture(t, vfs.Inject(disk.CloneUnsynced(), func(op vfs.Op) error {
			if !recovered.Load() && op.Kind == vfs.OpSyncDir && op.Path == "/a/t-0" {
				return syscall.EMFILE
			}
			return nil
		}), m.image, 1)
		defer restarted.close()
		if _, err := restarted.set.Get("t", 0); err == nil {
			t.Error("the partition is online while it has two logs")
		}
		recovered.Store(true)
		restarted.set.Reopen()
		restarted.checkRecords(0, movedRecords)
		if logs := restarted.dirs[1].Logs(); len(logs) > 0 {
			t.Errorf("the old log remains: %v", logs)
		}
	})
}
