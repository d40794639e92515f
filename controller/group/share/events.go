package share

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

// AtWork reports whether a member has this epoch, and all partitions of its target.
func (g *Group) AtWork(id string, epoch int32) bool {
	m := g.members.Get(id)
	return m != nil && m.Epoch == epoch && epoch == g.head.Epoch
}

// Settled reports whether the members have all partitions of their topics. State does not tell this.
func (g *Group) Settled(topics Topics) bool {
	for m := range g.members.All() {
		if m.Epoch != g.head.Epoch {
			return false
		}
	}
	g.look(topics)
	return len(g.view.missing) == 0 && g.view.hash == g.head.Metadata
}

// Observe describes a member, which must exist.
func (g *Group) Observe(id string, topics Topics) grouphistory.Member {
	m := g.members.Get(id)
	o := grouphistory.Member{Client: m.Identity().Client(), Topics: m.Topics, Partitions: make(map[string][]int32)}
	for _, name := range m.Topics {
		if topic, _, ok := topics.Topic(name); ok && len(m.Assigned[topic]) > 0 {
			o.Partitions[name] = m.Assigned[topic]
		}
	}
	return o
}
