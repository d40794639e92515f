package main

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"blumfeld/compat/broker"
	"blumfeld/integration/process"
)

// wayBack follows the manual from a Blumfeld to an Apache Kafka.
func wayBack(ctx context.Context, l *lane) {
	l.run(ctx, "back/records-and-groups", l.movesToKafka)
	l.close()
	l.run(ctx, "back/kafka-on-our-directory", l.survivesKafka)
}

// The topics of the move. Each has its records in partition 0, and its other partitions are empty.
const (
	payments = "payments" // has committed and aborted transactions
	prices   = "prices"   // is compacted
)

// move is a migration from Blumfeld to Kafka.
type move struct {
	manual
	from, to string
}

func (l *lane) movesToKafka(ctx context.Context) error {
	page, err := l.readManual()
	if err != nil {
		return err
	}
	ours, err := broker.Blumfeld(page.binary, l.path("way-back"), "log.cleaner.backoff.ms=100")
	if err != nil {
		return err
	}
	if err := l.start(ctx, ours); err != nil {
		return err
	}
	theirs, err := l.startKafka(ctx)
	if err != nil {
		return err
	}
	m := move{page, ours.Addr(), theirs.Addr()}
	if err := m.fillPayments(ctx); err != nil {
		return err
	}
	if err := m.fillPrices(ctx); err != nil {
		return err
	}
	mirrorMaker, err := m.startMirrorMaker(l)
	if err != nil {
		return err
	}
	return withLog(m.cutOver(ctx, mirrorMaker), mirrorMaker)
}

func (m move) fillPayments(ctx context.Context) error {
	configs := properties{"max.message.bytes": "3000000", "confluent.value.schema.validation": "false"}
	if err := create(ctx, m.from, payments, mirroredPartitions, configs); err != nil {
		return err
	}
	large := &kgo.Record{Value: make([]byte, 2<<20), Headers: []kgo.RecordHeader{{Key: "size", Value: []byte("large")}}}
	if err := produce(ctx, m.from, payments, []*kgo.Record{large}, kgo.ProducerBatchMaxBytes(3<<20)); err != nil {
		return err
	}
	return transact(ctx, m.from, numbers(200))
}

// transact commits the values in several transactions, and aborts another one after each.
func transact(ctx context.Context, addr string, values []string) error {
	cl, err := kgo.NewClient(seeds(addr), kgo.TransactionalID("checkout"), kgo.DefaultProduceTopic(payments),
		kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if err != nil {
		return err
	}
	defer cl.Close()
	for chunk := range slices.Chunk(values, 50) {
		for _, outcome := range []kgo.TransactionEndTry{kgo.TryCommit, kgo.TryAbort} {
			if err := cl.BeginTransaction(); err != nil {
				return err
			}
			if err := cl.ProduceSync(ctx, recordsOf(chunk)...).FirstErr(); err != nil {
				return err
			}
			if err := cl.EndTransaction(ctx, outcome); err != nil {
				return err
			}
		}
	}
	return nil
}

// fillPrices returns when compaction has left gaps and a tombstone.
func (m move) fillPrices(ctx context.Context) error {
	configs := properties{"cleanup.policy": "compact", "segment.ms": "1", "min.cleanable.dirty.ratio": "0"}
	if err := create(ctx, m.from, prices, mirroredPartitions, configs); err != nil {
		return err
	}
	began := time.Now().Add(-time.Hour)
	for i, update := range []string{"apples=1", "pears=2", "plums=3", "apples=4", "plums", "figs=5"} {
		key, value, hasValue := strings.Cut(update, "=")
		r := &kgo.Record{Key: []byte(key), Timestamp: began.Add(time.Duration(i) * time.Second)}
		if hasValue {
			r.Value = []byte(value)
		}
		if err := produce(ctx, m.from, prices, []*kgo.Record{r}); err != nil {
			return err
		}
	}
	return await(ctx, func() error {
		records, err := readTopic(ctx, m.from, prices, 1, true)
		if err != nil {
			return err
		}
		return same(prices, []string{"2", "4", "", "5"}, values(records[0]))
	})
}

func (m move) startMirrorMaker(l *lane) (*worker, error) {
	port, err := process.FreePort()
	if err != nil {
		return nil, err
	}
	text, err := m.block("clusters=", "blumfeld:9092", m.from, "kafka:9092", m.to,
		"8083", fmt.Sprint(port), "factor=3", "factor=1")
	if err != nil {
		return nil, err
	}
	p := properties{"plugin.discovery": "service_load", "kafka.plugin.discovery": "service_load"} // starts faster
	for line := range strings.SplitSeq(text, "\n") {
		if key, value, ok := strings.Cut(line, "="); ok {
			p[key] = value
		}
	}
	file, err := l.write("way-back", p)
	if err != nil {
		return nil, err
	}
	w := l.newWorker("way-back", "connect-mirror-maker", port, file)
	return w, w.start()
}

// position is how far a group has read.
type position struct {
	group, topic string
	offset       int64 // in Blumfeld
	unread       int   // committed records from there on
}

func (m move) cutOver(ctx context.Context, mirrorMaker *worker) error {
	// Each chunk of transact takes 102 offsets, and the large record one more.
	positions := []position{
		{"connect-finished", payments, 1 + 6*102, 0},
		{"before-last-marker", payments, 1 + 5*102 + 50, 0},
		{"behind", payments, 1 + 2*102 + 10, 190},
		{"finished", prices, 6, 0},
		{"before-first-record", prices, 0, 4},
	}
	for _, p := range positions {
		if _, err := readTopic(ctx, m.to, p.topic, mirroredPartitions, true); err != nil { // waits for the topic
			return err
		}
		_, err := m.run(ctx, "", "blumfeld group reset", "billing", p.group, "orders", p.topic, "kafka:9092", m.to)
		if err != nil {
			return err
		}
	}
	if err := transact(ctx, m.from, numbers(300)[200:]); err != nil {
		return err
	}
	for _, p := range positions {
		if err := p.commit(ctx, m.from); err != nil {
			return err
		}
	}
	for _, p := range positions {
		if err := await(ctx, func() error { return m.caughtUp(ctx, p) }); err != nil {
			return err
		}
	}
	if err := mirrorMaker.stop(); err != nil {
		return err
	}
	for _, p := range positions {
		if err := m.compare(ctx, p); err != nil {
			return err
		}
	}
	configs, err := configsOf(ctx, m.to, prices)
	if err != nil {
		return err
	}
	if configs["cleanup.policy"] != "compact" {
		return fmt.Errorf("%s is not compacted in Kafka: %v", prices, configs)
	}
	return transact(ctx, m.to, numbers(1))
}

func (p position) commit(ctx context.Context, addr string) error {
	cl, err := kgo.NewClient(seeds(addr), kgo.MaxVersions(versionsWithNames()))
	if err != nil {
		return err
	}
	defer cl.Close()
	var offsets kadm.Offsets
	offsets.AddOffset(p.topic, 0, p.offset, -1)
	return kadm.NewClient(cl).CommitAllOffsets(ctx, p.group, offsets)
}

// caughtUp makes the manual's two checks: the last records are equal, and a finished group lags by at most 1.
func (m move) caughtUp(ctx context.Context, p position) error {
	var last [2]string
	for i, addr := range []string{m.from, m.to} {
		out, err := m.run(ctx, "", "blumfeld consume", "orders", p.topic, "kafka:9092", addr)
		if err != nil {
			return err
		}
		last[i] = out
	}
	if last[0] != last[1] {
		return fmt.Errorf("the last records of %s differ: %.100q", p.topic, last)
	}
	cl, err := kgo.NewClient(seeds(m.to))
	if err != nil {
		return err
	}
	defer cl.Close()
	end, err := endOf(ctx, cl, p.topic, 0, false)
	if err != nil {
		return err
	}
	offsets, err := committed(ctx, m.to, p.group, p.topic)
	if err != nil {
		return err
	}
	if p.unread == 0 && end-offsets[0] > 1 {
		return fmt.Errorf("group %s is at offset %d of %d", p.group, offsets[0], end)
	}
	return nil
}

// compare checks the records of the topic. The group must miss none, and repeat none if it had finished.
func (m move) compare(ctx context.Context, p position) error {
	want, err := readTopic(ctx, m.from, p.topic, mirroredPartitions, true)
	if err != nil {
		return err
	}
	got, err := readTopic(ctx, m.to, p.topic, mirroredPartitions, true)
	if err != nil {
		return err
	}
	if err := same(p.topic, lines(want[0]), lines(got[0])); err != nil {
		return err
	}
	offsets, err := committed(ctx, m.to, p.group, p.topic)
	if err != nil {
		return err
	}
	if slices.Contains(offsets, -1) {
		return fmt.Errorf("group %s lacks an offset in Kafka: %v", p.group, offsets)
	}
	unread := len(slices.DeleteFunc(got[0], func(r *kgo.Record) bool { return r.Offset < offsets[0] }))
	if unread < p.unread || (p.unread == 0 && unread > 0) {
		return fmt.Errorf("group %s has %d unread records in Kafka, and %d in Blumfeld", p.group, unread, p.unread)
	}
	return nil
}
