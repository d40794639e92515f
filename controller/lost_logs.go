package controller

import (
	"context"
	"slices"

	"blumfeld/controller/metadata"
	"blumfeld/internal/election"
	"blumfeld/internal/lineage"
)

// Elections after replicas lose records
//
// Membership in the ISR or ELR implies that a replica has every committed record. A crash or a lost disk breaks that
// assumption, and electing such a replica would make the others truncate their logs to match it. Only the broker itself
// can see the state of its logs, so it reports that state:
//
//   - If a log is missing or known to be incomplete, the broker calls ReportLogs, which removes the replica from the
//     ISR and ELR. The partition may then wait for the log to return (metadata.PartitionState.Awaited).
//   - A crash loses at most the end of a log. If all in-sync and eligible replicas have crashed, the partition stays
//     offline while each replica writes a log end report (metadata.Offer) with OfferLineages. The best log is then
//     elected (election.LongestLog).
//
// Invariants:
//   - A broker reports lost logs before it requests to be unfenced.
//   - A log end is reported only after the replica has seen that the partition is offline, so the log no longer
//     changes.
//   - Each log end report carries the broker epoch, which ties it to one run of the broker.
//
// Reports are ordinary conditional partition updates and take no locks. The election rules are in package election.

// LogState is the state in which a broker found a replica's log.
type LogState uint8

const (
	// LogUnknown leaves the partition unchanged.
	LogUnknown LogState = iota
	// LogWhole is a log with no known loss. If the partition was waiting for it, the replica can lead again.
	LogWhole
	// LogAway is a log whose log directory is missing. It is like LogLost, except that the partition always waits for
	// the log if it belonged to the last leader.
	LogAway
	// LogLost is a log that is missing or has lost records. The partition waits for it to return only if no other
	// replica is equally complete; see metadata.PartitionState.Awaited.
	LogLost
	// LogGone is a log that is permanently lost.
	LogGone
	// LogDamaged is a corrupt log that a running broker wants to discard. It is like LogGone, but takes effect only if
	// another replica with all committed records can lead. The leader epoch is bumped so that earlier fetches cannot
	// add the replica back to the ISR.
	LogDamaged
)

// ReportLogs records the state of this broker's logs. A replica with an incomplete log is removed from the ISR and ELR
// and cannot lead until it has caught up. ReportLogs waits until the changes are visible and returns the number of
// changed partitions.
//
// The broker calls it after registering and before requesting to be unfenced, and must stay fenced if it fails. If the
// broker was elected under its previous registration, before JoinCluster, it loses the leadership of the affected
// partitions.
//
// found returns the state of each log and whether part of a lost log remains. If all replicas have lost records, an
// unclean election prefers one with a partial log.
func (c *Controller) ReportLogs(
	ctx context.Context, found func(t *metadata.Topic, partition int32) (state LogState, remains bool),
) (partitions int, err error) {
	me := c.opts.NodeID
	hosted := func(p metadata.PartitionState) bool { return slices.Contains(p.Replicas, me) }
	report := func(img *metadata.Image, t *metadata.Topic, partition int32) (metadata.PartitionState, bool) {
		p := t.Partitions[partition]
		change := election.Change{
			Eligible:       img.Active,
			MinInsync:      minInsync(img, t),
			CanCompareLogs: canCompareLogs(img, p),
		}

		state, remains := found(t, partition)
		returned := state == LogWhole && slices.Contains(p.Awaited, me)
		// After a restore there is no last leader to fall back to, so a sole replica leads even without its log.
		soleReplica := state == LogGone && p.Undecided() && len(p.Replicas) == 1
		switch {
		case returned || soleReplica:
			change.Restored = []int32{me}
		case state == LogWhole || state == LogUnknown:
			return p, false
		case state == LogDamaged:
			change.LostLog = []int32{me}
			change.PartialLoss = remains
			change.Reelect = true
			next, changed := election.Apply(p, change)
			hasCleanLeader := next.Leader != me && slices.Contains(slices.Concat(p.ISR, p.ELR), next.Leader)
			return next, changed && hasCleanLeader
		default:
			change.LostLog = []int32{me}
			change.AwaitRestore = state != LogGone      // the log may return
			change.RequireLastLeader = state == LogAway // always wait for the last leader's log
			change.PartialLoss = remains
		}
		return election.Apply(p, change)
	}
	return c.updatePartitionsAndWait(ctx, hosted, report)
}

// ReportLostLogs reports the logs selected by lost as permanently lost.
//
// Deprecated: Use [Controller.ReportLogs] with [LogGone].
func (c *Controller) ReportLostLogs(
	ctx context.Context, lost func(t *metadata.Topic, partition int32) bool,
) (partitions int, err error) {
	return c.ReportLogs(ctx, func(t *metadata.Topic, partition int32) (LogState, bool) {
		if lost(t, partition) {
			return LogGone, false
		}
		return LogUnknown, false
	})
}

// HandOver transfers leadership of a partition to another ISR member, if this broker is still the leader. It waits
// until the change is visible.
func (c *Controller) HandOver(ctx context.Context, topic [16]byte, partition, to int32) error {
	transfer := func(img *metadata.Image, t *metadata.Topic, n int32) (metadata.PartitionState, bool) {
		p := t.Partitions[n]
		if t.ID != topic || n != partition || !slices.Contains(p.ISR, to) || !img.Healthy(to) {
			return p, false
		}
		isTarget := func(id int32) bool { return id == to }
		next, changed := election.Apply(p, election.Change{Eligible: isTarget, MinInsync: minInsync(img, t)})
		return next, changed && next.Leader == to
	}
	_, err := c.updatePartitionsAndWait(ctx, c.isLeader, transfer)
	return err
}

// canCompareLogs reports whether all of a partition's brokers support log end reports. Every version that registers its
// log directories supports them.
func canCompareLogs(img *metadata.Image, p metadata.PartitionState) bool {
	return img.Format() >= metadata.Format4 && allFunc(p.Replicas, func(id int32) bool {
		n, _ := img.Node(id)
		return len(n.Directories) > 0
	})
}

// OfferLogs is like OfferLineages, but reports neither log start offsets nor lineages.
//
// Deprecated: Use [Controller.OfferLineages], which prevents deleted records from reappearing.
func (c *Controller) OfferLogs(
	ctx context.Context, end func(t *metadata.Topic, partition int32) (epoch int32, offset int64, ok bool),
) error {
	return c.OfferLogsFrom(ctx, func(_ *metadata.Topic, _ int32, least int64) int64 { return least }, end)
}

// OfferLogsFrom is like OfferLineages, but does not report lineages.
//
// Deprecated: Use [Controller.OfferLineages], which can detect diverged logs.
func (c *Controller) OfferLogsFrom(
	ctx context.Context,
	start func(t *metadata.Topic, partition int32, least int64) int64,
	end func(t *metadata.Topic, partition int32) (epoch int32, offset int64, ok bool),
) error {
	return c.OfferLineages(ctx, start, end, func(*metadata.Topic, int32) lineage.Lineage { return "" })
}

// OfferLineages writes this broker's log end reports for partitions that are offline because all their complete
// replicas crashed (KIP-966). The final report for a partition elects its leader. Brokers in a cluster call it after
// every metadata change. The callbacks describe the local log:
//
//   - start advances the log start offset to the given minimum and returns it, so that deleted records stay deleted.
//   - end returns the last leader epoch and the log end offset, with -1 for a missing value. It returns false until the
//     replica has seen that the partition is offline, because the log can change until then, and while the log is
//     temporarily unavailable.
//   - terms returns the log's lineage: the history of the leaders that wrote it, which shows whether one log extends
//     another (see package lineage).
func (c *Controller) OfferLineages(
	ctx context.Context,
	start func(t *metadata.Topic, partition int32, least int64) int64,
	end func(t *metadata.Topic, partition int32) (epoch int32, offset int64, ok bool),
	terms func(t *metadata.Topic, partition int32) lineage.Lineage,
) error {
	me := c.opts.NodeID
	// After a restore, a partition is "undecided" until its first election. Its reports are deferred until every broker
	// has registered again; see restore.go.
	allRegistered := len(c.Image().AwaitedBrokers()) == 0
	needsReport := func(p metadata.PartitionState) bool {
		return election.NeedsLogEndReport(p, me) && (allRegistered || !p.Undecided())
	}

	report := func(img *metadata.Image, t *metadata.Topic, partition int32) (metadata.PartitionState, bool) {
		p := t.Partitions[partition]
		b, _ := img.Broker(me)
		epoch, offset, ok := end(t, partition)
		offer := metadata.Offer{
			Replica:     me,
			BrokerEpoch: b.Epoch,
			LeaderEpoch: epoch,
			End:         offset,
			Lineage:     terms(t, partition),
		}
		if !ok || b.Unclean || b.Epoch != c.epoch.Load() {
			return p, false
		}
		if p.Undecided() && len(img.AwaitedBrokers()) > 0 {
			return p, false
		}
		advanceStart := func(least int64) int64 { return start(t, partition, least) }
		return election.ReportLogEnd(img, p, offer, minInsync(img, t), advanceStart)
	}
	_, _, err := c.updatePartitions(ctx, needsReport, report)
	return err
}
