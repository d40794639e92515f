package seed

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/admin"
	"blumfeld/internal/clusterfile"
	"blumfeld/protocol/batch"
)

// progress is how far the seeding of one topic has got.
type progress struct {
	layout
	topic   *admin.Topic
	written map[int32]int // by partition
	foreign bool          // the topic has, or had, records that are not provably these seed records
}

func (p *progress) missing() int {
	if p.foreign {
		return 0
	}
	count := 0
	for partition, records := range p.partitions {
		count += len(records) - p.written[partition]
	}
	return count
}

// Missing returns, for each of these existing topics, how many records Write would write.
func Missing(ctx context.Context, c *admin.Client, topics []clusterfile.Topic) (map[string]int, error) {
	all, err := readProgress(ctx, c, topics)
	if err != nil {
		return nil, err
	}
	counts := make(map[string]int)
	for _, t := range topics {
		counts[t.Name] = all[t.Name].missing()
		if p := all[t.Name]; p.partitions == nil && !p.foreign { // Target.Check reports why the records do not fit
			counts[t.Name] = len(t.Records)
		}
	}
	return counts, nil
}

func readProgress(ctx context.Context, c *admin.Client, topics []clusterfile.Topic) (map[string]*progress, error) {
	names := make([]string, len(topics))
	for i, t := range topics {
		names[i] = t.Name
	}
	var existing []*admin.Topic
	var ends map[admin.Place]int64
	err := c.Settle(ctx, func() (err error) {
		if existing, err = c.Topics(ctx, names...); err == nil {
			ends = c.ListOffsets(ctx, existing, admin.Latest)
		}
		return err
	})
	if err != nil {
		return nil, err
	}

	all := make(map[string]*progress)
	for _, t := range existing {
		all[t.Name] = &progress{topic: t, written: make(map[int32]int)}
	}
	for _, t := range topics {
		if err := all[t.Name].read(ctx, c, t, ends); err != nil {
			return nil, fmt.Errorf("cannot determine whether topic %s has its seed records: %w", t.Name, err)
		}
	}
	return all, nil
}

func (p *progress) read(ctx context.Context, c *admin.Client, t clusterfile.Topic, ends map[admin.Place]int64) error {
	if l, err := newLayout(t, len(p.topic.Partitions)); err == nil {
		p.layout = l
	}
	var unknown error
	for _, partition := range p.topic.Partitions {
		end, known := ends[partition.Place()]
		if !known {
			unknown = fmt.Errorf("partition %d: %w", partition.ID, kerr.LeaderNotAvailable)
		}
		if end > int64(len(p.partitions[partition.ID])) {
			p.foreign = true
			return nil
		}
		p.written[partition.ID] = int(end)
	}
	if unknown != nil || p.missing() == 0 {
		return unknown
	}

	for _, partition := range p.topic.Partitions {
		last := int64(p.written[partition.ID]) - 1
		if last < 0 {
			continue
		}
		b, err := fetchBatch(ctx, c, partition, last)
		if err != nil {
			return err
		}
		if b == nil || b.ProducerID() != p.producerID || int64(b.LastSequence()) != b.LastOffset() {
			p.foreign = true
			return nil
		}
	}
	return nil
}

// fetchBatch returns the batch that contains an offset, or nil if it has been deleted.
func fetchBatch(ctx context.Context, c *admin.Client, p *admin.Partition, offset int64) (batch.Batch, error) {
	wanted := kmsg.NewFetchRequestTopicPartition()
	wanted.Partition, wanted.FetchOffset = p.ID, offset
	wanted.PartitionMaxBytes = 1 // the broker returns the first batch whatever its size
	in := kmsg.NewPtrFetchRequest()
	in.Version = 12 // the last with topic names
	in.Topics = []kmsg.FetchRequestTopic{{Topic: p.Topic, Partitions: []kmsg.FetchRequestTopicPartition{wanted}}}

	out, err := admin.Ask[*kmsg.FetchResponse](ctx, c, p.Leader, in)
	if err != nil {
		return nil, err
	}
	if len(out.Topics) != 1 || len(out.Topics[0].Partitions) != 1 { // for example, the client is throttled
		return nil, fmt.Errorf("partition %d: empty fetch response: %w", p.ID, kerr.RequestTimedOut)
	}
	result := out.Topics[0].Partitions[0]
	err = kerr.ErrorForCode(result.ErrorCode)
	if errors.Is(err, kerr.OffsetOutOfRange) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("cannot read partition %d: %w", p.ID, err)
	}
	if len(result.RecordBatches) == 0 || batch.IsMessageSet(result.RecordBatches) {
		return nil, nil
	}
	b, _, err := batch.Next(result.RecordBatches)
	return b, err
}
