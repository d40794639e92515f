package logdirs

import (
	"context"
	"fmt"
	"slices"

	"blumfeld/broker/settings"
	"blumfeld/controller"
	"blumfeld/controller/metadata"
)

// Claim names the logs in the directories to a cluster whose rebuilt metadata waits for them. Call it before the broker registers.
func (d *Dirs) Claim(ctx context.Context, c *controller.Controller) error {
	image := c.Image()
	if me, registered := image.Broker(settings.NodeID(d.opts.Values)); registered && !me.Awaited() || len(image.AwaitedBrokers()) == 0 {
		return nil
	}
	if err := d.Inventory.CheckRebuild(d.ClusterID()); err != nil {
		return err
	}
	logs, histories := make(map[controller.TopicRef][]int32), d.Histories()
	for _, dir := range d.All {
		for _, l := range dir.Logs() {
			if ref := (controller.TopicRef{Name: l.Topic, ID: l.TopicID}); l.TopicID != [16]byte{} && l.Partition < metadata.MaxPartitionsPerTopic {
				logs[ref] = append(logs[ref], l.Partition)
			}
		}
		if err := dir.Offline(); err != nil {
			return fmt.Errorf("rebuilding the metadata requires all of this broker's logs, but log directory %s is offline: %w", dir.Path(), err)
		}
	}
	var claims []controller.Claim
	for ref, partitions := range logs {
		slices.Sort(partitions)
		claim := controller.Claim{TopicRef: ref, Partitions: partitions, Histories: histories[ref]}
		if _, known := image.Topic(ref.Name); !known {
			claim.Configs = settings.ClaimedTopic(d.opts.Values, ref.Name)
			d.opts.Logger.Warn("rebuilt topic from this broker's logs; its original configuration is lost", "topic", ref.Name, "now", claim.Configs)
		}
		claims = append(claims, claim)
	}
	if err := c.ClaimLogs(ctx, claims); err != nil {
		return fmt.Errorf("cannot add this broker's logs to the rebuilt metadata: %w", err)
	}
	return nil
}

// Histories returns the generation of each mirrored log, by partition. Like [logstore.Dir.Logs], it takes a directory
// offline after any read error, so the result is complete only if all directories are still online.
func (d *Dirs) Histories() map[controller.TopicRef]map[int32]int64 {
	all := make(map[controller.TopicRef]map[int32]int64)
	for _, dir := range d.All {
		for _, l := range dir.Logs() {
			history, err := dir.History(l.Topic, l.Partition)
			if err != nil {
				dir.Fail(err)
				break
			}
			ref := controller.TopicRef{Name: l.Topic, ID: l.TopicID}
			if history > all[ref][l.Partition] {
				if all[ref] == nil {
					all[ref] = make(map[int32]int64)
				}
				all[ref][l.Partition] = history
			}
		}
	}
	return all
}
