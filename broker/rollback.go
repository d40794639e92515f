package broker

import (
	"context"
	"fmt"

	"blumfeld/broker/cluster"
	"blumfeld/broker/internal/rollback"
	"blumfeld/broker/settings"
	"blumfeld/internal/lib/background"
)

// joinAndDetectRollback registers a broker that notices it if the metadata of its cluster is older than what it has seen.
func (n *node) joinAndDetectRollback(ctx context.Context, b cluster.Broker) error {
	w := &rollback.Detector{
		NodeID: settings.NodeID(n.Values), Controller: n.controller, Store: n.store, Inventory: n.dirs.Inventory, Fail: n.fail, Now: n.Now, Logger: n.Logger,
	}
	if !n.cluster.Alone() {
		if err := w.Check(ctx); err != nil {
			return fmt.Errorf("comparing the metadata with what this broker has seen: %w", err)
		}
	}
	if err := n.cluster.Join(ctx, b); err != nil {
		return err
	}
	n.parts.push(follow(n.controller, w.Apply))
	n.parts.push(background.Go(func(ctx context.Context) {
		select {
		case <-n.cluster.Clustered():
			w.Run(ctx)
		case <-ctx.Done():
		}
	}))
	return nil
}
