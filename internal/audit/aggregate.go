package audit

import "time"

const (
	// window is how long repetitions are counted before they are reported.
	window = time.Minute
	// maxPerClient is how many distinct events one client can have in a window.
	maxPerClient = 20
	// maxDistinct is the same for all clients together.
	maxDistinct = 1000
)

// anyValue replaces the fields in which the occurrences of an overflow event differ.
const anyValue = "*"

// aggregator limits the rate of events without losing their count. It passes on the first occurrence of an event
// immediately, and reports the repetitions as one event at the end of each window. Beyond maxPerClient, a client's
// events are counted without their details, so that it cannot hide those of others. Beyond maxDistinct, they are
// counted without their client.
type aggregator struct {
	ends    time.Time // zero while there are no counters
	counts  map[eventKey]*counter
	clients map[clientKey]int // the number of counters
}

type clientKey struct{ principal, address string }

// eventKey has the fields in which repetitions agree.
type eventKey struct {
	clientKey
	action, resourceType, resource, err string
	result                              Result
}

func keyOf(e Event) eventKey {
	return eventKey{clientKey{e.Principal, e.Address}, e.Action, e.ResourceType, e.Resource, e.Error, e.Result}
}

type counter struct {
	latest  Event
	repeats int
}

// add counts an occurrence. It returns an event to write, unless this is a repetition.
func (a *aggregator) add(e Event, now time.Time) (first Event, ok bool) {
	if a.ends.IsZero() {
		*a = aggregator{ends: now.Add(window), counts: map[eventKey]*counter{}, clients: map[clientKey]int{}}
	}

	e = a.withinLimits(e)
	key := keyOf(e)
	if c := a.counts[key]; c != nil {
		c.latest = e
		c.repeats++
		return Event{}, false
	}
	a.counts[key] = new(counter)
	a.clients[key.clientKey]++
	return e, true
}

// withinLimits returns e, or the overflow event that counts it.
func (a *aggregator) withinLimits(e Event) Event {
	key := keyOf(e)
	if a.counts[key] != nil {
		return e
	}
	overflow := Event{Action: anyValue, ResourceType: anyValue, Resource: anyValue, Result: e.Result, Actor: e.Actor}
	if a.clients[key.clientKey] >= maxPerClient {
		e = overflow
	}
	if len(a.counts) >= maxDistinct && a.counts[keyOf(e)] == nil {
		overflow.Actor = Actor{Principal: anyValue, Address: anyValue, Via: anyValue}
		return overflow
	}
	return e
}

// endWindow returns an event for each counter with repetitions. Those counters continue in the next window, so a client
// that retries forever costs one line per window.
func (a *aggregator) endWindow(now time.Time) (summaries []Event) {
	for key, c := range a.counts {
		if c.repeats == 0 {
			a.remove(key)
			continue
		}
		c.latest.Count = c.repeats
		summaries = append(summaries, c.latest)
		*c = counter{}
	}

	a.ends = now.Add(window)
	if len(a.counts) == 0 {
		*a = aggregator{}
	}
	return summaries
}

func (a *aggregator) remove(key eventKey) {
	delete(a.counts, key)
	a.clients[key.clientKey]--
	if a.clients[key.clientKey] == 0 {
		delete(a.clients, key.clientKey)
	}
}
