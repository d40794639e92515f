package classic

import (
	"iter"
	"maps"
	"slices"
	"time"

	"blumfeld/internal/grouphistory"
)

func (m *Member) client() grouphistory.Client {
	c := grouphistory.Client{MemberID: m.ID, ClientID: m.ClientID, Host: m.ClientHost, RebalanceTimeoutMs: m.RebalanceMs}
	if m.InstanceID != nil {
		c.InstanceID = *m.InstanceID
	}
	return c
}

// note notes an event for the history. m is nil if no member has caused it.
func (g *Group) note(m *member, kind grouphistory.Kind, cause grouphistory.Cause, reason string) {
	e := grouphistory.Event{Kind: kind, Cause: cause, Reason: reason}
	if m != nil {
		e.Client = m.client()
	}
	g.events = append(g.events, e)
}

// noteRejoin notes the JoinGroup of a known member, unless it only follows a rebalance that has begun.
func (g *Group) noteRejoin(m *member, r joining) {
	switch before, after := m.Metadata(g.protocol), r.Protocols[0].Metadata; {
	case g.state == PreparingRebalance:
	case g.protocolType == ConsumerProtocol && !slices.Equal(sortedTopics(before), sortedTopics(after)):
		g.note(m, grouphistory.Rebalance, grouphistory.SubscriptionChanged, r.Reason)
	default:
		g.note(m, grouphistory.Rebalance, grouphistory.Rejoined, r.Reason)
	}
}

func sortedTopics(subscription []byte) []string {
	topics, err := subscribedTopics(subscription)
	if err != nil {
		return nil
	}
	slices.Sort(topics)
	return topics
}

// ByAdmin reports whether an administrator removes the member. For a dynamic member, only the default reason of Java's Admin tells this.
func (l LeavingMember) ByAdmin() bool {
	return l.MemberID == "" || l.Reason == "member was removed by an admin"
}

// TakeEvents returns the events for the history since the last call of TakeEvents.
func (g *Group) TakeEvents() []grouphistory.Event {
	events := g.events
	g.events = nil
	return events
}

// MemberIDs returns the ids of the members.
func (g *Group) MemberIDs() []string { return slices.Sorted(maps.Keys(g.byID)) }

// Topics returns the subscribed topics of this generation, in any order.
func (g *Group) Topics() iter.Seq[string] { return maps.Keys(g.topics) }

// AtWork reports whether a member has its assignment of this generation, and no rebalance has begun.
func (g *Group) AtWork(id string, generation int32) bool {
	_, waits := g.pendingSyncs[id]
	return g.state == Stable && g.generation == generation && g.byID[id] != nil && !waits
}

// Observe describes a member, which must exist.
func (g *Group) Observe(id string) grouphistory.Member {
	m := g.byID[id]
	partitions, _, err := ParseAssignment(m.Assignment)
	if err != nil || g.protocolType != ConsumerProtocol {
		return grouphistory.Member{Client: m.client(), Opaque: true}
	}
	return grouphistory.Member{Client: m.client(), Topics: sortedTopics(m.Metadata(g.protocol)), Partitions: partitions}
}

// Remove removes a member, which must exist.
func (g *Group) Remove(id string, cause grouphistory.Cause, reason string, now time.Time) {
	g.now = now
	g.expel(g.byID[id], cause, reason)
}

// Rebalance makes all members join again, because a rule has matched a member that is AtWork.
func (g *Group) Rebalance(id, rule string, now time.Time) {
	g.now = now
	g.note(g.byID[id], grouphistory.Rebalance, grouphistory.Fault, rule)
	g.prepareRebalance()
}
