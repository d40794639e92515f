package classic

import (
	"bytes"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"blumfeld/internal/grouphistory"
)

// Member is the part of a member's state that has to be stored.
type Member struct {
	ID                   string
	InstanceID           *string // nil: the member is not static
	ClientID, ClientHost string
	RebalanceMs          int32
	SessionMs            int32
	Protocols            []Protocol
	Assignment           []byte
}

// member is a member with the state that is not stored.
type member struct {
	Member
	join any // the JoinGroup that waits for the other members; it becomes Answer.To; nil: none
	sync any // the SyncGroup that waits for the leader's SyncGroup; nil: none
	// isNew means that the member's first JoinGroup still waits. If the client gives up, it can join again as another new
	// member, and nothing removes the first one. So a new member is removed when its JoinGroup has waited for
	// newMemberJoinTimeout.
	isNew    bool
	deadline time.Time // end of the session; zero: no session runs

	minInitialDelayMs int32 // see JoinRequest
}

// Metadata returns the metadata of the member for a protocol.
func (m *Member) Metadata(protocol string) []byte {
	for _, p := range m.Protocols {
		if p.Name == protocol {
			return p.Metadata
		}
	}
	return nil
}

// vote returns the member's first protocol that is a candidate, or "".
func (m *member) vote(candidate func(string) bool) string {
	for _, p := range m.Protocols {
		if candidate(p.Name) {
			return p.Name
		}
	}
	return ""
}

func (m *member) matches(protocols []Protocol) bool {
	return slices.EqualFunc(m.Protocols, protocols, func(a, b Protocol) bool {
		return a.Name == b.Name && bytes.Equal(a.Metadata, b.Metadata)
	})
}

// protocolNames returns each name once, sorted. A request can contain a name twice.
func protocolNames(protocols []Protocol) []string {
	list := make([]string, 0, len(protocols))
	for _, p := range protocols {
		list = append(list, p.Name)
	}
	slices.Sort(list)
	return slices.Compact(list)
}

// validate checks the identity of a member. If several members have used one instance id, this id belongs to the member
// that joined last (KIP-345).
func (g *Group) validate(memberID string, instanceID *string) error {
	if instanceID != nil {
		switch owner, ok := g.staticMembers[*instanceID]; {
		case !ok:
			return kerr.UnknownMemberID
		case owner != memberID:
			return kerr.FencedInstanceID
		}
	}
	if g.byID[memberID] == nil {
		return kerr.UnknownMemberID
	}
	return nil
}

// insert adds a new member.
func (g *Group) insert(m *member) {
	if g.byID == nil {
		g.byID = make(map[string]*member)
		g.supported = make(map[string]int)
	}
	if m.InstanceID != nil {
		if g.staticMembers == nil {
			g.staticMembers = make(map[string]string)
		}
		g.staticMembers[*m.InstanceID] = m.ID
	}
	if g.leader == "" {
		g.leader = m.ID
	}
	g.members = append(g.members, m)
	g.byID[m.ID] = m
	g.countProtocols(m.Protocols, 1)
	if m.join != nil {
		g.waitingJoins++
	}
	delete(g.pendingMembers, m.ID)
}

// countProtocols adds `delta` to the number of members that support each protocol.
func (g *Group) countProtocols(protocols []Protocol, delta int) {
	for _, name := range protocolNames(protocols) {
		if g.supported[name] += delta; g.supported[name] == 0 {
			delete(g.supported, name)
		}
	}
}

// remove removes a member and answers its waiting requests with UNKNOWN_MEMBER_ID. A client that is still alive then joins
// again. (Kafka never answers the waiting SyncGroup of a removed member.)
func (g *Group) remove(m *member, kind grouphistory.Kind, cause grouphistory.Cause, reason string) {
	g.note(m, kind, cause, reason)
	g.answerJoin(m, JoinResponse{Err: kerr.UnknownMemberID, Generation: -1})
	g.answerSync(m, SyncResponse{Err: kerr.UnknownMemberID})
	g.members = slices.DeleteFunc(g.members, func(o *member) bool { return o == m })
	delete(g.byID, m.ID)
	delete(g.pendingSyncs, m.ID)
	g.countProtocols(m.Protocols, -1)
	if m.InstanceID != nil {
		delete(g.staticMembers, *m.InstanceID)
	}
	if g.leader == m.ID {
		g.leader = ""
		if len(g.members) > 0 {
			g.leader = g.members[0].ID
		}
	}
}

// answerJoin answers the waiting JoinGroup of m, if there is one.
func (g *Group) answerJoin(m *member, r JoinResponse) {
	if m.join != nil {
		g.answer(m.join, r)
		m.join = nil
		g.waitingJoins--
	}
}

// answerSync answers the waiting SyncGroup of m. It returns false if no SyncGroup of m waits.
func (g *Group) answerSync(m *member, r SyncResponse) bool {
	if m.sync == nil {
		return false
	}
	g.answer(m.sync, r)
	m.sync = nil
	return true
}

// rebalanceTimeout returns the longest rebalance timeout of all members.
func (g *Group) rebalanceTimeout() time.Duration {
	var ms int32
	for _, m := range g.members {
		ms = max(ms, m.RebalanceMs)
	}
	return time.Duration(ms) * time.Millisecond
}

func (g *Group) allJoined() bool {
	return g.waitingJoins == len(g.members) && len(g.pendingMembers) == 0
}
