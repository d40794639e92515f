package main

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	jsonBytes = 300
	// oldConsumerBatch records fill a batch of about 16 KiB, the Java producer's default.
	oldConsumerBatch   = 50
	oldConsumerRecords = 640 * oldConsumerBatch
	// oldFetchBytes is the default limit for a partition in old Java consumers.
	oldFetchBytes = 1 << 20
)

// oldConsumer reads keyed JSON from one partition in format v0 or v1.
type oldConsumer struct {
	version int16 // of Fetch
	magic   byte
	codecOfTopic
}

type codecOfTopic struct {
	name      string
	codec     kgo.CompressionCodec
	attribute byte
	passes    int // over the topic in one slice, so that slices take about equally long
}

func oldConsumerLoads() (list []oldConsumer) {
	for _, c := range []codecOfTopic{
		{"no compression", kgo.NoCompression(), 0, 8},
		{"gzip", kgo.GzipCompression(), 1, 1},
		{"snappy", kgo.SnappyCompression(), 2, 3},
		{"lz4", kgo.Lz4Compression(), 3, 3},
	} {
		list = append(list, oldConsumer{1, 0, c}, oldConsumer{3, 1, c})
	}
	return list
}

func (c oldConsumer) String() string {
	return fmt.Sprintf("Fetch v%d, format v%d, %s", c.version, c.magic, c.name)
}

// fill creates a topic. Manual flushing gives both brokers the same batches.
func (c oldConsumer) fill(ctx context.Context, addr string) (string, error) {
	topic, err := newTopic(ctx, addr, 1)
	if err != nil {
		return "", err
	}
	cl, err := kgo.NewClient(kgo.SeedBrokers(addr), kgo.DefaultProduceTopic(topic), kgo.ManualFlushing(), kgo.ProducerBatchCompression(c.codec))
	if err != nil {
		return "", err
	}
	defer cl.Close()
	j := newKeyedJSON(jsonBytes)
	for first := 0; first < oldConsumerRecords; first += oldConsumerBatch {
		promise := kgo.AbortingFirstErrPromise(cl)
		for i := range oldConsumerBatch {
			cl.Produce(ctx, j.record(first+i), promise.Promise())
		}
		if err := cl.Flush(ctx); err != nil {
			return "", err
		}
		if err := promise.Err(); err != nil {
			return "", err
		}
	}
	return topic, nil
}

// consume does the work of one slice, with one fetch in flight. It returns the bytes received per record.
func (c oldConsumer) consume(w *wire, topic string) (float64, error) {
	bytes := 0
	for range c.passes {
		for offset := int64(0); offset < oldConsumerRecords; {
			req := fetchRequest(topic, offset, oldFetchBytes, 1, 0)
			req.Version = c.version
			response, err := w.send(w.encode(req))
			if err != nil {
				return 0, err
			}
			set, err := fetched(w, req, response)
			if err != nil {
				return 0, err
			}
			if offset, err = c.next(set, offset); err != nil {
				return 0, err
			}
			bytes += len(set)
		}
	}
	return float64(bytes) / float64(c.passes*oldConsumerRecords), nil
}

// next returns the offset after the last whole message of a set. It checks the format and the codec, so that a broker
// cannot win by skipping the conversion or the compression.
func (c oldConsumer) next(set []byte, from int64) (int64, error) {
	const sizeAt, headerBytes, magicAt, attributesAt, codecMask = 8, 12, 16, 17, 7
	next := from
	for len(set) > attributesAt {
		end := headerBytes + int64(binary.BigEndian.Uint32(set[sizeAt:]))
		if end > int64(len(set)) {
			break
		}
		offset := int64(binary.BigEndian.Uint64(set))
		if magic, codec := set[magicAt], set[attributesAt]&codecMask; magic != c.magic || codec != c.attribute {
			return 0, fmt.Errorf("the message at offset %d has format v%d and codec %d", offset, magic, codec)
		}
		next, set = offset+1, set[end:]
	}
	if next <= from {
		return 0, errors.New("the response has no new message")
	}
	return next, nil
}
