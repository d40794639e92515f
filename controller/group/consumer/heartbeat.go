package consumer

import (
	"maps"
	"slices"
	"time"

	"blumfeld/controller/group/assignor"
	"blumfeld/controller/group/membership"
	"blumfeld/internal/grouphistory"
)

// Config has the settings of a group.
type Config struct {
	Session   time.Duration // a member without a heartbeat for this time is removed
	Heartbeat time.Duration // the time between two heartbeats of a member
	// Assignment is the minimum time between two computations of the target; see [membership.List.Pause].
	Assignment time.Duration
	MaxSize    int      // the maximum number of members
	Assignors  []string // names for assignor.ByName; the first is the default
}

// Heartbeat is a request of a member. If a field is nil, its value has not changed since the previous request.
type Heartbeat struct {
	MemberID             string
	Epoch                int32 // 0: the member joins; -1: it leaves; -2: a static member leaves, but will come back
	InstanceID, Rack     *string
	ClientID, ClientHost string
	RebalanceMs          int32 // -1: unchanged
	Topics               []string
	Pattern              *string
	// Sees reports whether the member may describe a topic; nil: all topics. The group keeps the function for the member's regular expression.
	Sees     func(topic string) bool
	Assignor *string
	Owned    []Partition         // the partitions that the member owns now
	Reason   string              // only for JoinGroup
	Classic  *Classic            // only for JoinGroup; see classic.go
	MaxBytes membership.MaxBytes // the coordinator sets it
	RevokeBy string              // the name of a rule that takes all partitions from the member, which is AtWork; "": none
}

// complete reports whether the request has all properties of the member. A client sends such a request if it needs its whole assignment in the
// answer.
func (r *Heartbeat) complete() bool {
	return r.Epoch == 0 || r.RebalanceMs != -1 && (r.Topics != nil || r.Pattern != nil) && r.Owned != nil
}

// Answer is the response to a Heartbeat.
type Answer struct {
	MemberID string
	Epoch    int32
	Interval time.Duration       // time until the next heartbeat
	Assigned assignor.Assignment // nil: unchanged
}

// Heartbeat handles a heartbeat. The caller stores the result of TakeChanges before it sends the answer.
func (g *Group) Heartbeat(r *Heartbeat, topics Topics, cfg *Config, now time.Time) (Answer, error) {
	if r.Epoch < 0 {
		return g.leave(r)
	}
	old, err := g.sender(r, cfg)
	if err != nil {
		return Answer{}, err
	}
	m := r.updated(old)
	if m != old || r.replaces(old) {
		if err := r.MaxBytes.Check("subscription", r.MemberID, m.size(), maxSubscription); err != nil {
			return Answer{}, err
		}
	}
	expression, err := g.expression(m.Pattern)
	if err != nil {
		return Answer{}, err
	}
	known := g.members.Get(old.ID) != nil
	if !known || m != old || r.replaces(old) {
		preferred := g.preferredAssignor(cfg)
		g.admit(old, m, r)
		if p := g.patterns[m.Pattern]; expression != nil {
			p.expression = expression
		}
		resubscribed := m.Pattern != old.Pattern || !slices.Equal(m.Topics, old.Topics)
		reassign := resubscribed || g.preferredAssignor(cfg) != preferred
		if reassign {
			g.nextEpoch()
		}
		switch {
		case !known || r.replaces(old):
			g.members.Note(g.members.Get(r.MemberID), grouphistory.Joined, "", r.Reason)
		case resubscribed:
			g.members.Note(m, grouphistory.Rebalance, grouphistory.SubscriptionChanged, r.Reason)
		case reassign:
			g.members.Note(m, grouphistory.Rebalance, grouphistory.SettingsChanged, r.Reason)
		}
	}
	g.hear(m.Pattern, r.Sees)
	g.lookForNewTopics(topics, now)
	if known || expression == nil { // as in Kafka, a member that joins with a new expression gets its topics with a later answer
		g.assignIfDue(topics, cfg, now)
	}
	before := g.members.Get(r.MemberID)
	after := before.moveTo(g.head.AssignmentEpoch, g.owners, r.Owned)
	if r.RevokeBy != "" {
		after = g.revoked(before, r.RevokeBy)
	}
	if after != before {
		g.replace(after.ID, after)
	}
	g.beginSession(after, after != before, cfg, now)
	a := Answer{MemberID: after.ID, Epoch: after.Epoch, Interval: g.interval(after, cfg, now)}
	if r.complete() || after != old && !samePartitions(old.Assigned, after.Assigned) {
		a.Assigned = after.Assigned.Topics()
	}
	return a, nil
}

// replaces reports whether the request comes from a new process of a static member. `old` is the member's state before the request.
func (r *Heartbeat) replaces(old *Member) bool {
	return old.Epoch == membership.LeftForNow || old.ID != r.MemberID
}

// admit adds the new member m, or replaces the state `old` of a member by m. A static member that comes back gets the member id of its request.
func (g *Group) admit(old, m *Member, r *Heartbeat) {
	if r.replaces(old) {
		g.members.Note(old, grouphistory.Removed, grouphistory.Replaced, "")
		g.replace(old.ID, nil)
		n := *m
		n.ID, n.Epoch, n.PreviousEpoch = r.MemberID, 0, 0
		m = &n
	}
	g.replace(r.MemberID, m)
	if old.Classic != nil {
		g.members.SetDeadline(r.MemberID, time.Time{})
	}
	g.forget(old.Pattern)
}

func samePartitions(a, b Owned) bool {
	return maps.EqualFunc(a, b, func(int32, int32) bool { return true })
}

// interval returns the time until the next heartbeat. A member that waits for partitions, or for a new target, asks again soon. Only while
// the group changes its protocol, a member that waits for partitions keeps the configured interval, as in Kafka.
func (g *Group) interval(m *Member, cfg *Config, now time.Time) time.Duration {
	switch {
	case m.State == Waiting && g.classics == 0:
		return g.members.Soon(0, cfg.Heartbeat)
	case g.head.AssignmentEpoch == g.head.Epoch, now.Add(cfg.Heartbeat).Before(g.nextTarget(cfg)):
		return cfg.Heartbeat
	case now.Before(g.nextTarget(cfg)): // not the rest of the pause, so that a repeated request gets the same answer
		return g.members.Soon(cfg.Assignment/4, cfg.Heartbeat)
	}
	return g.members.Soon(0, cfg.Heartbeat)
}

// defaultRebalanceMs is the rebalance timeout of a member that has never sent one. It is the clients' default of max.poll.interval.ms.
const defaultRebalanceMs = 300_000

// sender returns the member that sends a heartbeat. For a new member it returns a Member that is not in the group yet. If a static member comes back,
// it returns the Member with the previous member id.
func (g *Group) sender(r *Heartbeat, cfg *Config) (*Member, error) {
	if err := g.members.CheckRoom(r.MemberID, r.InstanceID, cfg.MaxSize); err != nil {
		return nil, err
	}
	// With the classic protocol, a new process of a static member can join although the previous process has not left.
	m, err := g.members.Sender(r.MemberID, r.InstanceID, r.Epoch, func(m *Member) bool {
		return m.Epoch == membership.LeftForNow || m.Classic != nil || r.Classic != nil
	})
	switch {
	case err != nil:
		return nil, err
	case m == nil:
		return &Member{ID: r.MemberID, Details: Details{RebalanceMs: defaultRebalanceMs}}, nil
	}
	return m, g.members.CheckEpoch(m, r.Epoch, func() bool {
		return r.Owned != nil && !slices.ContainsFunc(r.Owned, func(p Partition) bool { _, ok := m.Assigned[p]; return !ok })
	})
}

// leave removes a member. A static member that will come back keeps its partitions until its session ends.
func (g *Group) leave(r *Heartbeat) (Answer, error) {
	m, err := g.members.Find(r.MemberID, r.InstanceID)
	if err != nil {
		return Answer{}, err
	}
	if r.InstanceID != nil && r.Epoch == membership.LeftForNow {
		n := *m
		n.Epoch, n.PreviousEpoch, n.State, n.Revoked = membership.LeftForNow, m.Epoch, Settled, nil
		n.Assigned = make(Owned, len(m.Assigned))
		for p := range m.Assigned {
			n.Assigned[p] = 0 // the lowest epoch, so that the member can commit offsets in any epoch when it comes back
		}
		g.replace(m.ID, &n)
		g.members.SetDeadline(m.ID, time.Time{})
		g.members.Note(m, grouphistory.Left, grouphistory.WillReturn, "")
	} else {
		g.members.Note(m, grouphistory.Left, "", "")
		g.remove(m)
	}
	return Answer{MemberID: r.MemberID, Epoch: r.Epoch}, nil
}
