package main

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sync/errgroup"
)

const (
	jsonBytes = 300
	// jsonPeriod is the longest run of a jsonLoad.
	jsonPeriod = 1500 * time.Millisecond
)

// jsonLoad is the load of franz-go producers that send keys and JSON text as fast as they can.
type jsonLoad struct {
	partitions, producers int
	options               []kgo.Opt
	configs               []kmsg.CreateTopicsRequestTopicConfig
	// together is the number of records after which a producer waits for the acknowledgements. With 0 it never waits.
	together int
}

// codecRows show what it costs a broker to decompress and check each record.
func codecRows() (list []row) {
	for _, c := range []struct {
		name  string
		codec kgo.CompressionCodec
	}{
		{"no compression", kgo.NoCompression()}, {"snappy", kgo.SnappyCompression()}, {"lz4", kgo.Lz4Compression()},
		{"zstd", kgo.ZstdCompression()}, {"gzip", kgo.GzipCompression()},
	} {
		j := jsonLoad{partitions: clusterPartitions, producers: 1, options: []kgo.Opt{kgo.ProducerBatchCompression(c.codec)}}
		list = append(list, row{set: "codecs", fills: true, run: j.run,
			name: fmt.Sprintf("franz-go produces, %s, keys and %s of JSON with %s", count(j.partitions, "partition"), size(jsonBytes), c.name)})
	}
	return list
}

// flushRows show how well a broker shares its fsyncs among producers.
func flushRows() (list []row) {
	for _, partitions := range []int{1, 12, 100} {
		j := jsonLoad{partitions: partitions, producers: 20, together: 10,
			configs: []kmsg.CreateTopicsRequestTopicConfig{{Name: "flush.messages", Value: new("1")}}}
		list = append(list, row{set: "flush", run: j.run,
			name: fmt.Sprintf("flush.messages=1, %s, %d producers that each wait for %d records with keys", count(partitions, "partition"), j.producers, j.together)})
	}
	return list
}

func (j jsonLoad) run(ctx context.Context, l load, b *broker) (list []measured, err error) {
	topic, err := newTopic(ctx, b.addr, int32(j.partitions), j.configs...)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, deleteTopic(ctx, b.addr, topic)) }()
	clients := make([]*kgo.Client, j.producers)
	for i := range clients {
		if clients[i], err = kgo.NewClient(append([]kgo.Opt{kgo.SeedBrokers(b.addr), kgo.DefaultProduceTopic(topic)}, j.options...)...); err != nil {
			return nil, err
		}
		defer clients[i].Close()
	}
	values := prose.values(1<<16, jsonBytes) // more than the batches of all partitions hold, or the compression would find repetitions
	keys := make([][]byte, len(values))
	for i := range keys {
		keys[i] = fmt.Appendf(nil, "customer-%d", i)
	}
	if _, err := j.produce(ctx, clients, keys, values, 1000); err != nil { // for the connections, the producer ids and the first segments
		return nil, err
	}
	var sent int
	c, err := b.costOf(func() (err error) {
		sent, err = j.produce(ctx, clients, keys, values, l.bytes/jsonBytes)
		return err
	})
	if err != nil {
		return nil, err
	}
	return append([]measured{{recordRate, c.perSecond(float64(sent))}}, c.ofBytes(sent*jsonBytes)...), nil
}

// produce sends about n records, or fewer if jsonPeriod ends first. It returns their number when all are acknowledged.
func (j jsonLoad) produce(ctx context.Context, clients []*kgo.Client, keys, values [][]byte, n int) (int, error) {
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	done := func(_ *kgo.Record, err error) {
		if err != nil {
			fail(err)
		}
	}
	period, cancel := context.WithTimeout(ctx, jsonPeriod)
	defer cancel()
	var sent atomic.Int64
	var running errgroup.Group
	for _, cl := range clients {
		running.Go(func() error {
			for own := 1; sent.Load() < int64(n) && period.Err() == nil; own++ {
				i := int(sent.Add(1)) % len(values)
				cl.Produce(ctx, &kgo.Record{Key: keys[i], Value: values[i]}, done)
				if j.together > 0 && own%j.together == 0 {
					done(nil, cl.Flush(ctx))
				}
			}
			return cl.Flush(ctx)
		})
	}
	done(nil, running.Wait())
	return int(sent.Load()), context.Cause(ctx)
}
