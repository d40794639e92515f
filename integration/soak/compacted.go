package main

import (
	"context"
	"fmt"
	"maps"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"blumfeld/integration/wait"
)

const compactedTopic = "compacted"

// table is the state that the records of a compacted topic add up to.
type table map[string]string

func (t table) apply(r *kgo.Record) {
	if t[string(r.Key)] = string(r.Value); r.Value == nil {
		delete(t, string(r.Key))
	}
}

// compacted writes ever new keys, changes each one, and then deletes it. Now and then it compares the whole topic with its own table.
func (s *soak) compacted(ctx, ending context.Context) (string, error) {
	const (
		living   = 240 // keys; each lives through several compactions
		perCheck = 100 // steps
	)
	if err := s.createTopic(ctx, compactedTopic, nodes, "cleanup.policy=compact", "segment.ms=10000", "min.cleanable.dirty.ratio=0.1"); err != nil {
		return "", err
	}
	cl, err := s.client(kgo.DefaultProduceTopic(compactedTopic), kgo.RecordDeliveryTimeout(wait.Limit))
	if err != nil {
		return "", err
	}
	defer cl.Close()
	want, ends := table{}, offsets{}
	tick := time.NewTicker(time.Second / 2)
	defer tick.Stop()
	n := 0
	for ; next(ending, tick); n++ {
		record := func(age int, value []byte) *kgo.Record {
			return &kgo.Record{Key: []byte(strconv.Itoa(n - age)), Value: value}
		}
		value := fmt.Append(nil, "step ", n)
		for _, result := range cl.ProduceSync(ctx, record(0, value), record(living/2, value), record(living, nil)) {
			if result.Err != nil {
				return "", fmt.Errorf("write to %s: %w", compactedTopic, result.Err)
			}
			r := result.Record
			want.apply(r)
			ends[r.Partition] = max(ends[r.Partition], r.Offset+1)
		}
		if n%perCheck == perCheck-1 {
			if err := s.checkTable(ctx, want, ends); err != nil {
				return "", err
			}
		}
	}
	return fmt.Sprintf("compacted topic: %d values and %d tombstones", 2*n, n), s.checkTable(ctx, want, ends)
}

func (s *soak) checkTable(ctx context.Context, want table, ends offsets) error {
	left := make(map[int32]kgo.Offset)
	for p, end := range ends {
		if end > 0 {
			left[int32(p)] = kgo.NewOffset().AtStart()
		}
	}
	got := table{}
	err := s.read(ctx, compactedTopic, left, func(r *kgo.Record) (bool, error) {
		got.apply(r)
		return r.Offset >= ends[r.Partition]-1, nil
	})
	if err == nil && !maps.Equal(got, want) {
		err = fmt.Errorf("%s has\n%v, want\n%v", compactedTopic, got, want)
	}
	return err
}
