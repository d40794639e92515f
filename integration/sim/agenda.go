package sim

import (
	"slices"
	"sort"
	"time"
)

// agenda is the list of future events. It has the only clock of the simulation.
type agenda struct {
	now    time.Duration // since the beginning
	events []event       // the next one is last, so a short delay moves few others
}

// event is something that happens at a certain time. Events of the same time happen in the order in which they were added.
type event struct {
	at time.Duration
	do func()
}

// after adds an event.
func (a *agenda) after(delay time.Duration, do func()) {
	at := a.now + delay
	i := sort.Search(len(a.events), func(i int) bool { return a.events[i].at <= at })
	a.events = slices.Insert(a.events, i, event{at, do})
}

// next moves the clock to the next event and returns the function of this event.
func (a *agenda) next() func() {
	last := len(a.events) - 1
	e := a.events[last]
	a.now, a.events = e.at, a.events[:last]
	return e.do
}
