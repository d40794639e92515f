package redrive

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"blumfeld/cli/internal/topicread"
	"blumfeld/internal/kafka/listoffsets"
)

// Client does the work of one command. It belongs to one goroutine.
type Client struct {
	kafka   *kgo.Client
	timeout time.Duration
	topics  map[string]*topicread.Topic
	// histories lets Send read only the records that were appended since Inspect. The keys have offset 0.
	histories map[Position]*history
	notef     func(format string, args ...any) // receives warnings and progress messages
}

// New returns a Client. kafka must have the ProducerOptions, and the caller closes it. The timeout applies to each
// request, including its retries.
func New(kafka *kgo.Client, timeout time.Duration, notef func(string, ...any)) *Client {
	return &Client{
		kafka:     kafka,
		timeout:   timeout,
		topics:    make(map[string]*topicread.Topic),
		histories: make(map[Position]*history),
		notef:     notef,
	}
}

func (c *Client) topic(ctx context.Context, name string) (*topicread.Topic, error) {
	if t := c.topics[name]; t != nil {
		return t, nil
	}
	t := &topicread.Topic{Client: c.kafka, Timeout: c.timeout, Name: name}
	if err := t.Open(ctx, false); err != nil {
		return nil, err
	}
	c.topics[name] = t
	return t, nil
}

// log reads a partition up to the end that it had when it was opened.
type log struct {
	topic      topicread.Topic
	partition  int32
	start, end int64

	// The last response, which covers the offsets in [from, next).
	records    []*kgo.Record
	from, next int64
}

func (c *Client) openLog(ctx context.Context, topic string, partition int32, committed bool) (*log, error) {
	t, err := c.topic(ctx, topic)
	if err != nil {
		return nil, err
	}
	l := &log{topic: *t, partition: partition}
	l.topic.Committed = committed
	starts, err := l.topic.Offsets(ctx, []int32{partition}, listoffsets.Earliest)
	if err != nil {
		return nil, l.wrap(err)
	}
	ends, err := l.topic.Offsets(ctx, []int32{partition}, listoffsets.Latest)
	if err != nil {
		return nil, l.wrap(err)
	}
	l.start, l.end = starts[partition], ends[partition]
	return l, nil
}

func (l *log) wrap(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("cannot read topic %s: %w", l.topic.Name, err)
}

// at returns the record at an offset, or nil if there is none. Nearby offsets in ascending order share a fetch.
func (l *log) at(ctx context.Context, offset int64) (*kgo.Record, error) {
	if offset < l.start || offset >= l.end {
		return nil, nil
	}
	if offset < l.from || offset >= l.next {
		records, next, err := l.topic.Fetch(ctx, l.partition, offset)
		if err != nil {
			return nil, l.wrap(err)
		}
		l.records, l.from, l.next = records, offset, next
	}
	i, found := slices.BinarySearchFunc(l.records, offset, func(r *kgo.Record, offset int64) int {
		return cmp.Compare(r.Offset, offset)
	})
	if !found {
		return nil, nil
	}
	return l.records[i], nil
}

// each visits the records from an offset to the end, until visit returns false.
func (l *log) each(ctx context.Context, from int64, visit func(*kgo.Record) bool) error {
	return l.wrap(l.topic.Read(ctx, l.partition, max(from, l.start), l.end, visit))
}
