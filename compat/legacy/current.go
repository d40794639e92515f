package main

import (
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// The current client's side of each exchange.

var codecs = map[string]kgo.CompressionCodec{
	"none":   kgo.NoCompression(),
	"gzip":   kgo.GzipCompression(),
	"snappy": kgo.SnappyCompression(),
	"lz4":    kgo.Lz4Compression(),
	"zstd":   kgo.ZstdCompression(),
}

// codecNames is indexed by the compression bits of a batch.
var codecNames = []string{"none", "gzip", "snappy", "lz4", "zstd"}

func (s *scenario) newWriter(codec string, options ...kgo.Opt) (*kgo.Client, error) {
	return s.target.connect(append(options,
		kgo.DefaultProduceTopic(s.topic),
		kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerBatchCompression(codecs[codec]),
		kgo.ManualFlushing(),
	)...)
}

// write sends records with the current client, and returns them with their offsets.
func (s *scenario) write(codec string, records []record) ([]record, error) {
	writer, err := s.newWriter(codec)
	if err != nil {
		return nil, err
	}
	defer writer.Close()
	return s.writeWith(writer, records)
}

// writeWith adds a header to each record, which the broker must omit from the old message formats.
func (s *scenario) writeWith(writer *kgo.Client, records []record) ([]record, error) {
	results := make(chan kgo.ProduceResult, len(records))
	var sent []*kgo.Record
	for _, r := range records {
		key, err := r.key.decode()
		if err != nil {
			return nil, err
		}
		value, err := r.value.decode()
		if err != nil {
			return nil, err
		}
		out := &kgo.Record{
			Partition: r.partition, Timestamp: time.UnixMilli(r.timestamp), Key: key, Value: value,
			Headers: []kgo.RecordHeader{{Key: "writer", Value: []byte("current")}},
		}
		sent = append(sent, out)
		writer.Produce(s.ctx, out, func(r *kgo.Record, err error) { results <- kgo.ProduceResult{Record: r, Err: err} })
	}
	if err := writer.Flush(s.ctx); err != nil {
		return nil, fmt.Errorf("the current client: %w", err)
	}
	for range records {
		if result := <-results; result.Err != nil {
			return nil, fmt.Errorf("the current client: %w", result.Err)
		}
	}
	records = slices.Clone(records)
	for i, out := range sent {
		records[i].offset = out.Offset
	}
	return records, nil
}

// partitionLog is the content of partition 0.
type partitionLog struct {
	records []record
	codecs  []string // of each record's batch
}

// readLog reads partition 0 with the current client, up to its high watermark. The last offset must hold a record.
func (s *scenario) readLog() (log partitionLog, err error) {
	end, err := s.endOffset()
	if err != nil {
		return log, err
	}
	reader, err := s.target.connect(kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{s.topic: {0: kgo.NewOffset().AtStart()}}))
	if err != nil {
		return log, err
	}
	defer reader.Close()
	for next := int64(0); next < end; {
		fetches := reader.PollFetches(s.ctx)
		if err := fetches.Err(); err != nil {
			return log, fmt.Errorf("the current client, at offset %d of %d: %w", next, end, err)
		}
		for _, r := range fetches.Records() {
			log.records = append(log.records, record{0, r.Offset, r.Timestamp.UnixMilli(), encode(r.Key), encode(r.Value)})
			log.codecs = append(log.codecs, codecNames[r.Attrs.CompressionType()])
			next = r.Offset + 1
		}
	}
	return log, nil
}

// checkLog checks that the current client reads exactly these records from partition 0.
func (s *scenario) checkLog(want []record) error {
	log, err := s.readLog()
	if err != nil {
		return err
	}
	return compare("the current client", log.records, want)
}
