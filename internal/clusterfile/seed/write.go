package seed

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/admin"
	"blumfeld/internal/clusterfile"
	"blumfeld/internal/lib/backoff"
)

// maxRequest is the size at which a Produce request takes no more batches.
const maxRequest = 4 << 20

// Write writes the missing seed records of existing topics, and returns once they are acknowledged. It retries until it
// has made no progress for the duration of timeout. skipped names the topics that turned out to have other records.
func Write(
	ctx context.Context, c *admin.Client, targets []Target, timeout time.Duration,
) (skipped []string, err error) {
	w := writer{client: c, targets: targets, timeout: timeout, advanced: time.Now()}
	pauses := backoff.Backoff{Min: 10 * time.Millisecond, Max: 500 * time.Millisecond}
	for {
		err := w.attempt(ctx)
		if err == nil {
			return w.skipped(), nil
		}
		if isFinal(err) || time.Since(w.advanced) > timeout {
			return nil, err
		}
		if !backoff.Sleep(ctx, pauses.Next()) {
			return nil, ctx.Err()
		}
	}
}

// isFinal reports whether another attempt would fail too. A sequence error means that a concurrent run is ahead.
func isFinal(err error) bool {
	if _, invalid := errors.AsType[*clusterfile.Problem](err); invalid {
		return true
	}
	code, rejected := errors.AsType[*kerr.Error](err)
	return rejected && !code.Retriable && !isSequenceError(code)
}

func isSequenceError(err error) bool {
	return errors.Is(err, kerr.OutOfOrderSequenceNumber) || errors.Is(err, kerr.DuplicateSequenceNumber)
}

type writer struct {
	client   *admin.Client
	targets  []Target
	timeout  time.Duration
	advanced time.Time // when a batch was last acknowledged
	progress map[string]*progress
}

func (w *writer) skipped() []string {
	var names []string
	for _, t := range w.targets {
		if w.progress[t.Name].foreign {
			names = append(names, t.Name)
		}
	}
	return names
}

// attempt starts from what the logs contain, so it needs no memory of an earlier attempt.
func (w *writer) attempt(ctx context.Context) (err error) {
	topics := make([]clusterfile.Topic, len(w.targets))
	for i, t := range w.targets {
		topics[i] = t.Topic
	}
	if w.progress, err = readProgress(ctx, w.client, topics); err != nil {
		return err
	}
	for _, t := range topics {
		if p := w.progress[t.Name]; p.partitions == nil && !p.foreign {
			_, err := newLayout(t, len(p.topic.Partitions))
			return err
		}
	}

	for {
		requests := w.nextRequests()
		if len(requests) == 0 {
			return nil
		}
		for _, leader := range slices.Sorted(maps.Keys(requests)) {
			if err := w.send(ctx, leader, requests[leader]); err != nil {
				return err
			}
		}
	}
}

// request is a Produce request with at most one batch for each partition.
type request struct {
	*kmsg.ProduceRequest
	size   int
	counts map[admin.Place]int // records in each batch
	names  map[[16]byte]string // topics by ID
}

// nextRequests returns the next request for each leader that has records left.
func (w *writer) nextRequests() map[int32]*request {
	requests := make(map[int32]*request)
	for _, t := range w.targets {
		p := w.progress[t.Name]
		for _, partition := range p.topic.Partitions {
			if p.foreign || p.written[partition.ID] == len(p.partitions[partition.ID]) {
				continue
			}
			r := requests[partition.Leader]
			if r == nil {
				r = w.newRequest()
				requests[partition.Leader] = r
			}
			if r.size < maxRequest {
				records, count := p.nextBatch(t, partition.ID, p.written[partition.ID], time.Now())
				r.add(p.topic, partition.ID, records, count)
			}
		}
	}
	return requests
}

func (w *writer) newRequest() *request {
	in := kmsg.NewPtrProduceRequest()
	in.Acks, in.TimeoutMillis = -1, int32(w.timeout.Milliseconds())
	return &request{ProduceRequest: in, counts: make(map[admin.Place]int), names: make(map[[16]byte]string)}
}

// add also sets the topic's ID, with which newer brokers reject the batch if the topic has been recreated.
func (r *request) add(topic *admin.Topic, partition int32, records []byte, count int) {
	if len(r.Topics) == 0 || r.Topics[len(r.Topics)-1].Topic != topic.Name {
		r.Topics = append(r.Topics, kmsg.ProduceRequestTopic{Topic: topic.Name, TopicID: topic.ID})
		r.names[topic.ID] = topic.Name
	}
	t := &r.Topics[len(r.Topics)-1]
	t.Partitions = append(t.Partitions, kmsg.ProduceRequestTopicPartition{Partition: partition, Records: records})
	r.size += len(records)
	r.counts[admin.Place{Topic: topic.Name, Partition: partition}] = count
}

func (w *writer) send(ctx context.Context, leader int32, r *request) error {
	out, err := admin.Ask[*kmsg.ProduceResponse](ctx, w.client, leader, r.ProduceRequest)
	if err != nil {
		return err
	}
	for _, t := range out.Topics {
		for _, result := range t.Partitions {
			at := admin.Place{Topic: cmp.Or(t.Topic, r.names[t.TopicID]), Partition: result.Partition}
			count, sent := r.counts[at]
			if !sent {
				continue
			}
			if result.ErrorCode != 0 {
				return w.rejection(at, count, result)
			}
			delete(r.counts, at)
			w.progress[at.Topic].written[at.Partition] += count
			w.advanced = time.Now()
		}
	}
	if len(r.counts) > 0 {
		return fmt.Errorf("broker %d did not acknowledge all seed records", leader)
	}
	return nil
}

// rejection returns the error of a batch. If it is final, it names the line of the record that the broker rejected.
func (w *writer) rejection(at admin.Place, count int, result kmsg.ProduceResponseTopicPartition) error {
	code, message := kerr.TypedErrorForCode(result.ErrorCode), result.ErrorMessage
	p := w.progress[at.Topic]
	index := p.written[at.Partition]
	if rejected := result.ErrorRecords; len(rejected) > 0 {
		index += min(max(int(rejected[0].RelativeOffset), 0), count-1)
		message = rejected[0].ErrorMessage
	}
	var err error = code
	if message != nil {
		err = admin.Refusal(code, *message)
	}
	if !isFinal(err) {
		return fmt.Errorf("cannot seed partition %d of topic %s: %w", at.Partition, at.Topic, err)
	}
	return p.partitions[at.Partition][index].Errorf(
		"cannot seed topic %s: %w (if you change its records, delete the topic before the next run)", at.Topic, err)
}
