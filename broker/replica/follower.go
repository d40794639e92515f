package replica

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"blumfeld/broker/replica/follow"
	"blumfeld/controller/metadata"
	"blumfeld/logstore"
)

// Position is the place in a leader's log at which a follower continues.
type Position struct {
	Offset      int64 // the next record
	LastEpoch   int32 // leader epoch of the replica's record before Offset, -1 if there is none
	LeaderEpoch int32 // leader epoch in which the replica follows
	LogStart    int64 // first offset of the replica's log, or `probing`
}

// AppendFetched, Diverged and Restart take the answers of a leader. Their argument leaderEpoch is the epoch that
// NextFetch has returned before the fetch. If the replica has another leader epoch now, they change nothing and return
// an error. Otherwise the log could get records of the earlier leader that the current leader does not have.
//
// The caller passes only answers to a fetch at the last position that NextFetch has returned. Kafka's fetch sessions ensure that.
// The replica cannot check it: in a compacted log, the first record of an answer can have a higher offset than the fetch.

// ErrComparing is returned for an answer that only tells the follower that its older records are right; see
// [logstore.Log.Unproven]. The follower takes over the leader's high watermark and log start only when all its own records are
// right. So the follower needs these two offsets once more, but a leader sends them only when they have changed. After an error,
// the fetch session removes the partition from the leader's session and adds it again. Then the leader sends both offsets again.
// ErrComparing is an error for this reason.
var ErrComparing = errors.New("the follower still compares its older records with the leader's")

// NextFetch returns the position at which the replica continues to copy the leader's log. ok is false if the replica does
// not follow a leader, or if its log is offline.
func (p *Partition) NextFetch() (next Position, ok bool) {
	p.following.Lock()
	defer p.following.Unlock()
	s := p.State()
	if p.checkFollows(s.LeaderEpoch) != nil || p.Log().Dir().Offline() != nil || p.silent(s.LeaderEpoch) {
		return Position{}, false
	}
	p.wasOutside = p.wasOutside || !countedOn(s, p.nodeID)
	next = Position{LastEpoch: -1, LeaderEpoch: s.LeaderEpoch}
	if epoch, ok := p.Log().LatestEpoch(); ok {
		next.LastEpoch = epoch
	}
	at := p.Log().Offsets()
	next.Offset, next.LogStart = at.LogEnd, at.LogStart
	if p.mayHaveForked() {
		next.LogStart = probing
	}
	if from, ok := p.Log().Unproven(); ok {
		// After a power failure, the follower first asks the leader whether its older records are right.
		next.Offset = from
		next.LastEpoch, _ = p.Log().EpochAt(from - 1)
	} else if next.LogStart == probing {
		if p.fork.in(s.LeaderEpoch) != askEnd {
			next.Offset--
		}
	} else if p.agreement == asking {
		next.Offset--
	} else if s.Copy.Foreign() { // its epochs stay far below the partition's, and it can leave the ISR before the answer comes
		p.fork = forkCheck{s.LeaderEpoch, unforked}
	}
	return next, true
}

// AppendFetched appends the leader's batches and takes over its high watermark and log start. Often there are no batches. If
// flush.messages asks for a flush, AppendFetched returns only after the flush. Otherwise the next fetch would tell the leader
// that the replica has the batches before they are on disk. If flush.messages does not ask for a flush, AppendFetched does not
// wait for the disk.
func (p *Partition) AppendFetched(leaderEpoch int32, records []byte, highWatermark, logStart int64) error {
	flushTo, err := p.appendFetched(leaderEpoch, records, highWatermark, logStart)
	if err != nil || flushTo < 0 {
		return err
	}
	return p.waitFlushed(Appended{AppendInfo: logstore.AppendInfo{LastOffset: flushTo - 1, FlushDue: true}})
}

// appendFetched returns the offset up to which the log must be flushed, or -1.
func (p *Partition) appendFetched(leaderEpoch int32, records []byte, highWatermark, logStart int64) (flushTo int64, err error) {
	p.following.Lock()
	defer p.following.Unlock()
	if err := p.checkFollows(leaderEpoch); err != nil {
		return -1, err
	}
	log, flushTo := p.Log(), int64(-1)
	if from, ok := log.Unproven(); ok {
		// The answer proves that the records below the offset `from` are right. The follower already has records at this offset, so
		// it appends nothing.
		log.Prove(from)
		return -1, ErrComparing
	}
	if p.mayHaveForked() {
		return -1, p.compareLast(leaderEpoch, records)
	}
	if p.agreement == asking { // the fetch was not at the log end
		p.agreement = unproved
		return -1, ErrComparing
	}
	if follow.IsObsolete(followersView(log), logStart, p.agrees(leaderEpoch, logStart)) {
		defer p.waiters.notify(0)
		if err := p.emptyAt(logStart); err != nil {
			return -1, err
		}
	}
	var noSpace error // on a full disk the follower still takes over both offsets, so that retention can free space
	if len(records) > 0 {
		due, err := log.WriteAsFollower(records)
		if errors.Is(err, logstore.ErrNoSpace) {
			noSpace = err
		} else if err != nil {
			return -1, err
		}
		if due {
			flushTo = log.Offsets().LogEnd
		}
	}
	own := followersView(log)
	hw, start := follow.Offsets(own, highWatermark, logStart)
	if hw > own.HighWatermark {
		log.SetHighWatermark(hw)
		p.waiters.notify(enoughForAll) // consumers can read from followers
	}
	if start > own.Start {
		if _, err := p.DeleteRecordsBefore(start); err != nil {
			return flushTo, err
		}
	}
	return flushTo, noSpace
}

// agreement is what the answers in the current leader epoch have shown about a follower's records.
type agreement uint8

const (
	unproved agreement = iota
	diverged           // the last answer has caused a truncation, and more can follow
	agreed
	asking // the log ends at the leader's start, and a fetch below it asks for the producers
)

// agrees notes an answer, and reports whether the log has only records that the leader has or had. Such a log need not be replaced when the
// leader deletes all records. That would cost fsyncs, for which the other partitions of the fetcher wait. The caller holds `following`.
func (p *Partition) agrees(leaderEpoch int32, leaderStart int64) bool {
	at := p.Log().Offsets()
	if p.agreement == diverged {
		p.agreement = unproved
	} else if leaderStart < at.LogEnd { // the leader could compare the last record
		p.agreement = agreed
	}
	latest, _ := p.Log().LatestEpoch()
	return latest == leaderEpoch || (p.agreement == agreed || at.LogStart == at.LogEnd) && slices.Contains(p.State().ISR, p.nodeID)
}

// Diverged truncates the log. `epoch` is the largest epoch in the leader's log that is not above the epoch of the
// replica's last record. `end` is the offset one past the last record of this epoch in the leader's log.
func (p *Partition) Diverged(leaderEpoch, epoch int32, end int64) error {
	defer p.waiters.notify(0)
	p.following.Lock()
	defer p.following.Unlock()
	if err := p.checkFollows(leaderEpoch); err != nil {
		return err
	}
	p.agreement = diverged
	log := p.Log()
	if from, comparing := log.Unproven(); comparing {
		// A copy of a compacted log can see the start of an epoch later than the leader. If it has no records in between, the logs agree.
		asked, _ := log.EpochAt(from - 1)
		_, last, err := log.CertainEndForEpoch(asked)
		if err != nil {
			return err
		}
		if epoch == asked && last <= end {
			log.Prove(from)
			return ErrComparing
		}
	}
	own := followersView(log)
	to := follow.TruncateTo(own, follow.EpochEnd{Epoch: epoch, EndOffset: end})
	counted := countedOn(p.State(), p.nodeID)
	if _, comparing := log.Unproven(); comparing && counted && to < own.HighWatermark {
		// Compaction can have removed a whole epoch from the leader's log, although the records of both replicas agree.
		// After an unclean restart the replica soon leaves the ISR and the ELR. Until then it keeps its committed records.
		return fmt.Errorf("partition %s-%d must be truncated to offset %d, but it has not left the ISR and the ELR yet: %w",
			p.topic, p.id, to, kerr.ReplicaNotAvailable)
	}
	err := p.cut(to)
	if err == nil && p.mayHaveForked() {
		p.fork = forkCheck{leaderEpoch, askLastAgain}
	}
	return err
}

// errBeganAgain is returned for an answer after which the follower has emptied its log. The next fetch is at the new log end.
var errBeganAgain = errors.New("the follower copies the compacted log from its start")

// CheckPurges is called before AppendFetched if an answer has records, and after Diverged. `leader` is FetchResult.Purged, and logStart is the start of the
// leader's log. If the leader has purged a tombstone or a marker that the replica may need, CheckPurges empties the log and returns an
// error. After any error the caller must not append the records.
func (p *Partition) CheckPurges(leaderEpoch int32, leader Purge, logStart int64) error {
	p.following.Lock()
	defer p.following.Unlock()
	if err := p.checkFollows(leaderEpoch); err != nil {
		return err
	}
	log := p.Log()
	if _, ok := log.Unproven(); ok || p.mayHaveForked() {
		return nil // the fetch was not at the log end, and AppendFetched appends nothing
	}
	own, err := log.Purged()
	if err != nil {
		return err
	}
	switch end := log.Offsets().LogEnd; {
	case own == leader:
		return nil
	case end < leader.End && countedOn(p.State(), p.nodeID):
		// Only committed records are purged, so the metadata of this broker are old, or the replica has lost records.
		return fmt.Errorf("partition %s-%d ends at offset %d and must be copied again, but it has not left the ISR and the ELR yet: %w",
			p.topic, p.id, end, kerr.ReplicaNotAvailable)
	case end < leader.End:
		return p.beginAgain(logStart, leader)
	case end < own.End:
		return log.LimitPurges()
	}
	return nil
}

// beginAgain empties the log. It always returns an error, because the rest of the answer does not fit the empty log.
func (p *Partition) beginAgain(logStart int64, leader Purge) error {
	defer p.waiters.notify(0)
	return cmp.Or(p.Log().BeginAgain(logStart, leader), errBeganAgain)
}

// countedOn reports whether the controller may elect a replica as a replica with all committed records.
func countedOn(s metadata.PartitionState, id int32) bool {
	return slices.Contains(s.ISR, id) || slices.Contains(s.ELR, id)
}

// Restart removes all records, because the leader has deleted the replica's next record. The log then begins at logStart, the
// start of the leader's log. If the replica has records and the leader has not deleted the next record, Restart keeps the log and
// returns OFFSET_OUT_OF_RANGE.
func (p *Partition) Restart(leaderEpoch int32, logStart int64) error {
	return p.restart(leaderEpoch, logStart, nil)
}

func (p *Partition) restart(leaderEpoch int32, logStart int64, producers []byte) error {
	defer p.waiters.notify(0)
	p.following.Lock()
	defer p.following.Unlock()
	if err := p.checkFollows(leaderEpoch); err != nil {
		return err
	}
	log := p.Log()
	if from, ok := log.Unproven(); ok && from < logStart {
		// The leader has deleted the records below logStart, so the follower can no longer compare them. It continues the
		// comparison at logStart.
		log.Prove(logStart)
		return ErrComparing
	}
	if p.mayHaveForked() { // the leader has deleted the batch to compare
		p.fork = forkCheck{leaderEpoch, unforked}
		return ErrComparing
	}
	start, ok := follow.RestartAt(followersView(log), logStart)
	if p.agreement == asking {
		p.agreement, ok = unproved, ok || logStart == log.Offsets().LogEnd
	}
	if !ok {
		return fmt.Errorf("partition %s-%d ends at offset %d, and the leader's log starts at offset %d, but the leader refuses to continue: %w",
			p.topic, p.id, log.Offsets().LogEnd, logStart, kerr.OffsetOutOfRange)
	}
	return startWith(log, start, producers)
}

// checkFollows returns nil if the replica follows a leader in this leader epoch. The caller holds `following`, so the
// result stays valid.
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
	case p.state.Leader == p.nodeID || p.state.Leader < 0 || p.state.Copy.Awaits(p.nodeID):
		return kerr.NotLeaderForPartition
	}
	return nil
}

// followersView returns the log as the package follow needs it.
func followersView(log *logstore.Log) follow.Log {
	at := log.Offsets()
	return follow.Log{
		Start: at.LogStart, HighWatermark: at.HighWatermark, End: at.LogEnd, Empty: func() bool { return log.Size() == 0 },
		EndOffsetForEpoch: log.EndOffsetForEpoch,
	}
}
