package consumer

import (
	"slices"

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

// AtWork reports whether a member has this epoch, and all partitions of its target.
func (g *Group) AtWork(id string, epoch int32) bool {
	m := g.members.Get(id)
	return m != nil && m.State == Settled && m.Epoch == epoch && epoch == g.head.Epoch
}

// Observe describes a member, which must exist.
func (g *Group) Observe(id string, topics Topics) grouphistory.Member {
	m := g.members.Get(id)
	reader := Member{Topics: m.Topics}
	switch p := g.patterns[m.Pattern]; {
	case p == nil:
	case p.topics == nil: // not resolved yet
		reader.Topics = slices.Collect(topics.Names())
	default:
		reader.Topics = slices.Concat(m.Topics, p.topics)
	}
	return grouphistory.Member{Client: m.Identity().Client(), Topics: m.Topics, Pattern: m.Pattern, Partitions: reader.Named(m.Assigned.Topics(), topics)}
}

// Revoke takes all partitions from a member that is AtWork. They stay in its target, so it gets them back when it has released them. It is for
// classic members; the others must learn of it in the answer to a heartbeat, see Heartbeat.RevokeBy.
func (g *Group) Revoke(id, rule string) { g.replace(id, g.revoked(g.members.Get(id), rule)) }

func (g *Group) revoked(m *Member, rule string) *Member {
	g.members.Note(m, grouphistory.Rebalance, grouphistory.Fault, rule)
	g.nextEpoch()
	n := *m
	n.State, n.Assigned, n.Revoked, n.PreviousEpoch = Revoking, Owned{}, m.Assigned, m.Epoch
	return &n
}
