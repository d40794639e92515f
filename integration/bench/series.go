package main

import (
	"maps"
	"math"
	"slices"
)

// A percentile needs this many samples above it: in the pooled histogram to be reported, and in the histogram of each
// run to be compared.
const leastBeyondPooled, leastBeyondInRun = 100, 10

// series is one metric of one row on one broker.
type series struct {
	metric
	rounds map[int][]measured // the runs of each round, in order
}

func (r results) series(row, broker string, m metric) series {
	s := series{m, make(map[int][]measured)}
	for _, x := range r.samples {
		if x.row == row && x.broker == broker && x.figure == m.figure {
			s.rounds[x.round] = append(s.rounds[x.round], x.measured)
		}
	}
	return s
}

func (s series) roundNumbers() []int { return slices.Sorted(maps.Keys(s.rounds)) }

func (s series) runs() (list []measured) {
	for _, round := range s.roundNumbers() {
		list = append(list, s.rounds[round]...)
	}
	return list
}

func (s series) pooled() (h histogram) {
	for _, run := range s.runs() {
		h.merge(run.histogram)
	}
	return h
}

// values returns the result of each run. A percentile with too few samples is NaN.
func (m metric) values(runs []measured) (list []float64) {
	for _, run := range runs {
		if m.permille == 0 {
			list = append(list, run.value)
		} else {
			list = append(list, m.percentile(run.histogram, leastBeyondInRun))
		}
	}
	return list
}

func (m metric) percentile(h histogram, leastBeyond int64) float64 {
	if h.beyond(m.permille) < leastBeyond {
		return math.NaN()
	}
	return h.quantile(m.permille)
}

// value returns the geometric mean of the runs, or the percentile of their pooled histograms. It is NaN without enough
// samples.
func (s series) value() float64 {
	if s.permille == 0 {
		return geometricMean(s.values(s.runs()))
	}
	return s.percentile(s.pooled(), leastBeyondPooled)
}

// relativeTo returns the ratio of two values. Its bounds are NaN if there are too few rounds or samples.
func (s series) relativeTo(base series) interval {
	ratio := s.value() / base.value()
	var rounds [][]float64
	for _, round := range s.roundNumbers() {
		ours, theirs := s.values(s.rounds[round]), base.values(base.rounds[round])
		var ratios []float64
		for i := range min(len(ours), len(theirs)) {
			ratios = append(ratios, ours[i]/theirs[i])
		}
		if len(ratios) > 0 {
			rounds = append(rounds, ratios)
		}
	}
	paired, ok := intervalOfRounds(rounds)
	if !ok {
		return interval{ratio, math.NaN(), math.NaN()}
	}
	// One bad run can dominate a pooled percentile, which then lies outside the interval of the typical pair.
	return interval{ratio, min(paired.low, ratio), max(paired.high, ratio)}
}
