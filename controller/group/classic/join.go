package classic

import (
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"blumfeld/internal/grouphistory"
)

// joining has the arguments of Join.
type joining struct {
	*JoinRequest
	to any
}

// Join handles a JoinGroup request. The answer can have to wait for other members, so TakeAnswers returns it, now or after a
// later call. The field To of the answer is the argument `to`, which must not be nil.
func (g *Group) Join(req *JoinRequest, to any, now time.Time) {
	g.now = now
	r := joining{req, to}
	switch {
	case !g.hasRoom(r.MemberID):
		if m := g.byID[r.MemberID]; m != nil {
			g.remove(m, grouphistory.Removed, grouphistory.GroupFull, "")
		}
		delete(g.pendingMembers, r.MemberID)
		g.reject(r, "", kerr.GroupMaxSizeReached)
	case !g.supports(r.ProtocolType, r.Protocols):
		g.reject(r, r.MemberID, kerr.InconsistentGroupProtocol)
	case r.MemberID == "":
		g.joinNew(r)
	default:
		g.joinExisting(r)
	}
}

func (g *Group) reject(r joining, memberID string, err error) {
	g.answer(r.to, JoinResponse{Err: err, Generation: -1, MemberID: memberID})
}

// hasRoom reports whether group.max.size allows this member. In PreparingRebalance only members with a waiting JoinGroup count.
// So if the group has too many members because group.max.size was lowered, the members that join last are rejected.
func (g *Group) hasRoom(memberID string) bool {
	m := g.byID[memberID]
	switch g.state {
	case PreparingRebalance:
		return m != nil && m.join != nil || g.waitingJoins < g.cfg.MaxSize
	case CompletingRebalance, Stable:
		return m != nil || len(g.members) < g.cfg.MaxSize
	default:
		return true
	}
}

// supports reports whether a member with these protocols can join the group.
func (g *Group) supports(protocolType string, protocols []Protocol) bool {
	if g.state == Empty {
		return protocolType != "" && len(protocols) > 0
	}
	if protocolType != g.protocolType {
		return false
	}
	for _, p := range protocols {
		if g.supported[p.Name] == len(g.members) {
			return true
		}
	}
	return false
}

func (g *Group) joinNew(r joining) {
	if r.InstanceID != nil {
		if old, ok := g.staticMembers[*r.InstanceID]; ok {
			g.replaceStatic(r, g.byID[old])
			return
		}
	} else if r.RequireKnownMemberID {
		if g.pendingMembers == nil {
			g.pendingMembers = make(map[string]time.Time)
		}
		// The time is rounded up to a second, so that many ids expire in the same call of Tick. Each call has to look at all ids, so
		// a call for each id would take too long.
		expiry := g.now.Add(time.Duration(r.SessionTimeoutMs)*time.Millisecond + time.Second - 1)
		expiry = expiry.Add(-time.Duration(expiry.Nanosecond())) // Truncate would remove the monotonic clock reading
		g.pendingMembers[r.NewMemberID] = g.wakeBy(expiry)
		g.reject(r, r.NewMemberID, kerr.MemberIDRequired)
		return
	}
	g.addMember(r, r.NewMemberID)
}

func (g *Group) addMember(r joining, id string) {
	if g.state == PreparingRebalance && g.previous == Empty {
		g.newMemberAdded = true
	}
	if len(g.members) == 0 {
		g.protocolType = r.ProtocolType
	}
	g.insert(&member{
		Member: Member{ID: id, InstanceID: r.InstanceID, ClientID: r.ClientID, ClientHost: r.ClientHost,
			RebalanceMs: r.RebalanceTimeoutMs, SessionMs: r.SessionTimeoutMs, Protocols: r.Protocols},
		join: r.to, isNew: true, deadline: g.wakeBy(g.now.Add(newMemberJoinTimeout)), minInitialDelayMs: r.MinInitialDelayMs,
	})
	g.note(g.byID[id], grouphistory.Joined, "", r.Reason)
	g.rebalanceOrComplete()
}

func (g *Group) joinExisting(r joining) {
	if _, ok := g.pendingMembers[r.MemberID]; ok {
		if r.InstanceID != nil { // a static member never gets an id with MEMBER_ID_REQUIRED; Kafka throws an IllegalStateException here
			g.reject(r, "", kerr.UnknownServerError)
			return
		}
		g.addMember(r, r.MemberID)
		return
	}
	if err := g.validate(r.MemberID, r.InstanceID); err != nil {
		g.reject(r, r.MemberID, err)
		return
	}
	m := g.byID[r.MemberID]
	same := m.matches(r.Protocols)
	switch {
	case g.state == CompletingRebalance && same:
		// The member may have missed the response to its previous JoinGroup. So it gets this response again.
		g.answer(r.to, g.joinResponse(m, g.leader == m.ID))
	case g.state == Stable && same && g.leader != m.ID:
		g.answer(r.to, g.joinResponse(m, false))
	default:
		// A JoinGroup of the leader starts a rebalance in state Stable even if the metadata is unchanged. The leader sends it, for
		// example, because a topic has new partitions.
		g.noteRejoin(m, r)
		g.updateMember(m, r)
		g.rebalanceOrComplete()
	}
}

// joinResponse returns the response to a member of the current generation. withMembers adds the list of members, which only the
// leader needs.
func (g *Group) joinResponse(m *member, withMembers bool) JoinResponse {
	r := JoinResponse{Generation: g.generation, ProtocolType: new(g.protocolType), Protocol: new(g.protocol), Leader: g.leader, MemberID: m.ID}
	if withMembers {
		r.Members = make([]JoinedMember, len(g.members))
		for i, m := range g.members {
			r.Members[i] = JoinedMember{m.ID, m.InstanceID, m.Metadata(g.protocol)}
		}
	}
	return r
}

// updateMember updates a member that joins again. Its JoinGroup waits for the other members.
func (g *Group) updateMember(m *member, r joining) {
	g.answerJoin(m, JoinResponse{Err: kerr.RebalanceInProgress, Generation: -1, MemberID: m.ID}) // the new JoinGroup replaces a waiting one
	g.countProtocols(m.Protocols, -1)
	m.Protocols = r.Protocols
	g.countProtocols(m.Protocols, 1)
	m.RebalanceMs, m.SessionMs = r.RebalanceTimeoutMs, r.SessionTimeoutMs
	m.join = r.to
	g.waitingJoins++
}

// replaceStatic gives a new member id to a static member that joins again without its member id, and fences the old id
// (KIP-345). A Stable group needs no rebalance if its protocol does not change.
func (g *Group) replaceStatic(r joining, m *member) {
	oldLeader := g.leader
	g.note(m, grouphistory.Removed, grouphistory.Replaced, "")
	g.answerJoin(m, JoinResponse{Err: kerr.FencedInstanceID, Generation: -1, MemberID: m.ID})
	g.answerSync(m, SyncResponse{Err: kerr.FencedInstanceID})
	delete(g.byID, m.ID)
	if _, ok := g.pendingSyncs[m.ID]; ok {
		delete(g.pendingSyncs, m.ID)
		g.pendingSyncs[r.NewMemberID] = struct{}{}
	}
	if g.leader == m.ID {
		g.leader = r.NewMemberID
	}
	m.ID = r.NewMemberID
	g.byID[m.ID] = m
	g.staticMembers[*m.InstanceID] = m.ID
	m.isNew = false
	g.restartSession(m)
	g.updateMember(m, r)
	newcomer := *m // as in Kafka, the member itself keeps the client id and host of its first process
	newcomer.ClientID, newcomer.ClientHost = r.ClientID, r.ClientHost
	g.note(&newcomer, grouphistory.Joined, "", r.Reason)

	switch {
	case g.state == Stable && g.chooseProtocol() == g.protocol:
		g.persist()
		response := g.joinResponse(m, r.SupportsSkipAssignment && g.leader == m.ID)
		if r.SupportsSkipAssignment {
			response.SkipAssignment = g.leader == m.ID
		} else {
			// If this member is the leader, the response names the leader by its old member id. So the member believes that it is a
			// follower, and does not compute a new assignment.
			response.Leader = oldLeader
		}
		g.answerJoin(m, response)
	case g.state == Stable || g.state == CompletingRebalance:
		// In CompletingRebalance the leader may be computing an assignment that still has the old id.
		g.prepareRebalance()
	default:
		g.completeUnlessInitial()
	}
}
