package audit

import (
	"slices"
	"strings"
	"time"
)

// The number of events in a page.
const (
	DefaultLimit = 100
	MaxLimit     = 1000
)

// Query selects events. An empty field matches everything, and a text that ends in * matches a prefix.
type Query struct {
	Since  time.Time `json:",omitzero"`
	Before time.Time `json:",omitzero"` // exclusive

	Principal    string `json:",omitempty"` // may omit "User:"
	Address      string `json:",omitempty"`
	Action       string `json:",omitempty"`
	ResourceType string `json:",omitempty"`
	Resource     string `json:",omitempty"`
	Result       Result `json:",omitempty"`
	// ChangesOnly leaves out refusals and routine changes.
	ChangesOnly bool `json:",omitempty"`

	Limit int `json:",omitempty"` // 0 means DefaultLimit
}

// PageSize returns the effective limit.
func (q Query) PageSize() int {
	if q.Limit <= 0 {
		return DefaultLimit
	}
	return min(q.Limit, MaxLimit)
}

func (q Query) covers(t time.Time) bool {
	return !t.Before(q.Since) && (q.Before.IsZero() || t.Before(q.Before))
}

func (q Query) matches(e Event) bool {
	user := strings.TrimPrefix(e.Principal, "User:")
	return (matches(q.Principal, e.Principal) || matches(q.Principal, user)) &&
		matches(q.Address, e.Address) &&
		matches(q.Action, e.Action) &&
		matches(q.ResourceType, e.ResourceType) &&
		matches(q.Resource, e.Resource) &&
		matches(string(q.Result), string(e.Result))
}

func matches(pattern, text string) bool {
	if prefix, ok := strings.CutSuffix(pattern, "*"); ok {
		return strings.HasPrefix(text, prefix)
	}
	return pattern == "" || pattern == text
}

// Newest sorts events from newest to oldest and returns the first limit. It exceeds the limit rather than separate
// events with the same time, because the next page begins before that time.
func Newest(events []Event, limit int) (page []Event, more bool) {
	slices.SortStableFunc(events, func(a, b Event) int { return b.Time.Compare(a.Time) })
	for limit < len(events) && events[limit].Time.Equal(events[limit-1].Time) {
		limit++
	}
	if len(events) <= limit {
		return events, false
	}
	return events[:limit], true
}

// Request has the arguments of rpc.ReadAudit.
type Request struct {
	Query
	// Controller, if set, is the controller-only node whose events a broker should fetch. Clients cannot reach it.
	Controller *int32 `json:",omitempty"`
}

// Response is one node's result for a Query.
type Response struct {
	Events     []Event // newest first
	More       bool    // older events match too
	Incomplete string  `json:",omitempty"` // why events may be missing
	Voters     []int32 // the controllers, which have audit logs too
}
