package sim

import "slices"

// timeline lets a tiered run go on after an event that may lose committed records. The history then begins again with the archive and the log
// of the next leader.
type timeline struct {
	rewinds int
	floor   int32          // leaders of lower epochs promise nothing
	trusted map[int32]bool // the replicas that have led or copied a leader since then
	seams   []int64        // a transaction that is open at such an offset can have lost its marker
	highest int32          // of all leader epochs
}

// rewind ends the promises about all records that are not in the bucket.
func (h *history) rewind(c *cluster) {
	if h.rewinds > 0 && len(h.trusted) == 0 && h.floor == h.state.LeaderEpoch {
		return
	}
	c.note("%s may lose records that are not uploaded", c.name(h.at))
	h.rewinds, h.floor, h.trusted = h.rewinds+1, h.state.LeaderEpoch, make(map[int32]bool)
	h.gone = min(h.gone, h.pointer.Start)
}

func (h *history) trusts(n *node) bool { return h.rewinds == 0 || h.trusted[n.id] }

// outdated reports whether a client has sent its request before the last rewind, or to a leader from before.
func (h *history) outdated(v leaderView) bool { return v.rewinds != h.rewinds || v.epoch < h.floor }

// seam returns the offset from which a log replaces the archive. A deletion can end inside a batch, whose deleted offsets can have other
// records in the bucket.
func (h *history) seam(c *cluster, partition hosted) int64 {
	at := partition.Log().Offsets()
	if at.LogStart > h.start || at.LogStart == at.LogEnd {
		return at.LogStart
	}
	s, err := partition.Log().Read(at.LogStart, at.LogEnd, 0, true)
	c.must(err)
	defer s.Release()
	records, err := s.AppendTo(nil)
	c.must(err)
	if first := c.split(records); len(first) > 0 {
		return min(at.LogStart, first[0].base)
	}
	return at.LogStart
}

// admit reports whether the checks apply to a replica. The first leader after a rewind decides what is left of the history.
func (h *history) admit(p *process, partition hosted) bool {
	if h.trusts(p.node) {
		return true
	}
	if p.c.deleted(h.at.topic) { // its pointer is gone
		return false
	}
	epoch, ok := partition.Log().LatestEpoch()
	s, at := partition.State(), partition.Log().Offsets()
	leads := partition.CheckLeader(-1) == nil && s.LeaderEpoch >= h.floor
	if !leads && (len(h.trusted) == 0 || !ok || epoch < h.floor || h.leaders[epoch] == p.node.id) {
		return false
	}
	if len(h.trusted) == 0 {
		p.c.note("%s continues with the log of broker %d: %+v", p.c.name(h.at), p.node.id, at)
		h.batches = slices.Clone(h.covered[:len(h.covered)-len(since(h.covered, h.seam(p.c, partition)))])
		h.end, h.seams = at.LogStart, append(h.seams, at.LogEnd)
		clear(h.offsets)
	}
	h.trusted[p.node.id] = true
	delete(p.seen, h.at)
	return true
}
