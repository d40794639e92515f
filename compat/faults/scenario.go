package main

import (
	"context"
	"fmt"
	"os"
	"regexp"
	"runtime"
	"strings"
	"sync"
	"time"

	"blumfeld/internal/lib/backoff"
)

// caseLimit is shorter than the timeout of the transactions, so an open transaction fails its case.
const caseLimit = 90 * time.Second

// scenario is one case with one client. Its methods end the case if they fail, like testing.T.Fatal.
type scenario struct {
	*suite
	ctx    context.Context
	client string
	name   string // of the topic and the group, the client id, and the transactional id
	began  time.Time
	actors int
	err    error

	mu      sync.Mutex
	journal []string
}

func (s *suite) play(ctx context.Context, client string, c testCase) error {
	ctx, cancel := context.WithTimeout(ctx, caseLimit)
	defer cancel()
	sc := &scenario{suite: s, ctx: ctx, client: client, name: client + "-" + strings.ReplaceAll(c.name, "/", "-"), began: time.Now()}
	var running sync.WaitGroup
	running.Go(func() {
		sc.createTopic()
		c.run(sc)
	})
	running.Wait()
	sc.mu.Lock()
	defer sc.mu.Unlock()
	journal := strings.Join(sc.journal[:min(len(sc.journal), 40)], "\n")
	if sc.err != nil {
		return fmt.Errorf("%w\n%s", sc.err, journal)
	}
	if os.Getenv("VERBOSE") == "1" {
		fmt.Printf("%s:\n%s\n", sc.name, journal)
	}
	return nil
}

func (s *scenario) note(line string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.journal = append(s.journal, fmt.Sprintf("%5.1f s %s", time.Since(s.began).Seconds(), line))
}

func (s *scenario) must(err error) {
	if err != nil {
		s.err = err
		runtime.Goexit()
	}
}

// expect compares a whole text with a regular expression.
func (s *scenario) expect(what, got, pattern string) {
	if !regexp.MustCompile("^(" + pattern + ")$").MatchString(got) {
		s.must(fmt.Errorf("%s: got %q, want %q", what, got, pattern))
	}
}

func (s *scenario) until(what string, holds func() bool) {
	for !holds() {
		if !backoff.Sleep(s.ctx, 100*time.Millisecond) {
			s.must(fmt.Errorf("waiting for %s: %w", what, s.ctx.Err()))
		}
	}
}

// lasts checks that something takes at least the given time.
func (s *scenario) lasts(least time.Duration, do func()) {
	began := time.Now()
	do()
	if took := time.Since(began); took < least {
		s.must(fmt.Errorf("it took %v, want at least %v", took, least))
	}
}

// by selects an expectation in which the clients differ.
func (s *scenario) by(forJava, forLibrdkafka, forFranz string) string {
	return map[string]string{java: forJava, librdkafka: forLibrdkafka, franz: forFranz}[s.client]
}
