package main

import (
	"bufio"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"blumfeld/compat/report"
)

// replay returns the results of the methods a.B.one and a.B.two for the output of a JVM, as a later run reads them from the journal.
func replay(t *testing.T, output string) (*results, []method) {
	t.Helper()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	dir := t.TempDir()
	log, err := os.Create(filepath.Join(dir, "log"))
	must(err)
	defer log.Close()
	s := suite{limit: time.Hour}
	s.results, err = openResults(dir)
	must(err)
	batch := []method{{area: "core", class: "a.B", name: "one"}, {area: "core", class: "a.B", name: "two"}}
	lines := bufio.NewScanner(strings.NewReader(strings.NewReplacer("|", "\t", "; ", "\n").Replace(output + "; done||")))
	s.runBatch(t.Context(), &worker{in: io.Discard, lines: lines, log: log}, batch)
	s.results.close(&err)
	must(err)
	later, err := openResults(dir)
	must(err)
	must(later.journal.Close())
	return later, batch
}

func TestFailureOfAClass(t *testing.T) {
	for output, want := range map[string][]string{
		"class|fail|set-up":         {"a.B.one fail set-up", "a.B.two fail set-up"},
		"class|disabled|assumption": {"a.B.one disabled assumption", "a.B.two disabled assumption"},
		"pass|one[1]|; fail|one[2]|own; level|two|7; class|fail|tear-down": {
			"a.B.one[1] fail its class has failed: tear-down", "a.B.one[2] fail own", "a.B.two fail its class has failed: tear-down"},
		"unit|one|; class|fail|second set-up":            {"a.B.one unit ", "a.B.two fail second set-up"},
		"pass|one|; pass|two|; class|disabled|too late":  {"a.B.one pass ", "a.B.two pass "},
		"pass|one|; fail|two|own; class|broken|panic: x": {"a.B.one broken its class has failed: panic: x", "a.B.two broken its class has failed: panic: x"},
	} {
		r, batch := replay(t, output)
		var got []string
		for _, m := range batch {
			for _, e := range r.last[m.String()] {
				got = append(got, e.test+" "+e.word+" "+e.message)
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s:\n got %q\nwant %q", output, got, want)
		}
	}
}

func TestAnotherLevelIsNamedAndIsNoPass(t *testing.T) {
	r, batch := replay(t, "pass|one|; level|two|metadata.version is 30, not 7")
	var out strings.Builder
	r.report(&report.Report{W: &out}, batch, nil)
	text := strings.Join(strings.Fields(out.String()), " ")
	for _, want := range []string{"another level: a.B.two: metadata.version is 30, not 7", "pass pass at another level departure", "all 1 1 0 0 0 0 0"} {
		if !strings.Contains(text, want) {
			t.Errorf("%q is missing in\n%s", want, &out)
		}
	}
}

func TestRetriesAndExpectedFailuresAreNamed(t *testing.T) {
	r, batch := replay(t, "fail|one[1]|timeout; fail|one[2]|x; pass|one[3]|; fail|two|y")
	known := reasons{"a.B.one[2]": {departure, "metadata.version"}, "a.B.two": {needs, "a plugin"}}
	var out strings.Builder
	r.reportRetries(&report.Report{W: &out}, batch, known)
	if want := "retried: a.B.one[1]: timeout\n"; out.String() != want {
		t.Errorf("got %q, want %q", &out, want)
	}
	r.report(&report.Report{W: &out}, batch, known)
	for _, want := range []string{"expected failure: a.B.one[2]: metadata.version", "left out: a.B.two: needs a plugin"} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("%q is missing in\n%s", want, &out)
		}
	}
}
