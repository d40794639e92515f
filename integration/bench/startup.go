package main

import (
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sync/errgroup"

	"blumfeld/integration/process"
)

// idleAge is how long a broker has run before its idle costs are measured.
const idleAge = 20 * time.Second

func startUpRow() row {
	return row{name: "startup", setup: onIdleBroker, anyJVM: true, pairs: 2, overhead: 3500 * time.Millisecond,
		metrics: metrics(duration), headlines: metrics(duration), run: startUp}
}

func idleRow() row {
	return row{name: "idle", setup: onIdleBroker, anyJVM: true, pairs: 1, period: 2 * time.Second, overhead: idleAge / 2,
		metrics: metrics(resident, anonymous, idleCPU), headlines: metrics(resident, anonymous), run: idle}
}

// startUp measures a restart, until the first complete Metadata response.
func startUp(ctx context.Context, _ load, b *broker) ([]measured, error) {
	if err := b.stop(ctx); err != nil {
		return nil, err
	}
	running, alive := errgroup.WithContext(ctx)
	var ready time.Time
	running.Go(func() error {
		err := awaitMetadata(alive, b.addr, "", 0)
		ready = time.Now()
		return err
	})
	running.Go(func() error { return b.start(alive) })
	if err := running.Wait(); err != nil {
		return nil, err
	}
	return []measured{duration.is(ms(ready.Sub(b.began)))}, nil
}

func idle(ctx context.Context, l load, b *broker) ([]measured, error) {
	if err := sleep(ctx, time.Until(b.began.Add(idleAge))); err != nil {
		return nil, err
	}
	c, err := b.costOf(func() error { return sleep(ctx, l.period) })
	if err != nil {
		return nil, err
	}
	memory, err := memoryOf(b)
	return append(memory, idleCPU.is(1000*c.perSecond(c.cpu))), err
}

// awaitMetadata waits until a broker's Metadata response lists a broker and a leader for each partition of a topic. It
// also waits until the broker listens.
func awaitMetadata(ctx context.Context, addr, topic string, partitions int32) error {
	const pause = 2 * time.Millisecond
	for {
		err := askMetadata(ctx, addr, topic, partitions)
		if err == nil {
			return nil
		}
		select {
		case <-ctx.Done():
			return errors.Join(context.Cause(ctx), err)
		case <-time.After(pause):
		}
	}
}

// askMetadata sends Metadata requests on one connection until the response is complete.
func askMetadata(ctx context.Context, addr, topic string, partitions int32) error {
	w, err := dial(ctx, addr)
	if err != nil {
		return err
	}
	defer w.Close()
	req := kmsg.NewPtrMetadataRequest()
	if req.Version = 9; topic != "" {
		req.Topics = []kmsg.MetadataRequestTopic{{Topic: &topic}}
	}
	for {
		resp := kmsg.NewPtrMetadataResponse()
		if err := w.ask(req, resp); err != nil {
			return err
		}
		if len(resp.Brokers) > 0 && leaders(resp, topic) == int(partitions) {
			return nil
		}
	}
}

// leaders returns the number of a topic's partitions that have a leader.
func leaders(resp *kmsg.MetadataResponse, name string) (n int) {
	for _, topic := range resp.Topics {
		if topic.Topic == nil || *topic.Topic != name {
			continue
		}
		for _, p := range topic.Partitions {
			if p.ErrorCode == 0 && p.Leader >= 0 {
				n++
			}
		}
	}
	return n
}

// produceToAll waits until Metadata lists the leaders of a topic. Then it produces a record to each partition.
func produceToAll(ctx context.Context, addr, topic string, partitions int32) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	if err := awaitMetadata(ctx, addr, topic, partitions); err != nil {
		return err
	}
	cl, err := kgo.NewClient(append(process.ClientOptions(addr), kgo.DefaultProduceTopic(topic), kgo.RecordPartitioner(kgo.ManualPartitioner()))...)
	if err != nil {
		return err
	}
	defer cl.Close()
	var records []*kgo.Record
	for p := range partitions {
		records = append(records, &kgo.Record{Partition: p, Value: []byte("start-up")})
	}
	return cl.ProduceSync(ctx, records...).FirstErr()
}
