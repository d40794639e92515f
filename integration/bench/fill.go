package main

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// fillRecords make a batch of about 128 KiB.
const fillRecords = 126

// fillBatch returns the batch with which topics are filled. All batches have the same size, so a reader knows the
// offset of each beforehand.
func fillBatch() []byte { return encodeBatch(prose.values(fillRecords, recordBytes)) }

// fill writes a number of batches to each partition of a topic on a single broker.
func fill(ctx context.Context, addr, topic string, partitions int32, batches int) error {
	w, err := dial(ctx, addr)
	if err != nil {
		return err
	}
	defer w.Close()
	req := produceRequest(topic, fillBatch(), partitions)
	request := w.encode(req)
	const inFlight = 8
	return w.pump(inFlight, func(i int) []byte {
		if i == batches {
			return nil
		}
		return request
	}, func(_ int, response []byte) error { return checkProduced(w, req, response) })
}

// produceRequest returns a request with the same batch for the first partitions. It has version 11, which uses topic
// names and not topic IDs.
func produceRequest(topic string, batch []byte, partitions int32) *kmsg.ProduceRequest {
	req := kmsg.NewPtrProduceRequest()
	req.Version, req.Acks, req.TimeoutMillis = 11, -1, 30_000
	t := kmsg.NewProduceRequestTopic()
	t.Topic = topic
	for i := range partitions {
		p := kmsg.NewProduceRequestTopicPartition()
		p.Partition, p.Records = i, batch
		t.Partitions = append(t.Partitions, p)
	}
	req.Topics = append(req.Topics, t)
	return req
}

func checkProduced(w *wire, req *kmsg.ProduceRequest, response []byte) error {
	resp := kmsg.NewPtrProduceResponse()
	if err := w.decode(req, resp, response); err != nil {
		return err
	}
	n := 0
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			if err := kerr.ErrorForCode(p.ErrorCode); err != nil {
				return fmt.Errorf("produce to partition %d: %w", p.Partition, err)
			}
			n++
		}
	}
	if want := len(req.Topics[0].Partitions); n != want {
		return fmt.Errorf("produce: the response has %d partitions, want %d", n, want)
	}
	return nil
}
