package redrive

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

// Header marks a resent record. Its value is the decimal offset of the record that failed, in the same partition.
const Header = "blumfeld.redrive.offset"

const (
	// A chunk is the records of one partition that are in flight together.
	chunkRecords = 500
	chunkBytes   = 256 << 10
	// maxBatchBytes leaves the size check to the broker, which applies max.message.bytes after compression.
	maxBatchBytes = 96 << 20
)

var errDeleted = errors.New("the record was deleted during the redrive")

// ProducerOptions returns the options for the client of New. Idempotence and acks=all are kgo's defaults.
func ProducerOptions() []kgo.Opt {
	return []kgo.Opt{
		kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerBatchMaxBytes(maxBatchBytes),
		// The original may have fit only because it was compressed. Every consumer supports gzip.
		kgo.ProducerBatchCompression(kgo.GzipCompression()),
		// Without this, a timeout could not end a request. Send produces nothing after one.
		kgo.AllowIdempotentProduceCancellation(),
	}
}

// Outcome is the result of resending one record.
type Outcome struct {
	Offset int64 // of the new record
	Err    error // why this record was not written
}

// CheckWritable returns an error if one of the topics is known to be read-only.
func (c *Client) CheckWritable(ctx context.Context, topics []string) error {
	for _, name := range topics {
		t, err := c.topic(ctx, name)
		if err != nil {
			return err
		}
		if err := t.CheckNotMirrored(ctx); err != nil {
			return err
		}
	}
	return nil
}

// Send produces the records of inspected letters to their source partitions, in order. It continues after a record
// that the broker rejects, and stops at any other error. Letters without an outcome may then have been written or not.
// It skips a letter that has gained an obstacle since the inspection, unless that is among the accepted ones.
func (c *Client) Send(ctx context.Context, letters []*Letter, accepted []Obstacle) (map[*Letter]Outcome, error) {
	s := sender{Client: c, outcomes: make(map[*Letter]Outcome)}
	for letters := range ByPartition(letters) {
		letters, err := c.stillSendable(ctx, letters, accepted)
		if err != nil {
			return s.outcomes, err
		}
		err = c.Load(ctx, letters, func(l *Letter, r *kgo.Record) error { return s.add(ctx, l, r) })
		if err != nil {
			return s.outcomes, err
		}
		if err := s.flush(ctx); err != nil {
			return s.outcomes, err
		}
	}
	return s.outcomes, nil
}

// stillSendable inspects the records that were appended to a partition since Inspect, for example while the user read
// the plan.
func (c *Client) stillSendable(ctx context.Context, letters []*Letter, accepted []Obstacle) ([]*Letter, error) {
	at := letters[0].Source
	log, err := c.openLog(ctx, at.Topic, at.Partition, false)
	if err != nil {
		return nil, err
	}
	if err := c.histories[Position{Topic: at.Topic, Partition: at.Partition}].catchUp(ctx, log); err != nil {
		return nil, err
	}
	var sendable []*Letter
	for _, l := range letters {
		if l.Sendable(accepted) {
			sendable = append(sendable, l)
		} else {
			c.notef("Skipping %v, which now has the obstacles %v.\n", l.Source, l.Obstacles)
		}
	}
	return sendable, nil
}

type sender struct {
	*Client
	chunk    []loaded
	bytes    int
	outcomes map[*Letter]Outcome
}

type loaded struct {
	letter *Letter
	record *kgo.Record
}

func (s *sender) add(ctx context.Context, l *Letter, r *kgo.Record) error {
	if r == nil {
		s.outcomes[l] = Outcome{Err: errDeleted}
		return nil
	}
	r = resendable(r)
	s.chunk = append(s.chunk, loaded{l, r})
	s.bytes += len(r.Key) + len(r.Value)
	for _, h := range r.Headers {
		s.bytes += len(h.Key) + len(h.Value)
	}
	if len(s.chunk) < chunkRecords && s.bytes < chunkBytes {
		return nil
	}
	return s.flush(ctx)
}

// resendable returns the record to produce. It gets a new timestamp, because retention could delete it at once with
// the old one. It is a deep copy, so that a chunk does not retain a fetch response for each record.
func resendable(r *kgo.Record) *kgo.Record {
	out := &kgo.Record{Topic: r.Topic, Partition: r.Partition, Key: slices.Clone(r.Key), Value: slices.Clone(r.Value)}
	for _, h := range r.Headers {
		if h.Key != Header {
			out.Headers = append(out.Headers, kgo.RecordHeader{Key: h.Key, Value: slices.Clone(h.Value)})
		}
	}
	out.Headers = append(out.Headers, kgo.RecordHeader{Key: Header, Value: strconv.AppendInt(nil, r.Offset, 10)})
	return out
}

func (s *sender) flush(ctx context.Context) error {
	chunk := s.chunk
	s.chunk, s.bytes = nil, 0
	rejected, err := s.produce(ctx, chunk)
	if err != nil || len(chunk) == 1 {
		return err
	}
	// One invalid record fails its whole batch.
	for one := range slices.Chunk(rejected, 1) {
		if _, err := s.produce(ctx, one); err != nil {
			return err
		}
	}
	return nil
}

// produce stores the outcomes of a chunk, and returns the records that the broker rejected. It completes despite an
// interruption, so that the outcomes are known.
func (s *sender) produce(ctx context.Context, chunk []loaded) (rejected []loaded, err error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), s.timeout)
	defer cancel()
	records := make([]*kgo.Record, len(chunk))
	for i, l := range chunk {
		records[i] = new(*l.record) // kgo stores the context and the timestamp in the record
		delete(s.outcomes, l.letter)
	}
	errs := make(map[*kgo.Record]error)
	for _, result := range s.kafka.ProduceSync(ctx, records...) { // in the order of completion
		errs[result.Record] = result.Err
	}
	for i, l := range chunk {
		switch cause := errs[records[i]]; {
		case cause == nil:
			s.outcomes[l.letter] = Outcome{Offset: records[i].Offset}
		case isRejection(cause):
			s.outcomes[l.letter] = Outcome{Err: cause}
			rejected = append(rejected, l)
		case err == nil:
			err = fmt.Errorf("cannot resend %v: %w", l.letter.Source, cause)
		}
	}
	return rejected, err
}

// isRejection reports whether an error is caused by the content of a record, and proves that it was not written.
func isRejection(err error) bool {
	return errors.Is(err, kerr.InvalidRecord) || errors.Is(err, kerr.MessageTooLarge) ||
		errors.Is(err, kerr.RecordListTooLarge)
}
