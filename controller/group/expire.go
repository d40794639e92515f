package group

import "time"

// expire deletes offsets whose retention is over, and Empty groups that have no offsets left. It skips groups with changes that
// are not stored yet. A transaction that is still open can have committed offsets for a group. These offsets are pending. As
// long as a group has pending offsets, the group does not expire. If a partition has a pending offset, the group's committed
// offset for this partition does not expire either.
func (s *core) expire() {
	s.expireFinals()
	s.appendGathered() // otherwise an offset could expire although the current batch has a newer commit for the same partition
	for _, g := range s.groups {
		if !g.failed && !g.dead && !g.work.queued && !s.batch.has(g) && g.partition.committing[g.id] == 0 {
			s.expireOffsets(g)
		}
	}
}

// expireOffsets does the work of the function `expire` for one group.
func (s *core) expireOffsets(g *group) {
	retention := time.Duration(s.opts.Config.OffsetsRetentionMs) * time.Millisecond
	allExpired := true
	var expired []OffsetRecord
	if t := g.partition.offsets.groups[g.id]; t != nil {
		allExpired = len(t.pending) == 0
		for id, block := range t.committed {
			for _, o := range block {
				from, ok := g.kind.retentionStart(id.topic, time.UnixMilli(o.timeMs))
				over := s.now.Sub(from) >= retention
				if o.expires {
					over = s.now.UnixMilli() >= o.timeMs
				}
				if !ok || !over || t.isPending(id, o.slot) || s.keptByMirror(id.topic, id.partition(o.slot), retention) {
					allExpired = false
					continue
				}
				expired = append(expired, s.tombstone(g.id, id.topic, id.partition(o.slot)))
			}
		}
	}
	switch {
	case allExpired && g.kind.mayExpire():
		s.remove(g, ignored, expired)
	case len(expired) > 0:
		s.gather(g.partition, ignored, expired)
	}
}
