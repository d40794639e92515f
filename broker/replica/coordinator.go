package replica

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"

	"blumfeld/logstore"
	"blumfeld/protocol/batch"
)

// This file has the parts that the broker's own coordinators need to store their state in a partition of an internal topic.

// replayBytes is the largest size of one read from the log, in bytes.
const replayBytes = 1 << 20

// AwaitLog waits until all batches in the log are committed, and returns the end of the log. After its start, perhaps the leader does not know
// yet whether the last batches are committed. If the partition has another leader epoch than `epoch`, or if this broker does not lead it, the
// error is the same as from CheckLeader. After REQUEST_TIMED_OUT the caller can try again.
func (p *Partition) AwaitLog(ctx context.Context, epoch int32) (end int64, err error) {
	if err := p.CheckLeader(epoch); err != nil {
		return 0, err
	}
	at := p.Log().Offsets()
	if at.LogEnd <= at.HighWatermark {
		return at.LogEnd, nil
	}
	err = p.AwaitCommit(ctx, Appended{AppendInfo: logstore.AppendInfo{LastOffset: at.LogEnd - 1}, LeaderEpoch: epoch})
	if errors.Is(err, kerr.NotLeaderForPartition) && p.CheckLeader(epoch) == nil {
		err = kerr.RequestTimedOut // this broker is cut off from the other brokers, but it still leads the partition
	}
	return at.LogEnd, err
}

// Replay reads the partition from the start of its log. It calls the function `use` for each batch, in the order of the log. The batch is valid
// only during the call. When Replay returns nil, all these batches are committed. It also returns the errors of AwaitLog.
func (p *Partition) Replay(ctx context.Context, epoch int32, use func(batch.Batch) error) error {
	end, err := p.AwaitLog(ctx, epoch)
	if err != nil {
		return err
	}
	return ReadBatches(ctx, p.Log, end, use)
}

// ReadBatches reads a log from its start to the offset `end`. It calls the function `use` for each batch. The batch is valid only during
// the call. ReadBatches calls the function `log` for each read, because the log can move to another directory between two reads.
func ReadBatches(ctx context.Context, log func() *logstore.Log, end int64, use func(batch.Batch) error) error {
	var buf []byte
	for from := log().Offsets().LogStart; from < end && ctx.Err() == nil; {
		s, err := log().Read(from, end, replayBytes, true)
		if err != nil {
			return err
		}
		buf, err = s.AppendVerified(buf[:0])
		s.Release()
		if err != nil {
			return err
		}
		if len(buf) == 0 {
			break // compaction has removed all records from here to the end
		}
		for rest := buf; len(rest) > 0; {
			var b batch.Batch
			if b, rest, err = batch.Next(rest); err != nil {
				return err
			}
			if err := use(b); err != nil {
				return err
			}
			from = b.LastOffset() + 1
		}
	}
	return ctx.Err()
}

// LoadError translates an error of a coordinator that loads its partition. The coordinator gives up after KAFKA_STORAGE_ERROR, until the next
// leader epoch. But if the broker is alone, only its restart begins a new leader epoch. So if the reason is temporary, for example a full disk, the
// result is COORDINATOR_NOT_AVAILABLE, and the coordinator tries again.
func LoadError(err error) error {
	if logstore.IsTransient(err) || errors.Is(err, errHeld) { // a second replica ends a hold
		return fmt.Errorf("%w: %v", kerr.CoordinatorNotAvailable, err)
	}
	return err
}

// Committed reports whether an appended batch needs no AwaitCommit.
func (p *Partition) Committed(a Appended) bool { return !a.FlushDue && p.committed(a) }

// AwaitCommit waits for one batch, like WaitAll with acks -1, and returns the error that WaitAll would set.
func (p *Partition) AwaitCommit(ctx context.Context, a Appended) error {
	if err := p.waitFlushed(a); err != nil {
		return err
	}
	return p.waitCommitted(ctx, a)
}

// CoordinatorError translates an error of the partition in which a coordinator stores its state. The result is the error that the client of
// the coordinator gets. The translation is the same as in Kafka's CoordinatorOperationExceptionHelper.
func CoordinatorError(err error) error {
	if err == nil {
		return nil
	}
	for _, t := range [...]struct{ from, to *kerr.Error }{
		{kerr.UnknownTopicOrPartition, kerr.CoordinatorNotAvailable},
		{kerr.NotEnoughReplicas, kerr.CoordinatorNotAvailable},
		{kerr.RequestTimedOut, kerr.CoordinatorNotAvailable},
		{kerr.NotLeaderForPartition, kerr.NotCoordinator},
		{kerr.FencedLeaderEpoch, kerr.NotCoordinator},
		{kerr.UnknownLeaderEpoch, kerr.NotCoordinator},
		{kerr.KafkaStorageError, kerr.NotCoordinator},
		{kerr.MessageTooLarge, kerr.UnknownServerError},
		{kerr.RecordListTooLarge, kerr.UnknownServerError},
	} {
		if errors.Is(err, t.from) {
			return t.to
		}
	}
	return err
}
