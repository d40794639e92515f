package controller

import (
	"context"

	"blumfeld/controller/metadata"
	"blumfeld/internal/election"
)

// standalone reports whether this node is not part of a cluster and is therefore the only metadata writer. Grow changes
// the result, so do not cache it.
func (c *Controller) standalone() bool { return c.cluster.Load() == nil }

// ElectSelf elects a registered standalone broker in the offline partitions that have no other replica, and waits until
// the changes are visible. Metadata from a cluster has such partitions after a controlled shutdown, and a standalone
// broker has no active controller to elect it. Partitions that wait for a lost log or for log end reports stay offline.
func (c *Controller) ElectSelf(ctx context.Context) error {
	electable := func(p metadata.PartitionState) bool {
		waitsForLogs := p.Undecided() || len(p.Awaited) > 0
		return p.Leader == metadata.NoLeader && c.isOnlyReplica(p) && !waitsForLogs
	}
	elect := func(img *metadata.Image, t *metadata.Topic, partition int32) (metadata.PartitionState, bool) {
		change := election.Change{Eligible: img.Active, MinInsync: minInsync(img, t)}
		return election.Apply(t.Partitions[partition], change)
	}
	_, err := c.updatePartitionsAndWait(ctx, electable, elect)
	return err
}

func (c *Controller) isOnlyReplica(p metadata.PartitionState) bool {
	return len(p.Replicas) == 1 && p.Replicas[0] == c.opts.NodeID
}
