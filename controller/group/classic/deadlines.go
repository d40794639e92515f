package classic

import (
	"maps"
	"time"

	"blumfeld/internal/grouphistory"
)

// joinTimer ends the join phase.
type joinTimer struct {
	at               time.Time     // zero: not set
	initial          bool          // first rebalance of an Empty group: new members extend the delay
	delay, remaining time.Duration // length of the current delay; time that is left for extensions
}

// wakeBy makes sure that WakeAt asks for a call of Tick at time t or earlier. It returns t.
func (g *Group) wakeBy(t time.Time) time.Time {
	if g.wakeAt.IsZero() || t.Before(g.wakeAt) {
		g.wakeAt = t
	}
	return t
}

func (g *Group) after(ms int32) time.Time {
	return g.wakeBy(g.now.Add(time.Duration(ms) * time.Millisecond))
}

func (g *Group) restartSession(m *member) { m.deadline = g.after(m.SessionMs) }

// Tick handles all deadlines that have passed, the earliest first.
func (g *Group) Tick(now time.Time) {
	g.now = now
	if g.restored {
		g.restored = false
		for _, m := range g.members {
			if m.deadline.IsZero() {
				g.restartSession(m)
			}
		}
		if g.state == Stable && len(g.members) > g.cfg.MaxSize {
			g.note(nil, grouphistory.Rebalance, grouphistory.GroupFull, "")
			g.prepareRebalance() // group.max.size is lower than before. The last members to join are rejected.
		}
	}
	for g.handleEarliest() {
	}
	g.wakeAt = time.Time{}
	for _, at := range g.deadlines() {
		g.wakeBy(at)
	}
}

func (g *Group) deadlines() []time.Time {
	var list []time.Time
	add := func(t time.Time) {
		if !t.IsZero() {
			list = append(list, t)
		}
	}
	add(g.joinTimer.at)
	add(g.syncTimer)
	for _, m := range g.members {
		add(m.deadline)
	}
	for _, at := range g.pendingMembers {
		add(at)
	}
	return list
}

// handleEarliest handles the earliest deadline that has passed. It returns false if no deadline has passed.
func (g *Group) handleEarliest() bool {
	due := g.now
	var handle func()
	earlier := func(at time.Time) bool { return !at.IsZero() && (at.Before(due) || handle == nil && !at.After(due)) }
	if at := g.joinTimer.at; earlier(at) {
		due, handle = at, g.onJoinTimer
	}
	if at := g.syncTimer; earlier(at) {
		due, handle = at, g.onSyncTimer
	}
	for _, m := range g.members {
		if earlier(m.deadline) {
			due, handle = m.deadline, func() { g.onSessionExpired(m) }
		}
	}
	// Only the last id that expires has an effect: it can end the join phase. So all these ids expire together. One id at a time would take too long,
	// because a client can get a new id with each JoinGroup.
	ids := len(g.pendingMembers)
	maps.DeleteFunc(g.pendingMembers, func(_ string, at time.Time) bool { return earlier(at) })
	if len(g.pendingMembers) < ids {
		handle = g.completeIfAllJoined
	}
	if handle == nil {
		return false
	}
	handle()
	return true
}

func (g *Group) onSessionExpired(m *member) {
	m.deadline = time.Time{}
	if !m.isNew && (m.join != nil || m.sync != nil) {
		return // the member waits for a response, and the response restarts the session
	}
	if m.isNew {
		g.expel(m, grouphistory.JoinTimedOut, "")
	} else {
		g.expel(m, grouphistory.SessionExpired, "")
	}
}

// expel removes a member that has not asked for it, and lets the others go on.
func (g *Group) expel(m *member, cause grouphistory.Cause, reason string) {
	g.remove(m, grouphistory.Removed, cause, reason)
	switch g.state {
	case Stable, CompletingRebalance:
		g.prepareRebalance()
	case PreparingRebalance:
		g.completeIfAllJoined()
	}
}
