package group

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"blumfeld/controller/group/classic"
	"blumfeld/internal/grouphistory"
)

type (
	joinEvent struct {
		to  *waiter[JoinResponse]
		req *JoinRequest
	}
	syncEvent struct {
		to  *waiter[SyncResponse]
		req *SyncRequest
	}
	heartbeatEvent struct {
		to          *waiter[error]
		req         *HeartbeatRequest
		rebalanceBy string // the name of a rule; "": none
	}
)

func (joinEvent) event()      {}
func (syncEvent) event()      {}
func (heartbeatEvent) event() {}

func (r *JoinRequest) failed(err error) JoinResponse {
	return JoinResponse{Err: err, Generation: -1, MemberID: r.MemberID}
}

func (r *JoinRequest) handle(s *core, w *waiter[JoinResponse]) {
	p, g, err := s.lookupLive(r.Group)
	if k, ok := kindOf[joinable](g); err == nil && (!ok || !k.acceptsJoin()) {
		switch {
		case g != nil && !g.kind.mayChange():
			w.with(JoinResponse{Err: kerr.InconsistentGroupProtocol, Generation: -1}).send() // as in Kafka, without the member id
			return
		case r.MemberID != "":
			err = kerr.UnknownMemberID
		case s.recovering():
			err = kerr.CoordinatorNotAvailable
		default: // a new group, or an empty group of another kind, which becomes a classic group
			k := newClassic(&s.opts.Config, s.now)
			g = s.setKind(p, g, r.Group, k, storeClassic(k.Snapshot()))
		}
	}
	if err != nil {
		w.Fail(err)
		return
	}
	s.software, s.connection = r.Software, r.Connection
	s.hear(g, r.MemberID, r.Software)
	s.step(g, joinEvent{w, r})
}

func (r *SyncRequest) failed(err error) SyncResponse { return SyncResponse{Err: err} }
func (r *SyncRequest) handle(s *core, w *waiter[SyncResponse]) {
	stepMember[joinable](s, w, r.Group, syncEvent{w, r})
}

func (r *HeartbeatRequest) failed(err error) error { return err }
func (r *HeartbeatRequest) handle(s *core, w *waiter[error]) {
	stepMember[joinable](s, w, r.Group, heartbeatEvent{w, r, s.beforeHeartbeat(r.Group, r.MemberID, r.Generation, r.Origin)})
}

// failed returns a response with an error for the whole request. But if the group does
// not exist, each member gets UNKNOWN_MEMBER_ID instead.
func (r *LeaveRequest) failed(err error) LeaveResponse {
	if err != kerr.UnknownMemberID {
		return LeaveResponse{Err: err}
	}
	list := make([]LeftMember, len(r.Members))
	for i, m := range r.Members {
		list[i] = LeftMember{MemberID: m.MemberID, InstanceID: m.InstanceID, Err: err}
	}
	return LeaveResponse{Members: list}
}

func (r *LeaveRequest) handle(s *core, w *waiter[LeaveResponse]) {
	stepMember[kind](s, w, r.Group, leaveEvent{w, r})
}

// classicKind is the kind of a classic group.
type classicKind struct {
	*classic.Group
	replies []reply // each step reuses the memory of this slice
}

// newClassic returns the kind of an empty classic group.
func newClassic(cfg *Config, now time.Time) *classicKind {
	return &classicKind{Group: classic.New(&cfg.Config, now)}
}

func (k *classicKind) names() (typ, protocolType, state string) {
	return "classic", k.ProtocolType(), k.State().String()
}

func (k *classicKind) hasMembers() bool    { return k.State() != classic.Empty }
func (k *classicKind) mayChange() bool     { return k.State() == classic.Empty }
func (k *classicKind) acceptsJoin() bool   { return true }
func (k *classicKind) mayExpire() bool     { return k.MayExpire() }
func (k *classicKind) wakeTime() time.Time { return k.WakeAt() }

func (k *classicKind) cleanup() (*changes, func(context.Context) error) { return nil, nil }

func (k *classicKind) failWaiting(err error) []reply {
	k.FailWaiting(err)
	return k.effects().replies
}

func (k *classicKind) settled() bool { return k.State() == classic.Stable }

func (k *classicKind) observe(id string) grouphistory.Member { return k.Observe(id) }

func (k *classicKind) remove(id string, cause grouphistory.Cause, reason string, now time.Time) effects {
	k.Remove(id, cause, reason, now)
	return k.effects()
}

func (k *classicKind) step(ev event, now time.Time) effects {
	switch ev := ev.(type) {
	case joinEvent:
		k.Join(&ev.req.JoinRequest, ev.to, now)
	case syncEvent:
		k.Sync(&ev.req.SyncRequest, ev.to, now)
	case heartbeatEvent:
		if ev.rebalanceBy != "" {
			k.Rebalance(ev.req.MemberID, ev.rebalanceBy, now)
		}
		return k.effects(ev.to.with(k.Heartbeat(&ev.req.Sender, now)))
	case leaveEvent:
		return k.effects(ev.to.with(LeaveResponse{Members: k.Leave(ev.req.Members, now)}))
	case tooLargeEvent:
		k.TooLarge(now)
	case tickEvent:
		k.Tick(now)
	}
	return k.effects()
}

// effects returns the given replies, and the answers and changes that the group has collected.
func (k *classicKind) effects(replies ...reply) (e effects) {
	clear(k.replies)
	k.replies = append(k.replies[:0], replies...)
	for _, a := range k.TakeAnswers() {
		switch to := a.To.(type) {
		case *waiter[JoinResponse]:
			k.replies = append(k.replies, to.with(a.Response.(JoinResponse)))
		case *waiter[SyncResponse]:
			k.replies = append(k.replies, to.with(a.Response.(SyncResponse)))
		}
	}
	e.replies = k.replies
	if s := k.TakeChanges(); s != nil {
		e.changes = storeClassic(s)
	}
	return e
}

func (k *classicKind) epochsStored() bool { return false }

func (k *classicKind) checkCommit(r *CommitRequest, transactional bool, now time.Time) error {
	return k.CheckCommit(&classic.Sender{MemberID: r.MemberID, InstanceID: r.InstanceID, Generation: r.Generation}, transactional, now)
}

func (k *classicKind) checkFetch(*FetchRequest) error { return nil }

func (k *classicKind) checkDeleteOffsets() error { return k.CheckDeleteOffsets() }

func (k *classicKind) subscribed(topic string) bool { return k.Subscribes(topic) }

func (k *classicKind) retentionStart(topic string, committed time.Time) (from time.Time, ok bool) {
	return k.RetentionStart(topic, committed)
}
