package replica

import (
	"errors"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"blumfeld/controller/metadata"
	"blumfeld/logstore/vfs"
)

// An idle replica has missed a deletion, and is elected while it cannot open its files.
func TestFailedElectionServesNoDeletedRecords(t *testing.T) {
	elected := state(self, 2, self)
	elected.Deleted = &metadata.Deletion{Below: 2, LeaderEpoch: 1}
	for name, retry := range map[string]func(*Set){
		"housekeeper": (*Set).Reopen,
		"next image":  func(s *Set) { s.Apply(image(t, 3, metadata.Broker{ID: self}, elected)) },
	} {
		t.Run(name, func(t *testing.T) {
			s, p, exhausted := idleReplica(t)
			exhausted.Store(true)
			s.Apply(image(t, 2, metadata.Broker{ID: self}, elected))
			s.Reopen()
			if err := p.CheckLeader(-1); !errors.Is(err, kerr.NotLeaderForPartition) {
				t.Fatalf("got %v with the log %+v, want NOT_LEADER_OR_FOLLOWER", err, p.Log().Offsets())
			}

			exhausted.Store(false)
			retry(s)
			succeed(t, p.CheckLeader(2))
			if at := p.Log().Offsets(); at.LogStart != 2 || at.HighWatermark != 3 {
				t.Errorf("the log has %+v, want the offsets 2 to 3", at)
			}
			mustAppend(t, p)
		})
	}
}

// After all replicas have crashed, the winner of the election must take over the deletions of the others.
func TestElectionRetriesRaisedStart(t *testing.T) {
	s, p, exhausted := idleReplica(t)
	leaderless := state(self, 1, self)
	leaderless.Leader = metadata.NoLeader
	s.Apply(image(t, 2, metadata.Broker{ID: self}, leaderless))
	topic, _ := s.Image().Topic("t")
	exhausted.Store(true)
	s.RaiseStart(topic, 0, 2)
	exhausted.Store(false)
	s.Apply(image(t, 3, metadata.Broker{ID: self}, state(self, 2, self)))
	succeed(t, p.CheckLeader(2))
	if start := p.Log().Offsets().LogStart; start != 2 {
		t.Errorf("the log starts at offset %d, want 2", start)
	}
}

// idleReplica returns an idle replica with three records, and a switch that exhausts the file descriptors.
func idleReplica(t *testing.T) (*Set, *Partition, *atomic.Bool) {
	var exhausted atomic.Bool
	s := newSet(t, vfs.Inject(vfs.NewMem(time.Now), func(op vfs.Op) error {
		if exhausted.Load() && (op.Kind == vfs.OpOpen || op.Kind == vfs.OpCreate) {
			return syscall.EMFILE
		}
		return nil
	}))
	s.Apply(image(t, 1, metadata.Broker{ID: self}, state(self, 0, self)))
	for range 3 {
		appendToFirst(t, s)
	}
	for range 2 { // the first call only marks the log as idle
		s.Dirs()[0].SleepIdle()
	}
	p, err := s.Get("t", 0)
	succeed(t, err)
	return s, p, &exhausted
}
