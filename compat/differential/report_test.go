package main

import (
	"errors"
	"strings"
	"testing"
)

// A failed row gets one more run while chances are left. Then its failure counts.
func TestSecondRun(t *testing.T) {
	runs := []*run{{row: &row{name: "a.b"}}, {row: &row{name: "c"}}, {row: &row{name: "good"}}}
	kafka := map[*run]result{runs[0]: {err: errors.New("timeout")}, runs[1]: {err: errors.New("timeout")}}
	var out strings.Builder
	r := report{out: &out, chances: 1}
	r.results(runs, kafka, nil, nil)
	again := r.secondRun()
	if r.passed != 1 || r.failed != 1 || !again.MatchString("a.b") || again.MatchString("axb") || again.MatchString("c") {
		t.Fatalf("%d rows passed, %d failed, and %v runs again; want 1, 1 and only the first row", r.passed, r.failed, again)
	}
	r.results(runs[:1], kafka, nil, nil)
	if r.failed != 2 || r.secondRun() != nil {
		t.Errorf("%d rows have failed after the second run, want 2 and no third run", r.failed)
	}
	if retries := strings.Count(out.String(), "retried: "); retries != 1 {
		t.Errorf("reported %d retries, want 1:\n%s", retries, out.String())
	}
}
