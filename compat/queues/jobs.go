package main

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	jobsTopic  = "jobs" // also in the workers
	timeHeader = "deliver-at"

	jobsPerBatch, batchesPerWave = 25, 15
	jobsPerWave                  = jobsPerBatch * batchesPerWave
	keys                         = 20
)

// record is what a client must return unchanged.
type record struct {
	Offset     int64
	Timestamp  int64 // in ms
	Key, Value []byte
	Headers    []kgo.RecordHeader
}

func recordOf(r *kgo.Record) record {
	return record{r.Offset, r.Timestamp.UnixMilli(), r.Key, r.Value, r.Headers}
}

func (r record) equal(other record) bool {
	sameHeader := func(a, b kgo.RecordHeader) bool { return a.Key == b.Key && sameBytes(a.Value, b.Value) }
	return r.Timestamp == other.Timestamp && sameBytes(r.Key, other.Key) && sameBytes(r.Value, other.Value) &&
		slices.EqualFunc(r.Headers, other.Headers, sameHeader)
}

// sameBytes distinguishes null from empty.
func sameBytes(a, b []byte) bool { return bytes.Equal(a, b) && (a == nil) == (b == nil) }

// job is a record of the topic that all groups consume.
type job struct {
	record
	aborted bool
	due     time.Time // in its header; zero if it has none
	parked  bool      // the due time is after the end of the suite

	// The flaws, which only some scenarios heed.
	failures int  // deliveries that are released
	invalid  bool // it is rejected
	stuck    bool
}

// newJob returns job number n, without an offset.
func newJob(n int, now time.Time) job {
	random := rand.New(rand.NewPCG(1, uint64(n)))
	j := job{record: record{
		Timestamp: now.UnixMilli() - random.Int64N(500), // not in the order of the offsets
		Key:       fmt.Appendf(nil, "key-%d", random.IntN(keys)),
		Value:     bytes.Repeat(fmt.Appendf(nil, "job %d \xff\x00", n), 1+random.IntN(30)),
	}}
	switch random.IntN(20) {
	case 0, 1:
		j.Key = nil
	case 2:
		j.Key = []byte{}
	case 3:
		j.Value = nil
	case 4:
		j.Value = []byte{}
	case 5, 6, 7:
		j.Headers = []kgo.RecordHeader{
			{Key: "trace", Value: fmt.Append(nil, n)}, {Key: "trace"}, {Key: "größe", Value: []byte{0xff}},
		}
	}
	if random.IntN(2) == 0 {
		j.due = time.UnixMilli(now.UnixMilli() + random.Int64N(7000) - 1000)
	}
	switch {
	case n == 3:
		j.Key, j.stuck = []byte("key-0"), true
	case n == 4:
		j.Key, j.stuck = nil, true // it must not block the other null keys
	case n == 5:
		j.due, j.parked = now.Add(never), true
	case n%200 == 10:
		j.Value = bytes.Repeat(j.Value, 500)
	case n%100 == 20:
		j.failures = deliveryLimit
	case n%50 == 15:
		j.invalid = true
	case n%12 == 0:
		j.failures = 1 + random.IntN(2)
	}
	if !j.due.IsZero() {
		j.Headers = append(j.Headers, kgo.RecordHeader{Key: timeHeader, Value: fmt.Append(nil, j.due.UnixMilli())})
	}
	return j
}

// produceWave appends jobsPerWave jobs to the topic, numbered from first. Each codec is used without a transaction, in
// a committed one and in an aborted one.
func produceWave(ctx context.Context, c *cluster, first int) ([]job, error) {
	codecs := []kgo.CompressionCodec{
		kgo.ZstdCompression(), kgo.NoCompression(), kgo.GzipCompression(),
		kgo.Lz4Compression(), kgo.SnappyCompression(),
	}
	var wave []job
	for i := range batchesPerWave {
		transactional, aborted := i%3 != 0, i%3 == 1
		batch := make([]job, jobsPerBatch)
		for k := range batch {
			batch[k] = newJob(first+len(wave)+k, time.Now())
			batch[k].aborted = aborted
		}
		if err := produceBatch(ctx, c, batch, codecs[i%len(codecs)], transactional); err != nil {
			return nil, fmt.Errorf("produce: %w", err)
		}
		wave = append(wave, batch...)
	}
	return wave, nil
}

// produceBatch writes jobs as one record batch, and sets their offsets.
func produceBatch(ctx context.Context, c *cluster, jobs []job, codec kgo.CompressionCodec, transactional bool) error {
	options := []kgo.Opt{kgo.DefaultProduceTopic(jobsTopic), kgo.ProducerBatchCompression(codec), kgo.ManualFlushing()}
	if transactional {
		options = append(options, kgo.TransactionalID("producer"))
	}
	cl, err := c.connectAsAdmin(options...)
	if err != nil {
		return err
	}
	defer cl.Close()
	if transactional {
		if err := cl.BeginTransaction(); err != nil {
			return err
		}
	}
	results := make(kgo.ProduceResults, len(jobs))
	for i, j := range jobs {
		r := &kgo.Record{Timestamp: time.UnixMilli(j.Timestamp), Key: j.Key, Value: j.Value, Headers: j.Headers}
		cl.Produce(ctx, r, func(r *kgo.Record, err error) { jobs[i].Offset, results[i].Err = r.Offset, err })
	}
	if err := cl.Flush(ctx); err != nil {
		return err
	}
	if err := results.FirstErr(); err != nil || !transactional {
		return err
	}
	return cl.EndTransaction(ctx, kgo.TransactionEndTry(!jobs[0].aborted))
}
