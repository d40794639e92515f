package membership

import (
	"time"

	"blumfeld/internal/grouphistory"
)

// BeginSession begins a new session of a member. If no newer session has begun at the time `end`, Tick removes the member. The result is true if this
// is the first session since the member joined or the group was restored.
func (l *List[M]) BeginSession(id string, end time.Time) (first bool) {
	e := l.members[id]
	first = e.session.IsZero()
	e.session = end
	l.wakeBy(end)
	return first
}

// SessionEnd returns the end of a member's session. After the group was restored, it is zero until the first call of Tick.
func (l *List[M]) SessionEnd(id string) time.Time { return l.members[id].session }

// SetDeadline gives a member time to do something, for example to release partitions. When the member has done it, the caller clears the deadline
// with the zero time. Otherwise Tick removes the member at this time, even if its session continues.
func (l *List[M]) SetDeadline(id string, at time.Time) {
	l.members[id].deadline = at
	l.wakeBy(at)
}

// HasDeadline reports whether a member has a deadline.
func (l *List[M]) HasDeadline(id string) bool { return !l.members[id].deadline.IsZero() }

// WakeAt returns the time at which Tick must be called next. The time can be earlier than necessary. The zero time means never.
func (l *List[M]) WakeAt() time.Time { return l.wakeAt }

// Tick calls the function `remove` for each member whose session or deadline has ended. After a group was restored, its members have no sessions. For
// each such member, Tick first calls `begin`, which has to call BeginSession.
func (l *List[M]) Tick(now time.Time, begin, remove func(M)) {
	l.wakeAt = time.Time{}
	for _, m := range l.Sorted() {
		e := l.members[m.Identity().ID]
		if e.session.IsZero() {
			begin(m)
		}
		if !e.session.After(now) || !e.deadline.IsZero() && !e.deadline.After(now) {
			cause := grouphistory.SessionExpired
			if e.session.After(now) {
				cause = grouphistory.MissedRebalance
			}
			l.Note(m, grouphistory.Removed, cause, "")
			remove(m)
			continue
		}
		l.wakeBy(e.session)
		l.wakeBy(e.deadline)
	}
}

func (l *List[M]) wakeBy(t time.Time) {
	if !t.IsZero() && (l.wakeAt.IsZero() || t.Before(l.wakeAt)) {
		l.wakeAt = t
	}
}

// Soon returns the time until the next heartbeat of a member that waits for other members, or for a new target assignment. `usual` is the time
// between two heartbeats of a member that does not wait. The result is shorter, so that the member soon notices the end of its wait. In a large group
// the result is longer, to limit the number of heartbeats. It is at least `least`, because nothing can change earlier.
func (l *List[M]) Soon(least, usual time.Duration) time.Duration {
	return min(max(100*time.Millisecond, time.Duration(l.Len())*2*time.Millisecond, least), usual)
}

// Pause returns the minimum time between two computations of the target assignment. Without a pause, the group would compute a new target for each of
// many members that join at the same time. `interval` is the configured pause. It is negative if the administrator has not set it. Then the pause
// depends on the number of members.
func (l *List[M]) Pause(interval time.Duration) time.Duration {
	if interval >= 0 {
		return interval
	}
	return min(time.Duration(l.Len())*time.Millisecond, time.Second)
}
