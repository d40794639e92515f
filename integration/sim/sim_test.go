//go:build long

package sim

import (
	"bytes"
	"cmp"
	"flag"
	"io"
	"math/rand/v2"
	"os"
	"regexp"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
)

var (
	seedFlag    = flag.Uint64("seed", 0, "run only this seed; with -v the test prints all steps")
	seedCount   = flag.Uint64("seeds", 0, "the number of random seeds; 0: a few fixed seeds")
	firstFlag   = flag.Uint64("first", 0, "the first seed of -seeds; 0: a random one")
	withoutFlag = flag.String("without", "", "kinds of faults that do not happen, with commas between them")
)

// TestCluster runs the simulation with many seeds.
func TestCluster(t *testing.T) { runSeeds(t, Options{}, fixedSeeds) }

// TestClusterThatBalances does the same with a cluster that grows, repairs and balances by itself.
func TestClusterThatBalances(t *testing.T) {
	runSeeds(t, Options{Balance: true}, max(fixedSeeds/10, 2))
}

// TestTieredCluster does the same with a tiered topic, and with the faults that only a bucket survives.
func TestTieredCluster(t *testing.T) { runSeeds(t, Options{Tiered: true}, max(fixedSeeds/5, 2)) }

func runSeeds(t *testing.T, o Options, fixed uint64) {
	debug.SetGCPercent(1000) // a run needs little memory, and most of it only for a moment
	if *seedFlag != 0 {
		o.Seed = *seedFlag
		for kind := range strings.SplitSeq(*withoutFlag, ",") {
			o.Without = append(o.Without, Fault(kind))
		}
		if testing.Verbose() {
			o.Trace = os.Stdout
		}
		if err := Run(o); err != nil {
			t.Fatal(err)
		}
		return
	}
	first, count := uint64(1), fixed
	if *seedCount > 0 {
		first, count = cmp.Or(*firstFlag, rand.Uint64()>>16), *seedCount
		t.Logf("the first seed is %d", first)
	}
	var next atomic.Uint64
	var failed atomic.Bool
	var running sync.WaitGroup
	for range runtime.GOMAXPROCS(0) {
		running.Go(func() {
			for i := next.Add(1) - 1; i < count && !failed.Load(); i = next.Add(1) - 1 {
				o := o
				o.Seed = first + i
				if err := Run(o); err != nil && !failed.Swap(true) {
					report(t, o, err)
				}
			}
		})
	}
	running.Wait()
}

// report prints a failure and the last steps before it. First it looks for kinds of faults that the
// failure does not need: it repeats the run without one kind after the other. If the run still
// fails without a kind, all further runs leave out this kind.
func report(t *testing.T, o Options, err error) {
	for _, kind := range append(slices.Compact(o.faults()), Skew) {
		fewer := o
		fewer.Without = append(slices.Clip(o.Without), kind)
		if e := Run(fewer); e != nil {
			o, err = fewer, e
		}
	}
	var trace bytes.Buffer
	o.Trace = &trace
	Run(o)
	lines := strings.Split(trace.String(), "\n")
	t.Errorf("seed %d: %v\n%s\nrepeat: go test -tags synctests,long ./integration/sim -run '%s$' -v -seed %d%s",
		o.Seed, err, strings.Join(lines[max(0, len(lines)-60):], "\n"), t.Name(), o.Seed, without(o))
}

func without(o Options) string {
	kinds := make([]string, len(o.Without))
	for i, kind := range o.Without {
		kinds[i] = string(kind)
	}
	if len(kinds) == 0 {
		return ""
	}
	return " -without " + strings.Join(kinds, ",")
}

// TestSameSteps runs seeds twice. Both runs must have the same steps.
func TestSameSteps(t *testing.T) {
	for seed := range uint64(repeatedSeeds) {
		var first, second bytes.Buffer
		for _, trace := range []io.Writer{&first, &second} {
			if err := Run(Options{Seed: seed, Trace: trace, Balance: seed == 1, Tiered: seed%3 == 2}); err != nil {
				t.Fatal(err)
			}
		}
		wantSameSteps(t, seed, first.String(), second.String())
	}
}

func wantSameSteps(t *testing.T, seed uint64, first, second string) {
	t.Helper()
	a, b := strings.Split(first, "\n"), strings.Split(second, "\n")
	for i := range min(len(a), len(b)) {
		if a[i] != b[i] {
			t.Fatalf("seed %d: step %d differs:\n%s\n%s", seed, i, a[i], b[i])
		}
	}
	if len(a) != len(b) {
		t.Fatalf("seed %d: one run has %d steps and the other %d", seed, len(a), len(b))
	}
}

// Without compaction and a tier, no step may depend on a wall clock.
func TestSkewChangesNoStep(t *testing.T) {
	jumps := regexp.MustCompile(`.*: skew of .*\n`)
	for seed, compared := uint64(1), 0; compared < 4; seed++ {
		o := Options{Seed: seed, Balance: compared == 0}
		if newCluster(o).compaction != nil || !skewed(seed) {
			continue
		}
		compared++
		steps := func(without ...Fault) string {
			var trace strings.Builder
			o.Trace, o.Without = &trace, without
			if err := Run(o); err != nil {
				t.Fatalf("seed %d: %v", seed, err)
			}
			return trace.String()
		}
		with := steps()
		if !jumps.MatchString(with) {
			t.Fatalf("seed %d: no clock jumps", seed)
		}
		wantSameSteps(t, seed, jumps.ReplaceAllString(with, ""), steps(Skew))
	}
}
