package main

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	// Each producer has 40 ms between transactions, which is enough for Kafka to write the markers of the last one.
	txnRate, txnProducers = 500, 20

	txnRecords = 10 // records in each transaction, of recordBytes each, all in one partition
	// retryPause is the pause before a retry after CONCURRENT_TRANSACTIONS. The broker returns this error while it
	// writes the markers of the previous transaction. The Java client waits 20 ms, which would hide all other costs.
	retryPause = time.Millisecond
)

func bulkTransactionRow(synced bool) row {
	return row{name: syncedName("bulk transactions, a commit every 100 ms", synced), setup: onOneBroker,
		pairs: 1, period: 5 * time.Second, overhead: 1500 * time.Millisecond, noKafka: synced, warmsUp: !synced,
		metrics: metrics(throughput), run: topicShape{fewPartitions, synced}.bulkTransactions}
}

func smallTransactionRow(synced bool) row {
	return row{name: syncedName("500 small transactions/s", synced), setup: onOneBroker,
		pairs: 2, period: 3 * time.Second, overhead: 600 * time.Millisecond, noKafka: synced, warmsUp: !synced,
		metrics: []metric{p50, p99}, run: topicShape{txnProducers, synced}.smallTransactions}
}

// bulkTransactions produces as fast as it can, and commits as often as Kafka Streams does with exactly-once semantics.
func (s topicShape) bulkTransactions(ctx context.Context, l load, b *broker) (_ []measured, err error) {
	const commitInterval = 100 * time.Millisecond
	defer func() { err = errors.Join(err, b.deleteKeptTopic(ctx)) }()
	p, err := s.producer(ctx, b, kgo.TransactionalID(uniqueName(0)))
	if err != nil {
		return nil, err
	}
	defer p.Close()
	c, bytes, err := p.costOf(b, func() error {
		for end := time.Now().Add(l.period); time.Now().Before(end); {
			if err := p.transact(ctx, func() error { return p.saturate(ctx, commitInterval) }); err != nil {
				return err
			}
		}
		return nil
	})
	return []measured{c.speedOf(bytes)}, err
}

// smallTransactions measures the time from when a transaction is due until its commit is acknowledged.
func (s topicShape) smallTransactions(ctx context.Context, l load, b *broker) ([]measured, error) {
	list, err := s.startTxnProducers(ctx, b)
	defer closeTxnProducers(list)
	if err != nil {
		return nil, err
	}
	transact := func(i int, _ time.Time) error { return list[i].transact() }
	took, err := schedule{txnRate, len(list), l.period}.run(ctx, transact)
	return []measured{latency.of(took)}, err
}

// startTxnProducers returns a producer for each partition, which has committed one transaction. The caller must close
// the returned producers, even after an error.
func (s topicShape) startTxnProducers(ctx context.Context, b *broker) (list []*txnProducer, _ error) {
	topic, err := s.keep(ctx, b)
	if err != nil {
		return nil, err
	}
	for partition := range s.partitions {
		p, err := newTxnProducer(ctx, b.addr, topic, partition)
		if err != nil {
			return list, err
		}
		list = append(list, p)
		if err := p.transact(); err != nil {
			return list, err
		}
	}
	return list, nil
}

func closeTxnProducers(list []*txnProducer) {
	for _, p := range list {
		p.Close()
	}
}

// txnProducer is a transactional producer for one partition, with a connection of its own. It uses KIP-890: the
// first Produce adds the partition to the transaction, and each EndTxn starts a new epoch.
type txnProducer struct {
	*wire
	id        string
	topic     string
	partition int32
	producer  int64
	epoch     int16
	batch     []byte // reused for each transaction; the method `next` updates it
}

// newTxnProducer connects a producer and waits until it has a producer id. Kafka first creates the topic
// __transaction_state.
func newTxnProducer(ctx context.Context, addr string, topic string, partition int32) (*txnProducer, error) {
	w, err := dial(ctx, addr)
	if err != nil {
		return nil, err
	}
	p := &txnProducer{wire: w, id: uniqueName(int(partition)), topic: topic, partition: partition,
		batch: encodeBatch(noise.values(txnRecords, recordBytes))}
	find := kmsg.NewPtrFindCoordinatorRequest()
	find.Version, find.CoordinatorType, find.CoordinatorKeys = 4, 1, []string{p.id}
	begin := kmsg.NewPtrInitProducerIDRequest()
	begin.Version, begin.TransactionalID, begin.TransactionTimeoutMillis = 5, &p.id, 60_000
	for {
		found, began := kmsg.NewPtrFindCoordinatorResponse(), kmsg.NewPtrInitProducerIDResponse()
		if err := w.ask(find, found); err != nil {
			return nil, errors.Join(err, w.Close())
		}
		if found.Coordinators[0].ErrorCode == 0 {
			if err := w.ask(begin, began); err != nil {
				return nil, errors.Join(err, w.Close())
			}
			if began.ErrorCode == 0 {
				p.producer, p.epoch = began.ProducerID, began.ProducerEpoch
				return p, nil
			}
		}
		select {
		case <-ctx.Done():
			return nil, errors.Join(ctx.Err(), w.Close())
		case <-time.After(20 * time.Millisecond):
		}
	}
}

// retryConcurrent repeats a request until the response is not CONCURRENT_TRANSACTIONS. The broker returns this error
// while it writes the markers of the previous transaction.
func retryConcurrent(what string, ask func() (code int16, err error)) error {
	for {
		code, err := ask()
		if err == nil {
			err = kerr.ErrorForCode(code)
		}
		if !errors.Is(err, kerr.ConcurrentTransactions) {
			if err != nil {
				err = fmt.Errorf("%s: %w", what, err)
			}
			return err
		}
		time.Sleep(retryPause)
	}
}

// begin starts a transaction: it produces the records and waits for the acknowledgement.
func (p *txnProducer) begin() error {
	produce := kmsg.NewPtrProduceRequest()
	produce.Version, produce.TransactionID, produce.Acks, produce.TimeoutMillis = 12, &p.id, -1, 30_000
	t := kmsg.NewProduceRequestTopic()
	t.Topic = p.topic
	t.Partitions = []kmsg.ProduceRequestTopicPartition{{Partition: p.partition, Records: p.next()}}
	produce.Topics = append(produce.Topics, t)
	return retryConcurrent("produce", func() (int16, error) {
		resp := kmsg.NewPtrProduceResponse()
		if err := p.ask(produce, resp); err != nil {
			return 0, err
		}
		return resp.Topics[0].Partitions[0].ErrorCode, nil
	})
}

// commit ends the transaction.
func (p *txnProducer) commit() error {
	end := kmsg.NewPtrEndTxnRequest()
	end.Version, end.TransactionalID, end.ProducerID, end.ProducerEpoch, end.Commit = 5, p.id, p.producer, p.epoch, true
	return retryConcurrent("end", func() (int16, error) {
		resp := kmsg.NewPtrEndTxnResponse()
		if err := p.ask(end, resp); err != nil {
			return 0, err
		}
		if resp.ErrorCode == 0 {
			p.producer, p.epoch = resp.ProducerID, resp.ProducerEpoch
		}
		return resp.ErrorCode, nil
	})
}

// next returns the batch of the next transaction.
func (p *txnProducer) next() []byte {
	const attributesAt, producerAt, epochAt, sequenceAt, transactional = 21, 43, 51, 53, 1 << 4
	binary.BigEndian.PutUint16(p.batch[attributesAt:], transactional)
	binary.BigEndian.PutUint64(p.batch[producerAt:], uint64(p.producer))
	binary.BigEndian.PutUint16(p.batch[epochAt:], uint16(p.epoch))
	binary.BigEndian.PutUint32(p.batch[sequenceAt:], 0)
	setChecksum(p.batch)
	return p.batch
}

func (p *txnProducer) transact() error {
	if err := p.begin(); err != nil {
		return err
	}
	return p.commit()
}
