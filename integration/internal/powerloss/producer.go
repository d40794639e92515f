package powerloss

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/integration/rawclient"
	"blumfeld/internal/lib/backoff"
	"blumfeld/protocol/batch"
)

// producer runs scripts. Its name is also its transactional id, its group and the key of its records.
type producer struct {
	name      string
	protocol  Protocol
	timeout   time.Duration
	idExpires bool
	client    *client
	history   *history

	initialized bool
	id          int64
	epoch       int16
	sequences   map[string]int32 // by topic
	schemas     int              // the number of registrations

	txn   *transaction // nil if none is open
	began time.Time    // of txn
	count int          // of transactions
}

func (p *producer) run(ctx context.Context, script Script) {
	for _, step := range script {
		if !backoff.Sleep(ctx, step.Delay) {
			return
		}
		err := p.step(ctx, step)
		if err == nil {
			continue
		}
		if !p.expects(err, step) {
			p.history.failf("%s: %v", p.name, err)
			return
		}
		p.exit()
	}
}

// expects reports whether a correct broker can return this fatal error.
func (p *producer) expects(err error, step Step) bool {
	switch err {
	case kerr.OutOfOrderSequenceNumber, kerr.UnknownProducerID:
		return step.Op == Write && p.history.mayLackRecords(step.Topic)
	case kerr.ProducerFenced, kerr.InvalidProducerEpoch, kerr.InvalidTxnState, kerr.TransactionAbortable:
		return p.txn != nil && time.Since(p.began) >= p.timeout
	case kerr.InvalidProducerIDMapping:
		return p.idExpires
	}
	return false
}

// exit drops the state of the producer, as the end of its process would.
func (p *producer) exit() { p.initialized, p.txn = false, nil }

func (p *producer) step(ctx context.Context, step Step) error {
	switch step.Op {
	case Write:
		return p.write(ctx, step.Topic)
	case Restart:
		p.exit()
		return p.init(ctx)
	case Delete:
		return p.deleteRecords(ctx, step.Topic)
	case Register:
		return p.register(ctx)
	case Move:
		p.move(ctx, step)
		return nil
	}
	if p.txn == nil {
		return nil
	}
	switch step.Op {
	case Commit:
		return p.end(ctx, committed)
	case Abort:
		return p.end(ctx, aborted)
	case CommitAndExit:
		_, err := p.client.send(ctx, p.client.routes[p.name], p.endRequest(committed))
		p.history.logf("%s: commit and exit: %v", p.txn.name, err)
		p.exit()
	case TimeOut:
		backoff.Sleep(ctx, p.timeout+p.timeout/4)
	}
	return nil
}

func (p *producer) init(ctx context.Context) error {
	req := kmsg.NewPtrInitProducerIDRequest()
	req.Version = 4
	if p.protocol != Idempotent {
		req.TransactionalID, req.TransactionTimeoutMillis = &p.name, int32(p.timeout.Milliseconds())
	}
	resp, err := p.client.call(ctx, p.name, req)
	if err != nil {
		return err
	}
	r := resp.(*kmsg.InitProducerIDResponse)
	p.beginEpoch(r.ProducerID, r.ProducerEpoch)
	p.history.logf("%s: producer id %d, epoch %d", p.name, p.id, p.epoch)
	return nil
}

func (p *producer) beginEpoch(id int64, epoch int16) {
	p.initialized, p.id, p.epoch, p.sequences = true, id, epoch, map[string]int32{}
	p.history.issued(id, p.name)
}

func (p *producer) write(ctx context.Context, topic string) error {
	if !p.initialized {
		if err := p.init(ctx); err != nil {
			return err
		}
	}
	if p.protocol != Idempotent && p.txn == nil {
		p.count++
		p.txn = &transaction{name: fmt.Sprintf("transaction %s/%d", p.name, p.count)}
		p.began = time.Now()
	}
	if p.protocol == TV1 {
		if _, err := p.client.call(ctx, p.name, p.addRequest(topic)); err != nil {
			return err
		}
	}
	r := p.history.newRecord(topic, p.name, p.txn)
	era := p.history.era(topic)
	resp, err := p.client.call(ctx, topic, p.writeRequest(r))
	if err != nil {
		p.history.logf("%v: refused by %s: %v", r, topic, err)
		return err
	}
	at := position{offset: -1} // the response to an offset commit has none
	if produced, ok := resp.(*kmsg.ProduceResponse); ok {
		result := produced.Topics[0].Partitions[0]
		at = position{result.BaseOffset, result.LogAppendTime}
		p.sequences[topic]++
	}
	p.history.logf("%v: written to %s at offset %d in epoch %d", r, topic, at.offset, p.epoch)
	p.history.confirm(r, at, era)
	return nil
}

func (p *producer) addRequest(topic string) kmsg.Request {
	if topic == Offsets {
		return &kmsg.AddOffsetsToTxnRequest{
			Version: 3, TransactionalID: p.name, ProducerID: p.id, ProducerEpoch: p.epoch, Group: p.name,
		}
	}
	return &kmsg.AddPartitionsToTxnRequest{
		Version: 3, TransactionalID: p.name, ProducerID: p.id, ProducerEpoch: p.epoch,
		Topics: []kmsg.AddPartitionsToTxnRequestTopic{{Topic: topic, Partitions: []int32{0}}},
	}
}

// writeRequest returns the request that writes a record. An offset commit carries the value as its metadata.
func (p *producer) writeRequest(r *record) kmsg.Request {
	value := r.value()
	if r.topic != Offsets {
		return p.produceRequest(r.topic, value)
	}
	if p.protocol == Idempotent {
		partitions := []kmsg.OffsetCommitRequestTopicPartition{{LeaderEpoch: -1, Metadata: &value}}
		return &kmsg.OffsetCommitRequest{
			Version: 8, Group: p.name, Generation: -1,
			Topics: []kmsg.OffsetCommitRequestTopic{{Topic: Quiet, Partitions: partitions}},
		}
	}
	partitions := []kmsg.TxnOffsetCommitRequestTopicPartition{{LeaderEpoch: -1, Metadata: &value}}
	return &kmsg.TxnOffsetCommitRequest{
		Version: p.version(3, 5), Group: p.name, Generation: -1,
		TransactionalID: p.name, ProducerID: p.id, ProducerEpoch: p.epoch,
		Topics: []kmsg.TxnOffsetCommitRequestTopic{{Topic: Quiet, Partitions: partitions}},
	}
}

func (p *producer) produceRequest(topic, value string) kmsg.Request {
	b := batch.NewBuilder()
	b.ProducerID, b.ProducerEpoch, b.BaseSequence = p.id, p.epoch, p.sequences[topic]
	b.Transactional = p.txn != nil
	b.Add(batch.Record{Timestamp: time.Now().UnixMilli(), Key: []byte(p.name), Value: []byte(value)})
	req := rawclient.Produce(topic, 0, -1, b.Build())
	req.Version = p.version(9, 12)
	if b.Transactional {
		req.TransactionID = &p.name
	}
	return req
}

// version chooses a request version. It is what tells the broker the transaction protocol.
func (p *producer) version(tv1, tv2 int16) int16 {
	if p.protocol == TV2 {
		return tv2
	}
	return tv1
}

func (p *producer) endRequest(o outcome) kmsg.Request {
	if o == committed {
		p.history.requestCommit(p.txn)
	}
	return &kmsg.EndTxnRequest{
		Version: p.version(3, 5), Commit: o == committed,
		TransactionalID: p.name, ProducerID: p.id, ProducerEpoch: p.epoch,
	}
}

func (p *producer) end(ctx context.Context, o outcome) error {
	resp, err := p.client.call(ctx, p.name, p.endRequest(o))
	if retriable(err) || errors.Is(err, kerr.InvalidProducerIDMapping) {
		return err // the outcome is unknown
	}
	if err != nil {
		p.history.logf("%s: EndTxn refused: %v", p.txn.name, err)
		p.history.observeOutcome(p.txn, aborted, "EndTxn was refused")
		return err
	}
	p.history.logf("%s: %s", p.txn.name, o)
	p.history.observeOutcome(p.txn, o, "EndTxn")
	p.txn = nil
	if p.protocol == TV2 {
		r := resp.(*kmsg.EndTxnResponse)
		p.beginEpoch(r.ProducerID, r.ProducerEpoch)
	}
	return nil
}

func (p *producer) deleteRecords(ctx context.Context, topic string) error {
	offset := p.history.requestDeletion(topic)
	partitions := []kmsg.DeleteRecordsRequestTopicPartition{{Offset: offset}}
	_, err := p.client.call(ctx, topic, &kmsg.DeleteRecordsRequest{
		Version: 2, TimeoutMillis: 5000,
		Topics: []kmsg.DeleteRecordsRequestTopic{{Topic: topic, Partitions: partitions}},
	})
	p.history.logf("%s: delete %s before offset %d: %v", p.name, topic, offset, err)
	if errors.Is(err, kerr.OffsetOutOfRange) {
		return nil // the record is lost, or the high watermark of a new leader is behind
	}
	if err != nil {
		return err
	}
	p.history.confirmDeletion(topic, offset)
	return nil
}

// move starts to move a topic to another log directory on each of its replicas that is running.
func (p *producer) move(ctx context.Context, step Step) {
	topics := []kmsg.AlterReplicaLogDirsRequestDirTopic{{Topic: step.Topic, Partitions: []int32{0}}}
	dirs := []kmsg.AlterReplicaLogDirsRequestDir{{Dir: step.Dir, Topics: topics}}
	for _, node := range p.history.partitions[step.Topic].replicas {
		_, err := p.client.send(ctx, node, &kmsg.AlterReplicaLogDirsRequest{Version: 2, Dirs: dirs})
		p.history.logf("%s: move %s to %s on node %d: %v", p.name, step.Topic, step.Dir, node+1, err)
	}
}
