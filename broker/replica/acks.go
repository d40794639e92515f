package replica

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"

	"blumfeld/logstore"
)

// Acknowledging writes
//
// A write has two phases, so that no lock is held while waiting for the disk or for followers. Partition.Append writes
// the batch under the read lock of Partition.mu and returns its position. WaitAll then waits for the flush, if
// flush.messages requires one, and with acks=all for the high watermark to pass the batch.
//
// Invariant: with acks=all, a batch is acknowledged only if the high watermark passed it in the leader epoch in which
// it was appended. Offsets alone are not enough: after a leader change, this replica may have truncated the batch and
// replicated a different one at the same offsets.
//
// A request joins the partition's commitQueue before its last check of the high watermark and the leader epoch, so it
// cannot miss a wakeup. It is woken when the high watermark passes its batch, and also when the epoch ends, the
// partition stops, the log directory fails or the leader becomes isolated. A wakeup therefore carries no result, and
// the request checks again. commitQueue.mu is a leaf lock that may be acquired under Partition.hwMu.

// acksAll is the protocol value of acks=all.
const acksAll = -1

// Appended identifies an appended batch by its offsets and the leader epoch in which it was written.
type Appended struct {
	logstore.AppendInfo
	LeaderEpoch int32
}

// Pending is an appended batch that may need to be flushed or committed before it is acknowledged.
type Pending[R any] struct {
	Partition *Partition
	Appended  Appended
	Err       error // set by WaitAll
	Result    R     // caller data, such as the batch's entry in the response; WaitAll ignores it
}

// Done reports whether the batch can be acknowledged without waiting, given the request's acks setting.
func (b *Pending[R]) Done(acks int16) bool {
	if b.Appended.FlushDue {
		return false
	}
	return acks != acksAll || b.Partition.committed(b.Appended)
}

// WaitAll waits until every batch is flushed, if flush.messages requires it. With acks=-1 (all), it also waits until
// every batch is committed. It sets each batch's Err to nil or one of:
//
//   - KAFKA_STORAGE_ERROR: the flush failed. The batch may or may not be on disk.
//   - NOT_LEADER_OR_FOLLOWER: the leader changed after the append.
//   - REQUEST_TIMED_OUT: ctx expired first. The batch is in the log and may still be committed.
//
// All partitions are flushed together. Canceling ctx does not interrupt a flush.
func WaitAll[R any](ctx context.Context, acks int16, batches []Pending[R]) {
	flushDueBatches(batches)
	if acks != acksAll {
		return
	}
	for i := range batches {
		if b := &batches[i]; b.Err == nil {
			b.Err = b.Partition.waitCommitted(ctx, b.Appended)
		}
	}
}

// committed reports whether the batch is committed. It returns false once the leader epoch has changed, because another
// leader's batch may occupy the same offsets.
func (p *Partition) committed(a Appended) bool {
	// Order matters: if the leader epoch is unchanged after the high watermark is read, the high watermark belongs to
	// that epoch.
	return p.Log().Offsets().HighWatermark > a.LastOffset && p.State().LeaderEpoch == a.LeaderEpoch
}

func (p *Partition) waitCommitted(ctx context.Context, a Appended) error {
	if p.committed(a) {
		return nil
	}

	// Check again after joining the queue, to avoid a lost wakeup.
	wait := p.commits.add(a.LastOffset + 1)
	defer p.commits.remove(wait)
	if p.committed(a) {
		return nil
	}
	if p.CheckLeader(a.LeaderEpoch) != nil {
		return kerr.NotLeaderForPartition
	}
	timedOut := false
	select {
	case <-wait.done:
	case <-ctx.Done():
		timedOut = true
	}
	switch {
	case p.committed(a):
		return nil
	case timedOut && p.CheckLeader(a.LeaderEpoch) == nil:
		return kerr.RequestTimedOut
	}
	return kerr.NotLeaderForPartition
}
