package main

import (
	"path/filepath"
	"strings"
	"testing"
	"time"
)

const moduleRoot = "../.."

func TestManualMatchesResults(t *testing.T) {
	saved, err := loadResults(moduleRoot)
	if err != nil {
		t.Fatal(err)
	}
	for page, want := range pages(saved) {
		got, err := section.Read(filepath.Join(moduleRoot, page))
		if err != nil {
			t.Fatal(err)
		}
		if got != strings.TrimSpace(want) {
			t.Errorf("%s is out of date; run go run ./integration/release render", page)
		}
	}
}

func TestPagesDoNotCombineBuilds(t *testing.T) {
	all := results{
		{Part: "apache-core", Product: "new", Finished: time.Unix(3, 0), Seconds: 61,
			counts: counts{Passed: 1000, OtherLevel: 5, ExpectedFailures: 20, Retried: 2, LeftOut: 7}},
		{Part: "apache-tools", Product: "old", Finished: time.Unix(1, 0), counts: counts{Passed: 400}},
		{Part: "test", Product: "new", Finished: time.Unix(2, 0), counts: counts{Passed: 9, Failed: 1}},
		{Part: "apache-server", Product: "new", Finished: time.Unix(2, 0), counts: counts{Failed: 1}},
		{Part: "soak"},
	}
	text := headlines(all) + tables(all)
	for _, want := range []string{
		"Of 5 suites, 1 passed, 2 failed and 2 did not run on product code `new` (retries: 2)",
		"passes 1,000 of the 1,025 applicable tests in 1 of the 3 areas",
		"| `apache-core` | 1,000 | 5 | 20 | 0 | 2 | 7 | 2 | `new` |",
		"| `apache-tools` | 400 | 0 | 0 | 0 | 0 | 0 | 0 | `old` (older) |",
		"| `soak` | | | | | | not run |",
	} {
		if !strings.Contains(text, want) {
			t.Errorf("%q is missing in\n%s", want, text)
		}
	}
}

func TestHeadlinesAfterLateFix(t *testing.T) {
	text := headlines(results{
		{Part: "apache-core", Product: "old", Finished: time.Unix(1, 0), counts: counts{Passed: 400, Retried: 2}},
		{Part: "test", Product: "new", Finished: time.Unix(2, 0), counts: counts{Passed: 9}},
	})
	for _, want := range []string{
		"Of 2 suites, 1 passed on product code `new`, and 1 only on older code (retries: 2)",
		"The older product code `old` passes 400 of the 400",
	} {
		if !strings.Contains(text, want) {
			t.Errorf("%q is missing in\n%s", want, text)
		}
	}
}
