//go:build helm && linux

package kubernetes

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"blumfeld/integration/wait"
)

const (
	topic      = "orders"
	partitions = 10
	// withTopic is the chart value that creates the topic.
	withTopic = "flags: [--topic=orders:10]\n"
)

// writer produces consecutive numbers to all partitions in turn, with acks=all and idempotence. No write may fail.
type writer struct {
	t       *testing.T
	release *release
	written atomic.Int64
	failure atomic.Pointer[error]
	longest time.Duration // of any write; valid after stop
	stop    func()
}

// startWriter returns once the writer has written to every partition.
func (r *release) startWriter() *writer {
	r.t.Helper()
	w := &writer{t: r.t, release: r}
	client := r.newClient(kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0))
	ctx, cancel := context.WithCancel(r.t.Context())
	var writing sync.WaitGroup
	w.stop = sync.OnceFunc(func() {
		cancel()
		client.Close()
		writing.Wait()
	})
	r.t.Cleanup(w.stop)
	writing.Go(func() {
		err := w.write(ctx, client)
		w.failure.Store(&err)
	})
	w.advance()
	return w
}

func (w *writer) write(ctx context.Context, client *kgo.Client) error {
	for pace := time.Tick(40 * time.Millisecond); ; <-pace {
		n, began := w.written.Load(), time.Now()
		record := &kgo.Record{Topic: topic, Partition: int32(n % partitions), Value: strconv.AppendInt(nil, n, 10)}
		if err := client.ProduceSync(ctx, record).FirstErr(); err != nil {
			return err
		}
		w.longest = max(w.longest, time.Since(began))
		w.written.Add(1)
	}
}

// advance waits until each partition has a new record.
func (w *writer) advance() {
	w.t.Helper()
	goal := w.written.Load() + partitions + 1
	wait.Until(w.t, "the client writes", func() bool {
		if err := w.failure.Load(); err != nil {
			w.t.Fatalf("a write failed: %v", *err)
		}
		return w.written.Load() >= goal
	})
}

// awaitReplicated waits until each partition has three in-sync replicas and a new record.
func (w *writer) awaitReplicated() {
	w.t.Helper()
	w.release.awaitReplicas(topic, partitions)
	w.advance()
}

// reassign moves a partition, and waits until the move has completed.
func (w *writer) reassign(partition int32, replicas []int32) {
	w.t.Helper()
	admin := kadm.NewClient(w.release.newClient())
	defer admin.Close()
	eventually(w.t, func() error {
		topics, err := admin.ListTopics(w.t.Context(), topic)
		if err != nil || slices.Equal(topics[topic].Partitions[partition].Replicas, replicas) {
			return err
		}
		responses, err := admin.AlterPartitionAssignments(w.t.Context(), kadm.AlterPartitionAssignmentsReq{
			topic: {partition: replicas},
		})
		return errors.Join(err, responses.Error(), errors.New("the partition has not moved yet"))
	})
	w.advance()
}

// finish writes to each partition once more, stops, and verifies the topic.
func (w *writer) finish() {
	w.t.Helper()
	w.advance()
	w.stop()
	w.verify()
}

// verify checks that the topic has each acknowledged record exactly once, and in order.
func (w *writer) verify() {
	w.t.Helper()
	written := w.written.Load()
	w.t.Logf("%d records were acknowledged; the slowest took %v", written, w.longest.Round(time.Millisecond))
	client := w.release.newClient(kgo.ConsumeTopics(topic))
	defer client.Close()
	ctx, cancel := context.WithTimeout(w.t.Context(), wait.Limit)
	defer cancel()
	for missing := written; missing > 0; {
		if ctx.Err() != nil {
			w.t.Fatalf("%d acknowledged records are missing", missing)
		}
		for _, record := range client.PollFetches(ctx).Records() {
			// A lost or duplicated record shifts all later ones.
			want := record.Offset*partitions + int64(record.Partition)
			if string(record.Value) != strconv.FormatInt(want, 10) {
				w.t.Fatalf("record %d@%d is %s, want %d", record.Partition, record.Offset, record.Value, want)
			}
			if want < written {
				missing--
			}
		}
	}
}
