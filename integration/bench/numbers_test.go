package main

import (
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
	}{{"", len(all)}, {"start", 2}, {"durable, start", 6}, {"snappy", 1}, {"TLS,TLS", 1}, {"100 partitions, synced", 1}} {
		got, err := choose(all, c.list)
		if err != nil || len(got) != c.want {
			t.Errorf("%q selects %d rows, want %d; error: %v", c.list, len(got), c.want, err)
		}
	}
	for _, list := range []string{"start,nonsense", "start,"} {
		if _, err := choose(all, list); err == nil {
			t.Errorf("choose accepted the list %q, want an error", list)
		}
	}
}
