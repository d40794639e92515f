package operator

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/integration/txncheck"
	"blumfeld/integration/wait"
	"blumfeld/protocol/batch"
)

// rot damages the logs of a topic on a node, where another replica is in sync. So it destroys no record. It reads them there until they are
// repaired: damage that nobody has met could later be in the last copy.
func (w *world) rot(topic string, nodes []*node) error {
	n := nodes[0]
	w.repairStore() // the damaged batch can leave the disk before it is read
	if s := w.status(); !s.Well || len(s.unfinished()) > 0 || !n.ready() {
		return errors.New("the other replicas may not be complete")
	}
	cl, err := newClient(w.targets(), nil)
	if err != nil {
		return err
	}
	defer cl.Close()
	req := kmsg.NewPtrMetadataRequest()
	req.Topics = []kmsg.MetadataRequestTopic{{Topic: &topic}}
	meta, err := req.RequestWith(w.ctx, cl)
	if err != nil {
		return err
	}
	w.stopAll(n)
	damaged := make(map[txncheck.TP]int64)
	for _, p := range meta.Topics[0].Partitions {
		if tp := (txncheck.TP{Topic: topic, Partition: p.Partition}); len(p.ISR) > 1 && slices.Contains(p.ISR, int32(n.id)) {
			if offset, ok := w.flipChecksum(n.path(tp.String())); ok {
				damaged[tp] = offset
			}
		}
	}
	w.must(w.retry(wait.Limit, func() error { return errors.Join(w.start(n), w.await(n)) }))
	for tp, offset := range damaged {
		w.must(w.retry(mendTime, func() error {
			if err := readBatch(w.ctx, cl.Broker(n.id), meta.Topics[0].TopicID, tp, offset); err != nil && n.has(tp.String()) { // the balancer can move the replica
				return fmt.Errorf("%v does not repair %v: %w", n, tp, err)
			}
			return nil
		}))
	}
	return nil
}

// flipChecksum damages the first batch of a log, if it has one.
func (w *world) flipChecksum(folder string) (offset int64, ok bool) {
	const checksumAt = 17
	segments, _ := filepath.Glob(filepath.Join(folder, "*.log"))
	for _, segment := range segments {
		if data, _ := os.ReadFile(segment); len(data) > checksumAt {
			w.logf("a bit flips in %s", segment)
			data[checksumAt] ^= 1
			w.must(os.WriteFile(segment, data, 0o600))
			return batch.Batch(data).BaseOffset(), true
		}
	}
	return 0, false
}

// readBatch reads one batch of a leader or a follower.
func readBatch(ctx context.Context, b *kgo.Broker, id [16]byte, tp txncheck.TP, offset int64) error {
	req, from := kmsg.NewPtrFetchRequest(), kmsg.NewFetchRequestTopicPartition()
	from.Partition, from.FetchOffset, from.PartitionMaxBytes = tp.Partition, offset, 1
	req.Topics = []kmsg.FetchRequestTopic{{Topic: tp.Topic, TopicID: id, Partitions: []kmsg.FetchRequestTopicPartition{from}}}
	resp, err := req.RequestWith(ctx, b)
	if err != nil {
		return err
	} else if len(resp.Topics) == 0 {
		return fmt.Errorf("an empty response: %v", kerr.ErrorForCode(resp.ErrorCode))
	}
	if p := resp.Topics[0].Partitions[0]; len(p.RecordBatches) == 0 {
		return fmt.Errorf("no records: %v", kerr.ErrorForCode(p.ErrorCode))
	}
	return nil
}
