package broker

import (
	"context"

	"blumfeld/broker/api"
	"blumfeld/broker/config"
	"blumfeld/broker/internal/steward"
	"blumfeld/broker/settings"
	"blumfeld/controller/metadata"
	"blumfeld/controller/store"
)

func (c Config) hasBucket() bool { return c.Bucket != nil || config.Tier.Of(c.Values) != "" }

// addSteward prepares the snapshots of the cluster, and the deletion of objects. Without a bucket n.steward stays nil.
func (n *node) addSteward(ctx context.Context, deps *api.Deps, live *settings.Live) error {
	if !n.hasBucket() {
		return nil
	}
	n.steward = steward.New(steward.Options{
		NodeID: deps.NodeID, Values: live.Current, Controller: n.controller, Store: n.store, Set: deps.Partitions, Bucket: n.bucket,
		Schemas: n.schemaBatches, Now: n.Now, Logger: n.Logger,
	})
	n.parts.push(n.steward.Stop)
	if n.beforeReset == nil {
		return nil
	}
	for t := range n.beforeReset.Topics() { // a reset deletes them too
		if d := (metadata.TierDeletion{Topic: t.ID, Generation: n.beforeReset.TierOwner().Generation}); n.beforeReset.Tiered(t) {
			if _, _, err := n.store.Txn(ctx, nil, []store.Op{d.Record()}); err != nil {
				return err
			}
		}
	}
	return nil
}
