package replica

import (
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"blumfeld/controller/metadata"
	"blumfeld/internal/lineage"
	"blumfeld/internal/replication"
	"blumfeld/logstore"
)

// This file connects a Partition to package replication, which implements the follower's logic. It supplies the log,
// the role and the locking. Logs are compared by term, an uninterrupted period of writes by one leader; see package
// lineage.

// Position is a follower's fetch position in the leader's log.
type Position struct {
	Offset      int64      // next offset to fetch
	LastEpoch   int32      // leader epoch of the record before Offset, -1 if there is none, or replication.ByTerm
	LeaderEpoch int32      // current leader epoch, as known to the follower
	LogStart    int64      // the follower's log start offset, or replication.Comparing
	Term        lineage.ID // term of the record before Offset, if LastEpoch is replication.ByTerm
}

// ErrComparing means that a response was used only to compare the follower's existing records with the leader's.
var ErrComparing = replication.ErrComparing

// NextPosition returns the position for the next fetch. ok is false if the replica is not following a leader, or if its
// log is offline or must be flushed first.
func (p *Partition) NextPosition() (next Position, ok bool) {
	return p.nextPosition(p.Log().Dir().UsesLineages())
}

func (p *Partition) nextPosition(lineages bool) (next Position, ok bool) {
	p.followMu.Lock()
	defer p.followMu.Unlock()
	f := p.follower()
	canFetch := p.checkFollows(f.LeaderEpoch) == nil && p.Log().Dir().Offline() == nil
	if !canFetch || p.fetchSuspended(f.LeaderEpoch) {
		return Position{}, false
	}
	if p.mustFlushBeforeFetch() {
		p.Log().FlushSoon(0, p.commitFlushed) // the fetcher's other partitions must not wait for the disk
		return Position{}, false
	}
	f.Lineages = lineages
	return Position(f.Next()), true
}

// Take applies the leader's response to a fetch at pos. If the leader epoch has changed since, it fails without
// modifying the log, because the response may contain records that the current leader does not have.
//
// The response must belong to the most recent result of NextPosition, which fetch sessions guarantee. Take cannot
// verify this, because in a compacted log the first record may be beyond the fetch offset.
//
// If flush.messages requires a flush, Take waits for it, so that the next fetch acknowledges only durable batches.
func (p *Partition) Take(pos Position, resp replication.Answer) error {
	appended, err := p.AppendResponse(pos, resp)
	if err != nil {
		return err
	}
	return p.waitFlushed(appended)
}

// AppendResponse is like Take, but does not wait for the flush. The caller passes the results for all partitions of a
// response to [WaitAll], so that they share one sync. Until then, NextPosition withholds the partition.
func (p *Partition) AppendResponse(pos Position, resp replication.Answer) (Appended, error) {
	return p.followUnflushed(pos.LeaderEpoch, func(f replication.Follower) (bool, error) {
		p.renewCatchUp(resp.HighWatermark)
		return f.ApplyResponse(replication.Position(pos), resp)
	})
}

// followerStep modifies a follower's log and reports whether flush.messages requires a flush.
type followerStep func(replication.Follower) (flushDue bool, err error)

// follow calls followUnflushed, and flushes the log if required.
func (p *Partition) follow(leaderEpoch int32, step followerStep) error {
	appended, err := p.followUnflushed(leaderEpoch, step)
	if err != nil {
		return err
	}
	return p.waitFlushed(appended)
}

// followUnflushed runs step under followMu, and wakes the consumers reading from this follower.
func (p *Partition) followUnflushed(leaderEpoch int32, step followerStep) (Appended, error) {
	p.followMu.Lock()
	before := p.Log().Offsets()
	flushDue, err := p.runFollowerStep(leaderEpoch, step)
	after := p.Log().Offsets()
	p.followMu.Unlock()

	// Even a failed step may have changed the offsets.
	limitMoved := after.HighWatermark != before.HighWatermark || after.LastStable != before.LastStable
	recordsRemoved := after.LogStart != before.LogStart || after.LogEnd < before.LogEnd
	if limitMoved || recordsRemoved {
		p.waiters.notify(wakeAllBytes)
	}
	info := logstore.AppendInfo{LastOffset: after.LogEnd - 1, FlushDue: flushDue}
	return Appended{AppendInfo: info, LeaderEpoch: leaderEpoch}, err
}

// runFollowerStep runs step if the replica is a follower in leaderEpoch. The caller must hold followMu but not mu,
// because both step and ForgetDeletedTxns can fsync.
func (p *Partition) runFollowerStep(leaderEpoch int32, step followerStep) (flushDue bool, err error) {
	if err := p.checkFollows(leaderEpoch); err != nil {
		return false, err
	}
	flushDue, err = step(p.follower())
	if err != nil {
		return false, err
	}
	if err := p.Log().ForgetDeletedTxns(); err != nil {
		return false, err
	}
	return flushDue, nil
}

// follower returns the replica's view for package replication. The caller must hold followMu while using it, so that
// neither the state nor the log is replaced.
func (p *Partition) follower() replication.Follower {
	s := p.State()
	return replication.Follower{
		State: &p.progress,
		Log:   followerLog{p.Log()},
		Role: replication.Role{
			LeaderEpoch:  s.LeaderEpoch,
			UncleanEpoch: s.UncleanEpoch,
			InSync:       slices.Contains(s.ISR, p.nodeID),
			Electable:    isElectable(s, p.nodeID),
			Mirrored:     isMirroring(s.Copy),
			Tiered:       p.Log().Config().Tiered,
			Partition:    p,
		},
	}
}

// isElectable reports whether a replica can win a clean election, which assumes that it has all committed records.
func isElectable(s metadata.PartitionState, id int32) bool {
	return slices.Contains(s.ISR, id) || slices.Contains(s.ELR, id)
}

// checkFollows returns nil if the replica is a follower in leaderEpoch. The caller must hold followMu, which keeps the
// role from changing.
func (p *Partition) checkFollows(leaderEpoch int32) error {
	p.mu.RLock()
	defer p.mu.RUnlock()
	switch {
	case p.stopped:
		return kerr.UnknownTopicOrPartition
	case leaderEpoch < p.state.LeaderEpoch:
		return kerr.FencedLeaderEpoch
	case leaderEpoch > p.state.LeaderEpoch:
		return kerr.UnknownLeaderEpoch
	case p.state.Leader == p.nodeID || p.state.Leader < 0 || mirrorResetPending(p.state.Copy, p.nodeID):
		return kerr.NotLeaderForPartition
	}
	return nil
}

// followerLog adapts a logstore.Log to [replication.Log].
type followerLog struct{ *logstore.Log }

func (l followerLog) Compacted() bool { return l.Config().Compact || l.CleanedTo() > 0 }

func (l followerLog) Batches(from int64, maxBytes int) ([]byte, error) {
	s, err := l.Read(from, l.Offsets().LogEnd, maxBytes, true /* atLeastOne */)
	if errors.Is(err, kerr.CorruptMessage) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	defer s.Release()
	batches, err := s.AppendVerified(nil)
	if errors.Is(err, kerr.CorruptMessage) {
		return nil, nil
	}
	return batches, err
}

// StartWith empties the log and installs a producer snapshot. The snapshot is flushed immediately, because there are no
// records from which to rebuild it.
func (l followerLog) StartWith(start int64, producers []byte) error {
	if err := l.TruncateFullyAndStartAt(start); err != nil || producers == nil {
		return err
	}
	if err := l.SetProducers(producers); err != nil {
		return err
	}
	return l.Persist()
}
