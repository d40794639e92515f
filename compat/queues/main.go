// Command queues verifies key order, retry backoff and delays with the share consumers of the Java client, librdkafka
// and franz-go:
//
//	go run ./compat/queues [PATTERN]
//
// Each case is a share group with three members. All groups consume the same partition on three secured brokers, and
// its leader is killed while members of every group hold records. The members only report deliveries and acknowledge
// them as instructed. check.go judges the resulting history.
//
// The command owns the cases and the checker. It uses only the Kafka protocol and does not depend on broker internals.
package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"regexp"
	"sync"
	"syscall"
	"time"

	"blumfeld/compat/report"
	"blumfeld/integration/process"
	"blumfeld/integration/wait"
	"blumfeld/internal/lib/backoff"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	r := &report.Report{W: os.Stdout}
	if err := run(ctx, r, cmp.Or(os.Args[1:]...)); err != nil {
		r.Case("run", err)
	}
	os.Exit(r.End())
}

// suite is one run of the command.
type suite struct {
	cluster            *cluster
	groups             []*group
	letters            deadLetters
	producing, killing chan struct{} // closed when the step is over
}

func run(ctx context.Context, r *report.Report, pattern string) (err error) {
	wanted, err := regexp.Compile(pattern)
	if err != nil {
		return err
	}
	s := newSuite(wanted)
	if len(s.groups) == 0 {
		return fmt.Errorf("no case matches %q", pattern)
	}
	work, err := os.MkdirTemp("", "blumfeld-queues-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(work)
	binary := os.Getenv("BINARY")
	if binary == "" {
		if binary, err = process.Build(ctx, work); err != nil {
			return err
		}
	}
	if s.cluster, err = newCluster(binary, work); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, s.cluster.close()) }()
	if err := s.cluster.start(ctx); err != nil {
		return err
	}
	if err := s.configure(ctx); err != nil {
		return err
	}

	ctx, stop := s.startClients(ctx)
	defer stop()
	if err := s.produceAndKill(ctx); err != nil {
		return err
	}
	s.awaitEnd(ctx)
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	for _, g := range s.groups {
		r.Case(g.id(), s.verdict(ctx, g))
	}
	return nil
}

func newSuite(wanted *regexp.Regexp) *suite {
	s := &suite{producing: make(chan struct{}), killing: make(chan struct{})}
	s.letters.byGroup = make(map[string][]deadLetter)
	for _, c := range clients() {
		for _, scenario := range scenarios() {
			if c.implicit { // it cannot release or reject a record
				if scenario.stuck {
					continue
				}
				scenario.flaky = false
			}
			g := &group{scenario: scenario, client: c, producing: s.producing, killing: s.killing}
			g.verbose = os.Getenv("VERBOSE") == "1"
			if wanted.MatchString(g.id()) {
				s.groups = append(s.groups, g)
			}
		}
	}
	return s
}

func (s *suite) groupIDs() (ids []string) {
	for _, g := range s.groups {
		ids = append(ids, g.id())
	}
	return ids
}

func (s *suite) configure(ctx context.Context) error {
	if err := s.cluster.createTopic(ctx, jobsTopic, []int32{1, 2, 3}); err != nil {
		return err
	}
	enabled := topicConfig{Name: "errors.deadletterqueue.group.enable", Value: new("true")}
	if err := s.cluster.createTopic(ctx, deadLetterTopic, []int32{3, 2, 1}, enabled); err != nil {
		return err
	}
	for _, g := range s.groups {
		if err := s.cluster.configureGroup(ctx, g.id(), g.settings()); err != nil {
			return err
		}
	}
	return s.cluster.addWorkerUser(ctx, s.groupIDs())
}

// startClients starts the members and the reader of dead letters. The returned context ends if one of them fails.
func (s *suite) startClients(ctx context.Context) (_ context.Context, stop func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	var running sync.WaitGroup
	running.Go(func() { cancel(s.letters.follow(ctx, s.cluster)) })
	remote := make(map[string][]*member)
	for _, g := range s.groups {
		for i := range membersPerGroup {
			m := &member{g, i}
			if library := g.client.library; library != franz {
				remote[library] = append(remote[library], m)
				continue
			}
			running.Go(func() { cancel(runFranz(ctx, s.cluster, m)) })
		}
	}
	for library, members := range remote {
		running.Go(func() { cancel(runRemote(ctx, s.cluster, library, members)) })
	}
	return ctx, func() {
		cancel(nil)
		running.Wait()
	}
}

// produceAndKill produces two waves of jobs. The new leader inherits the delays of the second.
func (s *suite) produceAndKill(ctx context.Context) error {
	// A member that started late could not reveal an early delivery.
	if err := await(ctx, func() error { return s.cluster.checkAssigned(ctx, s.groupIDs()) }); err != nil {
		return err
	}
	if err := s.produce(ctx, 0); err != nil {
		return err
	}
	close(s.producing)
	for _, g := range s.groups {
		err := await(ctx, func() error {
			if !g.isPaused() && len(g.history(nil).violations()) == 0 {
				return fmt.Errorf("%s has had fewer than %d deliveries", g.id(), pauseAfter)
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	if err := s.produce(ctx, jobsPerWave); err != nil {
		return err
	}
	defer close(s.killing)
	return s.cluster.killLeader(ctx)
}

func (s *suite) produce(ctx context.Context, first int) error {
	jobs, err := produceWave(ctx, s.cluster, first)
	if err != nil {
		return cmp.Or(context.Cause(ctx), err)
	}
	for _, g := range s.groups {
		g.addJobs(jobs)
	}
	return nil
}

// awaitEnd waits until each group is complete or has violated a guarantee. It gives up once no group makes progress.
func (s *suite) awaitEnd(ctx context.Context) {
	deliveries := func() (n int) {
		for _, g := range s.groups {
			n += len(g.history(nil).deliveries)
		}
		return n
	}
	for _, g := range s.groups {
		ended := func() error {
			if h := g.history(s.letters.of(g.id())); len(h.violations()) == 0 {
				return s.checkComplete(ctx, g, h)
			}
			return nil
		}
		for before := deliveries(); await(ctx, ended) != nil; before = deliveries() {
			if deliveries() == before {
				return
			}
		}
	}
}

func (s *suite) verdict(ctx context.Context, g *group) error {
	const shown = 5
	h := g.history(s.letters.of(g.id()))
	if violations := h.violations(); len(violations) > 0 {
		first := violations[:min(shown, len(violations))]
		return fmt.Errorf("%d violations:\n%w", len(violations), errors.Join(first...))
	}
	return s.checkComplete(ctx, g, h)
}

// checkComplete returns an error unless the members have finished all jobs that can be finished, and the broker agrees.
func (s *suite) checkComplete(ctx context.Context, g *group, h history) error {
	missing, remaining := h.outstanding()
	if len(missing) > 0 {
		return fmt.Errorf("%d jobs are neither accepted nor dead letters, first offset %d", len(missing), missing[0])
	}
	if err := h.checkConfirmed(); err != nil {
		return err
	}
	lag, err := s.cluster.lag(ctx, g.id())
	if err != nil {
		return fmt.Errorf("describe the group's offsets: %w", err)
	}
	if lag != remaining {
		return fmt.Errorf("the lag is %d, want %d", lag, remaining)
	}
	return nil
}

// await calls check until it returns nil. After wait.Limit, it returns the last error.
func await(ctx context.Context, check func() error) error {
	for deadline := time.Now().Add(wait.Limit); ; {
		err := check()
		if err == nil || time.Now().After(deadline) {
			return err
		}
		if !backoff.Sleep(ctx, 100*time.Millisecond) {
			return context.Cause(ctx)
		}
	}
}
