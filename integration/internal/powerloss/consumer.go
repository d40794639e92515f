package powerloss

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/integration/rawclient"
	"blumfeld/internal/lib/backoff"
	"blumfeld/protocol/batch"
)

// The isolation levels of Fetch.
const (
	readUncommitted int8 = iota
	readCommitted
)

// The special values of ListOffsets.
const (
	latest, earliest       = -1, -2
	leaderOnly, anyReplica = -1, -2
)

var valuePattern = regexp.MustCompile(`<record (\d{1,9})>`)

// value has a varying length, so that sector boundaries fall on all parts of a batch.
func (r *record) value() string {
	return fmt.Sprintf("<record %d>%s", r.id, strings.Repeat(".", r.id*37%100))
}

// entry is a record in a log.
type entry struct {
	position
	record  *record
	skipped bool // by a read_committed consumer
}

// replicaLog is what one replica returns to a consumer.
type replicaLog struct {
	topic      string
	node       int
	start, end int64
	entries    []entry
}

func (l replicaLog) String() string { return fmt.Sprintf("%s on node %d", l.topic, l.node+1) }

// consumer reports all that it reads to the history.
type consumer struct {
	client  *client
	history *history
}

// tail reads new records from the leader until ctx ends. It sees the states that a power loss or a recovery removes.
func (c consumer) tail(ctx context.Context, topic string, isolation int8) error {
	var offset int64
	for {
		req := rawclient.Fetch(topic, 0, offset, 1, 10*time.Second)
		req.Version, req.IsolationLevel = 10, isolation // from version 11, followers respond too
		era := c.history.era(topic)
		resp, err := c.client.call(ctx, topic, req)
		if errors.Is(err, kerr.OffsetOutOfRange) {
			resp, err = c.client.call(ctx, topic, listOffsets(topic, leaderOnly, earliest))
			if err != nil {
				return err
			}
			offset = listedOffset(resp)
			continue
		}
		if err != nil {
			return err
		}
		_, offset, err = c.observe(req, resp, era)
		if err != nil {
			return err
		}
		backoff.Sleep(ctx, time.Millisecond)
	}
}

// readReplica reads up to the high watermark or the last stable offset.
func (c consumer) readReplica(ctx context.Context, topic string, node int, isolation int8) (replicaLog, error) {
	log := replicaLog{topic: topic, node: node}
	resp, err := c.client.send(ctx, node, listOffsets(topic, anyReplica, earliest))
	if err != nil {
		return log, fmt.Errorf("start of %v: %w", log, err)
	}
	log.start = listedOffset(resp)
	log.end = log.start
	for {
		req := rawclient.Fetch(topic, 0, log.end, 0, 0)
		req.IsolationLevel = isolation
		era := c.history.era(topic)
		resp, err := c.client.send(ctx, node, req)
		if err != nil {
			return log, fmt.Errorf("fetch %v at offset %d: %w", log, log.end, err)
		}
		entries, next, err := c.observe(req, resp, era)
		if err != nil || next == log.end {
			return log, err
		}
		log.entries, log.end = append(log.entries, entries...), next
	}
}

// observe returns the records of a fetch, and the next offset to fetch.
func (c consumer) observe(req *kmsg.FetchRequest, resp kmsg.Response, era int) ([]entry, int64, error) {
	topic, offset := req.Topics[0].Topic, req.Topics[0].Partitions[0].FetchOffset
	entries, next, err := c.decode(resp.(*kmsg.FetchResponse).Topics[0].Partitions[0])
	if err != nil {
		return nil, 0, fmt.Errorf("fetch %s at offset %d: %w", topic, offset, err)
	}
	for _, e := range entries {
		c.history.confirm(e.record, e.position, era)
		if req.IsolationLevel != readCommitted || e.record.txn == nil {
			continue
		}
		o := committed
		if e.skipped {
			o = aborted
		}
		c.history.observeOutcome(e.record.txn, o, fmt.Sprintf("read_committed of %s at offset %d", topic, e.offset))
	}
	return entries, max(offset, next), nil
}

// decode applies the list of aborted transactions as Kafka's consumer does.
func (c consumer) decode(p kmsg.FetchResponseTopicPartition) (entries []entry, next int64, err error) {
	aborts := p.AbortedTransactions
	slices.SortFunc(aborts, func(a, b kmsg.FetchResponseTopicPartitionAbortedTransaction) int {
		return cmp.Compare(a.FirstOffset, b.FirstOffset)
	})
	skipping := map[int64]bool{} // by producer id
	for rest := p.RecordBatches; len(rest) > 0; {
		var b batch.Batch
		b, rest, err = batch.Next(rest)
		if err != nil {
			return nil, 0, err
		}
		if err := b.Validate(); err != nil {
			return nil, 0, err
		}
		next = b.LastOffset() + 1
		for len(aborts) > 0 && aborts[0].FirstOffset < next {
			skipping[aborts[0].ProducerID] = true
			aborts = aborts[1:]
		}
		if b.IsControl() {
			marker, empty, err := b.ControlType()
			if err != nil {
				return nil, 0, err
			}
			if !empty && marker == batch.Abort {
				delete(skipping, b.ProducerID())
			}
			continue
		}
		for stored, err := range b.Records() {
			if err != nil {
				return nil, 0, err
			}
			r := c.identify(stored.Value)
			if r == nil {
				return nil, 0, fmt.Errorf("no producer has sent the value %q at offset %d", stored.Value, stored.Offset)
			}
			at := position{stored.Offset, stored.Timestamp}
			entries = append(entries, entry{at, r, b.IsTransactional() && skipping[b.ProducerID()]})
		}
	}
	return entries, next, nil
}

// identify returns the record that has this value, or nil.
func (c consumer) identify(value []byte) *record {
	match := valuePattern.FindSubmatch(value)
	if match == nil {
		return nil
	}
	id, _ := strconv.Atoi(string(match[1])) // the pattern admits only valid numbers
	return c.history.record(id)
}

func listOffsets(topic string, replica int32, timestamp int64) *kmsg.ListOffsetsRequest {
	partitions := []kmsg.ListOffsetsRequestTopicPartition{{CurrentLeaderEpoch: -1, Timestamp: timestamp}}
	return &kmsg.ListOffsetsRequest{
		Version: 7, ReplicaID: replica,
		Topics: []kmsg.ListOffsetsRequestTopic{{Topic: topic, Partitions: partitions}},
	}
}

func listedOffset(resp kmsg.Response) int64 {
	return resp.(*kmsg.ListOffsetsResponse).Topics[0].Partitions[0].Offset
}
