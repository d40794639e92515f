// Command bench compares Blumfeld with Apache Kafka on one machine. It writes the results in
// docs/reference/performance.md, which describes the method.
//
//	go run ./integration/bench [-rows start,durable] [-report FILE] [-readme FILE]
//
// Each row is one workload (rows.go). A plan fixes its rounds and pairs beforehand (plan.go), and each round starts new
// broker processes (runner.go). The raw samples are saved after each row (results.go). The tables and the chart are
// computed from them alone (series.go, interval.go), so -render needs no measurement and -rows can replace some rows.
//
// The exit code is 1 if a row is incomplete or Blumfeld is behind, and with -self also if it is ahead.
//
// With -old-consumers it only compares down-conversion with Kafka 3.9 (old_consumers.go), and prints the table.
// With -queues it only measures key order in a share group (queues.go), which has its own section in -report.
//
// This command owns the workloads and the comparison. It does not depend on a broker's internals: the load comes from
// clients over the network, and the kernel counts the costs of each process.
package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"
	"syscall"
	"time"
)

// options is the parsed command line.
type options struct {
	sides
	effort
	files
	rows          string
	maximum       float64
	within        time.Duration
	out, profiles string
	window        int

	self, onlyPlan, onlyRender, oldConsumers, queues bool
}

func parseFlags() (o options) {
	flag.StringVar(&o.rows, "rows", "",
		"measure only these rows: names of sets or parts of row names, separated by commas. Sets: "+
			strings.Join(sets(rows()), ", "))
	flag.StringVar(&o.report, "report", "",
		"publish the tables between the markers of this file, and the samples (.csv) and the chart (.svg) beside it")
	flag.StringVar(&o.readme, "readme", "", "publish the headlines between the markers of this file")
	flag.StringVar(&o.out, "out", "",
		"write the pages, the samples and the chart into this directory, without publishing them")
	flag.DurationVar(&o.within, "within", 90*time.Minute, "time limit for the whole run")
	flag.StringVar(&o.kafka, "kafka", "compat/kafka/kafka", "the script that starts Apache Kafka and its tools")

	flag.StringVar(&o.binary, "binary", "", "measure this build of Blumfeld instead of building one")
	flag.StringVar(&o.against, "against", "", "another build of Blumfeld, which takes Kafka's place")
	flag.BoolVar(&o.self, "self", false, "compare Blumfeld with itself, and fail if either side wins")
	flag.BoolVar(&o.alone, "alone", false, "run without Apache Kafka")
	flag.IntVar(&o.rounds, "rounds", 0,
		fmt.Sprintf("rounds of new processes (default %d, or %d with -queues)", standardRounds, queueRounds))
	flag.IntVar(&o.pairs, "pairs", 0, "pairs in each round (default: each row's own number)")
	flag.DurationVar(&o.warmUp, "warm-up", 0, "time for Kafka's warm-up in each round (default: each set-up's own)")
	flag.Float64Var(&o.maximum, "maximum", 0, "MB/s to use in place of Kafka's measured sustained maximum")
	flag.BoolVar(&o.smoke, "smoke", false, "check that the rows work, with one round of very short runs")

	flag.BoolVar(&o.onlyPlan, "plan", false, "measure nothing: print the plan")
	flag.BoolVar(&o.onlyRender, "render", false,
		"measure nothing: write the tables and the chart again from the samples beside -report")
	flag.StringVar(&o.profiles, "profiles", "",
		"measure nothing: write a CPU profile of Blumfeld for each row into this directory")
	flag.BoolVar(&o.oldConsumers, "old-consumers", false,
		"instead of the rows, print the CPU time of down-conversion relative to Apache Kafka 3.9")
	flag.BoolVar(&o.queues, "queues", false, "instead of the rows, measure key order in a share group")
	flag.IntVar(&o.window, "window", defaultWindow,
		"with -queues, the window that a stuck key fills; 200 takes about a minute and 2000 six")
	flag.Parse()
	return o
}

func main() {
	if len(os.Args) == 3 && os.Args[1] == bareCommand {
		fmt.Fprintln(os.Stderr, baseline+":", runBare(os.Args[2]))
		os.Exit(1)
	}
	debug.SetGCPercent(800) // the clients share the CPUs with the brokers
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := run(ctx, parseFlags()); err != nil {
		fmt.Fprintln(os.Stderr, "bench:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, o options) error {
	switch {
	case o.rounds < 0 || o.pairs < 0 || o.maximum < 0:
		return errors.New("-rounds, -pairs and -maximum must not be negative")
	case o.onlyRender:
		return renderAgain(o.files)
	}
	ctx, cancel := context.WithTimeoutCause(ctx, o.within, fmt.Errorf("the time limit of %v is over", o.within))
	defer cancel()
	switch {
	case o.oldConsumers:
		return compareOldConsumers(ctx, o)
	case o.queues:
		return measureQueues(ctx, o)
	}
	return measureRows(ctx, o)
}

func renderAgain(f files) error {
	r, err := f.read()
	switch {
	case err != nil:
		return err
	case r.other == "":
		return errors.New("-render needs -report, with samples beside it")
	case r.deviation != "":
		return fmt.Errorf("samples that were measured with %s cannot be published", r.deviation)
	}
	return f.render(r)
}

func measureRows(ctx context.Context, o options) error {
	chosen, err := o.chosen()
	if err != nil {
		return err
	}
	from := origin{machine(), productCommit(ctx), o.otherName(ctx), o.deviation()}
	kept, err := o.openFiles(from, chosen) // before the measurement, so that an error does not cost an hour
	if err != nil {
		return err
	}
	if o.self {
		o.against = "itself" // until it is built
	}
	if o.profiles == "" {
		fmt.Fprintln(os.Stderr, newPlan(chosen, o.sides, o.effort))
	}
	if o.onlyPlan {
		return nil
	}
	if from.deviation == "" && freeBytes(os.TempDir()) < neededBytes {
		return fmt.Errorf("%s needs %d GiB of free space", os.TempDir(), neededBytes>>30)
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
		return profile(ctx, chosen, o, work)
	}
	all, err := o.measure(ctx, chosen, kept, work)
	fmt.Printf("%s\n\n%s\n%s", all.where(), all.table(chosen), all.syncCostTable())
	unwanted := []string{behind}
	if o.self {
		unwanted = append(unwanted, ahead)
	}
	return errors.Join(err, context.Cause(ctx), all.faults(chosen, unwanted...))
}

// measure adds the samples of some rows to the results. It writes the files after each row, and returns the error of
// the last attempt.
func (o options) measure(ctx context.Context, chosen []row, all results, work string) (_ results, err error) {
	r := &runner{plan: newPlan(chosen, o.sides, o.effort), maximum: o.maximum}
	r.primers, r.settle, r.compileTime = primers(), settle, compileTime
	r.logf = func(format string, args ...any) { fmt.Fprintf(os.Stderr, format+"\n", args...) }
	r.start = func(ctx context.Context, s stage) (map[string]*broker, func(), error) { return o.start(ctx, s, work) }
	r.take = func(samples []sample) {
		all.samples = append(all.samples, samples...)
		if err = errors.Join(o.save(all), o.render(all)); err != nil {
			r.logf("%v", err)
		}
	}
	r.all(ctx)
	return all, err
}

func (o options) chosen() ([]row, error) {
	chosen, err := choose(rows(), o.rows)
	withKafka := o.withKafka() && !o.self
	if err != nil || withKafka {
		return chosen, err
	}
	// The Spring tests use jars that are built from this tree.
	chosen = slices.DeleteFunc(chosen, func(x row) bool { return x.setup == onSpring })
	if len(chosen) == 0 {
		return nil, errors.New("the Spring row only compares this tree with Apache Kafka")
	}
	return chosen, nil
}

// deviation lists the flags that change the published method.
func (o options) deviation() string {
	var list []string
	for name, set := range map[string]bool{
		"-binary": o.binary != "", "-against": o.against != "", "-self": o.self, "-alone": o.alone, "-smoke": o.smoke,
		"-rounds": o.rounds != 0, "-pairs": o.pairs != 0, "-warm-up": o.warmUp != 0, "-maximum": o.maximum != 0,
	} {
		if set {
			list = append(list, name)
		}
	}
	slices.Sort(list)
	return strings.Join(list, ", ")
}

// openFiles checks the files that the run will write, and returns the earlier samples that stay in them.
func (o *options) openFiles(from origin, chosen []row) (kept results, err error) {
	kept.origin = from
	if o.files == (files{}) {
		if o.out != "" {
			o.files, err = scratchFiles(o.out)
		}
		return kept, err
	}
	if o.out != "" || from.deviation != "" {
		return kept, fmt.Errorf("-report and -readme publish results, so they exclude %s", cmp.Or(from.deviation, "-out"))
	}
	published, err := o.read()
	if err != nil {
		return kept, err
	}
	if published = published.without(chosen); len(chosen) == len(rows()) || len(published.samples) == 0 {
		return kept, nil
	}
	if published.origin != from {
		fmt.Fprintln(os.Stderr, "The published samples have another machine, commit or Kafka, so nothing is written.")
		o.files = files{}
		return kept, nil
	}
	return published, nil
}

// prepare builds Blumfeld, unless the command line names a build.
func (o *options) prepare(ctx context.Context, work string) error {
	if o.binary == "" {
		o.binary = filepath.Join(work, "blumfeld")
		compile := exec.CommandContext(ctx, "integration/dist/compile", o.binary) // what users get
		compile.Stderr = os.Stderr
		if err := compile.Run(); err != nil {
			return err
		}
	}
	if o.self {
		o.against = o.binary
	}
	// A newly written executable is cached in large folios, which the kernel maps whole. That would inflate its RSS.
	for _, name := range []string{o.binary, cmp.Or(o.against, o.binary)} {
		path, err := exec.LookPath(name)
		if err != nil {
			return err
		}
		if err := evictFile(path); err != nil {
			return err
		}
	}
	return nil
}

// otherName names the program with which Blumfeld is compared.
func (o options) otherName(ctx context.Context) string {
	if o.against != "" || o.self {
		return otherBlumfeld
	}
	version, _ := exec.CommandContext(ctx, o.kafka, "version").Output() // a missing launcher shows when the broker starts
	return strings.TrimSpace(apacheKafka + " " + string(version))
}
