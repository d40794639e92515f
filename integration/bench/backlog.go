package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

func consumeRow() row {
	return row{name: "franz-go reads from the page cache", setup: onOneBroker, warmsUp: true, baseline: true,
		pairs: 1, overhead: 4 * time.Second, metrics: metrics(throughput, cpuPerGiB), run: consumeCached}
}

func diskBacklogRow() row {
	return row{name: "a lightweight client reads from the disk over TLS", setup: onOneBroker, warmsUp: true,
		pairs: 2, overhead: 5 * time.Second, metrics: metrics(throughput, cpuPerGiB), run: consumeFromDisk}
}

// newBacklog fills a new topic, and returns the batches in each partition. No run reads an old topic, because Blumfeld
// would already have mapped its pages: that saves it page faults, and no other process can evict them.
func newBacklog(ctx context.Context, b *broker, partitions int32, bytes int) (topic string, batches int, err error) {
	if topic, err = (topicShape{partitions: partitions}).keep(ctx, b); err != nil {
		return "", 0, err
	}
	batches = bytes / int(partitions) / (fillRecords * recordBytes)
	return topic, batches, fill(ctx, b.addr, topic, partitions, batches)
}

func consumeCached(ctx context.Context, l load, b *broker) (_ []measured, err error) {
	defer func() { err = errors.Join(err, b.deleteKeptTopic(ctx)) }()
	topic, batches, err := newBacklog(ctx, b, fewPartitions, l.backlog)
	if err != nil {
		return nil, err
	}
	syncAll() // or writeback would compete with the consumer
	cl, err := kgo.NewClient(kgo.SeedBrokers(b.addr), kgo.ConsumeTopics(topic))
	if err != nil {
		return nil, err
	}
	defer cl.Close()
	records := fewPartitions * batches * fillRecords
	list, fromDisk, err := measureRead(b, records*recordBytes, func() error {
		for got := 0; got < records; {
			fetches := cl.PollFetches(ctx)
			if err := fetches.Err(); err != nil {
				return fmt.Errorf("after %d of %d records: %w", got, records, err)
			}
			got += fetches.NumRecords()
		}
		return nil
	})
	if fromDisk > strayShare {
		list = append(list, uncached.is(0))
	}
	return list, err
}

func consumeFromDisk(ctx context.Context, l load, b *broker) (_ []measured, err error) {
	defer func() { err = errors.Join(err, b.deleteKeptTopic(ctx)) }()
	topic, batches, err := newBacklog(ctx, b, 1, l.backlog)
	if err != nil {
		return nil, err
	}
	if err := evict(b.dir); err != nil {
		return nil, err
	}
	list, fromDisk, err := measureRead(b, batches*fillRecords*recordBytes, func() error {
		return readBatches(ctx, b.tlsAddr, topic, batches)
	})
	if fromDisk < 1-strayShare {
		list = append(list, cached.is(0))
	}
	return list, err
}

// strayShare is how much of a backlog may come from the wrong place before the run is flagged.
const strayShare = 0.1

// measureRead also returns the share of the bytes that the broker read from the disk.
func measureRead(b *broker, bytes int, read func() error) (_ []measured, fromDisk float64, _ error) {
	before, err := diskReadsOf(b.pid)
	if err != nil {
		return nil, 0, err
	}
	c, err := b.costOf(read)
	if err != nil {
		return nil, 0, err
	}
	after, err := diskReadsOf(b.pid)
	return []measured{c.speedOf(bytes), c.cpuOf(bytes)}, float64(after-before) / float64(bytes), err
}

// readBatches reads the first partition like a consumer with default limits: one fetch of 1 MiB is in flight. It does
// not decode the records.
func readBatches(ctx context.Context, addr, topic string, batches int) error {
	w, err := dial(ctx, addr)
	if err != nil {
		return err
	}
	defer w.Close()
	for offset := int64(0); offset < int64(batches)*fillRecords; {
		req := fetchRequest(topic, offset, megabyte, 1, 0)
		response, err := w.send(w.encode(req))
		if err != nil {
			return err
		}
		set, err := fetched(w, req, response)
		if err != nil {
			return err
		}
		_, records := wholeBatches(set)
		if records == 0 {
			return fmt.Errorf("the response for offset %d has no records", offset)
		}
		offset += records
	}
	return nil
}
