package group

import "github.com/twmb/franz-go/pkg/kerr"

// OffsetsOf returns the committed offsets that the groups of these partitions of the OffsetLog have for some topics, in any order and without
// their times. The error says that a partition is missing from the result.
func (c *Coordinator) OffsetsOf(partitions []int32, topics map[string]TopicID) (list []OffsetRecord, err error) {
	for _, n := range partitions { // other requests get their turn in between
		c.query(func(s *core, closed error) {
			if closed != nil || s.partitions[n] == nil || s.partitions[n].offsets == nil {
				err = kerr.CoordinatorNotAvailable
				return
			}
			for name, g := range s.partitions[n].offsets.groups {
				list = g.appendCommitted(list, name, topics)
			}
		})
	}
	return list, err
}

func (g *groupOffsets) appendCommitted(list []OffsetRecord, group string, topics map[string]TopicID) []OffsetRecord {
	for id, block := range g.committed {
		topic, wanted := topics[id.topic]
		for _, o := range block {
			if n := id.partition(o.slot); wanted && o.belongsTo(topic) {
				list = append(list, OffsetRecord{
					Group: group, OffsetToCommit: OffsetToCommit{id.topic, topic, n, o.offset, o.leaderEpoch, o.metadata}, Claim: g.claims[TopicPartition{id.topic, n}],
				})
			}
		}
	}
	return list
}
