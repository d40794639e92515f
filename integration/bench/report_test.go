package main

import (
	"encoding/xml"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"blumfeld/integration/internal/markdown"
)

func TestTable(t *testing.T) {
	x := row{name: "produce", metrics: []metric{{figure: cpuPerGiB}, p99}}
	r := results{origin: origin{other: "Kafka 4"}}.
		withRounds(x, blumfeld, cpuPerGiB.is(2), latencies(3000, 1)).
		withRounds(x, apacheKafka, cpuPerGiB.is(8), latencies(2000, 1)).
		withRounds(x, baseline, cpuPerGiB.is(1))
	const want = `| Workload | Metric | Blumfeld | Kafka 4 | Baseline | Ratio (interval) | Runs | Samples | Result |
|---|---|---|---|---|---|---|---|---|
| produce | CPU | 2 s/GiB | 8 s/GiB | 1 s/GiB | 0.250 (0.250–0.250) | 5 |  | ahead |
|  | p99 latency | 0.993 ms | 0.993 ms |  | 1 (1–1) | 5 | 10,000 | tie |
`
	if got := r.table([]row{x}); got != want {
		t.Errorf("got:\n%s\nwant:\n%s", got, want)
	}
}

// syncedResults has p99 latencies of about 10 ms unsynced and 30 ms synced, and 100 ms for an overloaded Kafka.
func syncedResults() results {
	unsynced := replicatedLatencyRow(lightLoad, topicShape{fewPartitions, false})
	synced := replicatedLatencyRow(lightLoad, topicShape{fewPartitions, true})
	return results{}.
		withRounds(unsynced, blumfeld, latencies(2500, 10)).
		withRounds(synced, blumfeld, latencies(2500, 30)).
		withRounds(unsynced, apacheKafka, latencies(2500, 100), overloaded.is(0))
}

func TestSyncCost(t *testing.T) {
	got := syncedResults().syncCostTable()
	for _, want := range []string{
		`Blumfeld, unsynced \| 10\S* ms \| [23]\.\d+ \(\S+\) \| at most 2: missed \|`,
		`Kafka, unsynced \| 100 ms \| 0\.\d+ \(\S+\) \| at most 1: met; Kafka overloaded`,
	} {
		if !regexp.MustCompile(want).MatchString(got) {
			t.Errorf("the table does not match %s:\n%s", want, got)
		}
	}
}

func TestChart(t *testing.T) {
	var svg struct {
		Curves []struct {
			Class  string `xml:"class,attr"`
			Points []struct {
				Class string  `xml:"class,attr"`
				Y     float64 `xml:"cy,attr"`
			} `xml:"circle"`
		} `xml:"g"`
	}
	if err := xml.Unmarshal([]byte(syncedResults().chart()), &svg); err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, c := range svg.Curves {
		for _, p := range c.Points {
			decades := chartDecades * (plotBottom - p.Y) / (plotBottom - plotTop)
			got = append(got, fmt.Sprintf("%s: %s at 10^%.1f ms", c.Class, p.Class, decades))
		}
	}
	want := []string{"ours: solid at 10^1.0 ms", "ours synced: solid at 10^1.5 ms", "theirs: paper at 10^2.0 ms"}
	if !slices.Equal(got, want) {
		t.Errorf("the points are %q, want %q", got, want)
	}
}

func TestOnlyTheStandardMethodIsPublished(t *testing.T) {
	f, err := scratchFiles(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	o := options{files: f, effort: effort{smoke: true}}
	smoke := origin{other: apacheKafka, deviation: o.deviation()}
	if _, err := o.openFiles(smoke, rows()); err == nil {
		t.Error("a smoke run may write -report")
	}
	if err := f.save(results{origin: smoke}); err != nil {
		t.Fatal(err)
	}
	if renderAgain(f) == nil {
		t.Error("the samples of a smoke run may be rendered into -report")
	}
}

// Measuring one row again keeps the samples of the others, but never mixes commits.
func TestOneRowAgain(t *testing.T) {
	f, err := scratchFiles(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	others := results{origin: origin{commit: "abc"}}.withRounds(idleRow(), blumfeld, resident.is(1))
	if err := f.save(others.withRounds(startUpRow(), blumfeld, duration.is(1))); err != nil {
		t.Fatal(err)
	}
	o := options{files: f}
	kept, err := o.openFiles(others.origin, []row{startUpRow()})
	if err != nil || kept.csv() != others.csv() || o.files != f {
		t.Errorf("the same commit keeps:\n%s\nand writes %v; error: %v", kept.csv(), o.files, err)
	}
	kept, err = o.openFiles(origin{commit: "def"}, []row{startUpRow()})
	if err != nil || kept.samples != nil || o.files == f {
		t.Errorf("another commit keeps:\n%s\nand writes %v; error: %v", kept.csv(), o.files, err)
	}
}

// Drawing copies of the pages and the chart from docs/reference/performance.csv changes nothing.
func TestFilesAgree(t *testing.T) {
	dir := t.TempDir()
	texts := make(map[string]string)
	for _, file := range []string{"README.md", "docs/reference/performance.md", "docs/reference/performance.csv", "docs/reference/performance.svg"} {
		text, err := os.ReadFile(filepath.Join("../..", file))
		if err == nil {
			err = os.WriteFile(filepath.Join(dir, filepath.Base(file)), text, 0o644)
		}
		if err != nil {
			t.Fatal(err)
		}
		texts[file] = string(text)
	}
	if err := renderAgain(files{filepath.Join(dir, "performance.md"), filepath.Join(dir, "README.md")}); err != nil {
		t.Fatal(err)
	}
	for file, text := range texts {
		if drawn, err := os.ReadFile(filepath.Join(dir, filepath.Base(file))); err != nil {
			t.Error(err)
		} else if string(drawn) != text {
			t.Errorf("%s is out of date; write it again: go run ./integration/bench -render -report docs/reference/performance.md -readme README.md", file)
		}
	}
}

// All published samples belong to current rows, and the text beside the tables stays short.
func TestPublishedPage(t *testing.T) {
	r, err := readResults("../../docs/reference/performance.csv")
	if err != nil {
		t.Fatal(err)
	}
	for _, s := range r.without(rows()).samples {
		t.Errorf("the row %q no longer exists; run make bench", s.row)
	}
	page, err := os.ReadFile("../../docs/reference/performance.md")
	if err != nil {
		t.Fatal(err)
	}
	prose := string(page)
	for _, s := range []markdown.Section{mainSection, queueSection} {
		before, _, after, err := s.Cut(prose)
		if err != nil {
			t.Fatal(err)
		}
		prose = before + after
	}
	if strings.Contains(prose, "\n|") {
		t.Error("the page has a table that the bench has not written")
	}
	if words := len(strings.Fields(regexp.MustCompile(`(?m)^\|.*`).ReplaceAllString(string(page), ""))); words > 1200 {
		t.Errorf("the page has %d words beside its tables, want at most 1,200", words)
	}
}
