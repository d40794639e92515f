// Package injector implements fault selection for one broker. It owns the active rules, their counters and HTTP routes,
// and the random choices of --chaos. Handlers consult it at each injection point and apply the fault themselves, so it
// does not depend on Kafka requests, logs or coordinators.
package injector

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"blumfeld/internal/fault"
)

const (
	maxActive = 100
	maxKept   = 1000 // with those that have ended, whose counts a test reads at its end
)

// Set has the rules. It needs no goroutine: a rule expires when somebody looks at it.
type Set struct {
	logger *slog.Logger
	armed  atomic.Bool // there is chaos, or a rule that may be active

	mu           sync.Mutex // no other lock is taken under it
	kept, active []*rule    // in ID order
	ids          ruleIDs
	chaos        *chaos
	printer      *printer      // set once, before the first chaos
	forFetches   chan struct{} // closed by the next new rule that can hit a fetch
}

type rule struct {
	fault.Rule
	id               int // 0: chaos has chosen it
	name             string
	expires          time.Time
	matched, applied int
	began, cleared   chan struct{} // nil for chaos
}

// New returns a set without rules.
func New(logger *slog.Logger) *Set { return &Set{logger: logger, forFetches: make(chan struct{})} }

// Armed reports whether a fault may be due.
func (s *Set) Armed() bool { return s.armed.Load() }

func (r *rule) state(now time.Time) string {
	switch {
	case r.applied > 0 && r.applied == r.Limit():
		return fault.Done
	case now.Before(r.expires):
		return fault.Active
	}
	return fault.Expired
}

func (r *rule) status() fault.Status {
	return fault.Status{ID: r.id, Rule: r.String(), State: r.state(time.Now()), Matched: r.matched, Applied: r.applied, Expires: r.expires.UTC()}
}

func (r *rule) hitsFetches() bool { return r.On == fault.Fetch || r.Kind == fault.Outage }

// current returns the active rules. The caller holds mu.
func (s *Set) current() []*rule {
	now := time.Now()
	s.active = slices.DeleteFunc(s.active, func(r *rule) bool { return r.state(now) != fault.Active })
	s.armed.Store(len(s.active) > 0 || s.chaos != nil)
	return s.active
}

func (s *Set) add(a fault.Addition) (fault.Status, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.current()) == maxActive {
		return fault.Status{}, fmt.Errorf("the limit of %d active rules has been reached: clear some first", maxActive)
	}
	id, err := s.ids.claim(a.ID, time.Now())
	if err != nil {
		return fault.Status{}, err
	}
	if len(s.kept) == maxKept {
		oldest := slices.IndexFunc(s.kept, func(r *rule) bool { return !slices.Contains(s.active, r) })
		s.kept = slices.Delete(s.kept, oldest, oldest+1)
	}
	r := &rule{
		Rule: a.Rule, id: id, name: fmt.Sprintf("fault rule %d (%s)", id, a.Rule), expires: time.Now().Add(a.Rule.Life()),
		began: make(chan struct{}), cleared: make(chan struct{}),
	}
	s.kept, s.active = insertByID(s.kept, r), insertByID(s.active, r)
	if s.armed.Store(true); r.hitsFetches() {
		close(s.forFetches)
		s.forFetches = make(chan struct{})
	}
	return r.status(), nil
}

// insertByID keeps the rules in ID order, so that brokers agree on their precedence in whatever order they arrive.
func insertByID(rules []*rule, r *rule) []*rule {
	position, _ := slices.BinarySearchFunc(rules, r, func(a, b *rule) int { return cmp.Compare(a.id, b.id) })
	return slices.Insert(rules, position, r)
}

// Clear removes a rule, or all for the id 0, and ends their delays. It returns their last counts.
func (s *Set) Clear(id int) []fault.Status {
	s.mu.Lock()
	defer s.mu.Unlock()
	removed, meant := []fault.Status{}, func(r *rule) bool { return id == 0 || r.id == id }
	for _, r := range s.kept {
		if meant(r) {
			removed = append(removed, r.status())
			close(r.cleared)
		}
	}
	s.kept, s.active = slices.DeleteFunc(s.kept, meant), slices.DeleteFunc(s.active, meant)
	return removed
}

func (s *Set) list() fault.List {
	s.mu.Lock()
	defer s.mu.Unlock()
	l := fault.List{Rules: []fault.Status{}, NextID: s.ids.next()}
	for _, r := range s.kept {
		l.Rules = append(l.Rules, r.status())
	}
	if s.chaos != nil {
		l.Chaos = &s.chaos.seed
	}
	return l
}

func (s *Set) find(id int) (*rule, fault.Status) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if i := slices.IndexFunc(s.kept, func(r *rule) bool { return r.id == id }); i >= 0 {
		return s.kept[i], s.kept[i].status()
	}
	return nil, fault.Status{}
}

// await returns when a rule has applied or ended.
func (s *Set) await(ctx context.Context, id int, patience time.Duration) {
	if r, _ := s.find(id); r != nil {
		select {
		case <-r.began:
		case <-r.cleared:
		case <-time.After(min(patience, time.Until(r.expires))):
		case <-ctx.Done():
		}
	}
}

// Banner returns the console's warning, or "" if no fault is due. Rules name topics and users, so not every visitor may
// see them.
func (s *Set) Banner(withRules bool) string {
	const shown = 3
	if s == nil {
		return ""
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	rules, text := s.current(), "Fault injection is active on this broker."
	if s.chaos != nil {
		text += fmt.Sprintf(" It is running with --chaos %d.", s.chaos.seed)
	} else if len(rules) == 0 {
		return ""
	}
	if !withRules || len(rules) == 0 {
		return text
	}
	for _, r := range rules[:min(len(rules), shown)] {
		text += fmt.Sprintf(" Fault rule %d: %s.", r.id, r.Rule)
	}
	if len(rules) > shown {
		text += fmt.Sprintf(" And %d more.", len(rules)-shown)
	}
	return text + " Run blumfeld fault clear to remove all rules."
}
