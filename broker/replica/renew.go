package replica

import (
	"errors"
	"slices"

	"blumfeld/controller/metadata"
	"blumfeld/logstore"
)

var (
	errRenewing         = errors.New("the log is being replaced")
	errPartitionChanged = errors.New("partition state has changed and the log may still be needed")
)

// Renew replaces a follower's log with an empty one. The old log becomes a stray: it stays on disk but is not served.
//
// The leave callback must remove the replica from the ISR, start a new leader epoch, and wait until the Set has applied
// both changes. Fetching is suspended in the new epoch, so no leader relies on the old log's records. If leave fails,
// the replica continues with the old log.
func (s *Set) Renew(p *Partition, leave func() error) error {
	log := p.Log()
	p.followMu.Lock()
	nextEpoch := p.State().LeaderEpoch + 1
	p.suspendedFrom.Store(nextEpoch)
	p.followMu.Unlock()
	defer p.suspendedFrom.Store(0)
	if err := leave(); err != nil {
		return err
	}

	s.applyMu.Lock()
	defer s.applyMu.Unlock()
	state := p.State()
	leftISR := state.LeaderEpoch >= nextEpoch && slices.Contains(state.BeganEmpty, p.nodeID)
	if !leftISR || state.Leader == metadata.NoLeader {
		return errPartitionChanged
	}
	defer s.resumeMoves()
	if !s.takeOffline(p, log) {
		return errPartitionChanged
	}
	err := log.Dir().CloseAsStray(log)
	if err != nil && errors.Is(log.Load(), logstore.ErrClosed) {
		// The log was closed but not renamed, for example on a full disk. A Hold with Discard set makes Reopen retry
		// the rename.
		s.mu.Lock()
		if s.holds == nil {
			s.holds = make(map[Key]Hold)
		}
		s.holds[Key{log.TopicID(), p.id}] = Hold{Reason: errRenewing.Error(), Dir: log.Dir(), Discard: true}
		s.mu.Unlock()
	}
	s.reopenLocked(func(err error) bool { return err == errRenewing })
	return err
}

// takeOffline interrupts any directory move of p, and then unregisters and stops p. It returns false if p is not
// registered, no longer uses the given log, or has a move that cannot stop yet. The caller must hold applyMu.
func (s *Set) takeOffline(p *Partition, log *logstore.Log) bool {
	s.moveMu.Lock()
	defer s.moveMu.Unlock()
	tp := topicPartition{p.topic, p.id}
	if !s.isHosted(tp, p) {
		return false
	}
	s.mu.RLock()
	h := s.topics[p.topic]
	m := s.moves[tp]
	s.mu.RUnlock()
	if m != nil {
		if !m.tryStop() {
			return false
		}
		s.interruptedMoves[tp] = m.to()
	}
	if p.Log() != log {
		return false
	}
	s.mu.Lock()
	h.partitions[p.id] = nil
	h.failed[p.id] = errRenewing
	s.mu.Unlock()
	p.stop()
	return true
}

// fetchSuspended reports whether the follower must not fetch in the given leader epoch, because it would acknowledge
// records that it cannot serve or is about to discard.
func (p *Partition) fetchSuspended(epoch int32) bool {
	from := p.suspendedFrom.Load()
	_, unloadable := errors.AsType[*logstore.Shortfall](p.Log().Damage()) // flushed records are missing
	renewing := from > 0 && epoch >= from
	return unloadable || renewing
}
