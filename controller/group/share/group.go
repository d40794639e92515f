package share

import (
	"slices"
	"time"

	"blumfeld/controller/group/assignor"
	"blumfeld/controller/group/membership"
)

// TopicID is the id of a topic (KIP-516).
type TopicID = assignor.TopicID

// Partitions has partitions by topic, in ascending order. Nobody changes a value of this type after its first use.
type Partitions = assignor.Assignment

// Member is the state of a member that has to be stored. It is immutable.
type Member struct {
	ID                   string
	Rack                 string // "": unknown
	ClientID, ClientHost string
	Topics               []string // the subscribed topics, sorted
	Epoch, PreviousEpoch int32
	Assigned             Partitions
}

// Identity implements [membership.Member].
func (m *Member) Identity() membership.Identity {
	return membership.Identity{ID: m.ID, Epoch: m.Epoch, PreviousEpoch: m.PreviousEpoch,
		ClientID: m.ClientID, ClientHost: m.ClientHost}
}

// Head is the part of a group's stored state that does not belong to a member.
type Head struct {
	Epoch, AssignmentEpoch int32
	// StateEpoch is the epoch of the next states. The share coordinator replaces a state only by a state with a higher epoch. It also refuses the
	// writes of a leader that has read a state with a lower epoch.
	StateEpoch int32
	// Metadata is a hash of the partitions that could be assigned when the newest target was computed. If the partitions have another hash now, the
	// group needs a new target.
	Metadata uint64
	// Initialized has the partitions that can be assigned: the share coordinator has their state.
	Initialized Partitions
	// Unsure has other partitions that may have a state: the share coordinator was asked to create or to delete it, but has not confirmed this.
	Unsure Partitions
	// Copied has the partitions whose state a mirror has set, and no client has touched. An older version drops it, which only ends the copying.
	Copied Partitions
}

// Changes are the changes of a group that are not stored yet.
type Changes struct {
	Head    Head
	Members map[string]*Member // only members that have changed; nil: the member was removed
}

// Group is a share group. The package comment lists its invariants.
type Group struct {
	head       Head
	changed    bool // the head has changed
	members    membership.List[*Member]
	targets    map[string]Partitions // by member id: the partitions that the member should have
	names      map[string]int        // subscribed topics, with the number of members that name them
	view       view
	assignedAt time.Time // time of the last call of `assign`; zero: the next call need not wait

	lacksStates bool // at the last heartbeat, a subscribed partition had no state
	incomplete  bool // the same at the last call of `assign`
}

// New returns a group without members. As in Kafka, its first member begins epoch 2. If a group with this id was deleted, stateEpoch must be higher
// than the epochs of its states: a leader can still have such a state in memory.
func New(id string, stateEpoch int32) *Group {
	return &Group{head: Head{Epoch: 1, AssignmentEpoch: 1, StateEpoch: stateEpoch}, changed: true, members: membership.New[*Member](id, "share"),
		targets: make(map[string]Partitions), names: make(map[string]int), view: view{revision: -1}}
}

// Restore returns a group from its stored state. The sessions of all members begin with the next call of Tick. WakeAt reports that this call is
// due immediately.
//
// The target is not stored. It equals the partitions of the members if all members have reached it. Otherwise the group computes a new target.
// It also does this if a failure has left only a part of the group's last changes in the store.
func Restore(id string, head Head, members []*Member) *Group {
	g := New(id, head.StateEpoch)
	g.head = head
	for _, m := range members {
		g.replace(m.ID, m)
		g.targets[m.ID] = m.Assigned
		if m.Epoch != head.AssignmentEpoch {
			g.head.Epoch = max(g.head.Epoch, head.AssignmentEpoch+1, m.Epoch+1)
		}
	}
	g.changed = false
	g.members.Restored()
	return g
}

// TakeChanges returns the changes since the last call of TakeChanges, or nil.
func (g *Group) TakeChanges() *Changes {
	members := g.members.TakeChanges()
	if !g.changed && members == nil {
		return nil
	}
	g.changed = false
	return &Changes{g.head, members}
}

// replace replaces the member that has this id by m. If m is nil, it removes the member.
func (g *Group) replace(id string, m *Member) {
	var before, after []string
	if old := g.members.Get(id); old != nil {
		before = old.Topics
	}
	if m != nil {
		after = m.Topics
	} else {
		delete(g.targets, id)
	}
	if !slices.Equal(before, after) {
		g.count(before, -1)
		g.count(after, 1)
		g.view = view{revision: -1}
	}
	g.members.Replace(id, m)
}

func (g *Group) count(topics []string, delta int) {
	for _, t := range topics {
		if g.names[t] += delta; g.names[t] == 0 {
			delete(g.names, t)
		}
	}
}

func (g *Group) nextEpoch() {
	g.head.Epoch++
	g.changed = true
}

func (g *Group) remove(m *Member) {
	g.replace(m.ID, nil)
	g.nextEpoch()
	if g.Empty() {
		g.head.AssignmentEpoch, g.assignedAt = g.head.Epoch, time.Time{}
	}
}

// WakeAt returns the time at which Tick must be called next. The time can be earlier than necessary. The zero time means never.
func (g *Group) WakeAt() time.Time { return g.members.WakeAt() }

// Tick removes the members whose session has ended.
func (g *Group) Tick(cfg *Config, now time.Time) {
	g.members.Tick(now, func(m *Member) { g.members.BeginSession(m.ID, now.Add(cfg.Session)) }, g.remove)
}

// Empty reports whether the group has no members.
func (g *Group) Empty() bool { return g.members.Len() == 0 }

// Size returns the number of members.
func (g *Group) Size() int { return g.members.Len() }

// State returns Kafka's name of the group's state.
func (g *Group) State() string {
	if g.Empty() {
		return "Empty"
	}
	return "Stable"
}

// Description is the state of a group for administrators.
type Description struct {
	State                  string
	Epoch, AssignmentEpoch int32
	Members                []*Member // sorted by member id
}

// Describe describes the group.
func (g *Group) Describe() Description {
	return Description{State: g.State(), Epoch: g.head.Epoch, AssignmentEpoch: g.head.AssignmentEpoch, Members: g.members.Sorted()}
}
