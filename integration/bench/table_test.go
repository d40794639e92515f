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

// ratios skips the pairs 0/0 and 1/0, which have no ratio.
func TestRatios(t *testing.T) {
	if got := ratios([]float64{0, 1, 0, 3}, []float64{0, 0, 2, 4, 5}); !slices.Equal(got, []float64{0, 0.75}) {
		t.Errorf("the ratios are %v, want [0 0.75]", got)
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
	}{{"", len(all)}, {"memory", 1}, {"memory, start-up", 3}, {"consumer-perf-test", 1}, {"lz4,acks=0", 5}, {"acks=0,acks=0", 1}, {"100 B records, 16 KiB batches", 1}} {
		got, err := choose(all, c.list)
		if err != nil || len(got) != c.want {
			t.Errorf("%q selects %d rows, want %d; error: %v", c.list, len(got), c.want, err)
		}
	}
	for _, list := range []string{"memory,nonsense", "memory,"} {
		if _, err := choose(all, list); err == nil {
			t.Errorf("choose accepted the list %q, want an error", list)
		}
	}
}

func TestNames(t *testing.T) {
	var got []string
	for _, r := range produceRows() {
		got = append(got, r.name)
	}
	want := []string{
		"produce, 1 partition, 1 KiB records, 16 KiB batches, acks=all",
		"produce, 12 partitions, 1 KiB records, 16 KiB batches, acks=all",
		"produce, 1,000 partitions, 1 KiB records, 16 KiB batches, acks=all",
		"produce, 12 partitions, 100 B records, 16 KiB batches, acks=all",
		"produce, 1 partition, 16 KiB records, one record per batch, acks=all",
		"produce, 1 partition, 1 KiB records, 128 KiB batches, acks=all",
		"produce, 1 partition, 1 KiB records, 128 KiB batches, lz4, acks=all",
		"produce, 1 partition, 1 KiB records, 16 KiB batches, acks=1",
		"produce, 1 partition, 1 KiB records, 16 KiB batches, acks=0",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got:\n%s\nwant:\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

// The output comes from the tools of Kafka 4.3.1.
func TestToolOutput(t *testing.T) {
	out := `15000 records sent, 2999.4 records/sec (2.93 MB/sec), 300.1 ms avg latency, 500.0 ms max latency.
100000 records sent, 31240.237426 records/sec (30.51 MB/sec), 580.42 ms avg latency, 874.00 ms max latency, 552 ms 50th, 831 ms 95th, 865 ms 99th, 872 ms 99.9th.

producer-metrics:request-total:{client-id=perf-producer-client}                             : 6673.000
producer-node-metrics:request-total:{client-id=perf-producer-client, node-id=node-1}        : 6670.000
Avg latency: 0.5521 ms
Percentiles: 50th = 0, 99th = 1, 99.9th = 4
`
	sums := producerLine.FindAllStringSubmatch(out, -1)
	if len(sums) != 1 || strings.Join(sums[0][1:], " ") != "30.51 865" {
		t.Errorf("the summary lines are %q, want one line with 30.51 MB/s and 865 ms", sums)
	}
	for _, c := range []struct {
		line *regexp.Regexp
		want string
	}{{requestLine, "6673.000"}, {averageLine, "0.5521"}, {percentileLine, "1"}} {
		if m := c.line.FindStringSubmatch(out); len(m) != 2 || m[1] != c.want {
			t.Errorf("the pattern %s found %q, want the figure %s", c.line, m, c.want)
		}
	}
}
