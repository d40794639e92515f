package main

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"time"
)

func TestJudge(t *testing.T) {
	set := func(f figure, value float64, inRounds ...int) func(*sample) {
		return func(s *sample) {
			if slices.Contains(inRounds, s.round) {
				s.values[f] = value
			}
		}
	}
	lateLatencies := func(list ...time.Duration) func(*sample) {
		return func(s *sample) {
			if s.round > 10 {
				s.latencies, s.reference = list, list
			}
		}
	}
	lateSteal := func(percent float64, own, others time.Duration) func(*sample) {
		return func(s *sample) {
			if s.round > 10 {
				s.values[steal] = percent
				s.latencies, s.reference = []time.Duration{own}, []time.Duration{others}
			}
		}
	}
	const grown, unlike, missing = "has grown", "differs, so the windows are not alike", "was not measured"
	for _, c := range []struct {
		name   string
		change func(*sample) // of a run in which each figure but steal time is 100
		want   map[figure]string
	}{
		{"a tenth more", set(memory, 110, 11, 12), nil},
		{"more than a tenth", set(memory, 111, 11, 12), map[figure]string{memory: grown}},
		{"less", set(files, 10, 11, 12), nil},
		{"only the last round", set(database, 125, 12), map[figure]string{database: grown}},
		{"a slow leak", func(s *sample) { s.values[goroutines] += 2 * float64(s.round) }, map[figure]string{goroutines: grown}},
		{"a warm-up", set(heap, 1, 1, 2), nil},
		{"a high start excuses nothing", func(s *sample) { set(heap, 900, 1, 2, 5)(s); set(heap, 120, 11, 12)(s) }, map[figure]string{heap: grown}},
		{"a peak between the windows", set(heap, 900, 5, 10), nil},
		{"a few slow requests", lateLatencies(time.Second, time.Millisecond, time.Millisecond), nil},
		{"most requests are slower", lateLatencies(2*time.Millisecond, 1, 2*time.Millisecond), map[figure]string{latency: grown}},
		{"no requests", lateLatencies(), map[figure]string{latency: missing, relativeLatency: missing}},
		{"a figure is always 0", set(raftLog, 0, 3, 4, 11, 12), map[figure]string{raftLog: missing}},
		{"fewer leaders", set(leaders, 80, 11, 12), map[figure]string{leaders: unlike}},
		{"it has become the controller", set(controller, 0, 3, 4), map[figure]string{controller: unlike}},
		{"it never is the controller", set(controller, 0, 3, 4, 11, 12), nil},
		{"a busy machine", set(machine, 200, 11, 12), nil},
		{"steal time slows all nodes", lateSteal(20, time.Second, time.Second), nil},
		{"too little steal time", lateSteal(0.5, time.Second, time.Second), map[figure]string{latency: grown}},
		{"slower than the others", lateSteal(20, 2*time.Second, time.Second), map[figure]string{relativeLatency: grown}},
		{"steal time and a leak", func(s *sample) {
			set(steal, 20, 11, 12)(s)
			set(heap, 120, 11, 12)(s)
		}, map[figure]string{heap: grown}},
		{"early steal time excuses no growth", func(s *sample) {
			set(steal, 20, 3, 4)(s)
			lateLatencies(time.Second)(s)
		}, map[figure]string{latency: grown}},
		{"no requests to other nodes", func(s *sample) { s.reference = nil }, map[figure]string{relativeLatency: missing}},
	} {
		var samples []sample
		for round := 1; round <= 12; round++ {
			s := sample{round: round, latencies: []time.Duration{time.Millisecond}}
			for f := range figures {
				s.values[f] = 100
			}
			s.values[steal] = 0
			s.reference = s.latencies
			c.change(&s)
			samples = append(samples, s)
		}
		v, got := judge(samples), map[figure]string{}
		for f, r := range v {
			if r.fault != "" {
				got[figure(f)] = r.fault
			}
		}
		if !maps.Equal(got, c.want) || (v.err() == nil) != (c.want == nil) {
			t.Errorf("%s: the faults are %v, want %v; error: %v", c.name, got, c.want, v.err())
		}
	}
	if judge(nil).err() == nil {
		t.Error("a run without samples has passed")
	}
}

func TestLatencyIsReportedAsLeftOutOnlyAboveTheStealLimit(t *testing.T) {
	const limit, above = maxStealPercent, 2 * maxStealPercent
	for percent, want := range map[[2]float64]bool{{limit, limit}: false, {above, 0}: true, {0, above}: true} {
		latencies := []time.Duration{time.Millisecond}
		samples := []sample{{round: early.first, latencies: latencies}, {round: late.first, latencies: latencies}}
		samples[0].values[steal] = percent[0]
		samples[1].values[steal] = percent[1]

		var out strings.Builder
		judge(samples).print(&out)
		if got := strings.Contains(out.String(), "\nleft out: absolute latency"); got != want {
			t.Errorf("steal time %v: left out is %t, want %t:\n%s", percent, got, want, &out)
		}
	}
}
