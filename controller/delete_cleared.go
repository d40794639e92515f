package controller

import (
	"context"
	"slices"

	"blumfeld/controller/metadata"
	"blumfeld/controller/store"
)

// DeleteCleared deletes a topic if all its partitions have this Copy.Stop, and all replicas have set their logs aside. It commits `with` in the
// same transaction. It records no deletion, because these logs must stay.
func (c *Controller) DeleteCleared(ctx context.Context, topic, stop string, with store.Op) error {
	return c.ChangeMirrors(ctx, func(img *metadata.Image) ([]store.Cond, []store.Op, error) {
		t, ok := img.Topic(topic)
		if !ok || slices.ContainsFunc(t.Partitions, func(p metadata.PartitionState) bool {
			return !p.Copy.Foreign() || p.Copy.Stop != stop || len(p.Copy.Uncleared) > 0
		}) {
			return nil, nil, nil
		}
		ch := planDeleteTopic(img, t) // a promotion begins with the first partition
		return append(ch.conds, store.IfRevision(metadata.PartitionKey(t.ID, 0), t.Partitions[0].ModRevision)), append(ch.ops, with), nil
	})
}
