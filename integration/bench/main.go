// Command bench compares Blumfeld with Apache Kafka on one machine, and writes all figures of docs/reference/performance.md, which has the method.
//
//	go run ./integration/bench [-rows groups,start] [-report FILE] [-readme FILE]
//
// Each row is one load (rows.go). It runs on both brokers in turn until the interval of their ratio excludes 1 (interval.go), or its time is over.
// A row that measures CPU time also runs on the bare loop (bare.go).
//
// With -old-consumers it only compares down-conversion with Kafka 3.9 (old_consumers.go), and prints the table.
// With -queues it only measures key order in a share group (queues.go), which has its own section in -report.
//
// All figures go into the .csv file beside -report, and the chart into the .svg file. In the two pages, only the text between two markers changes
// (section.go). The files are written after each row, so -rows can finish an interrupted run. They never mix machines or commits.
//
// If a row fails, its note says why, the bench continues with the next row, and the exit code is 1. So it is if Blumfeld is behind Kafka in a row.
//
// This command owns the rows and the comparison. It must not know how a broker works inside: the load comes from
// Kafka's own tools and from Go clients over the network, and the kernel counts the costs of each process. Only tier_store.go writes
// a broker's format, because real uploads would take too long.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// options is the parsed command line.
type options struct {
	load
	effort
	rows            string
	within          time.Duration
	profiles        string
	report, readme  string
	render          bool
	binary, against string
	alone           bool
	oldConsumers    bool
	queues          bool
	queueOptions
}

func main() {
	if len(os.Args) >= 3 && os.Args[1] == bareCommand {
		fmt.Fprintln(os.Stderr, bareLoop+":", runBare(os.Args[2], os.Args[3:]))
		os.Exit(1)
	}
	var o options
	flag.IntVar(&o.pairs, "pairs", 5, "least number of pairs; a slow row needs only 3")
	flag.DurationVar(&o.time, "time", time.Minute, "time for the further pairs of an inconclusive row; a slow row gets three times as much")
	flag.DurationVar(&o.warmUp, "warm-up", warmUpLimit, "longest warm-up of Apache Kafka for a row")
	flag.DurationVar(&o.within, "within", 90*time.Minute, "time limit for the whole run")
	flag.IntVar(&o.bytes, "bytes", 256<<20, "bytes of values in a run at top speed")
	flag.DurationVar(&o.sustained, "sustained", sustainedPeriod, "length of a run with a steady 40 MB/s; the disk needs 120 MB for each second")
	flag.StringVar(&o.binary, "binary", "", "measure this build of Blumfeld; by default the bench builds it")
	flag.StringVar(&o.against, "against", "", "another build of Blumfeld, which takes Kafka's place")
	flag.BoolVar(&o.alone, "alone", false, "run without Apache Kafka")
	flag.StringVar(&o.kafka, "kafka", "compat/kafka/kafka", "the script that starts Apache Kafka and its tools")
	flag.StringVar(&o.rows, "rows", "", "measure only these rows: names of sets or parts of row names, separated by commas. Sets: "+strings.Join(sets(rows()), ", "))
	flag.StringVar(&o.profiles, "profiles", "", "measure nothing: write a CPU profile of Blumfeld for each row into this directory")
	flag.StringVar(&o.report, "report", "", "write the tables between the markers of this file, usually docs/reference/performance.md, and beside it the figures (.csv) and the chart (.svg)")
	flag.StringVar(&o.readme, "readme", "", "write the headlines between the markers of this file, usually README.md")
	flag.BoolVar(&o.render, "render", false, "measure nothing: draw the tables and the chart again from the CSV file of -report")
	flag.BoolVar(&o.oldConsumers, "old-consumers", false, "instead of the rows, print the CPU time of down-conversion relative to Apache Kafka 3.9")
	flag.BoolVar(&o.queues, "queues", false, "instead of the rows, measure key order in a share group")
	flag.IntVar(&o.rounds, "rounds", 6, "with -queues, the number of runs of each workload")
	flag.IntVar(&o.window, "window", defaultWindow, "with -queues, the window that a stuck key fills; 200 takes about a minute and 2000 six")
	flag.Parse()

	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := run(ctx, o); err != nil {
		fmt.Fprintln(os.Stderr, "bench:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, o options) error {
	began := time.Now()
	ctx, cancel := context.WithTimeoutCause(ctx, o.within, fmt.Errorf("the time limit of %v is over", o.within))
	defer cancel()
	if o.oldConsumers {
		return compareOldConsumers(ctx, o)
	}
	if o.queues {
		return measureQueues(ctx, o)
	}
	all := rows()
	chosen, err := choose(all, o.rows)
	if err != nil {
		return err
	}
	published, err := o.read() // before the measurement, so that an error does not cost an hour
	switch {
	case err != nil:
		return err
	case o.render && len(published.entries) == 0:
		return errors.New("-render needs -report, with figures beside it")
	case o.render:
		return o.write(published)
	case o.report+o.readme != "" && (o.binary+o.against != "" || o.alone):
		return errors.New("the pages compare this tree with Apache Kafka, so -report and -readme exclude -binary, -against and -alone")
	}
	fresh := results{origin: origin{machine(), productCommit(ctx), o.otherSide(ctx)}}
	if len(chosen) == len(all) {
		published = fresh
	} else if o.report+o.readme != "" && published.origin != fresh.origin {
		fmt.Fprintln(os.Stderr, "The published figures are from another machine, commit or Kafka, so these rows are only printed.")
		o.report, o.readme = "", ""
	}
	work, err := os.MkdirTemp("", "blumfeld-bench-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(work)
	if err := o.prepare(ctx, work); err != nil {
		return err
	}
	if o.profiles != "" {
		return profile(ctx, chosen, o.binary, work, o.load, o.profiles)
	}
	measure(ctx, chosen, work, o, func(x outcome) {
		fresh, published = fresh.with(all, x), published.with(all, x)
		if len(chosen) == len(all) {
			published.minutes = fmt.Sprintf("%.0f", time.Since(began).Minutes())
		}
		err = errors.Join(err, o.write(published))
	})
	fmt.Print(fresh.tables(chapters()))
	return errors.Join(err, context.Cause(ctx), fresh.faults(chosen))
}

// faults names the rows that have failed, are missing, or are behind.
func (r results) faults(chosen []row) (err error) {
	for _, x := range chosen {
		switch mine := r.of(x); {
		case len(mine) == 0:
			err = errors.Join(err, fmt.Errorf("not measured: %s", x.name))
		case strings.HasPrefix(mine[0].note, failedNote):
			err = errors.Join(err, errors.New(failedNote+x.name))
		case slices.ContainsFunc(mine, func(e entry) bool { return e.verdict == behind }):
			err = errors.Join(err, fmt.Errorf("behind: %s", x.name))
		}
	}
	return err
}

// prepare builds Blumfeld, unless the command line names a build.
func (o *options) prepare(ctx context.Context, work string) error {
	if o.against != "" {
		if _, err := exec.LookPath(o.against); err != nil {
			return err
		}
	}
	if o.binary != "" {
		return nil
	}
	o.binary = filepath.Join(work, "blumfeld")
	compile := exec.CommandContext(ctx, "integration/dist/compile", o.binary) // what users get
	compile.Stderr = os.Stderr
	return compile.Run()
}

// measure runs the rows, one set-up after the other. If a set-up does not start, its rows have no outcome.
func measure(ctx context.Context, chosen []row, work string, o options, take func(outcome)) {
	for i, s := range setups() {
		if list := s.rows(chosen); len(list) > 0 && ctx.Err() == nil {
			if err := s.measure(ctx, list, filepath.Join(work, strconv.Itoa(i)), o, take); err != nil {
				fmt.Fprintf(os.Stderr, "the brokers for %s do not start: %v\n", strings.Join(sets(list), ", "), err)
			}
		}
	}
}

func (s setup) measure(ctx context.Context, list []row, work string, o options, take func(outcome)) error {
	if err := os.Mkdir(work, 0o700); err != nil {
		return err
	}
	defer os.RemoveAll(work)
	brokers, err := s.brokers(ctx, o, work)
	if err != nil {
		return err
	}
	stop, err := startBrokers(ctx, brokers)
	if err != nil {
		return err
	}
	defer stop()
	newRunner(brokers, o.load, o.effort).all(ctx, list, take)
	return nil
}

// otherSide names the program with which Blumfeld is compared.
func (o options) otherSide(ctx context.Context) string {
	if o.against != "" {
		return otherBlumfeld
	}
	version, _ := exec.CommandContext(ctx, o.kafka, "version").Output() // a missing launcher shows when the broker starts
	return strings.TrimSpace(apacheKafka + " " + string(version))
}
