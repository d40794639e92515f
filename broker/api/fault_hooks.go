package api

import (
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/broker/replica"
	"blumfeld/broker/share/leader"
	"blumfeld/controller/group"
	"blumfeld/controller/txn"
	"blumfeld/internal/fault"
	"blumfeld/internal/lib/backoff"
	"blumfeld/protocol/batch"
)

// This file contains the hooks through which handlers consult the fault injection rules. Handlers call them after their
// own checks, so that a request that would fail anyway does not consume a rule.
//
// The hooks rely mainly on three methods of injector.Request. Refusal returns the error to inject before a partition is
// served, Served applies the rules that take effect afterwards, and Event reports whether to inject a group or
// transaction event.

// firstBatch identifies an idempotent producer's first batch (sequence 0) for a partition.
type firstBatch struct {
	topic     string
	partition int32
	producer  int64
	epoch     int16
}

// maxRejectedFirst limits the size of Account.rejectedFirst.
const maxRejectedFirst = 10_000

// appendBatchWithFaults wraps appendBatch with the produce hooks.
func (o *produceOp) appendBatchWithFaults(ctx context.Context, w *partitionWrite) (pendingAppend, error) {
	if err := o.r.faults.beforeWrite(o.d, w); err != nil {
		return pendingAppend{}, err
	}
	appended, err := o.appendBatch(ctx, w)
	if err != nil {
		return pendingAppend{}, err
	}
	if o.in.Acks != 0 {
		err = o.r.faults.afterWrite(w.topic, w.out)
	}
	return appended, err
}

// beforeWrite returns the injected error, if any, that rejects a batch.
//
// The log accepts any sequence number from an unknown producer. If it accepted the batches that follow a rejected first
// batch, every retry of the first would be out of order. Those batches therefore fail with
// OUT_OF_ORDER_SEQUENCE_NUMBER, as they would for a known producer.
func (q *requestFaults) beforeWrite(d *Deps, w *partitionWrite) error {
	// Leave real errors for appendBatch to report.
	b, _, err := batch.Next(w.records)
	if err != nil {
		return nil
	}

	partition, err := d.Partitions.Get(w.topic, w.in.Partition)
	if err != nil || partition.CheckLeader(anyLeaderEpoch) != nil {
		return nil
	}

	err = q.Refusal(fault.Produce, w.topic, w.in.Partition)
	c := q.connection
	first := firstBatch{topic: w.topic, partition: w.in.Partition, producer: b.ProducerID(), epoch: b.ProducerEpoch()}
	switch {
	case !b.HasProducerID():
	case b.BaseSequence() != 0:
		if cause := c.rejectedFirst[first]; err == nil && cause != nil {
			w.out.ErrorMessage = message(cause)
			return errors.Join(kerr.OutOfOrderSequenceNumber, cause)
		}
	case kerr.IsRetriable(err):
		if c.rejectedFirst == nil || len(c.rejectedFirst) == maxRejectedFirst {
			c.rejectedFirst = make(map[firstBatch]error)
		}
		c.rejectedFirst[first] = err
	default:
		delete(c.rejectedFirst, first)
	}
	w.out.ErrorMessage = message(err)
	return err
}

// afterWrite returns the injected error, if any, to report even though the append succeeded.
func (q *requestFaults) afterWrite(topic string, op *kmsg.ProduceResponseTopicPartition) error {
	err := q.Served(fault.Produce, topic, op.Partition)
	if err != nil {
		op.BaseOffset = -1
		op.LogAppendTime = -1
		op.ErrorMessage = message(err)
	}
	return err
}

// afterRead replaces a partition's records with an injected error if a rule matches.
func (q *requestFaults) afterRead(w *fetchPartition, f *partitionRead) {
	f.err = q.Refusal(fault.Fetch, w.topic, w.partition)
	if f.err != nil {
		f.result.Slice.Release()
		f.result = replica.FetchResult{}
	}
}

// beforeRecords lets a rule delay a Fetch response. Empty responses are skipped because the delay would go unnoticed,
// and responses with errors because they can hold memory that other connections are waiting for.
func (q *requestFaults) beforeRecords(o *fetchOp) {
	for i, w := range o.wanted {
		if o.failed == 0 && o.reads[i].result.Slice.Len() > 0 {
			q.Served(fault.Fetch, w.topic, w.partition)
		}
	}
}

// ruleAdded returns a channel that is closed when a fetch rule is added. That ends a waiting fetch, so that the next
// one applies the rule to the idle partitions of its session too; see fetchScope.
func (q *requestFaults) ruleAdded() <-chan struct{} {
	if q == nil {
		return nil
	}
	return q.Woken
}

// beforeCommit returns the injected error, if any, that rejects an offset commit.
func (q *requestFaults) beforeCommit(topic string, partition int32) error {
	if q == nil {
		return nil
	}
	return q.Refusal(fault.Commit, topic, partition)
}

// afterCommit lets a rule drop or delay the response to a successful offset commit.
func (q *requestFaults) afterCommit(o group.OffsetToCommit, err error) {
	if q != nil && err == nil {
		q.Served(fault.Commit, o.Topic, o.Partition)
	}
}

// forGroup returns the value for group.Origin.Faults, avoiding a non-nil interface that holds a nil pointer.
func (q *requestFaults) forGroup() group.Faults {
	if q == nil {
		return nil
	}
	return q
}

// Take implements group.Faults.
func (q *requestFaults) Take(f group.Fault, partitions map[string][]int32) (string, bool) {
	return q.Event(fault.Kind(f), partitions)
}

// beforeShareFetch applies the rules and returns the partitions to read. It runs before any record is acquired, because
// each acquisition consumes one of the record's limited delivery attempts.
func (q *requestFaults) beforeShareFetch(f *leader.Fetch, wanted []leader.Wanted) []leader.Wanted {
	if q == nil || f.MaxRecords <= 0 || f.MaxBytes <= 0 {
		return wanted
	}
	f.Interrupt = q.Woken
	if !q.ForFetches {
		return wanted
	}

	find := f.Replica
	rejected := make(map[leader.Wanted]error)
	for _, w := range wanted {
		if p, err := find(w); err == nil && p.CheckLeader(anyLeaderEpoch) == nil {
			rejected[w] = q.Refusal(fault.Fetch, p.Topic(), w.Partition)
		}
	}
	if q.Hangup() != nil {
		return nil
	}

	f.Replica = func(w leader.Wanted) (*replica.Partition, error) {
		if err := rejected[w]; err != nil {
			return nil, err
		}
		return find(w)
	}
	return wanted
}

// beforeShareRecords is beforeRecords for a ShareFetch without errors.
func (q *requestFaults) beforeShareRecords(d *Deps, f *leader.Fetch) {
	for i, w := range f.Wanted {
		if t, ok := d.Partitions.Image().TopicByID(w.Topic); ok && len(f.Results[i].Acquired) > 0 {
			q.Served(fault.Fetch, t.Name, w.Partition)
		}
	}
}

// beforeAcknowledgement lets a rule expire a share consumer's acquisition locks. It returns an error during an injected
// outage.
func (q *requestFaults) beforeAcknowledgement(a *shareAcks, id replica.TopicID, partition int32) error {
	t, ok := a.d.Partitions.Image().TopicByID(id)
	if !ok {
		return nil
	}
	if err := q.Outage(t.Name, partition); err != nil {
		return err
	}
	a.session.EndLocks(id, partition, a.batches, a.config, func() bool {
		_, ok := q.Event(fault.Redeliver, map[string][]int32{t.Name: {partition}})
		return ok
	})
	return nil
}

// beforeEnd applies the EndTxn rules to an open transaction. A retry for a transaction whose outcome is already decided
// is exempt, because an error would misreport a successful commit as failed.
func (q *requestFaults) beforeEnd(ctx context.Context, d *Deps, in *kmsg.EndTxnRequest) error {
	ctx, cancel := context.WithTimeout(ctx, controllerTimeout)
	defer cancel()
	t, ok := receive(d.Txns.Describe(in.TransactionalID), ctx.Done())
	ongoing := ok && t.Err == nil && t.State == txn.Ongoing
	sameProducer := t.ProducerID == in.ProducerID && t.Epoch == in.ProducerEpoch
	if !ongoing || !sameProducer {
		return nil
	}

	partitions := make(map[string][]int32)
	for _, p := range t.Partitions {
		if err := q.Refusal(fault.EndTxn, p.Topic, p.Partition); err != nil {
			return err
		}
		partitions[p.Topic] = append(partitions[p.Topic], p.Partition)
	}
	if in.Commit {
		if _, ok := q.Event(fault.Abort, partitions); ok {
			return kerr.TransactionAbortable
		}
		if _, ok := q.Event(fault.Fence, partitions); ok {
			fenceProducer(ctx, d, in.TransactionalID, t.TimeoutMs)
			return nil
		}
	}

	for _, p := range t.Partitions {
		q.Served(fault.EndTxn, p.Topic, p.Partition)
	}
	return nil
}

// fenceProducer simulates a second producer with the same transactional ID: the first InitProducerId aborts the open
// transaction, and a retry obtains the next epoch.
func fenceProducer(ctx context.Context, d *Deps, id string, timeoutMs int32) {
	req := txn.InitProducerIDRequest{Version: 5, TransactionalID: id, TimeoutMs: timeoutMs, ProducerID: -1, Epoch: -1}
	pause := backoff.Backoff{Min: time.Millisecond, Max: 100 * time.Millisecond}
	for {
		result, _ := receive(d.Txns.InitProducerID(req), ctx.Done())
		if !errors.Is(result.Err, kerr.ConcurrentTransactions) {
			return
		}
		if !pause.Wait(ctx) {
			return
		}
	}
}
