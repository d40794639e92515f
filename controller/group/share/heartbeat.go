package share

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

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
	MaxSize    int // the maximum number of members
}

// Heartbeat is a request of a member. If a field is nil, its value has not changed since the previous request.
type Heartbeat struct {
	MemberID             string
	Epoch                int32 // 0: the member joins; -1: it leaves
	Rack                 *string
	ClientID, ClientHost string
	Topics               []string
	MaxBytes             membership.MaxBytes // the coordinator sets it
	RevokeBy             string              // the name of a rule that takes all partitions from the member, which is AtWork; "": none
}

// Answer is the response to a Heartbeat.
type Answer struct {
	MemberID string
	Epoch    int32
	Interval time.Duration // time until the next heartbeat
	Assigned Partitions    // nil: unchanged
}

// maxSubscription is the largest size of the texts in a Member, in bytes, unless Heartbeat.MaxBytes allows more.
const maxSubscription = 256 << 10

// Heartbeat handles a heartbeat. The caller stores the result of TakeChanges before it sends the answer.
func (g *Group) Heartbeat(r *Heartbeat, topics Topics, cfg *Config, now time.Time) (Answer, error) {
	if r.Epoch == membership.Leaving {
		return g.leave(r.MemberID)
	}
	old, err := g.sender(r, cfg)
	if err != nil {
		return Answer{}, err
	}
	joins := g.members.Get(old.ID) == nil
	updated := r.updated(old)
	if updated != old {
		if err := r.MaxBytes.Check("subscription", r.MemberID, updated.size(), maxSubscription); err != nil {
			return Answer{}, err
		}
	}
	if joins || updated != old {
		g.replace(r.MemberID, updated)
	}
	g.claimTopics(updated.Topics, topics)
	resubscribed := !slices.Equal(updated.Topics, old.Topics)
	g.look(topics)
	// As in Kafka, new partitions begin an epoch when they appear, and again when they have their states.
	appeared := len(g.view.missing) > 0 && !g.lacksStates
	g.lacksStates = len(g.view.missing) > 0
	moved := g.head.AssignmentEpoch == g.head.Epoch && (appeared || g.head.Metadata != g.view.hash)
	if resubscribed || moved {
		g.nextEpoch()
	}
	switch {
	case joins:
		g.members.Note(updated, grouphistory.Joined, "", "")
	case resubscribed:
		g.members.Note(updated, grouphistory.Rebalance, grouphistory.SubscriptionChanged, "")
	case moved:
		g.members.Note(nil, grouphistory.Rebalance, grouphistory.TopicsChanged, "")
	}
	g.assignIfDue(topics, cfg, now)
	m := g.members.Get(r.MemberID)
	if m.Epoch != g.head.AssignmentEpoch || resubscribed || moved {
		m = m.moveTo(g.head.AssignmentEpoch, g.targets[m.ID], topics)
		g.replace(m.ID, m)
	}
	if r.RevokeBy != "" { // the next target returns the partitions
		g.members.Note(m, grouphistory.Rebalance, grouphistory.Fault, r.RevokeBy)
		m = m.moveTo(m.Epoch, nil, topics)
		g.replace(m.ID, m)
		g.nextEpoch()
	}
	g.members.BeginSession(m.ID, now.Add(cfg.Session))
	a := Answer{MemberID: m.ID, Epoch: m.Epoch, Interval: cfg.Heartbeat}
	switch {
	case g.lacksStates:
		a.Interval = g.members.Soon(0, cfg.Heartbeat)
	case g.head.AssignmentEpoch < g.head.Epoch:
		a.Interval = g.members.Soon(g.nextTarget(cfg).Sub(now), cfg.Heartbeat)
	}
	if r.Epoch == 0 || r.Topics != nil || !maps.EqualFunc(m.Assigned, old.Assigned, slices.Equal) {
		a.Assigned = m.Assigned
	}
	return a, nil
}

func (g *Group) leave(id string) (Answer, error) {
	m, err := g.members.Find(id, nil)
	if err != nil {
		return Answer{}, err
	}
	g.members.Note(m, grouphistory.Left, "", "")
	g.remove(m)
	return Answer{MemberID: id, Epoch: membership.Leaving}, nil
}

// sender returns the member that sends a heartbeat. For a new member it returns a Member that is not in the group yet.
func (g *Group) sender(r *Heartbeat, cfg *Config) (*Member, error) {
	if err := g.members.CheckRoom(r.MemberID, nil, cfg.MaxSize); err != nil {
		return nil, err
	}
	if r.Epoch == 0 && g.members.Get(r.MemberID) == nil {
		return &Member{ID: r.MemberID}, nil
	}
	m, err := g.members.Find(r.MemberID, nil)
	if err == nil {
		err = m.checkEpoch(r.Epoch)
	}
	return m, err
}

// checkEpoch returns FENCED_MEMBER_EPOCH if the epoch of a heartbeat is not the current epoch of the member. There are two exceptions. With epoch
// 0 the member joins again. With its previous epoch the member has only missed the last response.
func (m *Member) checkEpoch(epoch int32) error {
	const text = "The share group member has a %s member epoch (%d) than the one known by the group coordinator (%d)%s. The member must abandon all its partitions and rejoin."
	switch {
	case epoch == 0 || epoch == m.Epoch || epoch == m.PreviousEpoch:
		return nil
	case epoch > m.Epoch:
		return membership.Refuse(kerr.FencedMemberEpoch, text, "greater", epoch, m.Epoch, "")
	}
	previous := fmt.Sprintf(", and it does not match the previous member epoch (%d)", m.PreviousEpoch)
	return membership.Refuse(kerr.FencedMemberEpoch, text, "smaller", epoch, m.Epoch, previous)
}

// updated returns the member with the properties of a heartbeat. If nothing changes, it returns m itself.
func (r *Heartbeat) updated(m *Member) *Member {
	n := *m
	n.ClientID, n.ClientHost = r.ClientID, r.ClientHost
	if r.Rack != nil {
		n.Rack = *r.Rack
	}
	if r.Topics != nil {
		n.Topics = slices.Compact(slices.Sorted(slices.Values(r.Topics)))
	}
	if n.ClientID == m.ClientID && n.ClientHost == m.ClientHost && n.Rack == m.Rack && slices.Equal(n.Topics, m.Topics) {
		return m
	}
	return &n
}

// size returns the size of the member's texts in bytes.
func (m *Member) size() int {
	n := len(m.ID) + len(m.Rack) + len(m.ClientID)
	for _, t := range m.Topics {
		n += len(t) + 1
	}
	return n
}

// moveTo returns the member with the partitions of its target. It leaves out topics to which the member no longer subscribes.
func (m *Member) moveTo(epoch int32, target Partitions, topics Topics) *Member {
	n := *m
	n.Assigned = make(Partitions)
	for _, name := range m.Topics {
		if id, _, ok := topics.Topic(name); ok && len(target[id]) > 0 {
			n.Assigned[id] = target[id]
		}
	}
	if epoch != m.Epoch {
		n.PreviousEpoch, n.Epoch = m.Epoch, epoch
	}
	return &n
}

// nextTarget returns the end of the pause after the last target.
func (g *Group) nextTarget(cfg *Config) time.Time {
	return g.assignedAt.Add(g.members.Pause(cfg.Assignment))
}

// assignIfDue computes a new target if the group has a new epoch, and the pause after the last target is over.
//
// Deviation: a target that had to leave out partitions is completed as soon as they have their states. Otherwise the first member of each group
// would wait for the whole pause.
func (g *Group) assignIfDue(topics Topics, cfg *Config, now time.Time) {
	due := g.incomplete && !g.lacksStates || !now.Before(g.nextTarget(cfg))
	if due && g.head.AssignmentEpoch < g.head.Epoch {
		g.assign(topics, now)
	}
}

// assign computes the target for the current epoch.
func (g *Group) assign(topics Topics, now time.Time) {
	list := g.members.Sorted()
	members := make([]assignor.Member, len(list))
	for i, m := range list {
		members[i] = assignor.Member{ID: m.ID, Assigned: g.targets[m.ID]}
		for _, name := range m.Topics {
			if topic, _, ok := topics.Topic(name); ok {
				members[i].Topics = append(members[i].Topics, topic)
			}
		}
	}
	for i, target := range assignor.Simple(g.assignable(topics), members) {
		g.targets[list[i].ID] = target
	}
	g.head.AssignmentEpoch, g.head.Metadata, g.assignedAt, g.changed = g.head.Epoch, g.view.hash, now, true
	g.incomplete = g.lacksStates
}
