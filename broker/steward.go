package broker

import (
	"blumfeld/broker/api"
	"blumfeld/broker/config"
	"blumfeld/broker/settings"
	"blumfeld/internal/tier/snapshots"
)

func (c Config) hasBucket() bool { return c.Bucket != nil || config.Tier.Of(c.Values) != "" }

// addSteward prepares the snapshots of the cluster, and the deletion of objects. Without a bucket n.steward stays nil.
func (n *node) addSteward(deps *api.Deps, live *settings.Live) {
	if !n.hasBucket() {
		return
	}
	n.steward = snapshots.New(snapshots.Options{
		NodeID: deps.NodeID, Values: live.Current, Controller: n.controller, Store: n.store, Set: deps.Partitions, Bucket: n.bucket,
		Schemas: n.schemaBatches, Now: n.Now, MayLog: n.keeper.MayLog, Logger: n.Logger,
	})
	n.parts.push(n.steward.Stop)
}
