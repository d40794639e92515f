package main

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"
)

const (
	// standardRounds is as many as fit into 90 minutes.
	standardRounds = 5
	backlogBytes   = 1 << 30

	smokePeriod  = time.Second
	smokeBacklog = 32 * megabyte
)

// effort holds deviations from the standard method. Its zero value is the method of the published results.
type effort struct {
	rounds, pairs int
	warmUp        time.Duration
	smoke         bool
}

func (e effort) roundsOf(kind setupKind) int {
	switch {
	case kind == onProgram:
		return 1
	case e.smoke:
		return cmp.Or(e.rounds, 1)
	}
	return cmp.Or(e.rounds, standardRounds)
}

func (e effort) pairsOf(x row) int {
	if x.kills || x.setup == onProgram {
		return 1
	}
	return cmp.Or(e.pairs, x.pairs)
}

func (e effort) warmUpOf(s setup) time.Duration {
	if e.smoke {
		return cmp.Or(e.warmUp, smokePeriod)
	}
	return cmp.Or(e.warmUp, s.warmUp)
}

func (e effort) loadOf(x row) load {
	if e.smoke {
		return load{period: min(x.period, smokePeriod), backlog: smokeBacklog}
	}
	return load{period: x.period, backlog: backlogBytes}
}

// stage is one round of one set-up: it starts new brokers, warms up Kafka, and runs the rows.
type stage struct {
	setup setup
	round int
	rows  []row
}

// plan is everything that a run measures. It is fixed before the first measurement, and no result changes it.
type plan struct {
	effort
	sides  sides
	stages []stage
}

// newPlan interleaves the rounds of the main set-ups, so that each row's rounds are spread over the whole run.
func newPlan(chosen []row, s sides, e effort) plan {
	p := plan{effort: e, sides: s}
	for _, setup := range setups() {
		list := slices.DeleteFunc(slices.Clone(chosen), func(x row) bool { return x.setup != setup.kind })
		for round := 1; len(list) > 0 && round <= e.roundsOf(setup.kind); round++ {
			p.stages = append(p.stages, stage{setup, round, list})
		}
	}
	const last = 1 << 30
	order := func(s stage) int {
		if s.setup.kind >= onProgram {
			return last
		}
		return s.round
	}
	slices.SortStableFunc(p.stages, func(a, b stage) int { return cmp.Compare(order(a), order(b)) })
	return p
}

// preparation estimates the time before the first row of a stage.
func (p plan) preparation(s stage) time.Duration {
	switch {
	case !p.sides.withKafka():
		return time.Second
	case slices.ContainsFunc(s.rows, func(x row) bool { return x.warmsUp }):
		return s.setup.startUp + p.warmUpOf(s.setup)
	}
	return s.setup.startUp
}

// rowTime estimates one round of a row.
func (p plan) rowTime(x row) time.Duration {
	runs := p.pairsOf(x) * len(p.sides.of(x))
	return time.Duration(runs) * (p.loadOf(x).period + x.overhead)
}

func (p plan) stageTime(s stage) time.Duration {
	sum := p.preparation(s)
	for _, x := range s.rows {
		sum += p.rowTime(x)
	}
	return sum
}

func (p plan) total() (sum time.Duration) {
	for _, s := range p.stages {
		sum += p.stageTime(s)
	}
	return sum
}

func (p plan) String() string {
	var b strings.Builder
	for _, s := range p.stages {
		if s.round > 1 {
			continue
		}
		fmt.Fprintf(&b, "%s: %s of %s\n", s.setup.name, count(p.roundsOf(s.setup.kind), "round"), clock(p.stageTime(s)))
		fmt.Fprintf(&b, "  %s  startup and warm-up\n", clock(p.preparation(s)))
		for _, x := range s.rows {
			fmt.Fprintf(&b, "  %s  %s (%s)\n", clock(p.rowTime(x)), x.name, count(p.pairsOf(x), "pair"))
		}
	}
	return b.String() + "Estimated total: " + clock(p.total())
}

// clock formats minutes and seconds.
func clock(d time.Duration) string {
	seconds := int(d.Round(time.Second).Seconds())
	return fmt.Sprintf("%02d:%02d", seconds/60, seconds%60)
}
