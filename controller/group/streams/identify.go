package streams

import (
	"cmp"
	"slices"
	"time"

	"blumfeld/controller/group/membership"
	"blumfeld/internal/grouphistory"
)

// sender returns the member that sends a heartbeat. For a new member it returns a Member that is not in the group yet. If a static member comes back,
// it returns the Member with the previous member id.
func (g *Group) sender(r *Heartbeat, cfg *Config) (*Member, error) {
	if r.Epoch == 0 {
		if err := g.members.CheckRoom(r.MemberID, r.InstanceID, cfg.MaxSize); err != nil {
			return nil, err
		}
	}
	m, err := g.members.Sender(r.MemberID, r.InstanceID, r.Epoch, func(m *Member) bool { return m.Epoch == membership.LeftForNow })
	switch {
	case err != nil:
		return nil, err
	case m == nil:
		return &Member{ID: r.MemberID}, nil
	}
	return m, g.members.CheckEpoch(m, r.Epoch, func() bool {
		return r.Owned != nil && r.Owned.Active.within(m.Assigned.Active) && r.Owned.Standby.within(m.Assigned.Standby)
	})
}

// updated returns the member with the properties of a heartbeat. If nothing changes, it returns m itself.
func (r *Heartbeat) updated(m *Member) *Member {
	d := m.Details
	for _, f := range []struct{ to, from *string }{{&d.InstanceID, r.InstanceID}, {&d.Rack, r.Rack}, {&d.ProcessID, r.ProcessID}} {
		if f.from != nil {
			*f.to = *f.from
		}
	}
	d.ClientID, d.ClientHost = r.ClientID, r.ClientHost
	if r.RebalanceMs >= 0 {
		d.RebalanceMs = r.RebalanceMs
	}
	if r.Topology != nil {
		d.TopologyEpoch = r.Topology.Epoch
	}
	if r.Endpoint != nil {
		d.Endpoint = *r.Endpoint
	} else if r.Epoch == 0 {
		d.Endpoint = Endpoint{}
	}
	tags := m.Tags
	if r.Tags != nil {
		tags = slices.SortedFunc(slices.Values(r.Tags), func(a, b KeyValue) int { return cmp.Compare(a.Key, b.Key) })
	}
	if d == m.Details && slices.Equal(tags, m.Tags) {
		return m
	}
	n := *m
	n.Details, n.Tags = d, tags
	return &n
}

// leave removes a member. A static member that will come back keeps its tasks until its session ends.
func (g *Group) leave(r *Heartbeat) (Answer, error) {
	m, err := g.members.Find(r.MemberID, r.InstanceID)
	if err != nil {
		return Answer{}, err
	}
	if r.Shutdown && g.shutdown == "" {
		g.shutdown = m.ID
	}
	if r.InstanceID != nil && r.Epoch == membership.LeftForNow {
		n := *m
		n.Epoch, n.PreviousEpoch, n.State, n.Revoked = membership.LeftForNow, m.Epoch, Settled, Assignment{}
		n.Assigned.Active = make(Tasks, len(m.Assigned.Active))
		for t := range m.Assigned.Active {
			n.Assigned.Active[t] = 0 // the lowest epoch, so that the member can commit offsets in any epoch when it comes back
		}
		g.replace(m.ID, &n)
		g.members.SetDeadline(m.ID, time.Time{})
		g.members.Note(m, grouphistory.Left, grouphistory.WillReturn, "")
	} else {
		g.members.Note(m, grouphistory.Left, "", "")
		g.remove(m)
	}
	return Answer{MemberID: r.MemberID, Epoch: r.Epoch, Settings: Settings{RecoveryLag: -1}}, nil
}
