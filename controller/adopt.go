package controller

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"

	"blumfeld/controller/metadata"
	"blumfeld/controller/store"
)

// AdoptedTopic is a topic that has logs but no metadata, either because the logs were imported from another cluster or
// because this cluster's metadata was lost.
type AdoptedTopic struct {
	Name    string
	ID      [16]byte // if zero, a new ID is generated
	Configs map[string]string
	// LeaderEpochs holds each partition's initial leader epoch, which must exceed every epoch in its log.
	LeaderEpochs []int32
}

// AdoptTopics creates metadata for topics that already have logs, with this broker as the only replica. Topics are
// processed, and results returned, in the given order. The topics are visible at revision rev.
//
// Errors: those of CreateTopics; InconsistentTopicID if the ID belongs to another topic.
func (c *Controller) AdoptTopics(ctx context.Context, topics []AdoptedTopic) (results []TopicResult, rev int64) {
	results = make([]TopicResult, len(topics))
	rev = c.updateEach(ctx, len(topics), func(img *metadata.Image, i int) (ch *change) {
		results[i] = TopicResult{Name: topics[i].Name}
		results[i].Topic, ch, results[i].Err = c.planAdoption(img, topics[i])
		return ch
	}, func(i int, err error) { results[i].Topic, results[i].Err = nil, err })
	return results, rev
}

func (c *Controller) planAdoption(img *metadata.Image, a AdoptedTopic) (*metadata.Topic, *change, error) {
	if len(a.LeaderEpochs) == 0 || len(a.LeaderEpochs) > metadata.MaxPartitionsPerTopic {
		return nil, nil, reject(kerr.InvalidPartitions, "Topic '%s' has %d partitions.", a.Name, len(a.LeaderEpochs))
	}
	if err := c.checkNewTopic(img, NewTopic{Name: a.Name, Configs: a.Configs}); err != nil {
		return nil, nil, err
	}
	if a.ID == ([16]byte{}) {
		a.ID = c.newID(img)
	} else if other, taken := img.TopicByID(a.ID); taken {
		return nil, nil, errDuplicateTopicID(a.Name, other.Name)
	}
	t := &metadata.Topic{Name: a.Name, ID: a.ID, Configs: a.Configs, Internal: metadata.IsInternalTopic(a.Name)}
	replicas := []int32{c.opts.NodeID}
	for _, epoch := range a.LeaderEpochs {
		t.Partitions = append(t.Partitions, metadata.PartitionState{
			Leader:      c.opts.NodeID,
			LeaderEpoch: epoch,
			Replicas:    replicas,
			ISR:         replicas,
		})
	}
	ch, err := planNewTopic(img, t)
	return t, ch, err
}

func errDuplicateTopicID(name, other string) error {
	return reject(kerr.InconsistentTopicID, "Topic '%s' has the same ID as topic '%s'.", name, other)
}

// RaiseLeaderEpochs raises the leader epoch of each partition that this broker leads, or is the only replica of, to at
// least minEpoch. It is needed after a restore, when the logs may contain higher epochs than the restored metadata. The
// new epochs are visible at revision rev.
func (c *Controller) RaiseLeaderEpochs(
	ctx context.Context, minEpoch func(topic *metadata.Topic, partition int32) int32,
) (rev int64, err error) {
	raise := func(_ *metadata.Image, t *metadata.Topic, partition int32) (metadata.PartitionState, bool) {
		p := t.Partitions[partition]
		epoch := minEpoch(t, partition)
		if p.LeaderEpoch >= epoch {
			return p, false
		}
		p.LeaderEpoch = epoch
		p.PartitionEpoch++
		return p, true
	}
	own := func(p metadata.PartitionState) bool { return c.isLeader(p) || c.isOnlyReplica(p) }
	_, rev, err = c.updatePartitions(ctx, own, raise)
	return rev, err
}

// ReserveProducerIDs ensures that no producer ID below next is allocated in the future.
//
// Errors: UnknownServerError if the stored counter is corrupt; RequestTimedOut if ctx ended.
func (c *Controller) ReserveProducerIDs(ctx context.Context, next int64) error {
	next = replaceImplausibleID(next)
	return c.updateAndWait(ctx, func(img *metadata.Image) ([]store.Cond, []store.Op, error) {
		if err := checkProducerIDs(img); err != nil {
			return nil, nil, err
		}
		p := img.ProducerIDs()
		if p.Next >= next {
			return nil, nil, nil
		}
		p.Next = skipSourceIDs(next)
		conds := []store.Cond{store.IfRevision(metadata.ProducerIDsKey, p.ModRevision)}
		return conds, []store.Op{store.Put(metadata.ProducerIDsKey, p.Encode())}, nil
	})
}
