package audit

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"
	"unicode/utf8"
)

// Event is one line of the audit log. Its JSON form is documented in docs/operations/audit.md.
type Event struct {
	Time         time.Time `json:"time"` // must be the first field; see timeOf
	Node         int32     `json:"node"`
	Action       string    `json:"action"`
	ResourceType string    `json:"resource_type"`
	Resource     string    `json:"resource"`
	Result       Result    `json:"result"`
	Error        string    `json:"error,omitempty"`
	Actor
	// Values are the new values. They must not contain secrets or record contents.
	Values map[string]string `json:"values,omitempty"`
	// Count is the number of occurrences that the event stands for.
	Count int `json:"count"`

	// Routine marks a change that applications can make continually. It is aggregated, so that it displaces no other.
	Routine bool `json:"-"`
}

// Actor identifies the client that caused an event.
type Actor struct {
	Principal string `json:"principal"` // empty if the client did not authenticate
	Address   string `json:"address"`   // without port
	Via       Via    `json:"via"`
	Listener  string `json:"listener,omitempty"`
	ClientID  string `json:"client_id,omitempty"`
}

// Via is the interface through which a client reached the node.
type Via string

// The interfaces.
const (
	Kafka   Via = "kafka"
	Console Via = "console"
	HTTP    Via = "http"
	Join    Via = "join"
)

// Result is the outcome of an action.
type Result string

// The results.
const (
	Success Result = "success"
	Unknown Result = "unknown" // the change may have taken effect, as after a timeout
	Failed  Result = "failed"
	Denied  Result = "denied"
)

// Results returns all results.
func Results() []Result { return []Result{Success, Unknown, Failed, Denied} }

// Hidden replaces a secret value.
const Hidden = "(hidden)"

// FailedAuthentication returns the event for a client whose credentials were rejected. cause must not contain them.
func FailedAuthentication(client Actor, cause error) Event {
	return Event{
		Action:       "authenticate",
		ResourceType: "listener",
		Resource:     client.Listener,
		Result:       Denied,
		Error:        cause.Error(),
		Actor:        client,
	}
}

// Details returns the values and the error as one line of unescaped text.
func (e Event) Details() string {
	var parts []string
	for _, key := range slices.Sorted(maps.Keys(e.Values)) {
		parts = append(parts, key+"="+e.Values[key])
	}
	if e.Error != "" {
		parts = append(parts, e.Error)
	}
	return strings.Join(parts, " ")
}

// Size limits in bytes. Even if JSON escapes every byte, a line fits in the smallest file.
const (
	maxField  = 256
	maxValues = 4 << 10 // all keys and values of an event
)

// ellipsis marks truncated text. As a key, it marks omitted values.
const ellipsis = "…"

// bounded returns a copy of the event with its client-controlled text truncated.
func (e Event) bounded() Event {
	for _, field := range []*string{&e.Resource, &e.Error, &e.Principal, &e.Address, &e.Listener, &e.ClientID} {
		*field = truncate(*field, maxField)
	}
	if len(e.Values) > 0 {
		e.Values = boundedValues(e.Values)
	}
	return e
}

// boundedValues shares the space equally among the longest values, so that they cannot displace a short one.
func boundedValues(all map[string]string) map[string]string {
	const overhead = 16 // of a truncated key and value in JSON
	keys := slices.SortedFunc(maps.Keys(all), func(a, b string) int {
		return cmp.Or(cmp.Compare(len(a)+len(all[a]), len(b)+len(all[b])), cmp.Compare(a, b))
	})
	values := make(map[string]string)
	room := maxValues
	for i, fullKey := range keys {
		key := truncate(fullKey, maxField)
		if room < len(key)+overhead {
			values[ellipsis] = ellipsis
			break
		}
		share := room/(len(keys)-i) - len(key) - overhead
		values[key] = truncate(all[fullKey], max(share, 0))
		room -= len(key) + len(values[key]) + overhead
	}
	return values
}

func truncate(text string, limit int) string {
	if len(text) <= limit {
		return text
	}
	for limit > 0 && !utf8.RuneStart(text[limit]) {
		limit--
	}
	return text[:limit] + ellipsis
}
