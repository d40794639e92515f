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
)

// rot damages the logs of a topic on a node, where another replica is in sync. So it destroys no record. It reads them there until they are
// repaired: damage that nobody has met could later be in the last copy.
func (w *world) rot(topic string, nodes []*node) error {
	n := nodes[0]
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
	damaged := filter(meta.Topics[0].Partitions, func(p kmsg.MetadataResponseTopicPartition) bool {
		return len(p.ISR) > 1 && slices.Contains(p.ISR, int32(n.id)) && w.flipChecksum(n.path(fmt.Sprintf("%s-%d", topic, p.Partition)))
	})
	w.must(w.retry(wait.Limit, func() error { return errors.Join(w.start(n), w.await(n)) }))
	for _, p := range damaged {
		tp := txncheck.TP{Topic: topic, Partition: p.Partition}
		w.must(w.retry(mendTime, func() error {
			if err := readFirst(w.ctx, cl.Broker(n.id), meta.Topics[0].TopicID, tp); err != nil && n.has(tp.String()) { // the balancer can move the replica
				return fmt.Errorf("%v does not repair %v: %w", n, tp, err)
			}
			return nil
		}))
	}
	return nil
}

// flipChecksum damages the first batch of a log, if it has one.
func (w *world) flipChecksum(folder string) bool {
	const checksumAt = 17
	segments, _ := filepath.Glob(filepath.Join(folder, "*.log"))
	for _, segment := range segments {
		if data, _ := os.ReadFile(segment); len(data) > checksumAt {
			w.logf("a bit flips in %s", segment)
			data[checksumAt] ^= 1
			w.must(os.WriteFile(segment, data, 0o600))
			return true
		}
	}
	return false
}

// readFirst reads the first batch of a leader or a follower.
func readFirst(ctx context.Context, b *kgo.Broker, id [16]byte, tp txncheck.TP) error {
	req, from := kmsg.NewPtrFetchRequest(), kmsg.NewFetchRequestTopicPartition()
	from.Partition, from.PartitionMaxBytes = tp.Partition, 1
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
