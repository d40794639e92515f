// Command differential sends identical requests to fresh Blumfeld and Apache Kafka brokers and compares the responses
// field by field. It covers every version of every API that Blumfeld serves: those that Kafka 4 removed are compared with
// Kafka 3.9, with -kafka3.
//
//	go run ./compat/differential [-access | -kafka3] [-run PATTERN] [-v]
//
// Test cases, called rows, are in the `rows` directory; README.md describes their format. The run fails on any
// difference that the `differences` file does not list, and on unused entries in that file. IDs and timestamps
// legitimately differ between brokers, so they are replaced with placeholders first.
//
// The command owns the row format and the comparison. It does not contain expected responses, since Apache Kafka
// supplies them.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"regexp"
	"sync"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// secondChances is how many failed rows of a whole run get a second run, on new brokers. Apache Kafka runs in real time, and a pause of its
// JVM can change a response. The output names these rows.
const secondChances = 3

type options struct {
	run     *regexp.Regexp
	verbose bool
	ours    string // address of the broker to compare; empty for a new Blumfeld
	self    bool
	access  bool
	kafka3  bool
}

// whole reports whether all rows run, and Blumfeld is one of the two brokers. Only then can a row or a difference be missed.
func (o options) whole() bool { return o.run.String() == "" && !o.self && o.ours == "" }

func main() {
	var o options
	pattern := flag.String("run", "", "run only the rows whose names match `PATTERN`; set-up steps always run")
	flag.BoolVar(&o.verbose, "v", false, "print Kafka's responses")
	flag.StringVar(&o.ours, "ours", "", "compare the broker at host:port instead of Blumfeld; it must have no data yet")
	flag.BoolVar(&o.self, "self", false, "compare Apache Kafka with itself; any difference is an error in the rows")
	flag.BoolVar(&o.access, "access", false, "compare the authorizers, with the rows in the folder access")
	flag.BoolVar(&o.kafka3, "kafka3", false, "compare the versions that Kafka 4 removed with Kafka 3.9")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	var err error
	if o.run, err = regexp.Compile(*pattern); err == nil {
		r, compare := report{out: os.Stdout, verbose: o.verbose}, differential
		if o.access {
			compare = access
		} else if o.whole() {
			r.chances = secondChances
		}
		if o.kafka3 {
			compare = compareKafka3
		}
		if err = compare(ctx, o, &r); err == nil {
			r.sum()
			if r.failed > 0 || r.passed == 0 {
				os.Exit(1)
			}
			return
		}
	}
	fmt.Println("FAIL", err)
	fmt.Println("0 passed, 1 failed")
	os.Exit(1)
}

func differential(ctx context.Context, o options, r *report) (err error) {
	table, err := readRows(files)
	if err != nil {
		return err
	}
	allowed, err := readDifferences(differencesText)
	if err != nil {
		return fmt.Errorf("differences: %w", err)
	}
	kafka, ours, end, err := start(ctx, o, settings())
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, end()) }()

	served, versions, err := commonVersions(kafka, ours)
	if err != nil {
		return err
	}
	began := time.Now()
	runs := plan(table, o.run, versions)
	results, err := runBoth(ctx, kafka, ours, began, runs, versions)
	if err != nil {
		return err
	}
	r.results(runs, results[0], results[1], allowed)
	if o.whole() {
		r.coverage(runs, served)
		r.differences(allowed)
	}
	fmt.Fprintf(r.out, "%d rows, %d runs in all versions, %d responses compared, %d differences explained, in %.0f s\n",
		r.rows, r.runs, r.compared, r.explained, time.Since(began).Seconds())
	if o.run = r.secondRun(); o.run != nil {
		return differential(ctx, o, r)
	}
	return nil
}

// commonVersions returns the versions that `ours` serves, and a function for those that both brokers serve.
func commonVersions(kafka, ours broker) (map[int16][2]int16, func(int16) (low, high int16, ok bool), error) {
	theirs, err := served(kafka.addr)
	if err != nil {
		return nil, nil, fmt.Errorf("asking Apache Kafka for its versions: %w", err)
	}
	served, err := served(ours.addr)
	if err != nil {
		return nil, nil, fmt.Errorf("asking the compared broker for its versions: %w", err)
	}
	for _, key := range []kmsg.Key{kmsg.GetTelemetrySubscriptions, kmsg.PushTelemetry} { // both serve them, also while they do not list them
		theirs[key.Int16()], served[key.Int16()] = [2]int16{}, [2]int16{}
	}
	return served, func(key int16) (low, high int16, ok bool) {
		a, okA := theirs[key]
		b, okB := served[key]
		return max(a[0], b[0]), min(a[1], b[1]), okA && okB
	}, nil
}

// runBoth returns the results of Kafka and of the other broker.
func runBoth(ctx context.Context, kafka, ours broker, began time.Time, runs []*run, versions func(int16) (low, high int16, ok bool)) ([2]map[*run]result, error) {
	var results [2]map[*run]result
	var errs [2]error
	var both sync.WaitGroup
	for i, b := range []broker{kafka, ours} {
		both.Go(func() { results[i], errs[i] = runAll(ctx, b, began, runs, versions) })
	}
	both.Wait()
	return results, errors.Join(errs[0], errs[1])
}

// start starts Apache Kafka and the broker to compare with it. The returned function
// `end` stops both and removes their files.
func start(ctx context.Context, o options, settings []string) (kafka, ours broker, end func() error, err error) {
	work, err := os.MkdirTemp("", "blumfeld-differential-")
	if err != nil {
		return kafka, ours, nil, err
	}
	end = func() error {
		var errs []error
		for _, b := range []broker{kafka, ours} {
			if b.end != nil {
				errs = append(errs, b.end())
			}
		}
		return errors.Join(append(errs, os.RemoveAll(work))...)
	}
	release, likeKafka := "", "blumfeld.legacy.clients.enable=false"
	if o.kafka3 {
		release, likeKafka = "3.9", "blumfeld.kafka.defaults=3"
	}
	if kafka, err = startKafka(ctx, work, release, settings); err != nil {
		return kafka, ours, nil, errors.Join(err, end())
	}
	switch {
	case o.self:
		ours, err = startKafka(ctx, work, release, settings)
	case o.ours != "":
		ours = broker{addr: o.ours}
	default:
		ours, err = startBlumfeld(ctx, work, append(settings, likeKafka))
	}
	if err != nil {
		return kafka, ours, nil, errors.Join(err, end())
	}
	kafka.login, ours.login = o.access, o.access
	return kafka, ours, end, nil
}

// run is a row in one version, or a set-up step.
type run struct {
	file    file
	row     *row // nil for set-up
	setup   *step
	version int16
	number  int // each run of a row has its own number; both brokers get the same number
}

type result struct {
	responses []stepResponse
	err       error
	took      time.Duration
}

// plan returns all runs in their order.
func plan(table []file, wanted *regexp.Regexp, versions func(int16) (low, high int16, ok bool)) []*run {
	var all []*run
	for _, f := range table {
		low, high, ok := int16(0), int16(0), true
		if f.subject >= 0 {
			low, high, ok = versions(f.subject)
		}
		rows := 0
		for _, p := range f.parts {
			if p.row != nil && wanted.MatchString(p.row.name) {
				rows++
			}
		}
		if !ok || rows == 0 && f.name != "prelude" {
			continue
		}
		for _, p := range f.parts {
			if p.setup != nil {
				all = append(all, &run{file: f, setup: p.setup})
				continue
			}
			if !wanted.MatchString(p.row.name) && f.name != "prelude" {
				continue
			}
			for v := max(low, p.row.min); v <= min(high, p.row.max); v++ {
				all = append(all, &run{file: f, row: p.row, version: v, number: len(all)})
			}
		}
	}
	return all
}

func runAll(ctx context.Context, b broker, began time.Time, runs []*run, versions func(int16) (low, high int16, ok bool)) (map[*run]result, error) {
	cl, err := newClient(b.addr, began, versions)
	if err != nil {
		return nil, err
	}
	cl.login = b.login
	defer cl.close()
	if err := cl.begin(); err != nil {
		return nil, fmt.Errorf("%s: %w", b.addr, err)
	}
	results := make(map[*run]result, len(runs))
	for _, r := range runs {
		if r.setup != nil {
			if err := cl.setUp(r.file, r.setup); err != nil {
				return nil, fmt.Errorf("%s: %w", b.addr, err)
			}
			continue
		}
		began := time.Now()
		responses, err := cl.runRow(ctx, r)
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
		results[r] = result{responses, err, time.Since(began)}
	}
	return results, nil
}
