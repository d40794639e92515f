package classic

import (
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"blumfeld/internal/grouphistory"
)

// Leave handles LeaveGroup.
func (g *Group) Leave(members []LeavingMember, now time.Time) []LeftMember {
	g.now = now
	list := make([]LeftMember, len(members))
	left := false
	for i, l := range members {
		err := g.leave(l)
		list[i] = LeftMember{l.MemberID, l.InstanceID, err}
		left = left || err == nil
	}
	switch {
	case !left:
	case g.state == Stable || g.state == CompletingRebalance:
		g.prepareRebalance()
	case g.state == PreparingRebalance:
		g.completeUnlessInitial()
	}
	return list
}

func (g *Group) leave(l LeavingMember) error {
	id := l.MemberID
	if id == "" {
		// Without a member id, the request comes from an administrator, who removes a static member
		// by its instance id.
		var ok bool
		if l.InstanceID != nil {
			id, ok = g.staticMembers[*l.InstanceID]
		}
		if !ok {
			return kerr.UnknownMemberID
		}
	} else if _, ok := g.pendingMembers[id]; ok {
		delete(g.pendingMembers, id)
		return nil
	} else if err := g.validate(id, l.InstanceID); err != nil {
		return err
	}
	if l.ByAdmin() {
		g.remove(g.byID[id], grouphistory.Removed, grouphistory.Admin, l.Reason)
	} else {
		g.remove(g.byID[id], grouphistory.Left, "", l.Reason)
	}
	return nil
}
