package main

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
)

// queueSamples holds the results of each trial, in the order of the runs.
type queueSamples map[string][]measured

func (s queueSamples) add(trial string, list ...measured) { s[trial] = append(s[trial], list...) }

func (s queueSamples) values(f figure, trial string) (list []float64) {
	for _, m := range s[trial] {
		if m.figure == f {
			list = append(list, m.value)
		}
	}
	return list
}

// queueLine is a figure of a trial, optionally relative to another trial.
type queueLine struct {
	trial  string
	figure figure
	base   string
	// target bounds the ratio; 0 for none. A throughput must reach it. A cost must have its whole interval below it.
	target float64
}

// sameMemory allows for the timing of garbage collection.
const sameMemory = 1.15

func queueLines(window int) []queueLine {
	filling := fillingTrial(window).name
	fillingTarget := 0.9
	if window < defaultWindow {
		fillingTarget = 0 // the measurement is too short
	}
	return []queueLine{
		{sequentialTrial, queueSpeed, "", 0},
		{unorderedTrial, queueSpeed, sequentialTrial, 0},
		{orderedTrial, queueSpeed, sequentialTrial, 40},
		{orderedTrial, queueSpeed, unorderedTrial, 0.8},
		{untunedTrial, queueSpeed, orderedTrial, 0},
		{stuckTrial, queueSpeed, orderedTrial, 0.9},
		{filling, untilStarving, orderedTrial, fillingTarget},
		{filling, beforeStarving, orderedTrial, 0},
		// With n free slots at most n workers are busy, which limits this ratio to 0.893 for the default window.
		{filling, untilFull, orderedTrial, 0},
		{orderedLongTrial, queueMemory, orderedTrial, sameMemory},
		{stuckLongTrial, queueMemory, stuckTrial, sameMemory},
		{filling, queueMemory, stuckTrial, 0},
		{blockedTrial, idleCPU, emptyTrial, 0},
	}
}

// queueTable returns the Markdown table, and an error that names the missed targets.
func queueTable(samples queueSamples, lines []queueLine) (table string, missed error) {
	var b strings.Builder
	writeHead(&b, []string{"Workload", "Metric", "Blumfeld", "Runs", "Relative to", "Ratio (interval)", "Target"})
	for _, l := range lines {
		values := samples.values(l.figure, l.trial)
		ratio, verdict, met := l.compare(samples)
		value := show(geometricMean(values)) + " " + l.figure.unit
		writeRow(&b, []string{l.trial, l.figure.name, value, strconv.Itoa(len(values)), l.base, ratio, verdict})
		if !met {
			missed = errors.Join(missed, fmt.Errorf("missed: %s, %s relative to %s", l.trial, l.figure.name, l.base))
		}
	}
	return b.String(), missed
}

func (l queueLine) compare(samples queueSamples) (ratioText, verdict string, met bool) {
	if l.base == "" {
		return "", "", true
	}
	baseFigure := l.figure
	if l.figure.unit == queueSpeed.unit {
		baseFigure = queueSpeed
	}
	ours, theirs := samples.values(l.figure, l.trial), samples.values(baseFigure, l.base)
	ratio, paired := intervalOf(ours, theirs)
	ratioText = ratio.String()
	if !paired {
		mean := geometricMean(ours) / geometricMean(theirs)
		ratio, ratioText = interval{mean, mean, mean}, show(mean)
	}
	switch {
	case l.target == 0:
		return ratioText, "", true
	case l.figure.direction == higherIsBetter:
		verdict, met = fmt.Sprintf("at least %v", l.target), ratio.mean >= l.target
	default:
		verdict, met = fmt.Sprintf("interval below %v", l.target), ratio.high < l.target
	}
	if met {
		return ratioText, verdict + ": met", true
	}
	return ratioText, verdict + ": missed", false
}
