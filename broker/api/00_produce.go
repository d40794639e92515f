package api

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/broker/replica"
	"blumfeld/controller"
	"blumfeld/controller/metadata"
	"blumfeld/protocol/batch"
	"blumfeld/security/acl"
)

// Produce (key 0), versions 0 to 13. Implements KIP-951 (leader hints, version 10), KIP-890 (TRANSACTION_ABORTABLE,
// version 11; a write implicitly adds its partition to the transaction, version 12) and KIP-516 (topic IDs, version
// 13).
//
// Versions 0 to 2 carry message sets, which are first converted to batches (legacy_produce.go).
//
// # Design
//
// The goal is to append without copying records, and to let a connection pipeline requests while earlier ones await
// replication. A request, which holds exactly one v2 record batch per partition, is therefore served in two phases:
//
//  1. The handler authorizes and validates each batch and appends it straight from the connection's read buffer.
//  2. Reply.Wait waits for any flush or replication that must precede the acknowledgement. Meanwhile the connection
//     handles its next request.
//
// Invariants:
//
//   - The batches of a connection are appended in the order they were sent, which idempotent producers rely on. Every
//     wait that precedes an append (for metadata, transaction verification or a schema) thus blocks the handler.
//   - Phase 2 never touches the records, because the read buffer has been reused by then.
//   - Partitions succeed or fail independently, except for the errors of checkTransaction.
//   - An error in phase 2 does not undo the append. The batch may still be committed.
//
// The handler holds no locks of its own; replica.Partition serializes appends.

// adminClientID is the only client ID that may write to internal topics (Kafka's AdminUtils.ADMIN_CLIENT_ID).
const adminClientID = "__admin_client"

// pendingAppend is an appended batch that has yet to be flushed or committed.
type pendingAppend = replica.Pending[*kmsg.ProduceResponseTopicPartition]

// produceOp holds the state of one Produce request. Reply.Wait must not capture it, so that it stays on the stack.
type produceOp struct {
	d       *Deps
	r       *Request
	in      *kmsg.ProduceRequest
	out     *kmsg.ProduceResponse
	leaders *leaderHints
	schemas schemaCheck

	txnChecks  txnChecks // transaction verification results, per partition
	requestErr error     // if set, fails every partition

	pending []pendingAppend // appends that the response must wait for
	lastErr error           // error of the last partition that failed
}

// partitionWrite is the part of a Produce request that addresses one partition.
type partitionWrite struct {
	topic    string
	topicID  replica.TopicID
	topicErr error // from resolveProduceTopic
	txn      txnCheck
	records  []byte // in.Records, or the batch that they were converted to
	in       *kmsg.ProduceRequestTopicPartition
	out      *kmsg.ProduceResponseTopicPartition
}

func produce(ctx context.Context, d *Deps, r *Request) Reply {
	in := r.Body.(*kmsg.ProduceRequest)
	out := in.ResponseKind().(*kmsg.ProduceResponse)
	o := produceOp{d: d, r: r, in: in, out: out, leaders: &leaderHints{d: d, r: r}}

	o.awaitMetadata(ctx)
	o.txnChecks, o.requestErr = o.checkTransaction(ctx)

	out.Topics = make([]kmsg.ProduceResponseTopic, 0, len(in.Topics))
	for i := range in.Topics {
		o.writeTopic(ctx, i)
	}

	if in.Acks == 0 {
		return o.replyWithoutAcks()
	}
	return o.replyAfterAcks()
}

// awaitMetadata waits up to currentMetadataTimeout for current metadata if a requested partition is unknown.
//
// A client can discover a new topic through another broker before the metadata reaches this one. If an idempotent
// producer's first batch were rejected and its second accepted, every retry of the first would be out of order
// (KAFKA-14359).
func (o *produceOp) awaitMetadata(ctx context.Context) {
	if o.d.singleNode() {
		return
	}
	o.d.imageWith(ctx, func(image *metadata.Image) bool { return hasProducePartitions(image, o.in) })
}

// checkTransaction authorizes and verifies the transactional batches, if any. As in Kafka, an error fails the whole
// request.
func (o *produceOp) checkTransaction(ctx context.Context) (txnChecks, error) {
	if err := checkTransactional(o.r, o.in); err != nil {
		return nil, err
	}
	return verifyForProduce(ctx, o.d, o.r, o.in)
}

// writeTopic writes the batches of the request's i-th topic and adds the results to the response.
func (o *produceOp) writeTopic(ctx context.Context, i int) {
	t := &o.in.Topics[i]
	if len(t.Partitions) == 0 {
		return // omitted from the response
	}

	result := kmsg.NewProduceResponseTopic()
	result.Topic = t.Topic
	result.TopicID = t.TopicID
	// This slice must never be reallocated, because o.pending points into it.
	result.Partitions = make([]kmsg.ProduceResponseTopicPartition, len(t.Partitions))
	o.out.Topics = append(o.out.Topics, result)

	name, topicErr := resolveProduceTopic(o.d, o.r, t)
	for j := range t.Partitions {
		w := partitionWrite{
			topic:    name,
			topicID:  t.TopicID,
			topicErr: topicErr,
			txn:      o.txnChecks.of(i, j),
			records:  t.Partitions[j].Records,
			in:       &t.Partitions[j],
			out:      &result.Partitions[j],
		}
		w.out.Default()
		w.out.Partition = w.in.Partition
		w.out.BaseOffset, w.out.LogAppendTime, w.out.LogStartOffset = -1, -1, -1

		if err := o.writePartition(ctx, &w); err != nil {
			setProduceError(o.leaders, w.out, name, err)
			o.recordRejection(&w, err)
			o.explainFutureTimestamp(&w, err)
			o.lastErr = err
		}
	}
}

// writePartition checks and appends one batch, and adds it to o.pending unless it can be acknowledged immediately.
func (o *produceOp) writePartition(ctx context.Context, w *partitionWrite) error {
	if err := o.checkWrite(w); err != nil {
		if _, hasMessage := errors.AsType[*controller.Error](err); hasMessage {
			w.out.ErrorMessage = message(err)
		}
		return err
	}

	if o.r.Version < firstBatchProduce {
		if hasRecords, err := o.upConvert(w); !hasRecords {
			return err
		}
	}

	var appended pendingAppend
	var err error
	if o.r.faults == nil {
		appended, err = o.appendBatch(ctx, w)
	} else {
		appended, err = o.appendBatchWithFaults(ctx, w)
	}
	if err != nil {
		return err
	}

	if !appended.Done(o.in.Acks) {
		o.pending = append(o.pending, appended)
	}
	return nil
}

// checkWrite returns the error, if any, that rules out a write before its batch is validated.
func (o *produceOp) checkWrite(w *partitionWrite) error {
	switch {
	case o.requestErr != nil:
		return o.requestErr
	case w.topicErr != nil:
		return w.topicErr
	case o.in.Acks < -1 || o.in.Acks > 1:
		return kerr.InvalidRequiredAcks
	}
	return w.txn.err
}

// appendBatch validates a batch, appends it to the partition's log and sets the offsets in the response.
func (o *produceOp) appendBatch(ctx context.Context, w *partitionWrite) (pendingAppend, error) {
	byID := o.r.Version >= 13
	partition, err := hostedPartition(o.d, w.topic, w.topicID, byID, w.in.Partition)
	if err != nil {
		return pendingAppend{}, err
	}

	b, err := batch.FromProduce(w.records, o.r.Version)
	if err != nil {
		if errors.Is(err, kerr.CorruptMessage) {
			w.out.ErrorMessage = message(err)
		}
		return pendingAppend{}, err
	}
	if err := o.schemas.run(ctx, o.d, partition, b); err != nil {
		w.out.ErrorMessage = message(err)
		return pendingAppend{}, err
	}

	appended, err := partition.Append(b, o.in.Acks, w.txn.verification)
	if err != nil {
		if includesLogStart(err) {
			w.out.LogStartOffset = partition.Offsets().LogStart
		}
		return pendingAppend{}, err
	}

	w.out.BaseOffset = appended.BaseOffset
	w.out.LogAppendTime = appended.LogAppendTime
	w.out.LogStartOffset = partition.Start(appended.LogStart) // accounts for tiered storage
	result := pendingAppend{Partition: partition, Appended: appended, Result: w.out}
	o.recordAppend(w, &result)
	return result, nil
}

// replyWithoutAcks completes a request with acks=0. There is no response, so closing the connection is the only way to
// signal a failure and make the client refresh its metadata.
func (o *produceOp) replyWithoutAcks() Reply {
	if o.lastErr != nil {
		return Reply{Hangup: fmt.Errorf("produce with acks=0 failed: %w", o.lastErr)}
	}
	if len(o.pending) == 0 {
		return Reply{}
	}

	pending := o.pending
	return Reply{Wait: func(ctx context.Context) Reply {
		replica.WaitAll(ctx, 0 /* acks */, pending)
		for _, w := range pending {
			if w.Err != nil {
				return Reply{Hangup: fmt.Errorf("produce with acks=0 failed: %w", w.Err)}
			}
		}
		return Reply{}
	}}
}

// replyAfterAcks responds once every batch is acknowledged or the request times out.
func (o *produceOp) replyAfterAcks() Reply {
	o.out.Brokers = o.leaders.brokers
	if len(o.pending) == 0 {
		return respond(o.out)
	}

	// Copy what the closure needs, so that o does not escape.
	acks := o.in.Acks
	out := o.out
	leaders := o.leaders
	pending := o.pending
	deadline := o.r.Received.Add(time.Duration(o.in.TimeoutMillis) * time.Millisecond)

	return Reply{Wait: func(ctx context.Context) Reply {
		ctx, cancel := context.WithDeadline(ctx, deadline)
		defer cancel()
		replica.WaitAll(ctx, acks, pending)

		for _, w := range pending {
			if w.Err == nil && acks == -1 && !w.Partition.EnoughInSync() {
				// The records are committed, but the ISR has shrunk below min.insync.replicas.
				w.Err = kerr.NotEnoughReplicasAfterAppend
			}
			if w.Err != nil {
				setProduceError(leaders, w.Result, w.Partition.Topic(), w.Err)
				w.Result.BaseOffset, w.Result.LogAppendTime = -1, -1
			}
		}
		out.Brokers = leaders.brokers
		return respond(out)
	}}
}

// checkTransactional returns an error if the request contains a transactional batch and its transactional ID is missing
// or not authorized.
func checkTransactional(r *Request, in *kmsg.ProduceRequest) error {
	if in.TransactionID != nil && r.May(acl.Write, acl.TransactionalID(*in.TransactionID)) {
		return nil
	}
	for i := range in.Topics {
		for j := range in.Topics[i].Partitions {
			b, _, err := batch.Next(in.Topics[i].Partitions[j].Records)
			if err != nil || !b.IsTransactional() {
				continue
			}
			if in.TransactionID == nil {
				return kerr.TransactionalIDAuthorizationFailed
			}
			return r.Check(acl.Write, acl.TransactionalID(*in.TransactionID))
		}
	}
	return nil
}

// resolveProduceTopic returns the topic's name and checks that the client may write to it.
func resolveProduceTopic(d *Deps, r *Request, t *kmsg.ProduceRequestTopic) (string, error) {
	name := t.Topic
	if r.Version >= 13 {
		topic, ok := d.Partitions.Image().TopicByID(t.TopicID)
		if !ok {
			return "", kerr.UnknownTopicID
		}
		name = topic.Name
	}
	if err := r.Check(acl.Write, acl.Topic(name)); err != nil {
		return name, err
	}
	if metadata.IsInternalTopic(name) && r.ClientID != adminClientID {
		return name, kerr.InvalidTopicException
	}
	return name, nil
}

// includesLogStart reports whether the response to a failed append includes the log start offset. The exceptions match
// Kafka's ReplicaManager.appendToLocalLog.
func includesLogStart(err error) bool {
	for _, other := range []error{
		kerr.NotLeaderForPartition, kerr.FencedLeaderEpoch, kerr.UnknownTopicOrPartition,
		kerr.MessageTooLarge, kerr.RecordListTooLarge, kerr.CorruptMessage, kerr.KafkaStorageError,
	} {
		if errors.Is(err, other) {
			return false
		}
	}
	return true
}

// hostedPartition looks up a local replica by topic ID or name. If the client sent an ID, it must match, because the
// topic may have been deleted and recreated under the same name.
func hostedPartition(
	d *Deps, topic string, id replica.TopicID, byID bool, partition int32,
) (*replica.Partition, error) {
	if byID {
		return d.Partitions.GetByID(id, topic, partition)
	}
	return d.Partitions.Get(topic, partition)
}

// setProduceError writes an error into the response for one partition.
func setProduceError(leaders *leaderHints, op *kmsg.ProduceResponseTopicPartition, topic string, err error) {
	op.ErrorCode = code(err)
	if leaders.r.Version < firstBatchProduce {
		op.ErrorCode = legacyCode(err)
	}
	producerIDCollision := err == replica.ErrNamesake
	if err == replica.ErrMirrored || producerIDCollision {
		op.ErrorMessage = message(err)
	}
	if records, ok := errors.AsType[*batch.RecordErrors](err); ok {
		op.ErrorMessage = message(err)
		for _, e := range records.Records {
			rec := kmsg.NewProduceResponseTopicPartitionErrorRecord()
			rec.RelativeOffset = e.Index
			rec.ErrorMessage = kmsg.StringPtr(e.Message)
			op.ErrorRecords = append(op.ErrorRecords, rec)
		}
	}
	if leaders.r.Version >= 10 && op.ErrorCode == kerr.NotLeaderForPartition.Code {
		op.CurrentLeader.LeaderID, op.CurrentLeader.LeaderEpoch = leaders.of(topic, op.Partition)
	}
}

// hasProducePartitions reports whether the image contains all requested partitions.
func hasProducePartitions(image *metadata.Image, in *kmsg.ProduceRequest) bool {
	for i := range in.Topics {
		t := &in.Topics[i]
		topic, ok := image.Topic(t.Topic)
		if in.Version >= 13 {
			topic, ok = image.TopicByID(t.TopicID)
		}
		if !ok {
			return false
		}
		for j := range t.Partitions {
			if !hasPartition(topic, t.Partitions[j].Partition) {
				return false
			}
		}
	}
	return true
}
