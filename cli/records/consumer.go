package records

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os/signal"
	"slices"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"blumfeld/admin"
	"blumfeld/cli/call"
	"blumfeld/cli/internal/topicread"
	"blumfeld/internal/kafka/listoffsets"
	"blumfeld/internal/lib/backoff"
	"blumfeld/internal/lib/oserr"
	"blumfeld/internal/lib/system"
)

const (
	// quiet is how long a consumer waits for records before it looks for a reason to end.
	quiet = 250 * time.Millisecond
	// recheck is how often a consumer without a group looks for new partitions.
	recheck = 10 * time.Second
	// chunk is the size in bytes above which a consumer writes the records that it has formatted.
	chunk = 64 << 10
)

// Consumer prints the records of a topic.
type Consumer struct {
	Call        *call.Call // the records go to its standard output
	Topic       string
	Partitions  []int32 // empty: all
	Create      bool    // asks the broker to create a missing topic
	Start       Start   // with a group, only for the partitions without a committed offset
	Group       string
	Uncommitted bool // also prints the records of open and aborted transactions

	Count int64         // ends after so many records, unless it is 0
	ToEnd bool          // ends after the records that the topic has at the start; with a group, when its members together have read them
	Idle  time.Duration // ends with ErrIdle after so much time without a record, unless it is 0

	// Format appends a record. If it fails, it appends nothing, and the consumer ends before this record.
	Format func(out *bytes.Buffer, r *kgo.Record) error

	others []string    // further topics, to which all fields apply too
	until  admin.Point // with ToEnd, an earlier end
}

// ErrIdle means that no record has arrived for the time Consumer.Idle.
var ErrIdle = errors.New("timed out waiting for a record")

// errAbandoned means that the output has no reader. EPIPE would not do: the connection to a broker can fail with it too.
var errAbandoned = errors.New("the output is closed")

// consumption is the state of Consumer.Run.
type consumption struct {
	Consumer
	topics  map[string]*topicread.Topic
	asker   *kgo.Client
	client  *kgo.Client     // fetches, and is the member of the group
	starts  map[source]span // does not change once the client of a group exists
	unread  map[source]span // the partitions that are not read up to the end that they had at the start
	printed int64
}

// source is a partition of a topic.
type source struct {
	topic     string
	partition int32
}

// Run returns the number of printed records. It is no error if the reader of the output closes its pipe. When ctx ends, Run
// commits, leaves the group, and returns the error of ctx.
func (c Consumer) Run(ctx context.Context) (printed int64, err error) {
	signal.Ignore(syscall.SIGPIPE) // the signal would end the process before it has committed and left the group
	client, err := c.Call.Client()
	if err != nil {
		return 0, err
	}
	defer client.Close()
	s := &consumption{Consumer: c, asker: client, topics: make(map[string]*topicread.Topic), starts: make(map[source]span)}
	for _, name := range c.names() {
		s.topics[name] = &topicread.Topic{Client: client, Timeout: c.Call.Timeout, Name: name, Committed: !c.Uncommitted}
	}
	if err = s.prepare(ctx); err == nil && !s.done() {
		err = s.consume(ctx)
	}
	if err == errAbandoned {
		return s.printed, nil
	}
	if err == nil && c.ToEnd && len(s.unread) == 0 {
		for _, name := range c.names() {
			s.warnOfOpenTransactions(ctx, s.topics[name])
		}
	}
	return s.printed, err
}

func (c Consumer) names() []string { return append([]string{c.Topic}, c.others...) }

func (s *consumption) done() bool {
	return s.Count > 0 && s.printed >= s.Count || s.ToEnd && len(s.unread) == 0
}

// prepare finds the topics, and the offsets at which to begin.
func (s *consumption) prepare(ctx context.Context) (err error) {
	if s.Idle > 0 {
		limited, cancel := context.WithTimeoutCause(ctx, s.Idle, ErrIdle)
		defer cancel()
		defer func() {
			if err != nil && context.Cause(limited) == ErrIdle {
				err = ErrIdle
			}
		}()
		ctx = limited
	}
	for _, name := range s.names() {
		t := s.topics[name]
		if err := s.awaitTopic(ctx, t); err != nil {
			return err
		}
		partitions, err := t.Selected(s.Partitions)
		if err != nil {
			return err
		}
		spans, err := s.Start.spans(ctx, t, partitions, s.until)
		if err != nil {
			return err
		}
		for p, at := range spans {
			s.starts[source{name, p}] = at
		}
	}
	s.unread = maps.Clone(s.starts)
	if s.Group != "" {
		if err := s.resumeGroup(ctx); err != nil {
			return err
		}
	}
	maps.DeleteFunc(s.unread, func(_ source, at span) bool { return at.next >= at.end })
	return nil
}

// awaitTopic waits for a missing topic, unless the consumer is to stop at its end, or other topics would wait too. People often start
// the consumer before the producer.
func (s *consumption) awaitTopic(ctx context.Context, t *topicread.Topic) error {
	err := t.Open(ctx, s.Create)
	if s.ToEnd || len(s.others) > 0 || !errors.Is(err, topicread.ErrNoTopic) {
		return err
	}
	s.Call.Notef("Topic %q does not exist. Waiting for it to be created.\n", s.Topic)
	if s.Start.End || s.Start.Last > 0 {
		s.Start = Start{} // all its records will be new
	}
	for errors.Is(err, topicread.ErrNoTopic) {
		if !backoff.Sleep(ctx, quiet) {
			return ctx.Err()
		}
		err = t.Open(ctx, s.Create)
	}
	return err
}

func (s *consumption) consume(ctx context.Context) (err error) {
	_, isolation := s.topics[s.Topic].Isolation()
	options := []kgo.Opt{
		kgo.FetchIsolationLevel(isolation),
		kgo.KeepControlRecords(),                 // a log often ends with the marker of a transaction
		kgo.FetchMaxWait(500 * time.Millisecond), // a partition that becomes ready late waits for the running fetch
		kgo.DisableFetchSessions(),               // closing a session would delay the exit
	}
	if s.Group != "" {
		options = append(options, s.groupOptions()...)
	} else {
		offsets := make(map[string]map[int32]kgo.Offset)
		for name := range s.topics {
			offsets[name] = make(map[int32]kgo.Offset)
		}
		for p, at := range s.starts {
			offsets[p.topic][p.partition] = kgo.NewOffset().At(at.next)
		}
		options = append(options, kgo.ConsumePartitions(offsets))
	}
	if s.client, err = s.Call.Client(options...); err != nil {
		return err
	}
	defer s.client.CloseAllowingRebalance()
	err = s.follow(ctx)
	if s.Group != "" {
		if failed := s.commit(ctx); failed != nil {
			return failed
		}
	}
	return err
}

// follow prints records until there is a reason to end.
func (s *consumption) follow(ctx context.Context) error {
	active, checked, told := time.Now(), time.Now(), !s.Call.OutIsTerminal || !s.Call.ErrIsTerminal
	for !s.done() {
		s.client.AllowRebalance()
		waiting, cancel := context.WithTimeout(ctx, quiet)
		fetches := s.client.PollFetches(waiting)
		cancel()
		if ctx.Err() != nil {
			return ctx.Err()
		}
		records := fetches.Records()
		if err := s.print(records); err != nil {
			return err
		}
		if err := s.check(fetches); err != nil && !s.done() {
			return err
		}
		switch {
		case len(records) > 0:
			active = time.Now()
		case system.IsAbandoned(s.Call.Out):
			return errAbandoned
		case s.Idle > 0 && time.Since(active) >= s.Idle:
			return ErrIdle
		case s.ToEnd:
			s.client.AllowRebalance()
			if err := s.skipGaps(ctx); err != nil {
				return err
			}
		case !told && len(s.unread) == 0:
			told = true
			s.Call.Notef("Waiting for new records. Press Ctrl-C to exit.\n")
		}
		if !s.ToEnd && s.Group == "" && len(s.Partitions) == 0 && time.Since(checked) >= recheck {
			s.addPartitions(ctx)
			checked = time.Now()
		}
	}
	return nil
}

// check returns the first error from which the client does not recover by itself.
func (s *consumption) check(fetches kgo.Fetches) error {
	for _, f := range fetches.Errors() {
		_, lost := errors.AsType[*kgo.ErrDataLoss](f.Err)
		_, expelled := errors.AsType[*kgo.ErrGroupSession](f.Err)
		switch {
		case lost, expelled && isTransient(f.Err):
			s.Call.Notef("Warning: %v\n", f.Err)
		case expelled:
			return fmt.Errorf("group %q: %w", s.Group, f.Err)
		case !errors.Is(f.Err, context.DeadlineExceeded):
			return fmt.Errorf("topic %q, partition %d: %w", f.Topic, f.Partition, f.Err)
		}
	}
	return nil
}

// print writes records to the output. Only after that may the group commit them.
func (s *consumption) print(records []*kgo.Record) error {
	var out bytes.Buffer
	var taken []*kgo.Record
	var ends []int // for each taken record, the length of `out` after it
	flush := func() (err error) {
		written := 0
		if out.Len() > 0 {
			written, err = s.Call.Out.Write(out.Bytes())
		}
		whole, _ := slices.BinarySearch(ends, written+1)
		s.client.MarkCommitRecords(taken[:whole]...)
		out.Reset()
		taken, ends = taken[:0], ends[:0]
		if oserr.Is(err, syscall.EPIPE) {
			return errAbandoned
		}
		return err
	}
	for _, r := range records {
		if s.done() {
			break
		}
		p := source{r.Topic, r.Partition}
		s.advance(p, r.Offset+1)
		if s.ToEnd && r.Offset >= s.starts[p].end {
			s.client.PauseFetchPartitions(map[string][]int32{r.Topic: {r.Partition}})
			continue
		}
		// The client fetches from the end of the log if Start.Offset is beyond it.
		if !r.Attrs.IsControl() && (r.Offset >= s.Start.Offset || s.Group != "") {
			if err := s.Format(&out, r); err != nil {
				return cmp.Or(flush(), err)
			}
			s.printed++
		}
		taken, ends = append(taken, r), append(ends, out.Len())
		if out.Len() >= chunk {
			if err := flush(); err != nil {
				return err
			}
		}
	}
	return flush()
}

// advance notes that a partition has nothing more to print below an offset.
func (s *consumption) advance(partition source, next int64) {
	switch at, ok := s.unread[partition]; {
	case ok && next >= at.end:
		delete(s.unread, partition)
	case ok && next > at.next:
		s.unread[partition] = span{next, at.end}
	}
}

// skipGaps finds the partitions for whose remaining offsets no record will arrive: the records are aborted, compacted or deleted, or
// another member of the group has read them.
func (s *consumption) skipGaps(ctx context.Context) error {
	if s.Group != "" {
		commits, err := s.commits(ctx)
		if err != nil {
			return err
		}
		for p, next := range commits {
			s.advance(p, next)
		}
	}
	for p, at := range s.unread {
		next := at.end
		err := s.topics[p.topic].Read(ctx, p.partition, at.next, at.end, func(r *kgo.Record) bool {
			next = r.Offset
			return false
		})
		if err != nil {
			return err
		}
		if s.advance(p, next); next < at.end {
			break // the consumer has to go on in any case
		}
	}
	return nil
}

// addPartitions reads the partitions that the topics have got since the start.
func (s *consumption) addPartitions(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	for name, t := range s.topics {
		if t.Load(ctx, false) != nil {
			continue // until the next check
		}
		for p := range t.Leaders {
			if _, known := s.starts[source{name, p}]; !known {
				s.starts[source{name, p}] = span{}
				s.client.AddConsumePartitions(map[string]map[int32]kgo.Offset{name: {p: kgo.NewOffset().AtStart()}})
			}
		}
	}
}

// warnOfOpenTransactions says so if the consumer has stopped before the end of a log: a copy of the topic would be incomplete.
func (s *consumption) warnOfOpenTransactions(ctx context.Context, t *topicread.Topic) {
	partitions, err := t.Selected(s.Partitions)
	if s.Uncommitted || err != nil {
		return
	}
	all := *t
	all.Committed = false
	ends, err := all.Offsets(ctx, partitions, listoffsets.Latest)
	if err != nil {
		return
	}
	stable, err := t.Offsets(ctx, partitions, listoffsets.Latest)
	for _, p := range partitions {
		if err == nil && stable[p] < ends[p] && stable[p] == s.starts[source{t.Name, p}].end {
			s.Call.Notef("An open transaction blocks partition %d at offset %d. Use --uncommitted to read the rest of %s.\n", p, stable[p], t.Name)
		}
	}
}
