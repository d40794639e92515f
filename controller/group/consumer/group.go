package consumer

import (
	"time"

	"blumfeld/controller/group/membership"
)

// Head is the part of a group's stored state that does not belong to a member.
type Head struct {
	Epoch, AssignmentEpoch int32
	// Metadata is a hash of the subscribed topics at the time when the newest target was computed. If the topics have another hash now, the
	// group needs a new target.
	Metadata uint64
}

// Changes are the changes of a group that are not stored yet.
type Changes struct {
	Head    Head
	Members map[string]*Member // only members that have changed; nil: the member was removed
}

// Group is a consumer group. The package comment lists its invariants.
type Group struct {
	head       Head
	changed    bool // the head has changed
	members    membership.List[*Member]
	owners     map[Partition]string // the member that has the partition in Assigned or Revoked
	names      map[string]int       // subscribed topics, with the number of members that name them
	patterns   map[string]*pattern  // subscribed regular expressions
	classics   int                  // the number of classic members
	seen       int64                // the revision of the topics in the last comparison with Head.Metadata
	lookAt     time.Time            // the group does not look for new topics again before this time
	assignedAt time.Time            // time of the last call of `assign`; zero: the next call need not wait
}

// New returns a group without members. As in Kafka, its first member begins epoch 2.
func New(id string) *Group {
	return &Group{head: Head{Epoch: 1, AssignmentEpoch: 1}, seen: -1, members: membership.New[*Member](id, "consumer"), owners: make(map[Partition]string),
		names: make(map[string]int), patterns: make(map[string]*pattern)}
}

// Restore returns a group from its stored state. The sessions of all members begin with the next call of Tick. WakeAt reports that this
// call is due immediately.
//
// A failure can leave only a part of a group's last changes in the store. Then some stored members are newer than the head or than other
// members. In this case the group computes a new target.
func Restore(id string, head Head, members []*Member) *Group {
	g := New(id)
	g.head = head
	owners := make(membership.Owners[Partition])
	for _, m := range members {
		owners.Add(m.Assigned)
		owners.Add(m.Revoked)
		if m.Epoch > head.AssignmentEpoch {
			g.head.Epoch = max(g.head.Epoch, m.Epoch+1)
		}
	}
	for _, m := range members {
		n := *m
		for _, list := range []*Owned{&n.Assigned, &n.Revoked} {
			if kept := owners.Keep(*list); len(kept) < len(*list) {
				*list, g.head.Epoch = kept, max(g.head.Epoch, head.AssignmentEpoch+1)
			}
		}
		g.replace(n.ID, &n)
	}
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
	if old := g.members.Get(id); old != nil {
		g.index(old, -1)
	}
	if m != nil {
		g.index(m, 1)
	}
	g.members.Replace(id, m)
}

// index adds a member to the maps of the group, or removes it if delta is -1.
func (g *Group) index(m *Member, delta int) {
	for _, list := range []Owned{m.Assigned, m.Revoked} {
		for p := range list {
			if delta > 0 {
				g.owners[p] = m.ID
			} else if g.owners[p] == m.ID {
				delete(g.owners, p)
			}
		}
	}
	for _, t := range m.Topics {
		if g.names[t] += delta; g.names[t] == 0 {
			delete(g.names, t)
		}
	}
	if m.Classic != nil {
		g.classics += delta
	}
	if m.Pattern != "" {
		if g.patterns[m.Pattern] == nil {
			g.patterns[m.Pattern] = &pattern{}
		}
		g.patterns[m.Pattern].members += delta
	}
}

func (g *Group) nextEpoch() {
	g.head.Epoch++
	g.changed = true
}

// remove removes a member.
func (g *Group) remove(m *Member) {
	g.replace(m.ID, nil)
	g.forget(m.Pattern)
	g.nextEpoch()
	if g.Empty() {
		g.head.AssignmentEpoch, g.assignedAt = g.head.Epoch, time.Time{}
	}
}

// WakeAt returns the time at which Tick must be called next. The time can be earlier than necessary. The zero time means never.
func (g *Group) WakeAt() time.Time { return g.members.WakeAt() }

// Tick removes the members whose session or rebalance timeout has ended.
func (g *Group) Tick(cfg *Config, now time.Time) {
	g.members.Tick(now, func(m *Member) { g.beginSession(m, true, cfg, now) }, g.remove)
}

// beginSession begins a new session of a member. `moved` means that the member has just changed its state. Then beginSession also begins or ends the
// time in which the member has to release partitions.
func (g *Group) beginSession(m *Member, moved bool, cfg *Config, now time.Time) {
	first := g.members.BeginSession(m.ID, now.Add(m.sessionTimeout(cfg)))
	switch {
	case m.Classic != nil || !moved && !first: // classic.go explains the deadline of classic members
	case m.State == Revoking:
		g.members.SetDeadline(m.ID, now.Add(milliseconds(m.RebalanceMs)))
	default:
		g.members.SetDeadline(m.ID, time.Time{})
	}
}

func (m *Member) sessionTimeout(cfg *Config) time.Duration {
	if m.Classic != nil {
		return milliseconds(m.Classic.SessionMs)
	}
	return cfg.Session
}

func milliseconds(n int32) time.Duration { return time.Duration(n) * time.Millisecond }
