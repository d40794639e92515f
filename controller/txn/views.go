package txn

import (
	"cmp"
	"regexp"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
)

type describeCall struct {
	id string
	ch chan Description
}

func (c *describeCall) Fail(err error) {
	c.ch <- Description{Err: err, ProducerID: noProducerID, Epoch: noEpoch, StartMs: -1}
}
func (c *describeCall) handle(s *core) {
	_, t, err := s.lookup(c.id)
	if err == nil && (t == nil || t.removing || t.meta.epoch == noEpoch) {
		err = kerr.TransactionalIDNotFound
	}
	if err != nil {
		c.Fail(err)
		return
	}
	c.ch <- t.describe()
}

func (m *machine) describe() Description {
	d := Description{nil, m.meta.state, m.meta.producerID, m.meta.epoch, m.meta.timeoutMs, m.meta.start, m.meta.partitions}
	if m.meta.state.preparing() {
		d.Partitions = m.unmarked
	}
	return d
}

type listCall struct {
	req     ListRequest
	pattern *regexp.Regexp
	ch      chan ListResponse
}

func (c *listCall) Fail(err error) { c.ch <- ListResponse{Err: err} }
func (c *listCall) handle(s *core) {
	var out ListResponse
	var states []State
	for _, name := range c.req.States {
		if i := slices.Index(stateNames[:], name); i >= 0 {
			states = append(states, State(i))
		} else {
			out.UnknownStates = append(out.UnknownStates, name)
		}
	}
	for _, p := range s.partitions {
		if p.txns == nil {
			c.Fail(kerr.CoordinatorLoadInProgress) // the list would be incomplete
			return
		}
		for id, t := range p.txns {
			if c.matches(s.now, states, &t.meta, id) && !t.removing && t.meta.epoch != noEpoch {
				out.Transactions = append(out.Transactions, Listing{id, t.meta.producerID, t.meta.state})
			}
		}
	}
	slices.SortFunc(out.Transactions, func(a, b Listing) int { return cmp.Compare(a.TransactionalID, b.TransactionalID) })
	c.ch <- out
}

// matches reports whether a transactional id passes the filters of the request. `states` are the states to
// list.
func (c *listCall) matches(now int64, states []State, d *metadata, id string) bool {
	switch r := &c.req; {
	case len(r.ProducerIDs) > 0 && !slices.Contains(r.ProducerIDs, d.producerID):
	case len(r.States) > 0 && !slices.Contains(states, d.state):
	case r.DurationMs >= 0 && now-d.start <= r.DurationMs:
	case c.pattern != nil && !c.pattern.MatchString(id):
	default:
		return true
	}
	return false
}

// Open describes the transactions that have begun and do not have all their markers yet.
type Open struct {
	Count    int
	OldestMs int64 // the age of the oldest
}

// Open returns the open transactions in the partitions that are loaded.
func (c *Coordinator) Open() Open {
	call := make(openCall, 1)
	c.core.Send(call)
	return <-call
}

type openCall chan Open

func (c openCall) Fail(error) { c <- Open{} }
func (c openCall) handle(s *core) {
	var open Open
	for _, p := range s.partitions {
		for _, t := range p.txns {
			if t.meta.state != Ongoing && !t.meta.state.preparing() {
				continue
			}
			open.Count++
			if t.meta.start >= 0 {
				open.OldestMs = max(open.OldestMs, s.now-t.meta.start)
			}
		}
	}
	c <- open
}
