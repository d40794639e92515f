package main

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// beside returns the name of the report with another extension.
func (o options) beside(extension string) string {
	return strings.TrimSuffix(o.report, filepath.Ext(o.report)) + extension
}

// read returns the results of earlier runs, and checks that the pages have their markers.
func (o options) read() (results, error) {
	if o.readme != "" {
		if _, err := readSection(o.readme); err != nil {
			return results{}, err
		}
	}
	if o.report == "" {
		return results{}, nil
	}
	if _, err := readSection(o.report); err != nil {
		return results{}, err
	}
	return readResults(o.beside(".csv"))
}

// write writes the results into the files that the command line names.
func (o options) write(r results) (err error) {
	if o.report != "" {
		err = errors.Join(
			os.WriteFile(o.beside(".csv"), []byte(r.csv()), 0o644),
			os.WriteFile(o.beside(".svg"), []byte(r.chart(chapters)), 0o644),
			writeSection(o.report, r.page(chapters)))
	}
	if o.readme != "" {
		err = errors.Join(err, writeSection(o.readme, r.readme(chapters)))
	}
	return err
}

// page returns the section of docs/reference/performance.md.
func (r results) page(list []chapter) string {
	var b strings.Builder
	writeHead(&b, []string{"", blumfeld, r.kafkaName(), "ratio (range)", "Blumfeld is"})
	for _, c := range list {
		writeRow(&b, []string{"**" + c.title + "**", "", "", "", ""})
		for _, h := range c.highlights {
			e := r.find(h)
			writeRow(&b, []string{h.name, h.withUnit(e.ours), h.withUnit(e.theirs), e.ratio.String(), e.verdict()})
		}
	}
	return b.String() + "\nMeasured on " + r.machine + ".\n"
}

// readme returns the section of README.
func (r results) readme(list []chapter) string {
	var b strings.Builder
	writeHead(&b, []string{"", blumfeld, r.kafkaName(), "Blumfeld is"})
	for _, c := range list {
		for _, h := range c.highlights {
			if e := r.find(h); h.headline {
				writeRow(&b, []string{h.name, h.withUnit(e.ours), h.withUnit(e.theirs), e.verdict()})
			}
		}
	}
	return b.String() + "\nMeasured on " + r.machine + ".\n"
}

// details returns all figures of some rows, for the terminal.
func (r results) details(chosen []row) string {
	var b strings.Builder
	writeHead(&b, []string{"row", "figure", blumfeld, apacheKafka, "ratio (range)", bareLoop, "ratio to bare loop", "Blumfeld is", "measured"})
	for _, x := range chosen {
		for i, e := range entriesOf(x, r.entries) {
			if i > 0 {
				e.row, e.measured = "", ""
			}
			writeRow(&b, []string{e.row, e.figure, readable(e.ours), readable(e.theirs), e.ratio.String(), readable(e.bare), e.toBare.String(), e.verdict(), e.measured})
		}
	}
	return b.String()
}

// kafkaName names all versions of Apache Kafka, because a run of some rows can add another one.
func (r results) kafkaName() string {
	var versions []string
	for _, e := range r.entries {
		if e.theirs != "" && !slices.Contains(versions, e.kafka) {
			versions = append(versions, e.kafka)
		}
	}
	return strings.TrimSpace(apacheKafka + " " + strings.Join(versions, " and "))
}

func (h highlight) withUnit(number string) string {
	if number == "" {
		return none
	}
	return readable(number) + " " + h.unit
}

// lead returns the entry's ratios as factors that are above 1 if Blumfeld is ahead.
func (e entry) lead() (median, low, high float64) {
	factor := func(ratio string) float64 {
		v, _ := strconv.ParseFloat(ratio, 64) // parseResults has checked it
		if e.better == lowerIsBetter {
			return 1 / v
		}
		return v
	}
	a, b := factor(e.ratio.low), factor(e.ratio.high)
	return factor(e.ratio.median), min(a, b), max(a, b)
}

// leastLead is the factor below which a difference counts as the machine's noise.
const leastLead = 1.1

// verdict says in a word how Blumfeld compares, or gives the note that forbids a comparison. In doubt it favours Kafka: "ahead" needs
// every pair, and "behind" only the median.
func (e entry) verdict() string {
	switch median, low, _ := e.lead(); {
	case e.note != "":
		return e.note
	case e.ratio.median == "":
		return none
	case median >= leastLead && low > 1:
		return "ahead"
	case median <= 1/leastLead:
		return "behind"
	}
	return "level"
}

func writeRow(b *strings.Builder, cells []string) {
	b.WriteString("| " + strings.Join(cells, " | ") + " |\n")
}

// writeHead writes the names of a table's columns and the line below them.
func writeHead(b *strings.Builder, columns []string) {
	writeRow(b, columns)
	b.WriteString(strings.Repeat("|---", len(columns)) + "|\n")
}
