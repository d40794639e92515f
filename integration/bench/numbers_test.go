package main

import (
	"regexp"
	"slices"
	"strings"
	"testing"
)

func TestShow(t *testing.T) {
	for v, want := range map[float64]string{0: "0", 2: "2", 0.0004: "0.000", 0.0314159: "0.031", 1.23456: "1.23", 45.678: "45.7",
		999.4: "999", 1234.5: "1,234", 1234567: "1,234,567", -123456: "-123,456"} {
		if got := show(v); got != want {
			t.Errorf("show(%v) = %s, want %s", v, got, want)
		}
	}
}

func TestChoose(t *testing.T) {
	all := rows()
	for i, r := range all {
		if strings.Contains(r.name, "|") || slices.ContainsFunc(all[:i], func(o row) bool { return o.name == r.name }) {
			t.Errorf("row %q: the name is not unique or contains the character |", r.name)
		}
	}
	for _, c := range []struct {
		list string
		want int
	}{{"", len(all)}, {"groups", 2}, {"groups, start", 5}, {"Java consumer", 1}, {"lz4,acks=1", 3}, {"acks=1,acks=1", 1}, {"producer, in a new", 1}} {
		got, err := choose(all, c.list)
		if err != nil || len(got) != c.want {
			t.Errorf("%q selects %d rows, want %d; error: %v", c.list, len(got), c.want, err)
		}
	}
	for _, list := range []string{"groups,nonsense", "groups,"} {
		if _, err := choose(all, list); err == nil {
			t.Errorf("choose accepted the list %q, want an error", list)
		}
	}
}

func TestToolOutput(t *testing.T) {
	const out = `15000 records sent, 2999.4 records/sec (2.93 MB/sec), 300.1 ms avg latency, 500.0 ms max latency.
100000 records sent, 31240.237426 records/sec (30.51 MB/sec), 580.42 ms avg latency, 874.00 ms max latency, 552 ms 50th, 831 ms 95th, 865 ms 99th, 872 ms 99.9th.
2026-01-02 03:04:05:006, 2026-01-02 03:04:06:006, 97.6563, 97.6563, 100000, 100000.0000, 500, 500, 195.3125, 200000.0000
`
	for summary, want := range map[*regexp.Regexp]float64{producerSummary: 30.51, consumerSummary: 195.3125} {
		if got, err := speedIn(out, summary); err != nil || got[0].value != want {
			t.Errorf("got %v, want %v MB/s; error: %v", got, want, err)
		}
		if got, err := speedIn(strings.ReplaceAll(out, "100000", "99999"), summary); err == nil {
			t.Errorf("got %v for a run with too few records", got)
		}
	}
}
