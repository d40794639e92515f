package markers

import (
	"context"
	"errors"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"

	"blumfeld/broker/replica"
	"blumfeld/controller/group"
	"blumfeld/controller/metadata"
	"blumfeld/controller/txn"
	"blumfeld/internal/decision"
)

// maxAttempts limits the calls of WriteMarkers that run at the same time. The limit is high, because an attempt mostly waits for flushes and
// replicas.
const maxAttempts = 256

// Groups is the group coordinator: group.Coordinator implements it. EndTxn appends a marker to a partition of __consumer_offsets,
// and commits or drops the producer's pending offsets in this partition. The channel delivers the result when the marker is
// committed.
type Groups interface {
	EndTxn(partition int32, m group.TxnMarker) <-chan error
}

// Writer writes markers to the partitions and groups of this broker. It is a [txn.MarkerWriter].
type Writer struct {
	partitions *replica.Set
	groups     Groups
	cluster    *Cluster // nil if this broker is alone

	mu      sync.Mutex
	queue   []attempt
	running int
	closed  bool
	workers sync.WaitGroup
}

// pending is an appended marker. Its Result is the index of its partition in the request.
type pending = replica.Pending[int]

type attempt struct {
	ctx     context.Context
	markers txn.Markers
	done    func([]error)
}

// New returns a Writer. Close ends it.
func New(partitions *replica.Set, groups Groups) *Writer {
	return &Writer{partitions: partitions, groups: groups}
}

// NewInCluster returns a Writer whose method WriteMarkers also reaches the partitions of other brokers.
func NewInCluster(partitions *replica.Set, groups Groups, c Cluster) *Writer {
	return &Writer{partitions: partitions, groups: groups, cluster: &c}
}

// WriteMarkers implements [txn.MarkerWriter].
func (w *Writer) WriteMarkers(ctx context.Context, m txn.Markers, done func([]error)) {
	a := attempt{ctx, m, done}
	w.mu.Lock()
	defer w.mu.Unlock()
	switch {
	case w.closed:
	case w.running == maxAttempts:
		w.queue = append(w.queue, a)
	default:
		w.running++
		w.workers.Go(func() { w.runAttempts(a) })
	}
}

func (w *Writer) runAttempts(a attempt) {
	for more := true; more; a, more = w.next() {
		if a.ctx.Err() == nil {
			a.done(w.writeEverywhere(a.ctx, a.markers))
		}
	}
}

// next returns the oldest waiting attempt. If there is none, it returns false and the goroutine ends.
func (w *Writer) next() (a attempt, ok bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.queue) == 0 || w.closed {
		w.running--
		w.queue = nil
		return attempt{}, false
	}
	a = w.queue[0]
	w.queue = w.queue[1:]
	return a, true
}

// Close drops the waiting attempts, and returns when the running attempts have ended. The
// caller must end the contexts of all attempts first.
func (w *Writer) Close() {
	w.mu.Lock()
	w.closed = true
	w.mu.Unlock()
	w.workers.Wait()
}

// Write writes markers and waits until they are flushed and committed, or until ctx ends. It returns an error for each
// partition, in the order of the request:
//
//   - nil: the marker is written.
//   - [txn.ErrDeleted]: the partition does not exist.
//   - UNSUPPORTED_FOR_MESSAGE_FORMAT: the partition is a read-only mirror. A coordinator does not try again.
//   - REQUEST_TIMED_OUT: ctx ended first. It is unknown whether the marker was written.
//   - any other Kafka error of the partition or the group coordinator.
func (w *Writer) Write(ctx context.Context, m txn.Markers) []error {
	errs := make([]error, len(m.Partitions))
	appended := make([]pending, 0, len(m.Partitions))
	groups := make(map[int]<-chan error) // results of EndTxn, by index in m.Partitions
	receipts := make([]receipt, len(m.Partitions))
	marker := replica.Marker{
		ProducerID: m.ProducerID, Epoch: m.Epoch, Commit: m.Commit,
		CoordinatorEpoch: m.CoordinatorEpoch, TransactionVersion: m.TransactionVersion, OpenBefore: m.OpenBefore,
	}
	for i, tp := range m.Partitions {
		p, err := w.partitions.Get(tp.Topic, tp.Partition)
		if err != nil {
			if errors.Is(err, kerr.UnknownTopicOrPartition) {
				err = txn.ErrDeleted
			}
			errs[i] = err
			continue
		}
		receipts[i] = newReceipt(p, m.ProducerID)
		if tp.Topic == metadata.ConsumerOffsetsTopic {
			groups[i] = w.groups.EndTxn(tp.Partition, group.TxnMarker(marker))
			continue
		}
		at, err := p.AppendMarker(marker, -1)
		if err == replica.ErrMirrored { // the transaction's records were set aside with the old log
			err = kerr.UnsupportedForMessageFormat
		}
		if errs[i] = err; err == nil {
			appended = append(appended, pending{Partition: p, Appended: at, Result: i})
		}
	}
	replica.WaitAll(ctx, -1, appended)
	for _, a := range appended {
		errs[a.Result] = a.Err
	}
	for i, done := range groups {
		select {
		case errs[i] = <-done:
		case <-ctx.Done():
			errs[i] = kerr.RequestTimedOut
		}
	}
	for i, r := range receipts {
		if errs[i] == nil && m.Receipts != nil {
			errs[i] = r.report(m)
		}
	}
	return errs
}

// receipt has what must be read from a partition before a marker ends the transaction.
type receipt struct {
	partition   *replica.Partition
	leaderEpoch int32
	first       int64
}

func newReceipt(p *replica.Partition, producerID int64) receipt {
	r := receipt{partition: p, leaderEpoch: p.State().LeaderEpoch}
	r.first, _ = p.Log().OpenTxn(producerID) // 0 if the marker is repeated
	return r
}

// report adds the position of the written marker to m.Receipts. The log end can stand for it, because the producer's
// next transaction begins only after the coordinator has the result.
func (r receipt) report(m txn.Markers) error {
	end, err := r.partition.LeaderEnd()
	if err != nil || end.LeaderEpoch != r.leaderEpoch {
		return kerr.NotLeaderForPartition
	}
	key := decision.Key{ProducerID: m.ProducerID, TopicID: r.partition.TopicID(), Partition: r.partition.ID()}
	epoch := m.Epoch
	if m.TransactionVersion >= 2 {
		epoch-- // the marker has the epoch of the next transaction
	}
	m.Receipts.Add(decision.Range{
		Key: key, Commit: m.Commit, Epoch: max(epoch, 0), First: min(r.first, end.Offset), End: end,
	})
	return nil
}
