// Command bench compares Blumfeld with Apache Kafka on one machine. Each row of the tables is one task, for example to
// produce large batches. The task runs on both brokers alternately, A B A B, with new topics and groups. So a slow
// phase of the machine affects both brokers. The tables show the median of each broker. Each pair of runs gives a ratio. The
// tables show the median and the range of these ratios.
//
// Some rows also run on the bare loop, a small Go program without broker logic. It shows the highest speed that a broker
// could reach on this machine.
//
//	go run ./integration/bench [-rows groups,start-up] [-pairs 3] [-within 90m] [-report FILE] [-readme FILE]
//
// -rows chooses the rows. -pairs is how often each row runs on both brokers. -within is the time limit for all rows
// together. -report names the page for the highlights, usually docs/reference/performance.md. All figures go into the .csv file of the same name,
// and the chart into the .svg file. -readme names the page for the headlines, usually README.md. In both pages, only the text between two
// markers changes (section.go). A run of some rows updates these rows and keeps the other rows. The bench refuses to mix figures of two
// machines. -render draws the tables and the chart again from the CSV file, for example after a change of highlights.go.
//
// The files are written after each row. So an interrupted run keeps its finished rows, and names the sets that are left.
//
// -older names another build of Blumfeld, which takes a turn in the rows of -older-rows. Its figures are only printed.
//
// If a row fails, its note says why, the bench continues with the next row, and the
// exit code is 1.
//
// This command owns the rows and the comparison. It must not know how a broker works inside: the load comes from
// Kafka's own tools and from Go clients over the network, and the kernel counts the costs of each process. Only tier_store.go writes
// a broker's format, because 100,000 real uploads would take too long.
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
	rows                     string
	within                   time.Duration
	profiles                 string
	report                   string
	readme                   string
	render                   bool
	binary, older, olderRows string
	alone                    bool
}

func main() {
	if len(os.Args) == 3 && os.Args[1] == bareCommand {
		fmt.Fprintln(os.Stderr, bareLoop+":", runBare(os.Args[2]))
		os.Exit(1)
	}
	var o options
	flag.IntVar(&o.pairs, "pairs", 3, "how often each row runs on both brokers")
	flag.IntVar(&o.records, "records", 200_000, "number of records, of 1 KiB each, in the rows with Kafka's performance tools")
	flag.IntVar(&o.bytes, "bytes", 512<<20, "bytes of values in each produce and fetch row that does not use Kafka's performance tools")
	flag.IntVar(&o.balanced, "balanced", 5<<30, "bytes that move to a new broker in the row about balancing; the disk needs five times as much, and 8 GiB more")
	flag.DurationVar(&o.sustained, "sustained", sustainedPeriod, "length of the row with a steady 40 MB/s, whose name does not change; the disk needs 120 MB for each second")
	flag.IntVar(&o.partitions, "partitions", idlePartitions, "number of idle partitions in their row, whose name does not change")
	flag.IntVar(&o.recovered, "recovered", recoveredPartitions, "number of partitions in the row about recover, whose name does not change")
	flag.DurationVar(&o.warmUp, "warm-up", warmUpLimit, "longest warm-up of a broker for a row")
	flag.StringVar(&o.binary, "binary", "", "measure this build of Blumfeld; by default the bench builds it")
	flag.StringVar(&o.older, "older", "", "another build of Blumfeld, whose figures are only printed")
	flag.StringVar(&o.olderRows, "older-rows", "", "the rows in which -older takes part, as in -rows; by default all")
	flag.BoolVar(&o.alone, "alone", false, "run without Apache Kafka and the bare loop")
	flag.StringVar(&o.kafka, "kafka", "compat/kafka/kafka", "the script that starts Apache Kafka and its tools")
	flag.StringVar(&o.rows, "rows", "", "measure only these rows: names of sets or parts of row names, separated by commas. Sets: "+strings.Join(sets(rows()), ", "))
	flag.DurationVar(&o.within, "within", 120*time.Minute, "time limit for all rows; rows that do not end in time keep their old figures")
	flag.StringVar(&o.profiles, "profiles", "", "measure nothing: write a CPU profile of Blumfeld for each row into this directory")
	flag.StringVar(&o.report, "report", "", "write the highlights between the markers of this file, usually docs/reference/performance.md, and beside it all figures (.csv) and the chart (.svg)")
	flag.StringVar(&o.readme, "readme", "", "write the headlines between the markers of this file, usually README.md")
	flag.BoolVar(&o.render, "render", false, "measure nothing: draw the tables and the chart again from the CSV file of -report")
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
	all := rows()
	chosen, err := choose(all, o.rows)
	if err != nil {
		return err
	}
	if o.render && o.report == "" {
		return errors.New("-render needs -report")
	}
	r, err := o.read() // before the measurement, so that an error does not cost an hour
	if err != nil {
		return err
	}
	if o.render {
		if len(r.entries) == 0 {
			return fmt.Errorf("%s has no figures", o.beside(".csv"))
		}
		return o.write(r.merge(all, nil))
	}
	if r, err = r.on(machine(), len(chosen) == len(all)); err != nil {
		return fmt.Errorf("%s: %w", o.beside(".csv"), err)
	}
	work, err := os.MkdirTemp("", "blumfeld-bench-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(work)
	if err := o.prepare(ctx, all, chosen, work); err != nil {
		return err
	}
	if o.profiles != "" {
		return profile(ctx, chosen, o.binary, work, o.load, o.profiles)
	}
	version, kafka := version(ctx), kafkaVersion(ctx, o.kafka)
	measuring, cancel := context.WithTimeoutCause(ctx, o.within, fmt.Errorf("the time limit of %v is over", o.within))
	defer cancel()
	var older string
	left := slices.Clone(chosen)
	measure(measuring, chosen, work, o, func(x outcome) {
		if x.unfinished {
			return
		}
		left = slices.DeleteFunc(left, func(y row) bool { return y.name == x.row })
		if x.failed != nil {
			err = errors.Join(err, fmt.Errorf("this row failed: %s", x.row))
		}
		if r = r.merge(all, x.entries(version, kafka)); len(chosen) == len(all) && len(left) == 0 {
			r.run = fmt.Sprintf("%s, %d pairs each, in %v", version, o.pairs, time.Since(began).Round(time.Second))
		}
		older += x.olderLines()
		fmt.Fprint(os.Stderr, x.olderLines())
		err = errors.Join(err, o.write(r))
	})
	fmt.Print(r.details(chosen))
	if older != "" {
		var head strings.Builder
		writeHead(&head, []string{"row", "figure", blumfeld, olderBlumfeld, "ratio (range)"})
		fmt.Print("\n", head.String(), older)
	}
	if len(left) > 0 {
		err = errors.Join(err, context.Cause(measuring), fmt.Errorf("%s not measured; continue with -rows %s", count(len(left), "row"), strings.Join(sets(left), ",")))
	}
	return err
}

// prepare finds the programs that the chosen rows need, so that a missing one does not end a long run. It marks the rows of the older Blumfeld.
func (o *options) prepare(ctx context.Context, all, chosen []row, work string) (err error) {
	if o.older != "" {
		compared, err := choose(all, o.olderRows)
		if err == nil {
			_, err = exec.LookPath(o.older)
		}
		if err != nil {
			return err
		}
		for i, x := range chosen {
			chosen[i].older = slices.ContainsFunc(compared, func(y row) bool { return y.name == x.name })
		}
	}
	if slices.ContainsFunc(chosen, func(x row) bool { return x.python }) {
		if _, err := installPython(ctx); err != nil {
			return err
		}
	}
	if o.binary == "" {
		o.binary = filepath.Join(work, "blumfeld")
		compile := exec.CommandContext(ctx, "integration/dist/compile", o.binary) // what users get
		compile.Stderr = os.Stderr
		err = compile.Run()
	}
	return err
}

// measure runs the rows, one set-up after the other. If a set-up does not start, its rows have no outcome.
func measure(ctx context.Context, chosen []row, work string, o options, take func(outcome)) {
	for i, s := range setups {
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
	if _, err := startBrokers(ctx, slices.DeleteFunc(slices.Clone(brokers), func(b *broker) bool { return b.name == olderBlumfeld })); err != nil {
		return err
	}
	defer discard(brokers...)
	newRunner(brokers, o.load).collect(ctx, list, take)
	return nil
}

// kafkaVersion returns the version of Apache Kafka that the launcher runs.
func kafkaVersion(ctx context.Context, launcher string) string {
	out, err := exec.CommandContext(ctx, launcher, "version").Output()
	if err != nil {
		return "unknown"
	}
	return strings.TrimSpace(string(out))
}
