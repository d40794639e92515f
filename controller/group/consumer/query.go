package consumer

import (
	"github.com/twmb/franz-go/pkg/kerr"

	"blumfeld/controller/group/classic"
	"blumfeld/controller/group/membership"
	"blumfeld/internal/grouphistory"
)

// State returns Kafka's name of the group's state.
func (g *Group) State() string {
	switch {
	case g.Empty():
		return "Empty"
	case g.head.Epoch > g.head.AssignmentEpoch:
		return "Assigning"
	}
	for m := range g.members.All() {
		if m.State != Settled || m.Epoch != g.head.AssignmentEpoch {
			return "Reconciling"
		}
	}
	return "Stable"
}

// Empty reports whether the group has no members.
func (g *Group) Empty() bool { return g.members.Len() == 0 }

// Size returns the number of members.
func (g *Group) Size() int { return g.members.Len() }

// Description is the state of a group for administrators.
type Description struct {
	State                  string
	Epoch, AssignmentEpoch int32
	Assignor               string
	Members                []*Member // sorted by member id
}

// Describe describes the group.
func (g *Group) Describe(cfg *Config) Description {
	return Description{State: g.State(), Epoch: g.head.Epoch, AssignmentEpoch: g.head.AssignmentEpoch, Assignor: g.preferredAssignor(cfg), Members: g.members.Sorted()}
}

// CheckCommit returns an error if the member must not commit offsets.
func (g *Group) CheckCommit(c *membership.Commit, topics Topics) error {
	m, err := g.members.Committer(c)
	switch {
	case m == nil:
		return err
	case c.OldVersion && m.Classic == nil:
		return kerr.UnsupportedVersion
	}
	allowed := c.Allowed(m.Epoch, func(topic string, number int32) (since int32, ok bool) {
		id, _, _ := topics.Topic(topic)
		p := Partition{id, number}
		if since, ok = m.Assigned[p]; !ok {
			since, ok = m.Revoked[p]
		}
		return since, ok
	})
	if !allowed {
		return m.staleEpoch()
	}
	return nil
}

// CheckFetch returns an error if a member must not fetch offsets. An administrator has no member id and the epoch -1.
func (g *Group) CheckFetch(member string, epoch int32) error {
	if member == "" && epoch < 0 {
		return nil
	}
	m, err := g.members.Find(member, nil)
	if err == nil && m.Epoch != epoch {
		err = m.staleEpoch()
	}
	return err
}

// Leave handles a LeaveGroup request for one member. An administrator can remove a static member by its instance id, without a member id.
func (g *Group) Leave(id string, instance *string) error {
	return g.LeaveAs(classic.LeavingMember{MemberID: id, InstanceID: instance})
}

// LeaveAs is Leave with a reason.
func (g *Group) LeaveAs(l classic.LeavingMember) error {
	id, instance := l.MemberID, l.InstanceID
	var m *Member
	var err error
	if id == "" && instance != nil {
		m, err = g.members.FindStatic(*instance)
	} else {
		m, err = g.members.Find(id, instance)
	}
	switch {
	case err != nil:
	case l.ByAdmin() || m.Classic == nil: // the other members leave with a heartbeat
		g.Remove(m.ID, grouphistory.Admin, l.Reason)
	default:
		g.members.Note(m, grouphistory.Left, "", l.Reason)
		g.remove(m)
	}
	return err
}
