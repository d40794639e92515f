package classic

import (
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"blumfeld/internal/grouphistory"
)

// Sync handles a SyncGroup request. The answer can have to wait for the leader, so TakeAnswers returns it, now or after a later call. The field To
// of the answer is the argument `to`, which must not be nil.
func (g *Group) Sync(r *SyncRequest, to any, now time.Time) {
	g.now = now
	if err := g.checkSync(r); err != nil {
		g.answer(to, SyncResponse{Err: err})
		return
	}
	m := g.byID[r.MemberID]
	delete(g.pendingSyncs, m.ID)
	if len(g.pendingSyncs) == 0 {
		g.syncTimer = time.Time{}
	}
	if g.state == Stable {
		g.answer(to, g.syncResponse(m))
		return
	}
	g.answerSync(m, SyncResponse{Err: kerr.RebalanceInProgress}) // the new SyncGroup replaces a waiting one
	m.sync = to
	if m.ID != g.leader {
		return
	}
	g.transition(Stable)
	for _, m := range g.members {
		m.Assignment = r.Assignments[m.ID]
	}
	g.persist()
	for _, m := range g.members {
		if g.answerSync(m, g.syncResponse(m)) {
			g.restartSession(m)
		}
	}
}

func (g *Group) checkSync(r *SyncRequest) error {
	if err := g.validate(r.MemberID, r.InstanceID); err != nil {
		return err
	}
	switch {
	case r.Generation != g.generation:
		return kerr.IllegalGeneration
	case g.state == PreparingRebalance:
		// Kafka compares the protocols first. But after a downgrade, the member can still use the protocol that it had in the consumer group. An
		// error about the protocol would end its consumer, although it only has to join again.
		return kerr.RebalanceInProgress
	case r.ProtocolType != nil && *r.ProtocolType != g.protocolType,
		r.Protocol != nil && *r.Protocol != g.protocol:
		return kerr.InconsistentGroupProtocol
	}
	return nil
}

func (g *Group) syncResponse(m *member) SyncResponse {
	return SyncResponse{ProtocolType: new(g.protocolType), Protocol: new(g.protocol), Assignment: m.Assignment}
}

// onSyncTimer removes the members that joined this generation but did not send SyncGroup. Then it starts a rebalance.
func (g *Group) onSyncTimer() {
	g.syncTimer = time.Time{}
	if g.state != CompletingRebalance && g.state != Stable || len(g.pendingSyncs) == 0 {
		return
	}
	var absent []*member
	for _, m := range g.members {
		if _, ok := g.pendingSyncs[m.ID]; ok {
			absent = append(absent, m)
		}
	}
	for _, m := range absent {
		g.remove(m, grouphistory.Removed, grouphistory.MissedRebalance, "")
	}
	g.prepareRebalance()
}

// TooLarge tells the group that its last changes are too large for the store. In state Stable these changes contain the assignment, so the members
// must not use it. Then a rebalance begins, in which the members can join with less metadata.
func (g *Group) TooLarge(now time.Time) {
	g.now = now
	if g.state == Stable {
		for _, m := range g.members {
			m.Assignment = nil
		}
		g.note(nil, grouphistory.Rebalance, grouphistory.TooLarge, "")
		g.prepareRebalance()
	}
}
