package main

import (
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"time"

	"blumfeld/compat/report"
)

// figure is something that is measured on the survivor.
type figure int

const (
	memory figure = iota
	heap
	goroutines
	files
	database
	raftLog
	latency
	relativeLatency // in percent of the latency of the nodes that are restarted
	leaders
	controller
	cpu
	machine
	steal
	figures // their number
)

// role says what a figure means for the verdict.
type role int

const (
	judged    role = iota // it must not rise
	condition             // it must stay the same, or the windows cannot be compared
	shown                 // it only helps to explain the others
)

func (f figure) describe() (name string, _ role) {
	d := [figures]struct {
		name string
		role role
	}{
		memory: {"RSS MiB", judged}, heap: {"heap MiB", judged}, goroutines: {"goroutines", judged}, files: {"open files", judged},
		database: {"etcd KiB", judged}, raftLog: {"WAL KiB", judged}, latency: {"median µs", judged},
		leaders: {"leaders %", condition}, controller: {"active %", condition}, cpu: {"CPU %", shown}, machine: {"machine %", shown},
		relativeLatency: {"relative %", judged}, steal: {"steal %", shown},
	}[f]
	return d.name, d.role
}

// sample has the figures of one moment, except the latency. For that it has all requests since the sample before.
type sample struct {
	round     int
	values    [figures]float64
	latencies []time.Duration
	reference []time.Duration // the latencies of the other nodes
}

// window is a range of rounds.
type window struct{ first, last int }

// Each window has one kill of each of the other nodes.
var early, late = window{3, 4}, window{rounds - 1, rounds}

// tolerance is the share by which a figure may differ.
const tolerance = 0.1

// maxStealPercent is the steal time above which absolute latency depends on the hypervisor's other guests.
const maxStealPercent = 0.5

func (w window) of(samples []sample) []sample {
	return slices.DeleteFunc(slices.Clone(samples), func(s sample) bool { return s.round < w.first || s.round > w.last })
}

// summarize returns the median of the latencies, and the mean of the other figures: they rise and fall with collections and compactions.
// A figure without data is NaN.
func summarize(samples []sample) (values [figures]float64) {
	var latencies []time.Duration
	var ratios []float64 // per sample, so that both terms see the same load on the machine
	for _, s := range samples {
		latencies = append(latencies, s.latencies...)
		if len(s.latencies) > 0 && len(s.reference) > 0 {
			ratios = append(ratios, median(s.latencies)/median(s.reference))
		}
		for f, v := range s.values {
			values[f] += v
		}
	}
	for f := range values {
		values[f] /= float64(len(samples))
	}
	values[latency] = median(latencies) / float64(time.Microsecond)
	values[relativeLatency] = 100 * median(ratios)
	return values
}

// median returns NaN if there are no values.
func median[T time.Duration | float64](values []T) float64 {
	if len(values) == 0 {
		return math.NaN()
	}
	sorted := slices.Sorted(slices.Values(values))
	return float64(sorted[len(sorted)/2])
}

// row compares a figure in the two windows.
type row struct {
	early, late float64
	fault       string // or ""
	stolen      bool   // steal time makes the windows incomparable
}

type verdict [figures]row

// judge compares the two windows.
func judge(samples []sample) (v verdict) {
	before, after := summarize(early.of(samples)), summarize(late.of(samples))
	for f := range figures {
		r := row{early: before[f], late: after[f]}
		switch _, role := f.describe(); {
		case role == shown:
		case role == judged && !(r.early > 0 && r.late > 0):
			r.fault = "was not measured"
		case f == latency && after[steal] > maxStealPercent:
			r.stolen = true
		case role == judged && r.late > r.early*(1+tolerance):
			r.fault = "has grown"
		case f == latency && before[steal] > maxStealPercent: // an inflated baseline can hide growth, but not cause it
			r.stolen = true
		case role == condition && math.Abs(r.late-r.early) > r.early*tolerance:
			r.fault = "differs, so the windows are not alike"
		}
		v[f] = r
	}
	return v
}

func (v verdict) err() (err error) {
	for f, r := range v {
		if name, _ := figure(f).describe(); r.fault != "" {
			err = errors.Join(err, fmt.Errorf("%q %s: from %.1f to %.1f", name, r.fault, r.early, r.late))
		}
	}
	return err
}

func (v verdict) print(w io.Writer) {
	fmt.Fprintf(w, "\n%-10s %13s %13s %8s\n", fmt.Sprint("node ", survivorID), "second sixth", "last sixth", "change")
	for f, r := range v {
		name, role := figure(f).describe()
		word := r.fault
		if r.stolen {
			word = "not judged because of steal time"
		}
		if word == "" {
			word = [...]string{judged: "ok", condition: "alike", shown: "not judged"}[role]
		}
		fmt.Fprintf(w, "%-10s %13.1f %13.1f %+7.1f%%  %s\n", name, r.early, r.late, 100*(r.late/r.early-1), word)
	}
	fmt.Fprintln(w)
	if v[latency].stolen {
		notes := report.Report{W: w}
		notes.Note(report.LeftOut, "absolute latency", fmt.Sprintf("steal time is above %v%%", maxStealPercent))
	}
}

func printHead(w io.Writer) {
	fmt.Fprintf(w, "%7s", "time")
	for f := range figures {
		name, _ := f.describe()
		fmt.Fprintf(w, " %10s", name)
	}
	fmt.Fprintln(w)
}

func printLine(w io.Writer, at time.Duration, samples []sample) {
	fmt.Fprintf(w, "%7v", at.Round(time.Second))
	for _, v := range summarize(samples) {
		fmt.Fprintf(w, " %10.1f", v)
	}
	fmt.Fprintln(w)
}
