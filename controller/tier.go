package controller

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"

	"blumfeld/controller/metadata"
	"blumfeld/controller/store"
	"blumfeld/internal/tier"
)

// MoveTier changes the pointer of a partition that this broker leads in `epoch`, and waits until the Image shows it. With a higher
// nextEpoch, the same transaction begins this leader epoch.
//
// Errors: those of `edit`; FencedLeaderEpoch; RequestTimedOut if ctx ended, and then the change can still happen.
func (c *Controller) MoveTier(ctx context.Context, topic [16]byte, partition, epoch, nextEpoch int32, edit func(tier.Pointer) (tier.Pointer, error)) error {
	return c.moveTier(ctx, topic, partition, epoch, nextEpoch, false, edit)
}

// ForkTier is MoveTier into a new leader epoch, in which the leader gives up its log. As after an unclean election, no other replica may
// lead before it has followed.
func (c *Controller) ForkTier(ctx context.Context, topic [16]byte, partition, epoch, nextEpoch int32, edit func(tier.Pointer) (tier.Pointer, error)) error {
	return c.moveTier(ctx, topic, partition, epoch, nextEpoch, true, edit)
}

func (c *Controller) moveTier(ctx context.Context, topic [16]byte, partition, epoch, nextEpoch int32, alone bool, edit func(tier.Pointer) (tier.Pointer, error)) error {
	rev, err := c.update(ctx, func(img *metadata.Image) ([]store.Cond, []store.Op, error) {
		t, ok := img.TopicByID(topic)
		if !ok || int(partition) >= len(t.Partitions) {
			return nil, nil, kerr.FencedLeaderEpoch
		}
		p, key := t.Partitions[partition], metadata.PartitionKey(topic, partition)
		if p.Leader != c.opts.NodeID || p.LeaderEpoch != epoch {
			return nil, nil, kerr.FencedLeaderEpoch
		}
		next, err := edit(img.Tier(topic, partition))
		cond, op := img.SetTier(topic, partition, next)
		conds, ops := []store.Cond{cond, store.IfRevision(key, p.ModRevision)}, []store.Op{op}
		if name := metadata.TopicKey(t.Name); !img.HasPointers(topic) { // a deletion that has not seen the tier must decide again
			conds, ops = append(conds, store.IfRevision(name, t.ModRevision)), append(ops, store.Put(name, t.Encode()))
		}
		if nextEpoch > epoch {
			p.LeaderEpoch, p.PartitionEpoch = nextEpoch, p.PartitionEpoch+1
			if alone {
				p.ISR, p.ELR, p.ELRMin, p.LastKnownELR, p.Crashed = []int32{p.Leader}, nil, 0, nil, nil
				p.UncleanEpoch = nextEpoch
			}
			ops = append(ops, store.Put(key, p.Encode()))
		}
		return conds, ops, err
	})
	if err == nil {
		_, err = c.WaitRevision(ctx, rev)
	}
	return err
}
