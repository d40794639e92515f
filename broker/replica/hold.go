package replica

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"syscall"

	"blumfeld/controller/metadata"
	"blumfeld/internal/lineage"
	"blumfeld/logstore"
)

// Key identifies a partition by topic ID, so a topic recreated under the same name has different keys.
type Key struct {
	Topic     TopicID
	Partition int32
}

// Hold keeps a replica that has lost records offline and its files untouched, so that an operator can still restore
// them. The hold is lifted once the partition has a leader: either another replica to replicate from, or this one,
// elected by an operator. A partition's only replica is held until an operator accepts the loss. See also
// SetOptions.HoldRemnants.
type Hold struct {
	Reason   string
	Accepted bool          // an operator has accepted the loss
	Dir      *logstore.Dir // the directory containing the partial log, or nil if nothing is left
	Discard  bool          // a follower must set the partial log aside instead of appending to it
	Remnant  bool          // the partial log is missing more than its tail; see [Remnant]
}

var errOnHold = errors.New("the replica has lost records")

// Expect supplies the logs found in each directory and the replicas to hold. Call it before the first Apply; otherwise,
// the Set scans the directories itself.
func (s *Set) Expect(found map[*logstore.Dir][]logstore.FoundLog, holds map[Key]Hold) {
	s.applyMu.Lock()
	defer s.applyMu.Unlock()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.found = found
	s.holds = holds
}

// isOnHold reports whether a hold is in effect for a replica.
func (s *Set) isOnHold(t *metadata.Topic, partition int32) bool {
	s.mu.RLock()
	hold, ok := s.holds[Key{t.ID, partition}]
	s.mu.RUnlock()
	state := t.Partitions[partition]
	switch {
	case !ok || mirrorResetPending(state.Copy, s.opts.NodeID):
		return false
	case len(state.Replicas) == 1:
		return !hold.Accepted
	case hold.Remnant && s.opts.HoldRemnants:
		return state.Leader != s.opts.NodeID
	}
	return state.Leader == metadata.NoLeader
}

// openUnlessOnHold opens or creates a replica's log. An incomplete log is accepted only when its hold is being lifted.
func (s *Set) openUnlessOnHold(task openTask) (*logstore.Log, error) {
	key := Key{task.topic.ID, task.partition}
	state := task.topic.Partitions[task.partition]
	s.mu.RLock()
	hold, wasHeld := s.holds[key]
	s.mu.RUnlock()
	if s.isOnHold(task.topic, task.partition) {
		return nil, fmt.Errorf("%w: %s", errOnHold, hold.Reason)
	}

	partial := hold.Dir != nil
	discard := hold.Discard || (partial && state.Recovering)
	isFollower := len(state.Replicas) > 1 && state.Leader != s.opts.NodeID
	if discard && isFollower {
		if err := task.dir.MarkStray(task.topic.Name, task.partition); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
	}

	open := task.dir.OpenWhole // fails if flushed records are missing
	if partial {
		open = task.dir.Open
	}
	log, err := open(task.topic.Name, task.partition, task.topic.ID, task.settings.Log)
	if err != nil {
		return nil, err
	}
	if partial {
		// This is now the replica's current log, even if a directory move had replaced it.
		if err := log.SetReplaced(false); err != nil {
			return nil, err
		}
	}

	if wasHeld {
		s.mu.Lock()
		delete(s.holds, key)
		s.mu.Unlock()
	}
	return log, nil
}

// Lineage returns the leadership history of a replica's log; see package lineage. It is empty if the log is not open.
func (s *Set) Lineage(t *metadata.Topic, partition int32) lineage.Lineage {
	p, err := s.GetByID(t.ID, t.Name, partition)
	if err != nil {
		return ""
	}
	return p.Log().Lineage().Lineage
}

// mayOpenLater reports whether a log that failed with err may be intact, and only lack disk space or another resource.
// The contents of an offline directory are unknown, so it could hold any log that is unavailable.
func (s *Set) mayOpenLater(err error) bool {
	if logstore.IsTransient(err) {
		return true
	}
	return slices.ContainsFunc(s.opts.Dirs, isOfflineForResources)
}

// isOfflineForResources includes an fsync that failed on a full disk. It cannot be retried, but a restart recovers the
// logs.
func isOfflineForResources(d *logstore.Dir) bool {
	cause := d.Offline()
	return logstore.IsTransient(cause) || errors.Is(cause, syscall.ENOSPC) || errors.Is(cause, syscall.EDQUOT)
}

// BlocksElection reports whether an election must wait for this replica, because its log may have committed records and
// is only temporarily unavailable. An election without that log could truncate the last copy of those records.
func (s *Set) BlocksElection(t *metadata.Topic, partition int32) bool {
	if !s.hasAppliedEpoch(t, partition) {
		return false
	}
	_, err := s.GetByID(t.ID, t.Name, partition)
	return err != nil && s.mustAwaitLog(t.Partitions[partition], err)
}

func (s *Set) mustAwaitLog(state metadata.PartitionState, openErr error) bool {
	return slices.Contains(state.Crashed, s.opts.NodeID) && s.mayOpenLater(openErr)
}

func (s *Set) hasAppliedEpoch(t *metadata.Topic, partition int32) bool {
	applied, ok := s.Image().TopicByID(t.ID)
	if !ok || int(partition) >= len(applied.Partitions) {
		return false
	}
	return applied.Partitions[partition].LeaderEpoch == t.Partitions[partition].LeaderEpoch
}

// LogEnd returns a replica's latest leader epoch and log end offset, each -1 if unavailable. ok is false if the result
// must not be reported: the Set has not applied the partition's leader epoch yet, or [Set.BlocksElection] is true.
// If end is -1, the log may open later without any metadata change, so the caller must retry.
func (s *Set) LogEnd(t *metadata.Topic, partition int32) (epoch int32, end int64, ok bool) {
	if !s.hasAppliedEpoch(t, partition) {
		return 0, 0, false
	}
	p, err := s.GetByID(t.ID, t.Name, partition)
	if err != nil {
		return -1, -1, !s.mustAwaitLog(t.Partitions[partition], err)
	}
	if p.generation != t.Partitions[partition].History { // the log is from another mirror generation
		return 0, 0, false
	}
	epoch, hasEpoch := p.Log().LatestEpoch()
	if !hasEpoch {
		epoch = -1
	}
	return epoch, p.Log().Offsets().LogEnd, true
}
