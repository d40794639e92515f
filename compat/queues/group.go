package main

import (
	"context"
	"fmt"
	"os"
	"slices"
	"sync"
	"time"
)

// group is one case: a share group whose members use one client in one scenario.
type group struct {
	scenario
	client  client
	verbose bool

	mu         sync.Mutex
	jobs       []job // in the order of their offsets
	deliveries []delivery
	// Members wait for `producing` to close, so that the offsets of the jobs are known. After pauseAfter deliveries
	// they wait for `killing`, so that they hold records when the leader is killed.
	producing, killing <-chan struct{}
	paused             bool
}

// pauseAfter is the number of deliveries before the leader is killed.
const pauseAfter = jobsPerWave / 3

func (g *group) id() string { return g.client.name + "/" + g.name }

// member is the suite's view of a share consumer. The suite makes its decisions, so they are in one causal order.
type member struct {
	group *group
	index int
}

func (m *member) String() string { return fmt.Sprintf("%s member %d", m.group.id(), m.index) }

// process records the deliveries of one poll, and returns how to acknowledge them.
func (m *member) process(ctx context.Context, polled []delivery) []ackType {
	g := m.group
	first, resume := g.receive(m, polled)
	select {
	case <-resume:
	case <-ctx.Done():
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	acks := make([]ackType, len(polled))
	for i := range acks {
		d := &g.deliveries[first+i]
		j, _ := find(g.jobs, d.Offset) // the checker reports an unknown offset
		d.ack, d.decided = g.decide(j, d.Count), time.Now()
		acks[i] = d.ack
		m.trace("offset %d, key %q, delivery %d: %s", d.Offset, d.Key, d.Count, d.ack)
	}
	return acks
}

// receive appends deliveries. It returns the index of the first, and the channel to wait for before processing them.
func (g *group) receive(m *member, polled []delivery) (first int, resume <-chan struct{}) {
	g.mu.Lock()
	defer g.mu.Unlock()
	first = len(g.deliveries)
	for _, d := range polled {
		d.member, d.received = m.index, time.Now()
		g.deliveries = append(g.deliveries, d)
	}
	if len(g.deliveries) < pauseAfter {
		return first, g.producing
	}
	g.paused = true
	return first, g.killing
}

// acknowledged records the broker's response to the member's oldest unanswered acknowledgement of each offset.
func (m *member) acknowledged(offsets []int64, failure string) {
	g := m.group
	g.mu.Lock()
	defer g.mu.Unlock()
	m.trace("acknowledged %v %s", offsets, failure)
	for _, offset := range offsets {
		i := slices.IndexFunc(g.deliveries, func(d delivery) bool {
			return d.member == m.index && d.Offset == offset && !d.answered
		})
		if i >= 0 {
			g.deliveries[i].answered, g.deliveries[i].confirmed = true, failure == ""
		}
	}
}

func (m *member) trace(format string, args ...any) {
	if m.group.verbose {
		fmt.Fprintf(os.Stderr, "%s %s: %s\n", time.Now().Format("04:05.000"), m, fmt.Sprintf(format, args...))
	}
}

func (g *group) addJobs(jobs []job) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.jobs = slices.Concat(g.jobs, jobs)
}

func (g *group) isPaused() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.paused
}

// history returns what the members have reported so far.
func (g *group) history(letters []deadLetter) history {
	g.mu.Lock()
	defer g.mu.Unlock()
	return history{scenario: g.scenario, jobs: g.jobs, deliveries: slices.Clone(g.deliveries), letters: letters}
}
