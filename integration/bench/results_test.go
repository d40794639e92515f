package main

import (
	"reflect"
	"strings"
	"testing"
	"time"
)

// latencies returns n equal samples.
func latencies(n int, millis float64) measured {
	var h histogram
	h.record(time.Duration(millis * float64(time.Millisecond)))
	h[len(h)-1] = int64(n)
	return latency.from(h)
}

// withRounds adds one run with the same figures to each standard round.
func (r results) withRounds(x row, broker string, list ...measured) results {
	for round := 1; round <= standardRounds; round++ {
		for _, m := range list {
			r.samples = append(r.samples, sample{row: x.name, broker: broker, round: round, measured: m})
		}
	}
	return r
}

func TestCSV(t *testing.T) {
	r := results{origin{"a machine", "abc", "Kafka 4", "-smoke"}, []sample{
		{row: "produce, synced", broker: blumfeld, round: 1, measured: throughput.is(1.5)},
		{row: "produce, synced", broker: apacheKafka, round: 1, measured: latencies(7, 1)},
		{row: "consume", round: 2, measured: failure.is(0), reason: "it broke\nhere"},
	}}
	if again, err := parseResults(r.csv()); err != nil || !reflect.DeepEqual(again, r) {
		t.Errorf("parseResults returned %+v and error %v, want %+v", again, err, r)
	}
	valid := r.csv()
	for _, text := range []string{"", "other", valid + "two,columns\n", strings.Replace(valid, "1.5", "fast", 1)} {
		if r, err := parseResults(text); err == nil {
			t.Errorf("parseResults accepted %q and returned %+v, want an error", text, r)
		}
	}
}

func TestLines(t *testing.T) {
	x := row{name: "produce", metrics: []metric{p99}}
	pair := func(ours measured, theirs ...measured) results {
		return results{}.withRounds(x, blumfeld, ours).withRounds(x, apacheKafka, theirs...)
	}
	fast, slow := latencies(2000, 1), latencies(2000, 4)
	complete := pair(fast, slow)
	stalled := pair(fast, slow)
	stalled.samples[0].measured = latencies(2000, 100)
	for _, c := range []struct {
		name    string
		results results
		want    string // our value, and the result
		fault   bool
	}{
		{"faster", complete, "0.993 ms: ahead", false},
		{"slower", pair(slow, fast), "3.97 ms: behind", true},
		{"5% slower", pair(latencies(2000, 1.05), fast), "1.05 ms: tie", false},
		{"one bad run decides the pooled percentile", stalled, "100 ms: inconclusive", false},
		{"too few samples in all", pair(latencies(1999, 1), slow), ": too few samples", false},
		{"cold", pair(fast, slow, compiling.is(0.2)), "0.993 ms: ahead; Kafka not warm (JIT used 20% of a CPU)", false},
		{"overloaded", pair(fast, slow, overloaded.is(0)), "0.993 ms: ahead; Kafka overloaded in 5 of 5 runs", false},
		{"missing", results{}, ": not measured", true},
		{"interrupted", results{samples: complete.samples[:3]}, ": only 3 of 5 rounds; too few samples", true},
		{"failed", complete.withRounds(x, "", failure.is(0)), "0.993 ms: failed in round 1: ", true},
	} {
		l := c.results.line(x, p99)
		if got := l.ours.String() + ": " + l.result(); got != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
		if err := c.results.faults([]row{x}, behind); (err != nil) != c.fault {
			t.Errorf("%s: the faults are %v", c.name, err)
		}
	}
	if complete.faults([]row{x}, behind, ahead) == nil {
		t.Error("a comparison with itself accepts a winner")
	}
}
