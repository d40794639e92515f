package api

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/broker/replica"
	"blumfeld/internal/replication"
	"blumfeld/security/quota"
)

// finish turns the latest read into the reply.
func (o *fetchOp) finish() Reply {
	if throttled := o.r.quotaUsage.throttleFetch(o.r.Received); throttled {
		return o.replyThrottled()
	}
	return o.replyWithResults()
}

// replyThrottled discards the latest read and responds without partitions.
func (o *fetchOp) replyThrottled() Reply {
	o.release()
	o.out.SessionID = o.d.Sessions.throttledResponseID(o.session)
	return respond(o.out)
}

// replyWithResults charges the latest read to the client's quota and responds with it.
func (o *fetchOp) replyWithResults() Reply {
	o.rejectStaleReads()
	if o.nonBlocking && o.bytes == 0 {
		o.rejectPending()
	}
	if o.r.faults != nil {
		o.r.faults.beforeRecords(o)
	}

	o.r.quotaUsage.charge(quota.Fetch, float64(o.bytes))

	// Even an incremental response lists every failed partition, so a tiny request in a large session can produce a
	// large response.
	if o.failed > 0 {
		if err := o.d.responseBudget(o.r).take(o.failed * failedFetchSize); err != nil {
			o.release()
			return Reply{Hangup: err}
		}
	}

	o.recordResults()

	leaders := &leaderHints{d: o.d, r: o.r}
	var records [][]replica.Slice
	o.out.SessionID = o.session.responseID()
	o.session.respond(func(incremental bool) {
		records = o.addPartitions(incremental, leaders)
	})
	if !o.fromFollower() { // followers take broker addresses from the metadata
		for _, b := range leaders.brokers {
			o.out.Brokers = append(o.out.Brokers, kmsg.FetchResponseBroker(b))
		}
	}
	return Reply{Response: o.out, Records: records}
}

// addPartitions adds the results to the response, updates the session and returns the value for Reply.Records. If there
// is a session, the caller must hold its lock.
func (o *fetchOp) addPartitions(incremental bool, leaders *leaderHints) (records [][]replica.Slice) {
	for i := range o.wanted {
		w, f := &o.wanted[i], &o.reads[i]
		size := f.result.Slice.Len()
		f.meter.add(o.d, f.partition, size)
		o.recordTraffic(w, f)

		p := o.partitionResponse(w, f, leaders)
		if incremental && !w.cached.changed(&p, size) {
			f.result.Slice.Release()
			o.session.park(o, w, f) // later requests skip the partition until it changes
			continue
		}
		if w.cached != nil {
			w.cached.recordSent(&p)
			if size > 0 {
				o.session.moveToEnd(w.cached)
			}
		}

		if n := len(o.out.Topics); n == 0 || !w.sameTopic(&o.out.Topics[n-1]) {
			t := kmsg.NewFetchResponseTopic()
			t.Topic = w.topic
			t.TopicID = w.topicID
			o.out.Topics = append(o.out.Topics, t)
			records = append(records, nil)
		}
		last := len(o.out.Topics) - 1
		o.out.Topics[last].Partitions = append(o.out.Topics[last].Partitions, p)
		records[last] = append(records[last], f.result.Slice)
	}
	return records
}

// recordTraffic adds a partition's records to the topic's traffic metrics.
func (o *fetchOp) recordTraffic(w *fetchPartition, f *partitionRead) {
	switch s := &f.result.Slice; {
	case s.Len() == 0:
	case o.fromFollower():
		f.partition.Traffic().BytesToFollowers.Add(int64(s.Len()))
	default:
		f.partition.Traffic().Sent(s.Len(), s.End()-w.offset)
	}
}

// partitionResponse returns the response for one partition, excluding its records.
func (o *fetchOp) partitionResponse(
	w *fetchPartition, f *partitionRead, leaders *leaderHints,
) kmsg.FetchResponseTopicPartition {
	p := emptyFetchResult(w.partition, code(f.err))
	if o.isLegacy() {
		p.ErrorCode = legacyCode(f.err)
	}
	if o.r.Version <= 5 && p.ErrorCode == kerr.KafkaStorageError.Code {
		p.ErrorCode = kerr.NotLeaderForPartition.Code // as in Kafka: these versions predate KAFKA_STORAGE_ERROR
	}
	if f.partition != nil || p.ErrorCode == kerr.InconsistentTopicID.Code {
		p.AbortedTransactions = nil // Kafka sends null rather than an empty list if the topic name exists
	}

	// Attach the leader's lineage, if any: the write history that a follower uses to find where its log diverges.
	replication.SetLeaderLineage(&p, f.result.Lineage)
	if f.err != nil {
		outOfRange := p.ErrorCode == kerr.OffsetOutOfRange.Code || p.ErrorCode == kerr.OffsetMovedToTieredStorage.Code
		if o.fromFollower() && outOfRange {
			// A follower whose next records have been deleted restarts its log at the leader's log start offset.
			// Kafka's followers obtain that offset with a separate ListOffsets request.
			p.LogStartOffset = f.result.Offsets.LogStart
		}
		if o.r.Version >= 16 && needsLeaderHint(p.ErrorCode) {
			p.CurrentLeader.LeaderID, p.CurrentLeader.LeaderEpoch = leaders.of(w.topic, w.partition)
		}
		return p
	}

	p.HighWatermark = f.result.Offsets.HighWatermark
	p.LastStableOffset = f.result.Offsets.LastStable
	p.LogStartOffset = f.result.Offsets.LogStart
	p.PreferredReadReplica = f.preferred
	if e := f.result.Diverging; e != nil {
		p.DivergingEpoch.Epoch = e.Epoch
		p.DivergingEpoch.EndOffset = e.EndOffset
	}
	if purged := f.result.Purged; purged.End > 0 {
		// Report how far compaction has purged tombstones and markers. Kafka uses this field only for its metadata log
		// (KIP-630), with a similar meaning: the follower may have to replace its log. Older followers ignore it.
		p.SnapshotID.EndOffset = purged.End
		p.SnapshotID.Epoch = purged.Stamp // not a leader epoch, but a random version that changes with every purge
	}

	if o.readCommitted {
		p.AbortedTransactions = make([]kmsg.FetchResponseTopicPartitionAbortedTransaction, len(f.result.Slice.Aborted))
		for i, a := range f.result.Slice.Aborted {
			t := &p.AbortedTransactions[i]
			t.ProducerID = a.ProducerID
			t.FirstOffset = a.FirstOffset
		}
	}
	return p
}

// rejectFetch fails the whole request with INVALID_REQUEST. Before version 13, clients expect the error on each
// partition as well.
func rejectFetch(in *kmsg.FetchRequest, out *kmsg.FetchResponse) *kmsg.FetchResponse {
	out.ErrorCode = kerr.InvalidRequest.Code
	if in.Version >= 13 {
		return out
	}
	for _, t := range in.Topics {
		ot := kmsg.NewFetchResponseTopic()
		ot.Topic = t.Topic
		for _, p := range t.Partitions {
			ot.Partitions = append(ot.Partitions, emptyFetchResult(p.Partition, kerr.InvalidRequest.Code))
		}
		out.Topics = append(out.Topics, ot)
	}
	return out
}

// emptyFetchResult returns a partition response with the given error code and no offsets or records.
func emptyFetchResult(partition int32, code int16) kmsg.FetchResponseTopicPartition {
	p := kmsg.NewFetchResponseTopicPartition()
	p.Partition = partition
	p.ErrorCode = code
	p.HighWatermark, p.LastStableOffset, p.LogStartOffset = -1, -1, -1
	p.AbortedTransactions = []kmsg.FetchResponseTopicPartitionAbortedTransaction{}
	p.PreferredReadReplica = -1
	p.RecordBatches = []byte{}
	return p
}
