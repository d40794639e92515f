package group

import "slices"

// Summary is a group as monitoring sees it.
type Summary struct {
	Listing
	Members int
	Offsets []Offset        // the committed offsets; see AddOffsets
	Shares  SharePartitions // the partitions of a share group; see AddOffsets
}

// Offset is the position of a group in a partition.
type Offset struct {
	TopicPartition
	Offset int64
	// ChangedMs is when the offset last got another value, in ms since 1970, to a second. It can be too late, for example after a compaction.
	ChangedMs int64
}

// Survey returns the groups that are loaded, in any order and without their offsets. Unlike List, it does not fail while others are being loaded.
func (c *Coordinator) Survey() (list []Summary) {
	c.query(func(s *core, closed error) {
		if closed != nil {
			return
		}
		list = make([]Summary, 0, len(s.groups))
		for id, g := range s.groups {
			if typ, protocolType, state := g.kind.names(); !g.dead {
				list = append(list, Summary{Listing: Listing{id, protocolType, state, typ}, Members: g.kind.Size()})
			}
		}
	})
	return list
}

// surveyPerTurn limits how long the requests of clients wait for AddOffsets.
const surveyPerTurn = 32

// AddOffsets fills in the offsets of groups.
func (c *Coordinator) AddOffsets(list []Summary) {
	for some := range slices.Chunk(list, surveyPerTurn) {
		c.query(func(s *core, closed error) {
			for i := 0; closed == nil && i < len(some); i++ {
				s.addOffsets(&some[i])
			}
		})
	}
}

func (s *core) addOffsets(to *Summary) {
	p, g, err := s.lookup(to.Group)
	if err != nil || g == nil {
		return
	}
	if k, ok := kindOf[*shareKind](g); ok {
		to.Shares = k.AllInitialized()
	}
	stored := p.offsets.groups[to.Group]
	if stored == nil {
		return
	}
	for id, block := range stored.committed {
		present, exists := s.opts.TopicID(id.topic)
		for _, o := range block {
			if exists && o.offset >= 0 && o.belongsTo(present) {
				changed := min(o.timeMs-1000*int64(o.stood), s.now.UnixMilli())
				to.Offsets = append(to.Offsets, Offset{TopicPartition{id.topic, id.partition(o.slot)}, o.offset, changed})
			}
		}
	}
}
