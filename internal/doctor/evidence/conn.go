package evidence

import (
	"fmt"
	"strings"
	"sync"
	"time"

	"blumfeld/internal/doctor"
)

// maxHeld bounds the events that one connection keeps open.
const maxHeld = 128

// Conn collects the evidence of one connection. A nil Conn collects none.
type Conn struct {
	ledger          *Ledger
	id              string
	program         doctor.Client
	listener, local string

	// Only the goroutine that reads the requests uses these.
	writing
	fetchDue time.Time

	mu   sync.Mutex
	held map[event]hold
}

type hold struct {
	stats *eventStats
	told  time.Time
}

// Open begins a connection that has arrived at the address `local`. Our own commands and pages leave no evidence: they explain themselves.
func (l *Ledger) Open(c doctor.Client, listener, local string) *Conn {
	if l == nil || c.Software == "blumfeld" || c.ID == "blumfeld" || c.ID == "blumfeld-console" {
		return nil
	}
	c.ID = cut(c.ID, maxText)
	if len(c.User) > maxName { // a shortened name could be another user's
		c.User = ""
	}
	return &Conn{ledger: l, id: c.ID, program: c.Program(), listener: listener, local: local}
}

// Close ends a connection whose requests have all ended.
func (c *Conn) Close(now time.Time, byClient bool) {
	if c == nil {
		return
	}
	if byClient && c.batches > 0 && c.records <= 2 && now.Sub(c.began) < 10*time.Second {
		c.note(event{act: doctor.WritesOnce, name: c.topics[0]}, "", now)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.ledger.mu.Lock()
	defer c.ledger.mu.Unlock()
	for _, h := range c.held {
		h.stats.open--
	}
	c.held = nil
}

// does notes what can happen very often.
func (c *Conn) does(e event, now time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	h, held := c.held[e]
	switch full := len(c.held) == maxHeld; {
	case held && now.Sub(h.told) < time.Second:
	case full && e.act == doctor.Reads: // it cannot tell all that it receives, so it must not seem to read in vain
		c.ledger.mu.Lock()
		defer c.ledger.mu.Unlock()
		c.ledger.dropped[e.act] = now
	case held || !full:
		c.tell(e, "", now)
	}
}

// event notes what counts each time. It returns how many open connections have done it.
func (c *Conn) note(e event, detail string, now time.Time) int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.tell(e, cut(detail, maxName), now)
}

func (c *Conn) tell(e event, detail string, now time.Time) (open int) {
	if len(e.name) > maxName { // the rights on a shortened name would be others
		return 0
	}
	e.name = strings.Clone(e.name)
	k, id := key{e, c.program}, c.id
	switch e.act {
	case owns:
		k.program = doctor.Client{}
	case doctor.Arrives:
		k.program, id = doctor.Client{Host: c.program.Host, User: c.program.User}, ""
	}
	c.ledger.mu.Lock()
	defer c.ledger.mu.Unlock()
	s := c.ledger.add(k, now)
	s.id, s.detail = id, detail
	h, held := c.held[e]
	if !held && len(c.held) == maxHeld {
		return s.open
	}
	if h.stats != s { // also after the ledger has dropped the event
		s.open++
	}
	if !held && !(e.act == doctor.Writes && c.sentBadRecords) {
		s.newest = now
	}
	if c.held == nil {
		c.held = make(map[event]hold)
	}
	c.held[e] = hold{s, now}
	return s.open
}

func (c *Conn) arrives(now time.Time) { c.does(event{act: doctor.Arrives, name: c.listener}, now) }

// Faulted notes that a fault rule has applied to a request.
func (c *Conn) Faulted(now time.Time) {
	if c != nil {
		c.note(event{act: doctor.Faulted, name: c.listener}, "", now)
	}
}

// UsesLegacy notes a request in a version that Kafka 4 has removed.
func (c *Conn) UsesLegacy(apiVersion string, now time.Time) {
	if c != nil {
		c.does(event{act: doctor.UsesLegacy, name: apiVersion}, now)
	}
}

// Disconnected notes that the broker closes the connection. The reason must not name a topic, group or transaction,
// because its readers need no permission on them. code is one of the codes of doctor.Disconnected.
func (c *Conn) Disconnected(code int16, reason string, now time.Time) {
	if c != nil {
		c.note(event{act: doctor.Disconnected, name: c.listener, code: code}, reason, now)
	}
}

// Fetches reports whether it is time to call Reads again. Only a handler may call it.
func (c *Conn) Fetches(now time.Time) bool {
	if c == nil || now.Before(c.fetchDue) {
		return false
	}
	c.fetchDue = now.Add(2 * time.Second)
	c.arrives(now)
	return true
}

// Reads notes a topic for which a consumer waits.
func (c *Conn) Reads(topic string, committed bool, now time.Time) {
	if c.does(event{act: doctor.Reads, name: topic}, now); committed {
		c.does(event{act: doctor.ReadsCommitted, name: topic}, now)
	}
}

// Receives notes that a consumer gets records.
func (c *Conn) Receives(topic string, now time.Time) {
	c.does(event{act: doctor.Receives, name: topic}, now)
}

// Overtaken notes a fetch below the start of a log.
func (c *Conn) Overtaken(topic string, partition int32, offset, start int64, now time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	e := event{act: doctor.Overtaken, name: topic}
	if _, ok := c.held[event{act: doctor.Receives, name: topic}]; ok && offset > 0 {
		e.code = 1
	}
	c.tell(e, fmt.Sprintf("offset %d of partition %d, whose log start offset was %d", offset, partition, start), now)
}
