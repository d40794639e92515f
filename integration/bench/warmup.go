package main

import (
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"
)

const (
	// warmUpLimit is the longest warm-up for one row.
	warmUpLimit = 4 * time.Minute
	// A JVM is warm if its compilers have used at most warmShare of one CPU during the last warmWindow.
	warmWindow, warmShare = 4 * time.Second, 0.08
)

// compiled is the CPU time of a JVM's compilers at some time of a warm-up.
type compiled struct{ at, cpu time.Duration }

// warm reports whether a warm-up may end. The figures cannot tell: one slow run hides a long climb.
func warm(seen []compiled) bool {
	last := seen[len(seen)-1]
	for _, first := range slices.Backward(seen) {
		if window := last.at - first.at; window >= warmWindow {
			return float64(last.cpu-first.cpu) <= warmShare*float64(window)
		}
	}
	return false
}

// compileTime returns the mean for the JVMs of a cluster, and adds those of the companions.
func compileTime(b *broker) (sum time.Duration) {
	threads, _ := filepath.Glob("/proc/" + strconv.Itoa(b.pid) + "/task/*") // the pattern is valid
	for _, thread := range threads {
		// HotSpot names them "C1 CompilerThread0" and so on. A thread that has just ended is none of them.
		if name, _ := os.ReadFile(thread + "/comm"); strings.Contains(string(name), " Compiler") {
			stat, _ := os.ReadFile(thread + "/schedstat")
			running, _, _ := strings.Cut(string(stat), " ")
			ns, _ := strconv.ParseInt(running, 10, 64)
			sum += time.Duration(ns)
		}
	}
	for _, n := range b.nodes {
		sum += compileTime(n) / time.Duration(len(b.nodes))
	}
	for _, c := range b.companions {
		sum += compileTime(c)
	}
	return sum
}
