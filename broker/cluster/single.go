package cluster

import (
	"context"
	"fmt"
	"slices"

	"blumfeld/broker/cluster/member"
	"blumfeld/broker/logdirs"
	"blumfeld/logstore"
)

// joinAlone registers a broker that is its own controller, and opens its partitions.
func (n *node) joinAlone(ctx context.Context, joining member.Broker, dirs *logdirs.Dirs) error {
	before := n.controller.Image()
	registered, err := n.controller.RegisterBroker(ctx, joining.Me)
	if err != nil {
		return fmt.Errorf("cannot register broker %d: %w", n.id, err)
	}
	n.epoch = registered.Epoch
	if err := n.reelect(ctx, dirs.All); err != nil {
		return err
	}
	if err := n.controller.ElectSelf(ctx); err != nil {
		return fmt.Errorf("cannot elect leaders for offline partitions: %w", err)
	}
	return joining.OpenPartitions(ctx, before)
}

// reelect begins a new leader epoch in each partition that this broker leads, if the last
// shutdown was unclean. A crash may have lost records at the end of a log. The new epoch
// distinguishes new records from lost records with the same offsets (KIP-320).
func (n *node) reelect(ctx context.Context, dirs []*logstore.Dir) error {
	if !slices.ContainsFunc(dirs, func(d *logstore.Dir) bool { return !d.HadCleanShutdown() }) {
		return nil
	}
	_, revision, err := n.controller.ReelectLeaders(ctx)
	if err == nil {
		_, err = n.controller.WaitRevision(ctx, revision)
	}
	if err != nil {
		return fmt.Errorf("cannot bump leader epochs after a crash: %w", err)
	}
	return nil
}
