package main

import (
	"encoding/xml"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

func TestTables(t *testing.T) {
	r := testResults()
	const tally = "Of 2 comparisons with Kafka 4, Blumfeld is ahead in 1 and behind in 0, with 1 inconclusive.\nMeasured at commit `abc` on a machine."
	for _, c := range []struct{ got, want string }{
		{r.tables([]chapter{{"first", "Both", testRows[:2]}, {"second", "Alone", testRows[2:3]}, {"third", "Empty", testRows[3:]}}), `
## Both

| Workload | Metric | Blumfeld | Kafka 4 | Baseline | Ratio (interval) | Runs | Result |
|---|---|---|---|---|---|---|---|
| produce | throughput | 2,000 MB/s | 2,000 MB/s |  | 1 (0.019–53.1) | 3 | inconclusive |
|  | CPU | 2 s/GiB | 8 s/GiB | 1 s/GiB | 0.250 (0.250–0.250) | 3 | ahead |
| consume |  |  |  |  |  |  | failed: it / broke here |

## Alone

| Workload | Metric | Blumfeld | Runs |
|---|---|---|---|
| join | time | 1 ms | 1 |
`},
		{r.readme(testRows), `| Workload | Blumfeld | Kafka 4 | Result |
|---|---|---|---|
| produce | 2,000 MB/s | 2,000 MB/s | inconclusive |

` + tally + "\n"},
	} {
		if c.got != c.want {
			t.Errorf("got:\n%s\nwant:\n%s", c.got, c.want)
		}
	}
}

// The class of a bar is the verdict.
func TestChart(t *testing.T) {
	type bar struct {
		Class string `xml:"class,attr"`
		X     int    `xml:"x,attr"`
		Width int    `xml:"width,attr"`
	}
	for name, c := range map[string]struct {
		entry
		want []bar
	}{
		"more speed":    {entry{figure: throughput, ratio: "10", verdict: ahead}, []bar{{ahead, chartLevel, chartDecade}}},
		"less time":     {entry{figure: duration, ratio: "0.1", verdict: ahead}, []bar{{ahead, chartLevel, chartDecade}}},
		"more time":     {entry{figure: duration, ratio: "2", verdict: behind}, []bar{{behind, chartLevel - 48, 48}}},
		"rounded to 0":  {entry{figure: duration, ratio: "0.000", verdict: ahead}, []bar{{ahead, chartLevel, 368}}},
		"only Blumfeld": {entry{figure: throughput, ours: "1"}, nil},
	} {
		bars, _ := results{entries: []entry{c.entry}}.bars([]chapter{{"all", "All", []row{{}}}})
		var got struct {
			Bars []bar `xml:"rect"`
		}
		if err := xml.Unmarshal([]byte("<g>"+bars+"</g>"), &got); err != nil || !slices.Equal(got.Bars, c.want) {
			t.Errorf("%s: the bars are %v, want %v; error: %v", name, got.Bars, c.want, err)
		}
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
	if err := run(t.Context(), options{render: true, report: filepath.Join(dir, "performance.md"), readme: filepath.Join(dir, "README.md")}); err != nil {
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

// The page has all rows, each figure of CPU time has its baseline, and the text beside the tables stays short.
func TestPublishedPage(t *testing.T) {
	r, err := readResults("../../docs/reference/performance.csv")
	if err != nil {
		t.Fatal(err)
	}
	for _, x := range rows() {
		if mine := r.of(x); len(mine) == 0 || mine[0].ours == "" {
			t.Errorf("the row %q has no figure; run make bench", x.name)
		}
	}
	for _, e := range r.entries {
		if e.name == cpuName && e.baseline == "" {
			t.Errorf("the row %q has no baseline", e.row)
		}
	}
	page, err := os.ReadFile("../../docs/reference/performance.md")
	if err != nil {
		t.Fatal(err)
	}
	prose := string(page)
	for _, s := range []section{mainSection, queueSection} {
		before, _, after, err := s.cut(prose)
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
