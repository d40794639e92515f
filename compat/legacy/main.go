// Command legacy tests a broker with clients that use the protocol versions that Kafka 4 removed (KIP-896):
//
//	go run ./compat/legacy ADDR [PATTERN]
//
// Each client has a driver with the interface that drivers/start describes, so all clients run the same cases. franz-go
// is the current client with which they exchange records and offsets.
//
// The command owns the cases and does not depend on the broker implementation. The SASL and failover cases start
// dedicated brokers: Blumfeld by default, or Apache Kafka with BROKER=kafka.
package main

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"os/signal"
	"regexp"
	"slices"
	"sync"
	"syscall"
	"time"

	"blumfeld/compat/report"
)

const (
	atOnce    = 8 // the cases mostly wait for rebalances and commits
	caseLimit = 4 * time.Minute
	runLimit  = 14 * time.Minute // below the limit of the compat command, so that the failures are reported
)

type testCase struct {
	name   string
	client client
	run    func(*scenario) error
}

func (c testCase) String() string { return c.client.name + "/" + c.name }

// suite selects and runs cases, and reports their results.
type suite struct {
	wanted *regexp.Regexp

	mu     sync.Mutex
	report report.Report
}

func main() {
	if len(os.Args) < 2 {
		fmt.Fprintln(os.Stderr, "usage: legacy ADDR [PATTERN]")
		os.Exit(2)
	}
	s := &suite{report: report.Report{W: os.Stdout}}
	if err := s.run(os.Args[1], cmp.Or(os.Args[2:]...)); err != nil {
		s.report.Case("run", err)
	}
	os.Exit(s.report.End())
}

func (s *suite) run(addr, pattern string) (err error) {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	ctx, cancel := context.WithTimeout(ctx, runLimit)
	defer cancel()
	if s.wanted, err = regexp.Compile(pattern); err != nil {
		return err
	}
	if err := s.runCases(ctx, target{addrs: addr}, s.selected(recordCases, groupCases), atOnce); err != nil {
		return err
	}
	work, err := os.MkdirTemp("", "blumfeld-legacy-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(work)
	brokers := &dedicated{dir: work, apache: os.Getenv("BROKER") == "kafka"}
	if err := s.runSASL(ctx, brokers); err != nil {
		return err
	}
	return s.runFailover(ctx, brokers)
}

// selected returns the cases of all clients that match the pattern.
func (s *suite) selected(lists ...func(client) []testCase) (cases []testCase) {
	for _, c := range clients {
		for _, list := range lists {
			cases = append(cases, list(c)...)
		}
	}
	return slices.DeleteFunc(cases, func(c testCase) bool { return !s.wanted.MatchString(c.String()) })
}

// runCases runs up to `parallel` cases at a time. It returns an error only if ctx ends.
func (s *suite) runCases(ctx context.Context, t target, cases []testCase, parallel int) error {
	slots := make(chan struct{}, parallel)
	var running sync.WaitGroup
	for _, c := range cases {
		slots <- struct{}{}
		if ctx.Err() != nil {
			break
		}
		running.Go(func() {
			defer func() { <-slots }()
			notes, err := runCase(ctx, t, c)
			s.mu.Lock()
			defer s.mu.Unlock()
			s.report.Case(c.String(), err)
			for _, note := range notes {
				s.report.Note(report.Retried, c.String(), note)
			}
		})
	}
	running.Wait()
	return ctx.Err()
}

func runCase(ctx context.Context, t target, c testCase) (notes []string, err error) {
	ctx, cancel := context.WithTimeout(ctx, caseLimit)
	defer cancel()
	s, err := newScenario(ctx, t, c)
	if err != nil {
		return nil, err
	}
	err = c.run(s)
	cancel() // kills the remaining drivers
	logs := s.close()
	if err != nil {
		return s.notes, fmt.Errorf("%w\n%s", err, logs)
	}
	if os.Getenv("VERBOSE") == "1" {
		fmt.Println(logs)
	}
	return s.notes, nil
}
