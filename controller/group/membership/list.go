package membership

import (
	"iter"
	"time"

	"blumfeld/internal/grouphistory"
)

// Member is the state of a member that has to be stored. It is a pointer to a value that never changes. To change a member, the caller replaces
// the pointer.
type Member interface {
	comparable
	Identity() Identity
}

// Identity is the part of a member's state that this package needs.
type Identity struct {
	ID                   string
	InstanceID           string // "": the member is not static
	Epoch, PreviousEpoch int32
	ClientID, ClientHost string
	RebalanceMs          int32
}

// List has the members of a group, and the changes since the last call of TakeChanges.
type List[M Member] struct {
	group, kind string // `kind` is a word in the error messages for clients
	members     map[string]*entry[M]
	static      map[string]string // instance id to member id
	changes     map[string]M
	wakeAt      time.Time
	events      []grouphistory.Event
}

// entry is a member with two times that are not stored. Tick removes the member when one of them has passed.
type entry[M Member] struct {
	member   M
	session  time.Time // end of the session; zero: no session has begun since the member joined or the group was restored
	deadline time.Time // zero: none; see SetDeadline
}

// New returns an empty list. The kind of the group is "consumer", "share" or "streams".
func New[M Member](group, kind string) List[M] {
	return List[M]{group: group, kind: kind, members: make(map[string]*entry[M]), static: make(map[string]string)}
}

// Len returns the number of members.
func (l *List[M]) Len() int { return len(l.members) }

// Get returns the member with an id, or nil.
func (l *List[M]) Get(id string) (m M) {
	if e := l.members[id]; e != nil {
		m = e.member
	}
	return m
}

// All returns the members in any order.
func (l *List[M]) All() iter.Seq[M] {
	return func(yield func(M) bool) {
		for _, e := range l.members {
			if !yield(e.member) {
				return
			}
		}
	}
}

// Sorted returns the members in the order of their ids.
func (l *List[M]) Sorted() []M {
	list := make([]M, 0, len(l.members))
	for _, id := range l.IDs() {
		list = append(list, l.members[id].member)
	}
	return list
}

// Replace replaces the member that has this id by m. The session and the deadline of the member stay the same. If the group does not have the
// member yet, Replace adds m. If m is nil, Replace removes the member.
func (l *List[M]) Replace(id string, m M) {
	var none M
	e := l.members[id]
	if e != nil {
		if instance := e.member.Identity().InstanceID; l.static[instance] == id {
			delete(l.static, instance)
		}
	}
	switch {
	case m == none:
		delete(l.members, id)
	case e == nil:
		l.members[id] = &entry[M]{member: m}
	default:
		e.member = m
	}
	if m != none {
		if instance := m.Identity().InstanceID; instance != "" {
			l.static[instance] = id
		}
	}
	if l.changes == nil {
		l.changes = make(map[string]M)
	}
	l.changes[id] = m
}

// TakeChanges returns the members that have changed since the last call of TakeChanges, by member id. The value of a removed member is nil. If
// there are no changes, the result is nil.
func (l *List[M]) TakeChanges() map[string]M {
	changes := l.changes
	l.changes = nil
	return changes
}

// The caller calls Restored after it has added the stored members of a group. These members do not count as changes. WakeAt then asks for a call
// of Tick, which begins their sessions.
func (l *List[M]) Restored() {
	l.changes = nil
	if len(l.members) > 0 {
		l.wakeAt = time.Unix(0, 0)
	}
}
