package main

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
)

// line is the result for one metric of a row.
type line struct {
	row                    row
	ours, theirs, baseline series
	ratio                  interval
	verdict                string // empty without an interval, or if the row has a defect
	notes                  []string
}

func (r results) line(x row, m metric) line {
	l := line{row: x, ours: r.series(x.name, blumfeld, m), theirs: r.series(x.name, r.otherSide(), m)}
	if m.figure == cpuPerGiB {
		l.baseline = r.series(x.name, baseline, m)
	}
	l.ratio = l.ours.relativeTo(l.theirs)
	defect := r.defect(x)
	if defect != "" {
		l.notes = append(l.notes, defect)
	} else if !math.IsNaN(l.ratio.low) {
		l.verdict = l.ratio.verdict(m.direction)
	}
	if l.ours.lacksSamples() || l.theirs.lacksSamples() {
		l.notes = append(l.notes, "too few samples")
	}
	l.notes = slices.Concat(l.notes, r.caveats(x, blumfeld), r.caveats(x, r.otherSide()))
	return l
}

func (s series) lacksSamples() bool {
	runs := s.runs()
	return len(runs) > 0 && (math.IsNaN(s.value()) || slices.ContainsFunc(s.values(runs), math.IsNaN))
}

const notMeasured = "not measured"

// defect says why a row lacks some of its planned rounds. It is empty for a complete row.
func (r results) defect(x row) string {
	rounds := make(map[int]bool)
	for _, s := range r.samples {
		if s.row != x.name {
			continue
		}
		if s.figure == failure {
			return fmt.Sprintf("failed in round %d: %s", s.round, tableCell(s.reason))
		}
		rounds[s.round] = true
	}
	planned := effort{}.roundsOf(x.setup)
	switch {
	case len(rounds) == 0:
		return notMeasured
	case len(rounds) < planned && r.deviation == "":
		return fmt.Sprintf("only %d of %d rounds", len(rounds), planned)
	}
	return ""
}

// caveats returns what a reader must know about the runs of one broker.
func (r results) caveats(x row, broker string) (list []string) {
	name := strings.TrimPrefix(broker, "Apache ")
	runsWith := func(f figure) []measured { return r.series(x.name, broker, metric{figure: f}).runs() }
	if share, _ := meanAndVariance(metric{}.values(runsWith(compiling))); share > warmShare {
		list = append(list, fmt.Sprintf("%s %s (JIT used %.0f%% of a CPU)", name, notWarm, 100*share))
	}
	for _, f := range []figure{overloaded, cached, uncached} {
		if n := len(runsWith(f)); n > 0 {
			list = append(list, fmt.Sprintf("%s %s in %d of %d runs", name, f.name, n, len(runsWith(x.metrics[0].figure))))
		}
	}
	return list
}

// faults names the rows that are incomplete, and the metrics that have one of the unwanted verdicts.
func (r results) faults(chosen []row, unwanted ...string) (err error) {
	for _, x := range chosen {
		if defect := r.defect(x); defect != "" {
			err = errors.Join(err, fmt.Errorf("%s: %s", x.name, defect))
		}
		for _, m := range x.tabled() {
			if verdict := r.line(x, m).verdict; slices.Contains(unwanted, verdict) {
				err = errors.Join(err, fmt.Errorf("%s: %s: %s", x.name, m, verdict))
			}
		}
	}
	return err
}
