// Command apache runs Apache Kafka's own tests against Blumfeld. The `run` script documents its environment variables.
//
// The tests come from Kafka's published jars and normally start Kafka servers inside the test JVM. The classes in `src`
// make those server objects launch Blumfeld instead, and use the Kafka protocol to retrieve the state that tests
// inspect.
//
// The command owns the JVMs and compares the results with the `reasons` file. It does not contain logic for individual
// tests.
package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"

	"blumfeld/compat/report"
	"blumfeld/integration/process"
)

const here = "compat/apache"

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	r := report.Report{W: os.Stdout}
	if err := run(ctx, &r, os.Args[1:]); err != nil {
		r.Case("apache", err)
	}
	os.Exit(r.End())
}

// suite is one run of the command.
type suite struct {
	binary  string // empty for Apache Kafka
	work    string // for the data of the nodes
	lanes   int
	limit   time.Duration
	results *results
}

func run(ctx context.Context, r *report.Report, wanted []string) (err error) {
	var s suite
	var laneErr, limitErr error
	s.lanes, laneErr = strconv.Atoi(cmp.Or(os.Getenv("LANES"), "4"))
	s.limit, limitErr = time.ParseDuration(cmp.Or(os.Getenv("LIMIT"), "6m"))
	tries, triesErr := strconv.Atoi(cmp.Or(os.Getenv("TRIES"), "2"))
	methods, catalogErr := readCatalog(filepath.Join(here, "target"), strings.Fields(os.Getenv("AREAS")))
	known, reasonsErr := readReasons(filepath.Join(here, "reasons"))
	if err := errors.Join(laneErr, limitErr, triesErr, catalogErr, reasonsErr); err != nil {
		return err
	}
	catalog, err := readCatalog(filepath.Join(here, "target"), nil)
	if err != nil {
		return err
	}
	if err := known.check(catalog); err != nil {
		return err
	}
	methods = choose(methods, wanted, os.Getenv("QUICK") == "1")
	if s.work, err = os.MkdirTemp("", "blumfeld-apache-"); err != nil {
		return err
	}
	defer os.RemoveAll(s.work)
	folder := ".ci/results/apache"
	if os.Getenv("BROKER") == "kafka" {
		folder, known = folder+"-on-kafka", nil
	} else if s.binary = os.Getenv("BINARY"); s.binary == "" {
		if s.binary, err = process.Build(ctx, s.work); err != nil {
			return err
		}
	}
	if s.results, err = openResults(folder); err != nil {
		return err
	}
	defer s.results.close(&err)
	for try := range tries {
		todo := methods
		if try > 0 || os.Getenv("FAILED") == "1" {
			todo = s.results.unexpected(methods, known)
			s.results.reportRetries(r, todo, known)
		}
		if err := s.runAll(ctx, todo); err != nil {
			return err
		}
	}
	s.results.report(r, methods, known)
	return nil
}

func (s *suite) runAll(ctx context.Context, methods []method) error {
	all := batches(methods)
	queue := make(chan []method, len(all))
	for _, b := range all {
		queue <- b
	}
	close(queue)
	fmt.Printf("%d methods in %d lanes\n", len(methods), s.lanes)
	lanes, ctx := errgroup.WithContext(ctx)
	for range max(s.lanes, 1) {
		lanes.Go(func() error { return s.lane(ctx, queue) })
	}
	return lanes.Wait()
}
