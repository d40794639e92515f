package group

import (
	"cmp"
	"maps"
	"slices"
	"sort"
)

// RewoundOffset is a commit that replaces one beyond the end of its log. The caller sets TimeMs.
type RewoundOffset struct {
	OffsetRecord
	ProducerID int64 // of the open transaction that it belongs to, or -1

	position int64 // of the replaced commit
}

// RewindPlanner is an [OffsetReplay] that also knows in which leader epoch each commit was written.
type RewindPlanner struct {
	*offsetTable
	epochs []epochStart
}

type epochStart struct {
	epoch int32
	after int64 // the position of the last earlier record
}

// RewindLimit returns the highest valid offset of a commit from a leader epoch of the OffsetLog.
type RewindLimit func(tp TopicPartition, writtenIn int32) int64

// NewRewindPlanner returns a planner for one partition of the OffsetLog.
func NewRewindPlanner() *RewindPlanner {
	return &RewindPlanner{offsetTable: newOffsetTable(), epochs: []epochStart{{epoch: -1}}}
}

// BeginBatch sets the leader epoch of the next records.
func (p *RewindPlanner) BeginBatch(epoch int32) {
	if epoch != p.epochs[len(p.epochs)-1].epoch {
		p.epochs = append(p.epochs, epochStart{epoch, p.end})
	}
}

func (p *RewindPlanner) epochAt(position int64) int32 {
	next := sort.Search(len(p.epochs), func(i int) bool { return p.epochs[i].after >= position })
	return p.epochs[next-1].epoch
}

// Plan returns the commits that lower the offsets to their limits. They must be appended in this order, before a
// Coordinator loads the partition.
func (p *RewindPlanner) Plan(limit RewindLimit) []RewoundOffset {
	var plan []RewoundOffset
	for id, g := range p.groups {
		g.partitions(func(topic string, partition int32) {
			plan = append(plan, p.lower(g.commitsOf(id, TopicPartition{topic, partition}), limit)...)
		})
	}
	return plan
}

// lower repeats the commits from the first one beyond its limit on, so that the latest still wins.
func (p *RewindPlanner) lower(commits []RewoundOffset, limit RewindLimit) []RewoundOffset {
	first := len(commits)
	for i := range commits {
		c := &commits[i]
		end := limit(TopicPartition{c.Topic, c.Partition}, p.epochAt(c.position))
		if c.Offset > end {
			c.Offset, c.LeaderEpoch = end, -1
			first = min(first, i)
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
