package classic

import (
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"blumfeld/internal/grouphistory"
)

// rebalanceOrComplete starts a rebalance. If the group is already in PreparingRebalance, rebalanceOrComplete ends the join phase
// instead, but only if all members have joined.
func (g *Group) rebalanceOrComplete() {
	if PreparingRebalance.follows(g.state) {
		g.prepareRebalance()
	} else {
		g.completeUnlessInitial()
	}
}

// completeUnlessInitial ends the join phase if all members have joined. The exception is the first rebalance of an Empty group,
// which always waits for the initial delay.
func (g *Group) completeUnlessInitial() {
	if g.previous != Empty {
		g.completeIfAllJoined()
	}
}

func (g *Group) completeIfAllJoined() {
	if g.state == PreparingRebalance && g.allJoined() {
		g.completeJoin()
	}
}

// prepareRebalance starts the join phase.
func (g *Group) prepareRebalance() {
	if g.state == CompletingRebalance {
		for _, m := range g.members {
			m.Assignment = nil
			if g.answerSync(m, SyncResponse{Err: kerr.RebalanceInProgress}) {
				g.restartSession(m)
			}
		}
	}
	g.syncTimer = time.Time{}
	clear(g.pendingSyncs)
	initial := g.state == Empty
	g.transition(PreparingRebalance)
	switch {
	case initial:
		delayMs := g.cfg.InitialRebalanceDelayMs
		for _, m := range g.members {
			delayMs = max(delayMs, m.minInitialDelayMs)
		}
		delay := time.Duration(delayMs) * time.Millisecond
		g.newMemberAdded = false
		g.joinTimer = joinTimer{at: g.wakeBy(g.now.Add(delay)), initial: true, delay: delay, remaining: max(g.rebalanceTimeout()-delay, 0)}
	case g.allJoined():
		g.completeJoin()
	default:
		g.joinTimer = joinTimer{at: g.wakeBy(g.now.Add(g.rebalanceTimeout()))}
	}
}

// onJoinTimer ends the join phase, or extends the initial delay if a member was added since the last extension.
func (g *Group) onJoinTimer() {
	t := g.joinTimer
	if !t.initial || !g.newMemberAdded || t.remaining == 0 {
		g.completeJoin()
		return
	}
	g.newMemberAdded = false
	initial := time.Duration(g.cfg.InitialRebalanceDelayMs) * time.Millisecond
	next := min(initial, t.remaining)
	g.joinTimer = joinTimer{at: g.wakeBy(g.now.Add(next)), initial: true, delay: next, remaining: max(t.remaining-t.delay, 0)}
}

// completeJoin ends the join phase and starts a new generation. It removes the dynamic members that have not joined.
func (g *Group) completeJoin() {
	g.joinTimer = joinTimer{}
	var absent []*member
	for _, m := range g.members {
		if m.join == nil && m.InstanceID == nil {
			absent = append(absent, m)
		}
	}
	for _, m := range absent {
		g.remove(m, grouphistory.Removed, grouphistory.MissedRebalance, "")
	}
	if len(g.members) > 0 && !g.electLeader() {
		// Only static members are left, and none has joined. Wait until one joins or all sessions end. The minimum of 1 s prevents a
		// busy loop if the members have a rebalance timeout of 0.
		g.joinTimer = joinTimer{at: g.wakeBy(g.now.Add(max(g.rebalanceTimeout(), time.Second)))}
		return
	}
	g.generation++
	clear(g.pendingSyncs)
	if len(g.members) == 0 {
		g.protocol, g.leader = "", ""
		g.members, g.byID, g.staticMembers, g.supported, g.pendingSyncs = nil, nil, nil, nil, nil // to save memory: many groups may be Empty
		g.transition(Empty)
		g.updateTopics()
		g.persist()
		return
	}
	g.protocol = g.chooseProtocol()
	g.transition(CompletingRebalance)
	g.updateTopics()
	if g.pendingSyncs == nil {
		g.pendingSyncs = make(map[string]struct{}, len(g.members))
	}
	for _, m := range g.members {
		g.answerJoin(m, g.joinResponse(m, g.leader == m.ID))
		g.restartSession(m)
		m.isNew = false
		g.pendingSyncs[m.ID] = struct{}{}
	}
	g.syncTimer = g.wakeBy(g.now.Add(g.rebalanceTimeout()))
}

// electLeader makes sure that the leader has joined. If the leader has not joined, the first member that has joined becomes the
// leader. electLeader returns false if no member has joined.
func (g *Group) electLeader() bool {
	if l := g.byID[g.leader]; l != nil && l.join != nil {
		return true
	}
	for _, m := range g.members {
		if m.join != nil {
			g.leader = m.ID
			return true
		}
	}
	return false
}

// chooseProtocol chooses the protocol with the most votes. Each member votes for its first protocol that all members support. If
// several protocols have the most votes, the oldest member's preference decides.
func (g *Group) chooseProtocol() string {
	if len(g.members) == 0 {
		return ""
	}
	common := func(name string) bool { return g.supported[name] == len(g.members) }
	votes := make(map[string]int)
	for _, m := range g.members {
		votes[m.vote(common)]++
	}
	best, most := "", 0
	for _, p := range g.members[0].Protocols {
		if votes[p.Name] > most {
			best, most = p.Name, votes[p.Name]
		}
	}
	return best
}

// updateTopics reads the subscribed topics from the members' metadata.
func (g *Group) updateTopics() {
	g.topics, g.topicsKnown = nil, false
	if g.protocolType != ConsumerProtocol {
		return
	}
	topics := make(map[string]struct{})
	for _, m := range g.members {
		list, err := subscribedTopics(m.Metadata(g.protocol))
		if err != nil {
			return
		}
		for _, t := range list {
			topics[t] = struct{}{}
		}
	}
	g.topics, g.topicsKnown = topics, true
}
