package fetcher

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/broker/replica"
	"blumfeld/internal/replication"
)

// Position is the place in a leader's log at which a follower continues.
type Position = replica.Position

// Replica is a follower on this broker. [replica.Partition] implements it. Each method that takes a leader epoch returns an
// error if the replica no longer follows in this epoch. In this case the method changes nothing.
type Replica interface {
	// NextFetch returns the position at which the replica continues. ok is false if the replica does not follow a leader now.
	NextFetch() (next Position, ok bool)
	// AppendFetched appends the leader's batches and takes over its high watermark and log start. Often there are no records.
	// The slice is valid until the method returns.
	AppendFetched(leaderEpoch int32, records []byte, highWatermark, logStart int64) error
	// Diverged truncates the log. `epoch` is the largest epoch in the leader's log that is not above the epoch of the replica's
	// last record. `end` is the offset one past the last record of this epoch in the leader's log.
	Diverged(leaderEpoch, epoch int32, end int64) error
	// Restart removes all records. The log then continues at the start of the leader's log, because the leader does not have the
	// replica's next record any more.
	Restart(leaderEpoch int32, logStart int64) error
}

// compacted is a Replica whose log can be compacted.
type compacted interface {
	// CheckPurges returns an error if the replica must not append the records of an answer; see [replica.Partition.CheckPurges].
	CheckPurges(leaderEpoch int32, leader replica.Purge, logStart int64) error
}

// nextPosition and take let a [replica.Partition] compare terms. Another Replica knows only leader epochs.
func nextPosition(r Replica) (Position, bool) {
	if p, ok := r.(*replica.Partition); ok {
		return p.NextPosition()
	}
	return r.NextFetch()
}

// take leaves the flush of a [replica.Partition] to the caller, if one is due.
func take(r Replica, asked Position, in *kmsg.FetchResponseTopicPartition) (replica.Appended, error) {
	a, err := answerOf(in)
	if err != nil {
		return replica.Appended{}, err
	}
	if p, ok := r.(*replica.Partition); ok {
		return p.AppendResponse(asked, a)
	}
	return replica.Appended{}, takeByEpochs(r, asked, a)
}

func takeByEpochs(r Replica, asked Position, a replication.Answer) (err error) {
	switch {
	case a.OutOfRange:
		return r.Restart(asked.LeaderEpoch, a.LogStart)
	case a.Diverging != nil:
		err = r.Diverged(asked.LeaderEpoch, a.Diverging.Epoch, a.Diverging.EndOffset)
	}
	if c, ok := r.(compacted); ok && err == nil && (len(a.Records) > 0 || a.Diverging != nil) {
		err = c.CheckPurges(asked.LeaderEpoch, a.Purged, a.LogStart)
	}
	if err != nil {
		return err
	}
	return r.AppendFetched(asked.LeaderEpoch, a.Records, a.HighWatermark, a.LogStart)
}

func answerOf(in *kmsg.FetchResponseTopicPartition) (a replication.Answer, err error) {
	a.HighWatermark, a.LogStart = in.HighWatermark, in.LogStartOffset
	switch refusal := kerr.TypedErrorForCode(in.ErrorCode); {
	case refusal == kerr.OffsetOutOfRange && a.LogStart >= 0:
		a.OutOfRange = true
	case refusal == kerr.OffsetMovedToTieredStorage && a.LogStart >= 0 && len(in.RecordBatches) > 0:
		a.OutOfRange, a.Producers = true, in.RecordBatches
	case refusal != nil:
		return a, refusal
	case in.DivergingEpoch.Epoch >= 0:
		a.Diverging = &replica.EpochEnd{Epoch: in.DivergingEpoch.Epoch, EndOffset: in.DivergingEpoch.EndOffset}
	default:
		a.Records = in.RecordBatches
	}
	if id := in.SnapshotID; id.EndOffset > 0 {
		a.Purged = replica.Purge{End: id.EndOffset, Stamp: id.Epoch}
	}
	a.Leader, err = replication.LeaderLineageOf(in)
	return a, err
}

// partitionKey identifies a partition. A topic that was deleted and created again has another id.
type partitionKey struct {
	topic     [16]byte
	partition int32
}
