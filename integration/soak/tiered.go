package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"blumfeld/integration/wait"
	"blumfeld/internal/lib/backoff"
)

const (
	tieredTopic = "tiered"
	// oldAge is the age from which a record has left the disks.
	oldAge = 40 * time.Second
)

// offsets has an offset of each partition of a topic with one leader on each node.
type offsets [nodes]int64

// valueAt returns the record that belongs at an offset. So a lost, repeated or misplaced record shows without a history.
func valueAt(partition int32, offset int64) []byte {
	return bytes.Repeat(fmt.Appendf(nil, "%d/%013d ", partition, offset), 64)
}

// tiered runs an idempotent producer, whose requests give the latency. One reader follows it, and others read each record from the tier.
func (s *soak) tiered(ctx, ending context.Context) (string, error) {
	if err := s.createTopic(ctx, tieredTopic, nodes, "remote.storage.enable=true", "segment.ms=10000", "local.retention.ms=5000"); err != nil {
		return "", err
	}
	cl, err := s.client(kgo.WithHooks(s.gauge), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0),
		kgo.ProducerBatchCompression(kgo.NoCompression()))
	if err != nil {
		return "", err
	}
	defer cl.Close()
	var written, followed, old offsets
	var readers sync.WaitGroup
	readers.Go(func() {
		if err := s.readTiered(ending, &followed, func(int32, time.Time) bool { return false }); ending.Err() == nil {
			s.fail(err)
		}
	})
	readers.Go(func() {
		for backoff.Sleep(ending, oldAge/2) {
			limit := time.Now().Add(-oldAge)
			if err := s.readTiered(ending, &old, func(_ int32, last time.Time) bool { return last.After(limit) }); err != nil && ending.Err() == nil {
				s.fail(err)
			}
		}
	})
	tick := time.NewTicker(time.Second / 12)
	defer tick.Stop()
	n := 0
	for ; next(ending, tick); n++ {
		p := int32(n % nodes)
		offset := written[p]
		written[p]++
		cl.Produce(ctx, &kgo.Record{Topic: tieredTopic, Partition: p, Value: valueAt(p, offset)}, func(r *kgo.Record, err error) {
			if err != nil || r.Offset != offset {
				s.errorf("record %d of %s-%d has got the offset %d; error: %v", offset, tieredTopic, p, r.Offset, err)
			}
		})
	}
	readers.Wait()
	ctx, cancel := context.WithTimeout(ctx, wait.Limit)
	defer cancel()
	err = cl.Flush(ctx)
	for _, at := range []*offsets{&followed, &old} {
		err = errors.Join(err, s.readTiered(ctx, at, func(p int32, _ time.Time) bool { return at[p] == written[p] }))
	}
	return fmt.Sprintf("tiered topic: %d records, each read twice", n), err
}

// readTiered checks records with a new client, and advances `at`. `enough` ends a partition; it gets the time of the last record, if any.
func (s *soak) readTiered(ctx context.Context, at *offsets, enough func(partition int32, last time.Time) bool) error {
	left := make(map[int32]kgo.Offset)
	for p := range int32(nodes) {
		if !enough(p, time.Time{}) {
			left[p] = kgo.NoResetOffset().At(at[p])
		}
	}
	return s.read(ctx, tieredTopic, left, func(r *kgo.Record) (bool, error) {
		p := r.Partition
		if r.Offset != at[p] || !bytes.Equal(r.Value, valueAt(p, r.Offset)) {
			return false, fmt.Errorf("want record %d, but offset %d has %.16q", at[p], r.Offset, r.Value)
		}
		at[p]++
		return enough(p, r.Timestamp), nil
	})
}
