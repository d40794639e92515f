package degraded

import "time"

const (
	// SymptomTimeout is how long a symptom lasts before a broker believes it.
	SymptomTimeout = 4 * time.Second
	// ProbeTime is how long a probe waits for its answer.
	ProbeTime = 2 * time.Second
	// remindEvery is how often an isolated broker makes its clients look for other leaders.
	remindEvery = 5 * time.Second
	// remindFor is how long each reminder lasts.
	remindFor = time.Second
)

// Probe is the outcome of a question to another broker.
type Probe struct {
	Broker   int32
	Answered bool
	Refused  bool  // its process has ended, or a firewall rejects the connection
	Revision int64 // of its metadata; 0 if it does not tell
	Replaced bool  // in this metadata the asking broker is fenced, or has a mark that stalls
}

// Observation is the input of one self-check.
type Observation struct {
	// Passed is the scheduled time since the previous self-check, so a pause of the whole process is not a symptom.
	Passed     time.Duration
	DiskHangs  bool
	Doubts     bool    // see Report
	Confirmed  bool    // a majority of the controllers has recently confirmed this broker, or it is alone
	Heard      bool    // the active controller answers its heartbeats
	Survey     bool    // and wants it to probe
	StoreFails bool    // the last probe of the metadata store had no answer
	Marked     Kind    // in its own metadata
	Known      int64   // the revision of this metadata
	Applied    int64   // the revision that its partitions have
	Probes     []Probe // the last one of each other broker that is not fenced, if it has ended
}

// DisconnectScope says whose connections a broker closes. These clients then ask for the leaders again.
type DisconnectScope uint8

// The scopes.
const (
	DisconnectNone DisconnectScope = iota
	RecordUsers                    // producers and consumers
	DisconnectAll
)

// Decision is what a broker says and does until its next look.
type Decision struct {
	Sick    Kind
	Report  Report
	Probe   bool // it must probe the other brokers
	Dismiss DisconnectScope
	// Outdated is a revision in which other brokers have its work, and which it has not applied; or 0.
	Outdated int64
	// Unsure says that the cluster may have gone on without it.
	Unsure bool
	// Reminds is true from time to time while it may be replaced and misses at least half of the brokers.
	Reminds bool
}

// SelfCheck is what a broker remembers between two looks. The zero value is a healthy broker.
type SelfCheck struct {
	unconfirmed, unmoved, sinceReminder time.Duration
	known                               int64
	replaced                            bool
}

// Update returns the Decision for an Observation.
func (s *SelfCheck) Update(at Observation) Decision {
	s.unconfirmed = heldFor(s.unconfirmed, at.Passed, !at.Confirmed)
	s.unmoved = heldFor(s.unmoved, at.Passed, !at.Confirmed && at.Known == s.known)
	s.known = at.Known
	c := Decision{
		Report: Report{Doubts: at.Doubts},
		Probe:  at.DiskHangs || at.Doubts || at.Heard && at.Survey || !at.Confirmed,
	}
	var newest Probe
	answered, silent := 0, 0
	for _, p := range at.Probes {
		if p.Revision > newest.Revision {
			newest = p
		}
		if p.Answered {
			answered++
			continue
		}
		if c.Report.Unreached = append(c.Report.Unreached, p.Broker); !p.Refused {
			silent++
		}
	}
	noController := !at.Heard && s.unconfirmed >= SymptomTimeout
	switch {
	case at.DiskHangs:
		c.Sick, c.Report.Own = DiskHangs, DiskHangs
	case at.Heard && at.StoreFails && s.unmoved >= SymptomTimeout && newest.Revision > at.Known:
		c.Sick, c.Report.Own = MetadataHangs, MetadataHangs
	case noController && silent > 0 && (answered == 0 || silent > answered+1):
		c.Sick = Isolated
	default:
		c.Sick = at.Marked
	}
	// Without a symptom, a broker may just be a moment behind: it has returned from a pause, for example.
	if newest.Replaced && newest.Revision > at.Applied && !at.Confirmed && (c.Sick != "" || s.unmoved >= SymptomTimeout) {
		if c.Outdated = newest.Revision; c.Sick == "" {
			c.Sick = MetadataHangs
		}
	}
	unreached := len(c.Report.Unreached)
	mayBeReplaced := c.Outdated > 0 || (noController && unreached > 0)
	apart := mayBeReplaced && unreached > answered
	c.Reminds = apart && s.sinceReminder < remindFor
	// Brokers that refuse connections have probably stopped, so this one serves all reads between the reminders.
	probablyLast := apart && silent == 0 && c.Outdated == 0
	c.Unsure = c.Reminds || (mayBeReplaced && !probablyLast)
	replaced := c.Outdated > 0 || at.DiskHangs && at.Marked != "" && at.Applied == at.Known
	switch {
	case replaced && !s.replaced:
		c.Dismiss = DisconnectAll // any of their requests may wait for the disk
	case apart && s.sinceReminder == 0:
		c.Dismiss = RecordUsers // it goes on serving those who return, because it may be the last broker
	}
	s.replaced = replaced
	s.sinceReminder = heldFor(s.sinceReminder, at.Passed, apart && s.sinceReminder+at.Passed < remindEvery)
	return c
}

// heldFor returns how long a condition has held without interruption.
func heldFor(before, passed time.Duration, holds bool) time.Duration {
	if !holds {
		return 0
	}
	return before + passed
}
