package injector

import (
	"context"
	"math/bits"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"blumfeld/internal/fault"
)

// Error is what a rule has caused.
type Error struct {
	rule string
	code error // nil for a closed connection
}

func (e *Error) Error() string { return e.rule }
func (e *Error) Unwrap() error { return e.code }

// Request is what the rules do to one request of an application. A rule counts it once, however many of its partitions match.
type Request struct {
	set    *Set
	sender fault.Sender
	// Woken is closed by a new rule that can hit a fetch. ForFetches says that such a rule was active when the request came.
	Woken      <-chan struct{}
	ForFetches bool

	// Set.mu guards the rest, because a coordinator asks on its own goroutine.
	passed []*rule
	hits   []hit
}

type hit struct {
	*rule
	at time.Time
}

// Begin notes the arrival of a request. After an error, which is an outage, it must not be handled.
func (s *Set) Begin(sender fault.Sender) (*Request, error) {
	s.mu.Lock()
	q := &Request{set: s, sender: sender, Woken: s.forFetches, ForFetches: slices.ContainsFunc(s.current(), (*rule).hitsFetches)}
	s.mu.Unlock()
	return q, q.Outage("", -1)
}

// Outage is Refusal for a request that no --on names.
func (q *Request) Outage(topic string, partition int32) error {
	return q.take(fault.Outage, "", topic, partition).causes(nil)
}

func (r *rule) causes(code error) error {
	if r == nil {
		return nil
	}
	return &Error{r.name, code}
}

// Refusal is asked before a partition is served. After an error it must not be.
func (q *Request) Refusal(on fault.On, topic string, partition int32) error {
	if err := q.Outage(topic, partition); err != nil {
		return err
	}
	if r := q.take(fault.Error, on, topic, partition); r != nil {
		return r.causes(r.Error)
	}
	return nil
}

// Served is told that a partition is served. An error replaces the answer to a write.
func (q *Request) Served(on fault.On, topic string, partition int32) (err error) {
	if q.take(fault.LoseAck, on, topic, partition) == nil {
		err = q.take(fault.InDoubt, on, topic, partition).causes(kerr.RequestTimedOut)
	}
	q.take(fault.Delay, on, topic, partition)
	return err
}

// Event is asked when something can happen to a member or a transaction with these partitions. If ok is true, it must happen.
func (q *Request) Event(kind fault.Kind, partitions map[string][]int32) (name string, ok bool) {
	if r := q.take(kind, "", "", -1); r != nil {
		return r.name, true
	}
	for topic, numbers := range partitions {
		for _, p := range numbers {
			if r := q.take(kind, "", topic, p); r != nil {
				return r.name, true
			}
		}
	}
	return "", false
}

// take returns the rule of a kind that applies, or nil.
func (q *Request) take(kind fault.Kind, on fault.On, topic string, partition int32) *rule {
	s := q.set
	s.mu.Lock()
	r, times := q.choose(kind, on, topic, partition)
	s.mu.Unlock()
	switch {
	case times == 0:
	case r.id == 0:
		s.printer.print("chaos: blumfeld fault add " + r.String() + "\n")
	case times <= 10 || bits.OnesCount(uint(times)) == 1: // a client can retry thousands of times a second
		s.logger.Warn("injecting fault", "rule", r.name, "times", times, "client", q.sender.Client[:min(len(q.sender.Client), 200)])
	}
	return r
}

// choose prefers the lowest ID, so equal rules take turns. `times` is 0 if the rule has hit this request before.
func (q *Request) choose(kind fault.Kind, on fault.On, topic string, partition int32) (_ *rule, times int) {
	fits := func(r *rule) bool { return r.Kind == kind && r.On == on && r.Selects(q.sender, topic, partition) }
	for _, h := range q.hits {
		if fits(h.rule) {
			return h.rule, 0
		}
	}
	for _, r := range q.set.active {
		if !fits(r) || r.state(time.Now()) != fault.Active || slices.Contains(q.passed, r) {
			continue
		}
		if r.matched++; !r.Due(r.matched) {
			q.passed = append(q.passed, r)
			continue
		}
		if r.applied++; r.applied == 1 {
			close(r.began)
		}
		q.hits = append(q.hits, hit{r, time.Now()})
		return r, r.applied
	}
	if c := q.set.chaos; c != nil && len(q.hits) == 0 {
		if chosen, ok := c.choose(fault.Rule{Kind: kind, On: on, Sender: q.sender, Topic: topic, Partition: partition}, time.Now()); ok {
			q.hits = append(q.hits, hit{&rule{Rule: chosen, name: "chaos (" + chosen.String() + ")"}, time.Now()})
			return q.hits[0].rule, 1
		}
	}
	return nil, 0
}

func (q *Request) applied() []hit {
	q.set.mu.Lock()
	defer q.set.mu.Unlock()
	return q.hits
}

// Delayed reports whether Finish would wait.
func (q *Request) Delayed() bool {
	return slices.ContainsFunc(q.applied(), func(h hit) bool { return h.Kind == fault.Delay })
}

// Hangup returns an error if the connection must end instead of the answer.
func (q *Request) Hangup() error {
	for _, h := range q.applied() {
		if h.Kind == fault.LoseAck || h.Kind == fault.Outage {
			return h.causes(nil)
		}
	}
	return nil
}

// Finish waits until the answer is due. It returns the names of the rules that have applied, and Hangup.
func (q *Request) Finish(ctx context.Context) (rules string, hangup error) {
	var names []string
	for _, h := range q.applied() {
		if names = append(names, h.name); h.Kind == fault.Delay {
			select {
			case <-time.After(time.Until(h.at.Add(h.Delay))):
			case <-h.cleared:
			case <-ctx.Done():
			}
		}
	}
	return strings.Join(names, ", "), q.Hangup()
}
