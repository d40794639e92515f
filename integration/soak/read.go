package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"blumfeld/integration/wait"
)

// read passes records to `take`, until it has said for each partition that this was the last one. It deletes from `left`.
func (c *cluster) read(ctx context.Context, topic string, left map[int32]kgo.Offset, take func(*kgo.Record) (last bool, _ error)) error {
	if len(left) == 0 {
		return nil
	}
	cl, err := c.client(kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: maps.Clone(left)}))
	if err != nil {
		return err
	}
	defer cl.Close()
	for len(left) > 0 {
		records, err := poll(ctx, cl)
		if err != nil {
			return fmt.Errorf("read the partitions %v of %s: %w", slices.Sorted(maps.Keys(left)), topic, err)
		}
		for _, r := range records {
			if _, ok := left[r.Partition]; !ok {
				continue
			}
			last, err := take(r)
			if err != nil {
				return fmt.Errorf("%s-%d: %w", topic, r.Partition, err)
			}
			if last {
				delete(left, r.Partition)
				cl.PauseFetchPartitions(map[string][]int32{topic: {r.Partition}})
			}
		}
	}
	return nil
}

// poll waits for some records. Kills cause errors that pass, so only a loss or a long silence is a failure.
func poll(ctx context.Context, cl *kgo.Client) ([]*kgo.Record, error) {
	ctx, cancel := context.WithTimeout(ctx, wait.Limit)
	defer cancel()
	var last error
	for {
		fetches := cl.PollFetches(ctx)
		if ctx.Err() != nil {
			return nil, errors.Join(ctx.Err(), last)
		}
		for _, e := range fetches.Errors() {
			if _, lost := errors.AsType[*kgo.ErrDataLoss](e.Err); lost {
				return nil, e.Err
			}
			last = e.Err
		}
		if records := fetches.Records(); len(records) > 0 {
			return records, nil
		}
	}
}
