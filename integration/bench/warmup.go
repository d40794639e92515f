package main

import (
	"cmp"
	"slices"
	"time"
)

const (
	// warmUpLimit is the longest warm-up for one row.
	warmUpLimit = 2 * time.Minute
	// leastWarmUp gives a JIT compiler the time to show in the figures, however short the runs are.
	leastWarmUp = 8 * time.Second
	// levelGain is by how much a run must beat all earlier ones to show that the broker still warms up.
	levelGain = 1.05
)

// warmUpRun is one run of a warm-up.
type warmUpRun struct {
	ended time.Duration // since the warm-up began
	first measured
	cpu   time.Duration // with that of the JIT compiler
}

// level reports whether a warm-up may end: in its last third, and in at least the last two runs, neither the first figure nor the CPU time was
// clearly better than in all runs before. The window grows with the warm-up, because a JVM that has climbed for a minute gains little from one
// run to the next. The comparison is with the best earlier run, because one slow run in a climb is only noise.
func level(runs []warmUpRun) bool {
	n := len(runs)
	if n < 3 || runs[n-1].ended < leastWarmUp {
		return false
	}
	window := slices.IndexFunc(runs, func(r warmUpRun) bool { return r.ended > runs[n-1].ended*2/3 })
	window = max(1, min(window, n-2))
	gained := func(cost func(warmUpRun) float64) bool {
		best := func(runs []warmUpRun) float64 {
			return cost(slices.MinFunc(runs, func(a, b warmUpRun) int { return cmp.Compare(cost(a), cost(b)) }))
		}
		return levelGain*best(runs[window:]) < best(runs[:window])
	}
	return !gained(warmUpRun.firstCost) && !gained(func(r warmUpRun) float64 { return r.cpu.Seconds() })
}

func (r warmUpRun) firstCost() float64 {
	if r.first.direction == higherIsBetter {
		return 1 / r.first.value
	}
	return r.first.value
}
