package api

import (
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"blumfeld/broker/replica"
)

// partitionRead is the result of reading one partition.
type partitionRead struct {
	result    replica.FetchResult
	err       error
	partition *replica.Partition
	meter     meter // the replication throttle that the records are charged to
	preferred int32 // preferred read replica, or -1
}

// read reads all partitions, replacing any earlier results. The response is ready if it has reached min.bytes, cannot
// grow any further, or contains an urgent result.
func (o *fetchOp) read() (ready bool) {
	ready = o.readOnce()
	for !ready && o.bytes > 0 && o.cannotGrow() {
		// cannotGrow also sees records appended since the last read, so read again. If that yields nothing more, the
		// response has hit a limit.
		before := o.bytes
		o.release()
		ready = o.readOnce() || o.bytes == before
	}
	return ready
}

// maxBacklogBytes limits the catch-up data for automatic reassignments in one response. That data is read from disk and
// would delay the new records for in-sync replicas in the same response, which producers are waiting on.
const maxBacklogBytes = 256 << 10

// readOnce reads each partition once. Unlike read, it does not consider whether the response can still grow.
func (o *fetchOp) readOnce() (ready bool) {
	o.reads = append(o.reads, make([]partitionRead, len(o.wanted)-len(o.reads))...)
	o.bytes, o.failed, o.pending = 0, 0, 0

	backlog := 0
	for n := range o.wanted {
		w, f := o.inReadOrder(n)
		o.readPartition(w, f, &backlog)

		o.bytes += f.result.Slice.Len()
		if f.err != nil {
			o.failed++
		}
		o.trackRemote(f)
		if o.isUrgent(w, f) {
			ready = true
		}
	}
	return ready || o.bytes >= o.minBytes
}

// inReadOrder returns the n-th partition to read, and its result.
func (o *fetchOp) inReadOrder(n int) (*fetchPartition, *partitionRead) {
	i := o.first + n
	if i >= len(o.wanted) {
		i -= len(o.wanted)
	}
	return &o.wanted[i], &o.reads[i]
}

// mayExceedLimit reports whether the next partition returns its first batch even if that is too large (KIP-74). Clients
// before version 3 do not rotate their partitions, so for them this holds for each partition until the response is
// full.
func (o *fetchOp) mayExceedLimit() bool {
	return o.bytes == 0 || (o.r.Version < firstMaxBytesFetch && o.bytes < o.maxBytes)
}

// readPartition reads partition w into f. backlog accumulates the response's bytes of catch-up data for paced
// reassignments, which are those that the broker rate-limits on its own.
func (o *fetchOp) readPartition(w *fetchPartition, f *partitionRead, backlog *int) {
	*f = partitionRead{preferred: -1}
	f.partition, f.err = o.findPartition(w)
	if f.err == nil && o.isLegacy() {
		f.err = checkConvertible(f.partition)
	}
	if f.err != nil {
		return
	}

	params := o.params(w)
	remaining := o.maxBytes - o.bytes
	limit := min(params.MaxBytes, remaining)
	params.MaxBytes = max(limit, 0)
	params.AtLeastOne = o.mayExceedLimit()
	params.OnlyLocal = o.pending >= replica.MaxPending
	if o.fromFollower() {
		o.limitBacklog(w, f.partition, &params, *backlog)
	}

	f.result, f.err = f.partition.Fetch(params)
	if o.fromFollower() && f.result.Slice.Len() > 0 {
		o.throttleFollower(f, backlog)
	}
	if f.err != nil {
		return
	}

	if o.rack != "" && f.result.Diverging == nil {
		f.preferred = o.preferredReplica(f.partition, w.offset)
		if f.preferred >= 0 {
			f.releaseRecords()
			return
		}
	}
	if o.r.faults != nil {
		o.r.faults.afterRead(w, f)
	}
}

// findPartition returns the local replica for w. If only the follower check fails, it returns both the replica and the
// error.
func (o *fetchOp) findPartition(w *fetchPartition) (*replica.Partition, error) {
	if w.err != nil {
		return nil, o.lookupError(w, w.err)
	}
	p, err := hostedPartition(o.d, w.topic, w.topicID, o.byID, w.partition)
	if err != nil {
		return nil, o.lookupError(w, err)
	}
	if o.fromFollower() {
		err = o.follower.check(o.d, p, w.currentLeaderEpoch)
	}
	return p, err
}

// lookupError refines UNKNOWN_TOPIC_ID if the ID was resolved to a name earlier, which means that the topic has since
// been deleted.
func (o *fetchOp) lookupError(w *fetchPartition, err error) error {
	if errors.Is(err, kerr.UnknownTopicID) && w.topic != "" {
		return w.deletedTopic(o.d.Partitions.Image())
	}
	return err
}

// limitBacklog reduces the read size for a follower that is catching up in a paced reassignment.
func (o *fetchOp) limitBacklog(w *fetchPartition, p *replica.Partition, params *replica.FetchParams, backlog int) {
	if len(p.State().Adding) == 0 {
		return
	}
	m := o.follower.meter(o.d, p)
	if !m.paced() {
		return
	}

	responseHasRoom := params.MaxBytes == int(w.maxBytes)
	if backlog == 0 && responseHasRoom {
		params.AtLeastOne = true // make progress even if one batch exceeds the backlog limit
	}
	remaining := max(m.backlogLimit(o.d)-backlog, 0)
	params.MaxBytes = min(params.MaxBytes, remaining)
}

// throttleFollower discards the records just read if the follower has exceeded its replication throttle.
func (o *fetchOp) throttleFollower(f *partitionRead, backlog *int) {
	f.meter = o.follower.meter(o.d, f.partition)
	if wait := f.meter.wait(o.d); wait > 0 {
		o.retryIn(f.meter, wait)
		f.releaseRecords()
		return
	}
	if f.meter.paced() {
		*backlog += f.result.Slice.Len()
	}
}

// retryIn shortens the deadline to the time at which a paced reassignment may continue. Otherwise an idle leader would
// send only one response per max.wait, regardless of the allowed rate.
func (o *fetchOp) retryIn(m meter, wait time.Duration) {
	if at := o.d.Now().Add(wait); m.paced() && at.Before(o.deadline) {
		o.deadline = at
	}
}

// isUrgent reports whether a result must be sent without waiting for min.bytes.
func (o *fetchOp) isUrgent(w *fetchPartition, f *partitionRead) bool {
	if f.err != nil && !f.remoteFailed() {
		return true
	}
	if f.result.Diverging != nil || f.preferred >= 0 {
		return true
	}
	if !o.fromFollower() || w.cached == nil {
		return false
	}

	// DeleteRecords waits for followers to adopt a new log start offset.
	knownLogStart := max(w.cached.logStart, w.logStart, 0)
	if f.result.Offsets.LogStart > knownLogStart {
		return true
	}
	// Consumers that fetch from this follower see only the records below its high watermark.
	return f.result.Offsets.HighWatermark > w.cached.highWatermark && rackAwareFetchEnabled(o.d.Config)
}

// params returns the parameters for reading a partition.
func (o *fetchOp) params(w *fetchPartition) replica.FetchParams {
	return replica.FetchParams{
		Offset:             w.offset,
		MaxBytes:           int(w.maxBytes),
		ReadCommitted:      o.readCommitted,
		ReplicaID:          o.follower.id,
		ReplicaEpoch:       o.follower.epoch,
		ReplicaInactive:    o.fromFollower() && !o.d.Controller.Image().MayJoinISR(o.follower.id),
		ReplicaLogStart:    w.logStart,
		AnyReplica:         !o.fromFollower() && o.r.Version >= 11, // older consumers read only from the leader
		Waited:             o.waited,
		CurrentLeaderEpoch: w.currentLeaderEpoch,
		LastFetchedEpoch:   w.lastFetchedEpoch,
		Term:               w.term,
	}
}

// cannotGrow reports whether waiting is pointless even though the response is below min.bytes. There are two cases:
//
//   - Enough data exists, but a limit such as max.bytes falls inside a batch. Unlike Kafka, which truncates the last
//     batch, this broker returns only whole batches.
//   - More records exist in the next segment. A read never crosses a segment boundary, so they are left for the
//     client's next request.
func (o *fetchOp) cannotGrow() bool {
	bytes := 0
	for i := range o.wanted {
		if o.reads[i].partition == nil {
			continue
		}
		available, moreInNextSegment := o.reads[i].partition.Available(o.params(&o.wanted[i]))
		if moreInNextSegment {
			return true
		}
		readable := min(available, int(o.wanted[i].maxBytes))
		bytes += max(o.reads[i].result.Slice.Len(), readable)
	}
	return bytes >= o.minBytes
}

// fail replaces a partition's result with an error.
func (o *fetchOp) fail(f *partitionRead, err error) {
	if f.err == nil {
		o.failed++
	}
	f.result.Slice.Release()
	f.result = replica.FetchResult{}
	f.err = err
}

// release releases the log slices of the latest read.
func (o *fetchOp) release() {
	for i := range o.reads {
		o.reads[i].releaseRecords()
	}
}

func (f *partitionRead) releaseRecords() {
	f.result.Slice.Release()
	f.result.Slice = replica.Slice{}
}
