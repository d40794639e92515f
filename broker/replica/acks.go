package replica

import (
	"context"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"

	"blumfeld/logstore"
)

// Appended is the position of a batch in the log, and the leader epoch in which it was appended. The epoch is necessary,
// because after a change of leader another batch may be at this position.
type Appended struct {
	logstore.AppendInfo
	LeaderEpoch int32
}

// Pending is an appended batch that may still have to be flushed or committed before the client gets its response.
type Pending[R any] struct {
	Partition *Partition
	Appended  Appended
	Err       error // set by WaitAll
	Result    R     // for the caller, for example the place of the batch in its response; WaitAll does not use it
}

// Done reports whether the client can get its response now. `acks` is the value in its request.
func (b *Pending[R]) Done(acks int16) bool {
	return !b.Appended.FlushDue && (acks != -1 || b.Partition.committed(b.Appended))
}

// WaitAll waits until every batch is flushed, if flush.messages asks for a flush. With acks -1 (all) it also waits
// until every batch is committed. It sets Err of each batch:
//
//   - KAFKA_STORAGE_ERROR: the flush failed. It is unknown whether the batch is on disk.
//   - NOT_LEADER_OR_FOLLOWER: the leader has changed since the append.
//   - REQUEST_TIMED_OUT: ctx ended first. The batch is in the log and may still be committed.
//
// The end of ctx does not interrupt a flush. Several partitions are flushed in parallel.
func WaitAll[R any](ctx context.Context, acks int16, batches []Pending[R]) {
	if len(batches) == 1 { // the common case needs no goroutine
		batches[0].Err = batches[0].Partition.waitFlushed(batches[0].Appended)
	} else {
		var flushing sync.WaitGroup
		for i := range batches {
			if b := &batches[i]; b.Appended.FlushDue {
				flushing.Go(func() { b.Err = b.Partition.waitFlushed(b.Appended) })
			}
		}
		flushing.Wait()
	}
	if acks != -1 {
		return
	}
	for i := range batches {
		if b := &batches[i]; b.Err == nil {
			b.Err = b.Partition.waitCommitted(ctx, b.Appended)
		}
	}
}

// committed reports whether the batch is committed. It returns false after a change of the leader epoch: another leader's
// batch may be at the same offsets.
func (p *Partition) committed(a Appended) bool {
	// Read the high watermark first. If the leader epoch is still the same after that, the high watermark belongs to this
	// epoch.
	return p.Log().Offsets().HighWatermark > a.LastOffset && p.State().LeaderEpoch == a.LeaderEpoch
}

func (p *Partition) waitCommitted(ctx context.Context, a Appended) error {
	if p.committed(a) {
		return nil
	}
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
