package replica

import (
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"blumfeld/controller/metadata"
	"blumfeld/logstore/vfs"
)

// inHistory returns metadata in which the first replica leads. The epoch stays, as it can when a topic is deleted and mirrored again.
func inHistory(t *testing.T, revision, history int64, uncleared bool, replicas ...int32) *metadata.Image {
	s := state(replicas[0], 1, replicas...)
	if s.History = history; uncleared {
		s.Copy = &metadata.Copy{Uncleared: replicas}
	}
	return image(t, revision, metadata.Broker{ID: self}, s)
}

func withFirstHistory(t *testing.T, fs vfs.FS) *moveFixture {
	m := newMoveFixture(t, fs, inHistory(t, 1, 1, false, self), 1)
	for range 3 {
		mustAppend(t, m.partition())
	}
	return m
}

// wantStrays demands one stray with the three records for each of these histories.
func (m *moveFixture) wantStrays(want ...int64) {
	m.t.Helper()
	var got []int64
	for _, d := range m.dirs {
		strays, err := d.Strays()
		for _, s := range strays {
			if got = append(got, s.History); err != nil || s.Bytes != 3*int64(len(oneRecord())) {
				m.t.Errorf("%+v, %v", s, err)
			}
		}
	}
	if !slices.Equal(got, want) {
		m.t.Fatalf("the strays have the histories %v, want %v\n%s", got, want, &m.log)
	}
}

func (m *moveFixture) wantCleared() {
	m.t.Helper()
	if _, err := m.set.Clear(TopicID{1}, 0); err != nil || m.partition().Log().Offsets().LogEnd != 0 {
		m.t.Fatalf("the log is not empty: %v\n%s", err, &m.log)
	}
	m.wantStrays(1)
}

func TestNewHistoryAfterEachPowerFailure(t *testing.T) {
	mem, random := vfs.NewMem(time.Now), rand.New(rand.NewPCG(1, 1))
	var crashes []*vfs.Mem
	var watching atomic.Bool
	m := withFirstHistory(t, vfs.Inject(mem, func(op vfs.Op) error {
		if watching.Load() && op.Mutates() {
			crashes = append(crashes, mem.Clone(), mem.CrashClone(random), mem.CrashClone(random))
		}
		return nil
	}))
	defer m.close()
	if err := m.partition().Log().Persist(); err != nil {
		t.Fatal(err)
	}
	watching.Store(true)
	m.set.Apply(inHistory(t, 2, 2, true, self))
	m.wantCleared()
	watching.Store(false)
	unconfirmed := len(crashes)
	for range 10 {
		crashes = append(crashes, mem.CrashClone(random))
	}
	for i, disk := range crashes {
		after := newMoveFixture(t, disk, inHistory(t, 3, 2, i < unconfirmed, self), 1)
		after.wantCleared()
		after.close()
	}
	m.set.Apply(inHistory(t, 3, 3, true, self))
	m.wantCleared() // an empty log makes no stray
}

func TestNewHistoryOnFullDisk(t *testing.T) {
	for room := int64(0); ; room++ {
		var left atomic.Int64
		left.Store(1 << 30)
		m := withFirstHistory(t, vfs.Inject(vfs.NewMem(time.Now), func(op vfs.Op) error {
			if op.Mutates() && op.Kind != vfs.OpSync && op.Kind != vfs.OpSyncDir && left.Add(-1) < 0 {
				return syscall.ENOSPC
			}
			return nil
		}))
		left.Store(room)
		m.set.Apply(inHistory(t, 2, 2, true, self))
		enough := left.Swap(1<<30) >= 0
		m.set.Reopen()
		m.wantCleared()
		if m.close(); enough {
			return
		}
	}
}

func TestMirrorResetIsRetriedAfterStalledMove(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var renamed, recovered atomic.Bool
		m := withFirstHistory(t, vfs.Inject(vfs.NewMem(time.Now), func(op vfs.Op) error {
			if op.Kind == vfs.OpRename && op.Path == "/b/t-0" {
				renamed.Store(true)
			}
			if op.Kind == vfs.OpSyncDir && op.Path == "/b" && renamed.Load() && !recovered.Load() {
				return syscall.EMFILE
			}
			return nil
		}))
		defer m.close()
		m.startMove(1)
		m.set.Apply(inHistory(t, 2, 2, true, self))

		recovered.Store(true)
		m.waitForMoves()
		m.set.Reopen()
		if _, err := m.set.Clear(TopicID{1}, 0); err != nil || m.partition().Log().Offsets().LogEnd != 0 {
			t.Errorf("the log was not reset: %v", err)
		}
	})
}

func TestNewHistoryDuringMove(t *testing.T) {
	for _, stopped := range []bool{false, true} {
		mem := vfs.NewMem(time.Now)
		m := withFirstHistory(t, mem)
		if stopped {
			future, err := m.partition().openFuture(m.dirs[1], m.partition().Log().Config())
			if err != nil || future.AppendAsFollower(oneRecord()) != nil {
				t.Fatal(err)
			}
			m.close()
			m = newMoveFixture(t, mem, inHistory(t, 2, 2, false, self), 1)
		} else {
			if err := m.set.Move("t", 0, m.dirs[1]); err != nil {
				t.Fatal(err)
			}
			m.set.Apply(inHistory(t, 2, 2, false, self))
		}
		m.waitForMoves()
		m.wantCleared()
		if history, err := m.dirs[1].History("t", 0); history != 2 {
			t.Errorf("the moved log has the history %d, %v", history, err)
		}
		m.close()
	}
}

func TestFormerHistoryOfMovedReplicaIsKept(t *testing.T) {
	m := withFirstHistory(t, vfs.NewMem(time.Now))
	defer m.close()
	m.set.Apply(inHistory(t, 2, 2, true, 2))
	m.wantStrays(1)
}

func TestReassignedLogOfUnknownGenerationIsKept(t *testing.T) {
	var failNextRead atomic.Bool
	m := withFirstHistory(t, vfs.Inject(vfs.NewMem(time.Now), func(op vfs.Op) error {
		if op.Kind == vfs.OpOpen && op.Path == "/a/t-0/partition.metadata" && failNextRead.Swap(false) {
			return syscall.ENOMEM
		}
		return nil
	}))
	defer m.close()
	failNextRead.Store(true)
	m.set.Apply(inHistory(t, 2, 2, true, 2))
	m.wantStrays(1)
}

func TestReassignedLogInOfflineDirectoryIsKept(t *testing.T) {
	disk := vfs.NewMem(time.Now)
	m := withFirstHistory(t, disk)
	m.dirs[0].Fail(syscall.EIO)
	reassigned := inHistory(t, 2, 2, true, 2)
	m.set.Apply(reassigned)
	m.set.Stop()
	for _, d := range m.dirs {
		_ = d.Close() // an offline directory can return its cause
	}

	m = newMoveFixture(t, disk, reassigned, 1)
	defer m.close()
	m.wantStrays(1)
}

func TestTopicIDReturnsWithFewerPartitions(t *testing.T) {
	m := withFirstHistory(t, vfs.NewMem(time.Now))
	defer m.close()
	m.set.Apply(image(t, 2, metadata.Broker{ID: self}, m.partition().State(), state(self, 1, self)))
	m.set.Apply(inHistory(t, 3, 2, true, self))
	m.wantCleared()
}

func TestOldMetadataClearsNothing(t *testing.T) {
	mem := vfs.NewMem(time.Now)
	m := newMoveFixture(t, mem, inHistory(t, 1, 2, false, self), 1)
	mustAppend(t, m.partition())
	m.close()
	for _, history := range []int64{1, 2} {
		m = newMoveFixture(t, mem, inHistory(t, 1, history, true, self), 1)
		if _, err := m.set.Clear(TopicID{1}, 0); (err == nil) != (history == 2) || err == nil && m.partition().Log().Offsets().LogEnd != 1 {
			t.Errorf("history %d: the log is lost or in use: %v", history, err)
		}
		m.wantStrays()
		m.close()
	}
}
