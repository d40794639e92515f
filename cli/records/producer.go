package records

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"blumfeld/cli/call"
	"blumfeld/cli/internal/topicread"
	"blumfeld/cli/terminal"
	"blumfeld/internal/lib/system"
)

const (
	// maxRecord is the most bytes that a broker takes in one request by default (socket.request.max.bytes).
	maxRecord = 100 << 20
	// maxLine has room for such a record in base64.
	maxLine = 2 * maxRecord
	// maxUnacknowledged is how many records can be on their way.
	maxUnacknowledged = 20_000
)

// AnyPartition is the partition of a record that goes where Java's producer would send it.
const AnyPartition = -1

// Producer writes one record for each line of its input.
type Producer struct {
	Call    *call.Call // the lines come from its standard input
	Topic   string
	Options []kgo.Opt // for example the compression
	// Parse gets a line without its line feed, and may keep it. It returns nil for a line that stands for no record.
	Parse func(line []byte) (*kgo.Record, error)

	notesNewTopic bool // its name may be a typing error
	refusesMirror bool // instead of waiting for its promotion
}

// production is the state of Producer.Run.
type production struct {
	Producer
	unit  string // what the numbers of the records count
	topic *topicread.Topic
	limit atomic.Int32 // the topic's max.message.bytes
	sent  chan sent
}

// sent is a record on its way.
type sent struct {
	number int64
	result chan error
}

// Run returns the number of acknowledged records. It returns no error only if these are all records of the input. It stops at the first
// line that fails. When ctx ends, it still waits for the records that it has read, and then returns the error of ctx.
func (p Producer) Run(ctx context.Context) (acknowledged int, err error) {
	return p.run(ctx, "line", (*production).sendLines)
}

// run is Run for any source of records.
func (p Producer) run(ctx context.Context, unit string, sendAll func(*production, context.Context) error) (acknowledged int, err error) {
	s := &production{Producer: p, unit: unit, sent: make(chan sent, maxUnacknowledged)}
	s.limit.Store(1 << 20)
	client, err := p.Call.Client(append([]kgo.Opt{
		kgo.DefaultProduceTopic(p.Topic),
		kgo.RecordPartitioner(partitioner{}),
		kgo.ProducerBatchCompression(kgo.NoCompression()),
		kgo.ProducerBatchMaxBytesFn(func(string) int32 { return s.limit.Load() }),
		kgo.MaxBufferedBytes(maxRecord),
		kgo.UnknownTopicRetries(-1), // the topic exists, but a broker may not know it yet
	}, p.Options...)...)
	if err != nil {
		return 0, err
	}
	defer client.Close()
	s.topic = &topicread.Topic{Client: client, Timeout: p.Call.Timeout, Name: p.Topic}

	reading, stop := context.WithCancel(ctx)
	defer stop()
	ended, interrupted := make(chan error, 1), ctx.Done()
	// Run does not always wait for this goroutine, because only the end of the process can interrupt a read of standard input.
	go func() { ended <- sendAll(s, reading) }()
	for finished := false; !finished || len(s.sent) > 0; {
		select {
		case r := <-s.sent:
			if err := s.await(r); err != nil {
				return acknowledged, err
			}
			acknowledged++
		case err = <-ended:
			finished, interrupted = true, nil
		case <-interrupted:
			finished, interrupted, err = true, nil, ctx.Err()
		}
	}
	return acknowledged, err
}

// await waits for the acknowledgement of a record. kgo.RecordDeliveryTimeout cannot do this: it counts from the timestamp of a record,
// which is old in a copy.
func (s *production) await(r sent) error {
	var err error
	select {
	case err = <-r.result:
	case <-time.After(s.Call.Timeout):
		err = fmt.Errorf("no acknowledgment after %v: %w", s.Call.Timeout, context.DeadlineExceeded)
	}
	if err != nil {
		return fmt.Errorf("%s %d (later %ss may have been written): %w", s.unit, r.number, s.unit, err)
	}
	return nil
}

func (s *production) sendLines(ctx context.Context) error {
	in := bufio.NewReaderSize(s.Call.In, 64<<10)
	if system.Windows {
		in = withoutMark(in)
	}
	for number := int64(1); ; number++ {
		line, err := readLine(in, maxLine)
		if ctx.Err() != nil { // Ctrl-C also ends the writer of a pipe, perhaps inside a line
			return ctx.Err()
		}
		if err == io.EOF {
			return nil
		}
		if system.Windows { // there the console, echo and each pipe of PowerShell end a line so
			line = bytes.TrimSuffix(line, []byte("\r"))
		}
		var r *kgo.Record
		if err == nil {
			r, err = s.Parse(line)
		}
		if err == nil && r != nil {
			err = s.send(ctx, number, r)
		}
		if err != nil {
			return fmt.Errorf("line %d: %w", number, err)
		}
	}
}

// withoutMark turns a text with a byte order mark into UTF-8 without one. PowerShell 5 writes files as UTF-16, and can put the mark into a pipe.
func withoutMark(in *bufio.Reader) *bufio.Reader {
	if first, _ := in.Peek(1); len(first) == 0 || first[0] < 0xef { // the decoder would wait for three bytes
		return in
	}
	return bufio.NewReaderSize(transform.NewReader(in, unicode.BOMOverride(transform.Nop)), in.Size())
}

// readLine returns the next line without its line feed. The last line needs none. Unlike bufio.Scanner, it keeps a carriage return, and
// does not return the beginning of a line whose rest cannot be read.
func readLine(in *bufio.Reader, limit int) ([]byte, error) {
	line := []byte{}
	for {
		part, err := in.ReadSlice('\n')
		line = append(line, bytes.TrimSuffix(part, []byte("\n"))...)
		switch {
		case len(line) > limit:
			return nil, fmt.Errorf("longer than %d bytes", limit)
		case err == nil, err == io.EOF && len(line) > 0:
			return line, nil
		case err != bufio.ErrBufferFull:
			return nil, err
		}
	}
}

var errTooLarge = errors.New("the record is too large")

func (s *production) send(ctx context.Context, number int64, r *kgo.Record) error {
	if err := s.openTopic(ctx); err != nil { // only a record creates the topic, not an empty input
		return err
	}
	if r.Partition != AnyPartition {
		if err := s.topic.Check(r.Partition); err != nil {
			return err
		}
	}
	if size, limit := len(r.Key)+len(r.Value), s.limit.Load(); size > int(limit) {
		return fmt.Errorf("%w: %d bytes exceeds the topic's limit of %d", errTooLarge, size, limit)
	}
	result := make(chan error, 1)
	select {
	case s.sent <- sent{number, result}:
	case <-ctx.Done():
		return ctx.Err()
	}
	s.topic.Client.Produce(context.WithoutCancel(ctx), r, func(_ *kgo.Record, err error) { result <- err })
	return nil
}

// openTopic finds or creates the topic once, and learns how large a batch may be.
func (s *production) openTopic(ctx context.Context) error {
	if s.topic.Leaders != nil {
		return nil
	}
	if err := s.topic.Open(ctx, true); err != nil {
		return err
	}
	if s.topic.IsNew && s.notesNewTopic {
		s.Call.Notef("Created topic %s with %s.\n", s.Topic, terminal.Count(len(s.topic.Leaders), "partition"))
	}
	if s.refusesMirror && !s.topic.IsNew {
		if err := s.topic.CheckNotMirrored(ctx); err != nil {
			return err
		}
	}
	err := Retry(ctx, s.Call.Timeout, func(ctx context.Context) error {
		all, err := kadm.NewClient(s.topic.Client).DescribeTopicConfigs(ctx, s.Topic)
		if err != nil {
			return err
		}
		described, err := all.On(s.Topic, nil)
		for _, c := range described.Configs {
			if limit, err := strconv.Atoi(c.MaybeValue()); c.Key == "max.message.bytes" && err == nil {
				s.limit.Store(int32(min(max(limit, 512), maxRecord))) // kgo takes no less than 512
			}
		}
		return errors.Join(err, described.Err)
	})
	if errors.Is(err, kerr.TopicAuthorizationFailed) { // a user may be allowed to write, but not to see the configuration
		return nil
	}
	return err
}

// partitioner keeps the partition of a record that has one. For the others it is kgo's default, which hashes keys like Java's producer.
type partitioner struct{ kgo.TopicBackupPartitioner }

func (partitioner) ForTopic(topic string) kgo.TopicPartitioner {
	return partitioner{kgo.UniformBytesPartitioner(64<<10, true, true, nil).ForTopic(topic).(kgo.TopicBackupPartitioner)}
}

func (p partitioner) RequiresConsistency(r *kgo.Record) bool {
	return r.Partition != AnyPartition || p.TopicBackupPartitioner.RequiresConsistency(r)
}

func (p partitioner) PartitionByBackup(r *kgo.Record, n int, backup kgo.TopicBackupIter) int {
	if r.Partition != AnyPartition {
		return int(r.Partition)
	}
	return p.TopicBackupPartitioner.PartitionByBackup(r, n, backup)
}
