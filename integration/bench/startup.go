package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const startUpTopic = "bench-start-up"

var fullMetadata = figure{"ms to the first complete Metadata response", lowerIsBetter}

func startUpRow(partitions int32) row {
	r := row{set: "start-up", name: "start-up after a clean stop, no topics", noWarmUp: true, run: startUp(partitions)}
	if partitions > 0 {
		r.name = fmt.Sprintf("start-up after a clean stop, %s partitions with one record each", show(float64(partitions)))
		r.kafkaOnce = true
	}
	return r
}

// startUp measures the restart of a broker that has the given number of partitions.
func startUp(partitions int32) func(context.Context, load, *broker) ([]measured, error) {
	return func(ctx context.Context, _ load, b *broker) (list []measured, err error) {
		if partitions > 0 {
			if err := createTopic(ctx, b.addr, startUpTopic, partitions); err != nil {
				return nil, err
			}
			defer func() { err = errors.Join(err, deleteTopic(ctx, b.addr, startUpTopic)) }()
			// With a record in each partition, the broker has files to open.
			if err := produceToAll(ctx, b.addr, partitions); err != nil {
				return nil, err
			}
		}
		if err := b.stop(ctx); err != nil {
			return nil, err
		}
		asking, cancel := context.WithCancel(ctx)
		defer cancel()
		type response struct {
			at  time.Time
			err error
		}
		received := make(chan response, 1)
		go func() {
			err := awaitMetadata(asking, b.addr, startUpTopic, partitions)
			received <- response{time.Now(), err}
		}()
		startErr := b.start(ctx)
		if startErr != nil {
			cancel()
		}
		full := <-received
		if err := errors.Join(startErr, full.err); err != nil {
			return nil, err
		}
		list = []measured{
			{fullMetadata, ms(full.at.Sub(b.began))},
			{figure{"ms to the first response", lowerIsBetter}, ms(b.ready)},
		}
		if partitions > 0 {
			if err := produceToAll(ctx, b.addr, partitions); err != nil {
				return nil, err
			}
			list = append(list, measured{figure{"ms until each partition has acknowledged a record", lowerIsBetter}, ms(time.Since(b.began))})
		}
		return list, nil
	}
}

func ms(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 }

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
	req := kmsg.NewPtrMetadataRequest() // for all topics
	req.Version = 9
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

// produceToAll waits until Metadata lists the leaders of the start-up topic. Then it produces a record to each partition.
func produceToAll(ctx context.Context, addr string, partitions int32) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	if err := awaitMetadata(ctx, addr, startUpTopic, partitions); err != nil {
		return err
	}
	cl, err := kgo.NewClient(kgo.SeedBrokers(addr), kgo.DefaultProduceTopic(startUpTopic),
		kgo.RecordPartitioner(kgo.ManualPartitioner()))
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
