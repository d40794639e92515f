package streams

import (
	"blumfeld/internal/grouphistory"
)

// TakeEvents returns the events for the history since the last call of TakeEvents.
func (g *Group) TakeEvents() []grouphistory.Event { return g.members.TakeEvents() }

// MemberIDs returns the ids of the members.
func (g *Group) MemberIDs() []string { return g.members.IDs() }

// Remove removes a member, which must exist.
func (g *Group) Remove(id string, cause grouphistory.Cause, reason string) {
	m := g.members.Get(id)
	g.members.Note(m, grouphistory.Removed, cause, reason)
	g.remove(m)
}

// AtWork reports whether a member has this epoch, and all tasks of its target.
func (g *Group) AtWork(id string, epoch int32) bool {
	m := g.members.Get(id)
	return m != nil && m.State == Settled && m.Epoch == epoch && epoch == g.head.Epoch
}

// Observe describes a member, which must exist.
func (g *Group) Observe(id string, topics Topics) grouphistory.Member {
	m := g.members.Get(id)
	o := grouphistory.Member{Client: m.Identity().Client()}
	for _, s := range g.topology.Subtopologies {
		o.Topics = append(o.Topics, s.Sources...)
	}
	if p, err := g.planFor(nil, topics); err == nil {
		o.Partitions = p.inputPartitions(m.Assigned.Active)
	}
	return o
}

// revoked returns a member that must release all its tasks. They stay in its target, so it gets them back.
func (g *Group) revoked(m *Member, rule string) *Member {
	g.members.Note(m, grouphistory.Rebalance, grouphistory.Fault, rule)
	g.nextEpoch()
	n := *m
	n.State, n.Assigned, n.Revoked, n.PreviousEpoch = Revoking, newAssignment(), m.Assigned, m.Epoch
	return &n
}
