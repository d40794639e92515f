package main

import (
	"encoding/xml"
	"os"
	"path/filepath"
	"slices"
	"testing"
)

func TestTables(t *testing.T) {
	list := []chapter{{"All", []highlight{
		{name: "processor", unit: "s", row: "produce", figure: testCost.name, headline: true},
		{name: "only Kafka", unit: "s", row: "consume", figure: testCost.name},
		{name: "not measured", unit: "ms", row: "produce", figure: p99.name},
	}}}
	newer := outcome{row: "start", samples: []sample{{apacheKafka, measured{testCost, 1}}}}
	for _, c := range []struct{ got, want string }{
		{testResults().page(list), `|  | Blumfeld | Apache Kafka 4.3.1 | ratio (range) | Blumfeld is |
|---|---|---|---|---|
| **All** |  |  |  |  |
| processor | 2 s | 4 s | 0.500 (0.250–0.750) | ahead |
| only Kafka | – | 1,234 s | – | not supported by Blumfeld |
| not measured | – | – | – | – |

Measured on a machine.
`},
		{testResults().merge(testRows, newer.entries("today", "4.4.0")).readme(list), `|  | Blumfeld | Apache Kafka 4.3.1 and 4.4.0 | Blumfeld is |
|---|---|---|---|
| processor | 2 s | 4 s | ahead |

Measured on a machine.
`},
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
		"more speed":    {entry{better: higherIsBetter, ratio: spread{"10", "9", "11"}}, []bar{{"ahead", chartLevel, chartDecade}}},
		"less time":     {entry{better: lowerIsBetter, ratio: spread{"0.1", "0.1", "0.2"}}, []bar{{"ahead", chartLevel, chartDecade}}},
		"one pair lost": {entry{better: lowerIsBetter, ratio: spread{"0.1", "0.1", "1.2"}}, []bar{{"level", chartLevel, chartDecade}}},
		"a lead < 10 %": {entry{better: higherIsBetter, ratio: spread{"1.06", "1.06", "1.19"}}, []bar{{"level", chartLevel, 4}}},
		"one pair won":  {entry{better: lowerIsBetter, ratio: spread{"2", "0.9", "3"}}, []bar{{"behind", chartLevel - 48, 48}}},
		"rounded to 0":  {entry{better: lowerIsBetter, ratio: spread{"0.000", "0.000", "0.000"}}, []bar{{"ahead", chartLevel, 368}}},
		"not fair":      {entry{better: higherIsBetter, ratio: spread{"10", "9", "11"}, note: markNote}, nil},
		"only Blumfeld": {entry{better: higherIsBetter, ours: "1"}, nil},
	} {
		bars, _ := results{entries: []entry{c.entry}}.bars([]chapter{{"All", []highlight{{name: name}}}})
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

// Each highlight has a figure, and the selection hides no row in which Blumfeld is behind.
func TestHighlights(t *testing.T) {
	r, err := readResults("../../docs/reference/performance.csv")
	if err != nil {
		t.Fatal(err)
	}
	admitted := make(map[string]bool)
	for _, c := range chapters {
		for _, h := range c.highlights {
			if e := r.find(h); e.ours == "" {
				t.Errorf("the CSV file has no figure %q of the row %q", h.figure, h.row)
			} else if e.verdict() != "ahead" {
				admitted[h.row] = true
			}
		}
	}
	for _, e := range r.entries {
		if e.verdict() == "behind" && !admitted[e.row] {
			t.Errorf("Blumfeld is behind in %q of the row %q: add it to highlights.go", e.figure, e.row)
		}
	}
}
