package markers

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"blumfeld/controller/metadata"
	"blumfeld/controller/txn"
)

// Cluster reaches the other brokers, and the metadata store that all brokers share.
type Cluster struct {
	NodeID  int32         // this broker
	Timeout time.Duration // request.timeout.ms: the longest time of an attempt
	Alone   func() bool   // reports whether there is no other broker yet; it can be nil
	// Write writes markers to partitions that another broker leads. It returns an error for each partition, in the order of the request.
	// REQUEST_TIMED_OUT means that the other broker may still write the marker later.
	Write func(ctx context.Context, broker int32, m txn.Markers) []error
	// Exists reads from the metadata store whether a partition exists now. This broker's image may be older.
	Exists func(ctx context.Context, topic string, partition int32) (bool, error)
	// Mirrored reports whether the metadata store confirms that a partition is read-only. It can be nil.
	Mirrored func(ctx context.Context, topic string, partition int32) bool
}

// writeEverywhere is like Writer.Write, but it also writes markers to partitions that other brokers lead. If a leader changes during the call, the
// error is NOT_LEADER_OR_FOLLOWER, and the transaction coordinator tries again.
//
// A partition can lose so many replicas that a marker is not committed for a long time. Without the timeout, maxAttempts transactions that wait for such a
// partition would stop all others.
func (w *Writer) writeEverywhere(ctx context.Context, m txn.Markers) []error {
	if w.cluster == nil || w.cluster.Alone != nil && w.cluster.Alone() {
		return w.Write(ctx, m)
	}
	ctx, cancel := context.WithTimeout(ctx, w.cluster.Timeout)
	defer cancel()
	image := w.partitions.Image()
	byLeader := make(map[int32][]int) // indexes in m.Partitions
	for i, tp := range m.Partitions {
		leader := metadata.NoLeader // stays so if the partition does not exist; then Writer.Write returns the error
		if t, ok := image.Topic(tp.Topic); ok && int(tp.Partition) < len(t.Partitions) {
			leader = t.Partitions[tp.Partition].Leader
		}
		byLeader[leader] = append(byLeader[leader], i)
	}
	errs := make([]error, len(m.Partitions))
	var writing sync.WaitGroup
	for leader, indexes := range byLeader {
		part := m
		part.Partitions = make([]txn.TopicPartition, len(indexes))
		for n, i := range indexes {
			part.Partitions[n] = m.Partitions[i]
		}
		writing.Go(func() {
			write := w.Write
			if leader != metadata.NoLeader && leader != w.cluster.NodeID {
				write = func(ctx context.Context, m txn.Markers) []error { return w.cluster.Write(ctx, leader, m) }
			}
			for n, err := range write(ctx, part) {
				errs[indexes[n]] = err
			}
		})
	}
	writing.Wait()
	for i, tp := range m.Partitions {
		if errors.Is(errs[i], kerr.UnsupportedForMessageFormat) && w.cluster.Mirrored != nil && !w.cluster.Mirrored(ctx, tp.Topic, tp.Partition) {
			errs[i] = kerr.NotLeaderForPartition // a deposed leader can have missed the promotion
		}
		// ErrDeleted means only that this broker's image does not have the partition. Perhaps the topic is new, and this broker
		// has just become the transaction coordinator. The coordinator does not write the marker again after ErrDeleted. If the
		// partition exists, the transaction would then stay open in it forever. So ask the metadata store whether the partition
		// exists.
		if errors.Is(errs[i], txn.ErrDeleted) {
			if exists, err := w.cluster.Exists(ctx, tp.Topic, tp.Partition); exists || err != nil {
				errs[i] = kerr.NotLeaderForPartition
			}
		}
	}
	return errs
}
