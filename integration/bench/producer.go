package main

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	recordBytes = 1 << 10
	megabyte    = 1 << 20
	linger      = 5 * time.Millisecond
	// pacingTick is the shortest sleep of an open-loop producer. Waking for each record would cost too much CPU time.
	pacingTick = 500 * time.Microsecond
	// overloadGrace is how far an open-loop producer may be behind its schedule at the end of a run.
	overloadGrace = 2 * time.Second
)

// keyedJSON has more records than the batches of all partitions hold, or compression would find repetitions.
type keyedJSON struct{ keys, values [][]byte }

func newKeyedJSON(valueBytes int) keyedJSON {
	j := keyedJSON{values: prose.values(1<<14, valueBytes)}
	for i := range j.values {
		j.keys = append(j.keys, fmt.Appendf(nil, "customer-%d", i))
	}
	return j
}

func (j keyedJSON) record(i int) *kgo.Record {
	return &kgo.Record{Key: j.keys[i%len(j.keys)], Value: j.values[i%len(j.keys)]}
}

// producer is a franz-go client that writes keyed JSON with acks=all.
type producer struct {
	*kgo.Client
	records keyedJSON
	sent    int

	mu      sync.Mutex // guards the fields below, which the client's callbacks write
	latency histogram
	failed  error
}

// newProducer returns a producer that has its connections and has written to every partition. It does not compress,
// unless an option says so, because the client would then take most of the host's CPU time.
func newProducer(ctx context.Context, addr, topic string, options ...kgo.Opt) (*producer, error) {
	defaults := []kgo.Opt{
		kgo.SeedBrokers(addr), kgo.DefaultProduceTopic(topic), kgo.ProducerLinger(linger),
		kgo.ProducerBatchCompression(kgo.NoCompression()),
		kgo.MetadataMinAge(100 * time.Millisecond), // a broker may not know a new topic yet
	}
	cl, err := kgo.NewClient(append(defaults, options...)...)
	if err != nil {
		return nil, err
	}
	p := &producer{Client: cl, records: newKeyedJSON(recordBytes)}
	const firstRecords = 1000
	first := func() error { return p.produce(ctx, firstRecords) }
	if id, _ := cl.OptValue(kgo.TransactionalID).(string); id != "" {
		err = p.transact(ctx, first)
	} else {
		err = first()
	}
	if err != nil {
		cl.Close()
		return nil, err
	}
	return p, nil
}

func (p *producer) send(ctx context.Context, done func(*kgo.Record, error)) {
	p.Produce(ctx, p.records.record(p.sent), done)
	p.sent++
}

func (p *producer) noteError(_ *kgo.Record, err error) {
	if err != nil {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.failed = err
	}
}

func (p *producer) noteLatency(due time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.latency.record(time.Since(due))
}

// flush waits for all acknowledgements, and fails if any record has failed.
func (p *producer) flush(ctx context.Context) error {
	if err := p.Flush(ctx); err != nil {
		return err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.failed
}

// produce writes n records as fast as the broker acknowledges them.
func (p *producer) produce(ctx context.Context, n int) error {
	done := p.noteError
	for range n {
		p.send(ctx, done)
	}
	return p.flush(ctx)
}

// saturate writes for a period as fast as the broker acknowledges.
func (p *producer) saturate(ctx context.Context, period time.Duration) error {
	const recordsPerClockRead = 64
	done := p.noteError
	for end := time.Now().Add(period); time.Now().Before(end) && ctx.Err() == nil; {
		for range recordsPerClockRead {
			p.send(ctx, done)
		}
	}
	return p.flush(ctx)
}

// costOf returns the broker's cost of what `write` produces, and the bytes of the values.
func (p *producer) costOf(b *broker, write func() error) (c cost, bytes int, err error) {
	before := p.sent
	c, err = b.costOf(write)
	return c, (p.sent - before) * recordBytes, err
}

// transact commits what `write` produces.
func (p *producer) transact(ctx context.Context, write func() error) error {
	if err := p.BeginTransaction(); err != nil {
		return err
	}
	if err := write(); err != nil {
		return err
	}
	return p.EndTransaction(ctx, kgo.TryCommit)
}

// pace writes at a fixed rate in MB/s, whatever the broker does (open loop). It returns the time from when each record
// was due until its acknowledgement, except for the records of the lead-in.
//
// keptUp is false if the last acknowledgement is more than 10% behind the schedule. The producer gives up after
// overloadGrace. Each unsent record then counts with the time that it has waited, so the latencies are lower bounds.
func (p *producer) pace(
	ctx context.Context, rate float64, leadIn, period time.Duration,
) (_ histogram, keptUp bool, _ error) {
	clock, err := newAlarm()
	if err != nil {
		return nil, false, err
	}
	defer clock.close()
	gap := time.Duration(float64(time.Second) * recordBytes / (rate * megabyte))
	due := time.Now()
	from, end := due.Add(leadIn), due.Add(leadIn+period)
	for now := due; due.Before(end) && now.Sub(end) < overloadGrace && ctx.Err() == nil; now = time.Now() {
		if wait := due.Sub(now); wait > 0 {
			if err := clock.sleep(max(wait, pacingTick)); err != nil {
				return nil, false, err
			}
			continue
		}
		scheduled := due
		p.send(ctx, func(r *kgo.Record, err error) {
			p.noteError(r, err)
			if !scheduled.Before(from) {
				p.noteLatency(scheduled)
			}
		})
		due = due.Add(gap)
	}
	if err := p.flush(ctx); err != nil {
		return nil, false, err
	}
	keptUp = time.Since(end) < period/10 // after the flush, because the client can buffer many seconds of a light load
	for ; due.Before(end); due = due.Add(gap) {
		if !due.Before(from) {
			p.noteLatency(due)
		}
	}
	return p.latency, keptUp, context.Cause(ctx)
}
