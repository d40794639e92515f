package group

import (
	"cmp"
	"context"
	"maps"
	"slices"
)

// RewoundOffset is a commit that replaces one beyond the end of its log. The caller sets TimeMs.
type RewoundOffset struct {
	OffsetRecord
	ProducerID int64 // of the open transaction that it belongs to, or -1

	position int64 // of the replaced commit
}

// PlanRewind reads a partition of the OffsetLog, and returns the commits that lower its offsets to `logEnd`. They must
// be appended in this order, before a Coordinator loads the partition.
func PlanRewind(
	ctx context.Context, log OffsetLog, partition, epoch int32, logEnd func(TopicPartition) int64,
) ([]RewoundOffset, error) {
	table := newOffsetTable()
	if err := log.Load(ctx, partition, epoch, table); err != nil {
		return nil, err
	}
	var plan []RewoundOffset
	for id, g := range table.groups {
		g.partitions(func(topic string, partition int32) {
			tp := TopicPartition{topic, partition}
			plan = append(plan, lowerCommits(g.commitsOf(id, tp), logEnd(tp))...)
		})
	}
	return plan, nil
}

// lowerCommits repeats the commits from the first one beyond `end` on, so that the latest still wins.
func lowerCommits(commits []RewoundOffset, end int64) []RewoundOffset {
	first := slices.IndexFunc(commits, func(c RewoundOffset) bool { return c.Offset > end })
	if first < 0 {
		return nil
	}
	for i := range commits {
		if c := &commits[i]; c.Offset > end {
			c.Offset, c.LeaderEpoch = end, -1
		}
	}
	return commits[first:]
}

// commitsOf returns the committed and the pending offsets of a partition, in the order of the log.
func (g *groupOffsets) commitsOf(group string, tp TopicPartition) (commits []RewoundOffset) {
	byProducer := map[int64]blocks{-1: g.committed}
	maps.Copy(byProducer, g.pending)
	for producerID, list := range byProducer {
		o, ok := list.at(blockOf(tp.Topic, tp.Partition))
		if !ok {
			continue
		}
		r := OffsetRecord{Group: group, Claim: g.claims[tp], OffsetToCommit: OffsetToCommit{
			Topic: tp.Topic, TopicID: o.topicID, Partition: tp.Partition,
			Offset: o.offset, LeaderEpoch: o.leaderEpoch, Metadata: o.metadata,
		}}
		if o.expires {
			r.ExpireMs = o.timeMs
		}
		commits = append(commits, RewoundOffset{r, producerID, o.position})
	}
	slices.SortFunc(commits, func(a, b RewoundOffset) int { return cmp.Compare(a.position, b.position) })
	return commits
}
