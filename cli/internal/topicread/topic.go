// Package topicread reads ranges of a topic without a consumer, so that the caller knows which offsets have no record.
// It owns these requests and their retries, and does not depend on individual commands.
package topicread

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/cli/call"
	"blumfeld/internal/kafka/listoffsets"
	"blumfeld/internal/kafka/rpc"
	"blumfeld/internal/lib/backoff"
)

// Retry calls f until it succeeds, until a broker refuses for good, or until the timeout.
func Retry(ctx context.Context, timeout time.Duration, f func(context.Context) error) error {
	attempts, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	var last error
	for pause := (backoff.Backoff{Min: 10 * time.Millisecond, Max: 500 * time.Millisecond}); ; {
		err := f(attempts)
		if err == nil || IsFinal(err) {
			return err
		}
		if last == nil || attempts.Err() == nil { // the end of the time says less than the error before it
			last = err
		}
		if !pause.Wait(attempts) {
			if ctx.Err() != nil {
				return ctx.Err()
			}
			return last
		}
	}
}

// IsFinal reports whether a retry would fail with the same error.
func IsFinal(err error) bool {
	refusal, ok := errors.AsType[*kerr.Error](err)
	return errors.Is(err, ErrNoTopic) || call.IsDenied(err) || ok && !refusal.Retriable && refusal != kerr.RebalanceInProgress
}

// ErrNoTopic means that the topic does not exist.
var ErrNoTopic = errors.New("does not exist")

// Topic asks the brokers about one topic. It belongs to one goroutine.
type Topic struct {
	Client    *kgo.Client
	Timeout   time.Duration
	Name      string
	Committed bool // hides open and aborted transactions

	id      [16]byte
	Leaders map[int32]int32 // by partition; -1 is none
	IsNew   bool            // Open has not found it at first
}

// Open finds the topic. With `create`, the broker creates a missing topic if its configuration allows this.
func (t *Topic) Open(ctx context.Context, create bool) error {
	const grace = time.Second // a new topic reaches the brokers one after the other
	began := time.Now()
	err := Retry(ctx, t.Timeout, func(ctx context.Context) error {
		err := t.Load(ctx, create && t.IsNew)
		if create && !t.IsNew && errors.Is(err, kerr.UnknownTopicOrPartition) {
			t.IsNew = true
			err = t.Load(ctx, true)
		}
		if errors.Is(err, kerr.UnknownTopicOrPartition) && time.Since(began) >= grace && !(create && t.mayBeCreated(ctx)) {
			return ErrNoTopic
		}
		return err
	})
	switch {
	case errors.Is(err, ErrNoTopic), errors.Is(err, kerr.UnknownTopicOrPartition):
		return fmt.Errorf("topic %q %w", t.Name, ErrNoTopic)
	case err != nil:
		return fmt.Errorf("topic %q: %w", t.Name, err)
	}
	return nil
}

// mayBeCreated reports false if a broker says that it creates no topics. Metadata does not tell: Apache Kafka also answers "unknown" while
// it creates the topic.
func (t *Topic) mayBeCreated(ctx context.Context) bool {
	asker := kadm.NewClient(t.Client)
	brokers, err := asker.ListBrokers(ctx)
	if err != nil || len(brokers) == 0 {
		return true
	}
	described, _ := asker.DescribeBrokerConfigs(ctx, brokers[0].NodeID)
	return len(described) == 0 || !slices.ContainsFunc(described[0].Configs, func(c kadm.Config) bool {
		return c.Key == "auto.create.topics.enable" && c.MaybeValue() == "false"
	})
}

// Load asks once for the partitions and their leaders.
func (t *Topic) Load(ctx context.Context, create bool) error {
	in := kmsg.NewPtrMetadataRequest()
	in.Topics, in.AllowAutoTopicCreation = []kmsg.MetadataRequestTopic{{Topic: &t.Name}}, create
	out, err := in.RequestWith(ctx, t.Client)
	if err != nil {
		return err
	}
	if len(out.Topics) != 1 {
		return fmt.Errorf("the broker described %d topics, expected one", len(out.Topics))
	}
	if err := kerr.ErrorForCode(out.Topics[0].ErrorCode); err != nil {
		return err
	}
	t.id, t.Leaders = out.Topics[0].TopicID, make(map[int32]int32)
	for _, p := range out.Topics[0].Partitions {
		t.Leaders[p.Partition] = p.Leader
	}
	return nil
}

// Selected returns the wanted partitions in order, or all partitions if `wanted` is empty.
func (t *Topic) Selected(wanted []int32) ([]int32, error) {
	for _, p := range wanted {
		if err := t.Check(p); err != nil {
			return nil, err
		}
	}
	all := slices.Sorted(maps.Keys(t.Leaders))
	return slices.DeleteFunc(all, func(p int32) bool { return len(wanted) > 0 && !slices.Contains(wanted, p) }), nil
}

// ErrNoPartition means that the topic lacks a partition.
var ErrNoPartition = errors.New("has no partition")

// Check returns an error if the partition does not exist.
func (t *Topic) Check(partition int32) error {
	if _, ok := t.Leaders[partition]; !ok {
		return fmt.Errorf("topic %q %w %d: the highest partition is %d", t.Name, ErrNoPartition, partition, len(t.Leaders)-1)
	}
	return nil
}

// CheckNotMirrored returns an error if a mirror keeps the topic read-only. A producer would wait for its promotion.
func (t *Topic) CheckNotMirrored(ctx context.Context) error {
	leader := t.Leaders[0]
	if leader < 0 {
		return nil
	}
	mirror := rpc.MirrorOf(ctx, t.Client.Broker(int(leader)).Request, t.Name)
	if mirror == "" {
		return nil
	}
	return call.Errorf(call.Failed, "topic %s is read-only because it belongs to mirror %s", t.Name, mirror).
		Try("Produce to the source cluster, or stop mirroring with blumfeld mirror promote %s %s.", mirror, t.Name)
}

// Isolation returns the isolation level as the protocol and kgo represent it.
func (t *Topic) Isolation() (int8, kgo.IsolationLevel) {
	if t.Committed {
		return 1, kgo.ReadCommitted()
	}
	return 0, kgo.ReadUncommitted()
}

// Offsets returns for each partition the first offset that is not older than the timestamp, or -1 if all are older.
func (t *Topic) Offsets(ctx context.Context, partitions []int32, timestamp int64) (map[int32]int64, error) {
	found := make(map[int32]int64, len(partitions))
	return found, Retry(ctx, t.Timeout, func(ctx context.Context) error {
		in := kmsg.NewPtrListOffsetsRequest()
		in.IsolationLevel, _ = t.Isolation()
		for _, p := range partitions {
			in = listoffsets.Add(in, t.Name, p, timestamp)
		}
		out, err := in.RequestWith(ctx, t.Client)
		if err != nil {
			return fmt.Errorf("cannot list offsets of %q: %w", t.Name, err)
		}
		for _, p := range listoffsets.Results(out) {
			if err := kerr.ErrorForCode(p.ErrorCode); err != nil {
				return fmt.Errorf("partition %d: %w", p.Partition, err)
			}
			found[p.Partition] = p.Offset
		}
		if len(found) != len(partitions) {
			return fmt.Errorf("the brokers returned offsets for only %d of %d partitions", len(found), len(partitions))
		}
		return nil
	})
}

// Read calls `visit` for the records with from <= offset < end, until it returns false.
func (t *Topic) Read(ctx context.Context, partition int32, from, end int64, visit func(*kgo.Record) bool) error {
	for from < end {
		records, next, err := t.Fetch(ctx, partition, from)
		if err != nil {
			return err
		}
		for _, r := range records {
			if r.Offset >= end || !visit(r) {
				return nil
			}
		}
		from = next
	}
	return nil
}

// Fetch returns the records of one response, and the offset at which to continue, which is above `from`. A kgo consumer does not tell
// this offset, so its user cannot know that it has passed offsets without a record.
func (t *Topic) Fetch(ctx context.Context, partition int32, from int64) (records []*kgo.Record, next int64, err error) {
	stale := false
	err = Retry(ctx, t.Timeout, func(ctx context.Context) (err error) {
		if stale {
			if err := t.Load(ctx, false); err != nil {
				return err
			}
		}
		stale = true
		records, next, err = t.fetchOnce(ctx, partition, from)
		return err
	})
	if errors.Is(err, kerr.OffsetOutOfRange) { // retention may have deleted the records in the meantime
		if starts, err := t.Offsets(ctx, []int32{partition}, listoffsets.Earliest); err == nil && starts[partition] > from {
			return nil, starts[partition], nil
		}
	}
	if err != nil {
		return nil, 0, fmt.Errorf("partition %d, offset %d: %w", partition, from, err)
	}
	return records, next, nil
}

func (t *Topic) fetchOnce(ctx context.Context, partition int32, from int64) ([]*kgo.Record, int64, error) {
	leader, ok := t.Leaders[partition]
	if !ok || leader < 0 {
		return nil, 0, kerr.LeaderNotAvailable
	}
	p := kmsg.NewFetchRequestTopicPartition()
	p.Partition, p.FetchOffset, p.PartitionMaxBytes = partition, from, 256<<10
	in := kmsg.NewPtrFetchRequest()
	in.Topics = []kmsg.FetchRequestTopic{{Topic: t.Name, TopicID: t.id, Partitions: []kmsg.FetchRequestTopicPartition{p}}}
	options := kgo.ProcessFetchPartitionOpts{Topic: t.Name, Partition: partition, Offset: from}
	in.IsolationLevel, options.IsolationLevel = t.Isolation()
	out, err := in.RequestWith(ctx, t.Client.Broker(int(leader)))
	if err == nil {
		err = kerr.ErrorForCode(out.ErrorCode)
	}
	if err != nil {
		return nil, 0, err
	}
	if len(out.Topics) != 1 || len(out.Topics[0].Partitions) != 1 {
		return nil, 0, errors.New("the partition is missing from the response")
	}
	fetched, next := kgo.ProcessFetchPartition(options, &out.Topics[0].Partitions[0], kgo.DefaultDecompressor(), nil)
	if fetched.Err == nil && next <= from {
		if len(out.Topics[0].Partitions[0].RecordBatches) == 0 && fetched.LastStableOffset > from {
			// Compaction has left no batch up to the end of the log, unless the offset is in tiered storage.
			return nil, fetched.LastStableOffset, t.checkLocal(ctx, partition, from)
		}
		return nil, 0, kerr.OffsetNotAvailable // the high watermark of a new leader lags
	}
	return fetched.Records, next, fetched.Err
}

// checkLocal returns a retriable error if an offset is only in tiered storage. Apache Kafka returns an empty response
// when a read from there times out.
func (t *Topic) checkLocal(ctx context.Context, partition int32, offset int64) error {
	starts, err := t.Offsets(ctx, []int32{partition}, listoffsets.EarliestLocal)
	switch {
	case errors.Is(err, kerr.UnsupportedVersion):
		return nil // the broker predates tiered storage
	case err == nil && offset < starts[partition]:
		return fmt.Errorf("tiered storage returned no records: %w", kerr.RequestTimedOut)
	}
	return err
}
