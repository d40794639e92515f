package main

import (
	"context"
	"fmt"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kgo"
)

// runFranz runs a member that uses franz-go, until ctx ends or the member fails.
func runFranz(ctx context.Context, c *cluster, m *member) error {
	var failure atomic.Pointer[error] // the callback does not say which offsets a result is for
	options := []kgo.Opt{
		kgo.ShareGroup(m.group.id()), kgo.ConsumeTopics(jobsTopic), kgo.WithContext(ctx),
		kgo.ShareAckCallback(func(_ *kgo.Client, results kgo.ShareAckResults) {
			if err := results.Error(); err != nil {
				failure.Store(&err)
			}
		}),
	}
	if m.group.client.recordLimit {
		options = append(options, kgo.ShareMaxRecords(maxRecords), kgo.ShareMaxRecordsStrict())
	}
	cl, err := c.connectAsWorker(options...)
	if err != nil {
		return err
	}
	defer cl.Close()
	statuses := map[ackType]kgo.AckStatus{accept: kgo.AckAccept, release: kgo.AckRelease, reject: kgo.AckReject}
	for {
		fetches := cl.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return fmt.Errorf("%s: %w", m, err)
		}
		records := fetches.Records()
		var deliveries []delivery
		var offsets []int64
		for _, r := range records {
			deliveries = append(deliveries, delivery{record: recordOf(r), Count: int(r.DeliveryCount())})
			offsets = append(offsets, r.Offset)
		}
		for i, ack := range m.process(ctx, deliveries) {
			records[i].Ack(statuses[ack])
		}
		if err := cl.FlushAcks(ctx); err != nil {
			return fmt.Errorf("%s: %w", m, err)
		}
		message := ""
		if err := failure.Swap(nil); err != nil {
			message = (*err).Error()
		}
		m.acknowledged(offsets, message)
	}
}
