package membership

import (
	"maps"
	"slices"

	"blumfeld/internal/grouphistory"
)

// Client returns the member as the history of its group names it.
func (i Identity) Client() grouphistory.Client {
	return grouphistory.Client{MemberID: i.ID, InstanceID: i.InstanceID, ClientID: i.ClientID, Host: i.ClientHost, RebalanceTimeoutMs: i.RebalanceMs}
}

// Note notes an event for the history. m is nil if no member has caused it.
func (l *List[M]) Note(m M, kind grouphistory.Kind, cause grouphistory.Cause, reason string) {
	e := grouphistory.Event{Kind: kind, Cause: cause, Reason: reason}
	var none M
	if m != none {
		e.Client = m.Identity().Client()
	}
	l.events = append(l.events, e)
}

// TakeEvents returns the events since the last call of TakeEvents.
func (l *List[M]) TakeEvents() []grouphistory.Event {
	events := l.events
	l.events = nil
	return events
}

// IDs returns the ids of the members, sorted.
func (l *List[M]) IDs() []string { return slices.Sorted(maps.Keys(l.members)) }
