//go:build system

package operator

import (
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
)

var (
	count    = flag.Int("histories", 4, "number of histories")
	first    = flag.Uint64("seed", 1, "seed of the first history; 0 is a random one")
	atOnce   = flag.Int("together", 4, "number of histories that run at the same time")
	files    = flag.String("script", "", "replay the scripts that match this pattern, instead of seeds")
	without  = flag.String("without", "", "leave out these actions, with commas")
	binary   = flag.String("binary", "", "test this program instead of a new build")
	released = flag.String("released", "", "the released program; by default it is built from the history of the repository")
	tiered   = flag.Bool("tiered", false, "give all histories a tier, instead of each fourth")
	mirrored = flag.Bool("mirrored", false, "give all histories a second cluster and a mirror, instead of each fifth")
	keep     = flag.Bool("keep", false, "also keep the logs of histories that pass")
)

func TestHistories(t *testing.T) {
	var all []history
	if *files != "" {
		all = saved(t, *files)
	} else {
		seed := *first
		if seed == 0 {
			seed = 1 + rand.Uint64N(1e12)
		}
		for i := range uint64(*count) {
			all = append(all, generated(seed+i))
		}
	}
	mustPass(t, all)
}

// TestSaved replays the histories that have found faults.
func TestSaved(t *testing.T) { mustPass(t, saved(t, "testdata/*")) }

// TestFindsReleasedFaults proves the machine with two ways in which the version of format 4 destroys records. Each new action changes all
// histories, so the test looks for the first seeds that begin in the right way.
func TestFindsReleasedFaults(t *testing.T) {
	for name, beginning := range map[string]string{
		"restore on a node that is behind": `^setup joined [3-5]( secure)?\n((backup|copy) .\n)+(stop|kill) 1\nrestore 1\n`,
		"old copy of the first broker":     `^setup joined [45]( secure)?\n((backup|copy) .\n)+stop [45]\n((backup .|copy [2-5])\n)*put-back 1\n`,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			form := regexp.MustCompile(beginning)
			for seed, tries := uint64(1), 0; tries < 5 && seed < 1e6; seed++ {
				h := generated(seed)
				if h.script.Setup.Static || h.script.Setup.Nodes < 3 || !form.MatchString(h.script.Without("create").String()) {
					continue
				}
				tries++ // the cluster chooses the places of the replicas
				old := h
				old.script.Setup.Released, old.script.Setup.Format = true, 4
				program := releasedBinary(t, old.script.Setup)
				o := old.run(t, program, program)
				o.discard()
				if t.Logf("format 4: %v", o); strings.Contains(o.Failure, "law (a)") && strings.Contains(o.Failure, "on no disk") {
					mustPass(t, []history{h})
					return
				}
			}
			t.Error("no history finds the loss")
		})
	}
}

func generated(seed uint64) history {
	if *mirrored || seed%5 == 0 {
		return history{fmt.Sprint("seed-", seed), GeneratePair(seed, *tiered || seed%2 == 0)}
	}
	return history{fmt.Sprint("seed-", seed), Generate(seed, *tiered || seed%4 == 0)}
}

func saved(t *testing.T, pattern string) (all []history) {
	paths, _ := filepath.Glob(pattern)
	if len(paths) == 0 {
		t.Fatalf("no file matches %s", pattern)
	}
	for _, path := range paths {
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		script, err := Parse(string(text))
		if err != nil {
			t.Fatalf("%s: %v", path, err)
		}
		all = append(all, history{filepath.Base(path), script})
	}
	return all
}

// mustPass runs histories side by side, and then prints what they have covered.
func mustPass(t *testing.T, all []history) {
	today := *binary
	if today == "" {
		today = built.Binary(t)
	}
	old := map[Setup]string{} // before the first history runs
	for _, h := range all {
		old[h.script.Setup] = releasedBinary(t, h.script.Setup)
	}
	var (
		running sync.WaitGroup
		mu      sync.Mutex
		places  = make(chan struct{}, max(*atOnce, 1))
		counts  = make(map[string]int)
	)
	for _, h := range all {
		places <- struct{}{}
		running.Go(func() {
			defer func() { <-places }()
			o := h.run(t, today, old[h.script.Setup])
			mu.Lock()
			defer mu.Unlock()
			o.count(counts)
			if o.Failure != "" {
				t.Errorf("%v\n\n%v\nThe logs are in %s. Replay: go test -tags system ./integration/operator -v -run TestHistories -script %[3]s/script", o, o.script, o.dir)
				return
			}
			t.Log(o)
			o.discard()
		})
	}
	running.Wait()
	for _, name := range slices.Sorted(maps.Keys(counts)) {
		fmt.Fprintf(t.Output(), "%7d %s\n", counts[name], name)
	}
}

func (o outcome) count(counts map[string]int) {
	counts["histories"]++
	if o.Failure != "" {
		counts["histories that failed"]++
	}
	counts[fmt.Sprint("setup ", o.script.Setup)]++
	for form, names := range map[string][]string{"action %s": o.Done, "action %s, refused": o.Refused, "advice %s": o.Advice} {
		for _, name := range names {
			counts[fmt.Sprintf(form, name)]++
		}
	}
	counts["records served"] += o.Fates.Served
	counts["records served that only the bucket has"] += o.Remote
	counts["records kept and named"] += o.Fates.Kept
	counts["records deleted or compacted"] += o.Fates.Removed
	counts["records destroyed or given up by the operator"] += o.Fates.Excused
}
