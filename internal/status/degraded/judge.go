package degraded

import (
	"slices"
	"time"
)

const (
	// grace is how long a broker must be sick while another one is healthy. Brokers notice a common cause up to one look apart.
	grace = 2 * time.Second
	// A mark stays for firstHold after the last symptom. Each relapse within `memory` doubles this time.
	firstHold, longestHold = 10 * time.Second, 160 * time.Second
	memory                 = 10 * time.Minute
)

// BrokerState is one registered broker, as the active controller sees it.
type BrokerState struct {
	ID     int32
	Up     bool    // it is alive, and neither fenced nor stopping
	Marked Kind    // in the metadata
	Report *Report // from its last heartbeat; nil if it has sent none, or is of an older version
	// Want is the result of Evaluate: the mark that the metadata must get.
	Want Kind

	since, last time.Time // the beginning and the end of its symptoms
	cured       time.Time
	hold        time.Duration
}

// Evaluate sets Want in each BrokerState. The caller keeps the states between calls. `survey` reports whether all
// brokers must probe each other.
func Evaluate(now time.Time, cases []*BrokerState) (survey bool) {
	symptoms := diagnose(cases)
	healthy, out := 0, 0
	for i, c := range cases {
		if c.Up && symptoms[i] == "" && c.Marked == "" {
			healthy++
		} else {
			out++
		}
		if r := c.Report; c.Up && r != nil {
			survey = survey || r.Doubts || len(r.Unreached) > 0 || c.Marked == Unreachable || c.Marked == CutOff
		}
	}
	for i, c := range cases {
		c.decide(now, symptoms[i], healthy > 0, out > 1)
	}
	return survey
}

// decide sets Want. `relief` says that a broker is healthy, and `needed` that several are not.
func (c *BrokerState) decide(now time.Time, symptom Kind, relief, needed bool) {
	if symptom == "" || !relief || c.since.IsZero() {
		c.since = now
	}
	if symptom != "" || c.last.IsZero() { // a new controller knows no past, so the hold begins again
		c.last = now
	}
	hold := max(c.hold, firstHold)
	if needed {
		hold = firstHold
	}
	before := c.Want
	switch {
	case !c.Up:
		c.Want = ""
	case symptom != "" && (c.Marked != "" || now.Sub(c.since) >= grace):
		c.Want = symptom
	case relief && now.Sub(c.last) < hold:
		c.Want = c.Marked
	default:
		c.Want = ""
	}
	switch {
	case before != "" && c.Want == "":
		c.cured = now
	case before == "" && c.Want != "" && now.Sub(c.cured) < memory:
		c.hold = min(2*c.hold, longestHold)
	case before == "" && c.Want != "":
		c.hold = firstHold
	}
}

// diagnose returns the present symptom of each broker. One broken link between two of several brokers is the fault of neither. A broker of an
// older version has no symptom, because it could not get rid of its mark under a controller of its own version.
func diagnose(cases []*BrokerState) []Kind {
	misses := func(a, b *BrokerState) bool { return a.Report != nil && slices.Contains(a.Report.Unreached, b.ID) }
	symptoms := make([]Kind, len(cases))
	for i, c := range cases {
		if !c.Up || c.Report == nil {
			continue
		}
		others, in, out := 0, 0, 0
		for _, other := range cases {
			if other == c || !other.Up {
				continue
			}
			if others++; misses(other, c) {
				in++
			}
			if misses(c, other) {
				out++
			}
		}
		switch {
		case c.Report.Own != "":
			symptoms[i] = c.Report.Own
		case 2*out > others && out > 1:
			symptoms[i] = CutOff
		case 2*in > others:
			symptoms[i] = Unreachable
		}
	}
	return symptoms
}
