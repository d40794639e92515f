package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// beside returns the name of the report with another extension.
func (o options) beside(extension string) string {
	return strings.TrimSuffix(o.report, filepath.Ext(o.report)) + extension
}

// read returns the results of earlier runs, and checks that the pages have their markers.
func (o options) read() (results, error) {
	if o.readme != "" {
		if _, err := mainSection.read(o.readme); err != nil {
			return results{}, err
		}
	}
	if o.report == "" {
		return results{}, nil
	}
	if _, err := mainSection.read(o.report); err != nil {
		return results{}, err
	}
	return readResults(o.beside(".csv"))
}

// write writes the results into the files that the command line names.
func (o options) write(r results) (err error) {
	if o.report != "" {
		err = errors.Join(
			os.WriteFile(o.beside(".csv"), []byte(r.csv()), 0o644),
			os.WriteFile(o.beside(".svg"), []byte(r.chart(chapters())), 0o644),
			mainSection.write(o.report, r.page(chapters(), filepath.Base(o.beside(".svg")))))
	}
	if o.readme != "" {
		err = errors.Join(err, mainSection.write(o.readme, r.readme(rows())))
	}
	return err
}

// page returns the section of docs/reference/performance.md.
func (r results) page(list []chapter, chart string) string {
	return fmt.Sprintf("%s\n%s\n\n![Blumfeld's performance relative to Kafka in each comparison](%s)\n%s", r.tally(), r.where(), chart, r.tables(list))
}

// readme returns the section of README.
func (r results) readme(all []row) string {
	var b strings.Builder
	writeHead(&b, []string{"Workload", blumfeld, r.kafka, "Result"})
	for _, x := range all {
		if mine := r.of(x); x.headline && len(mine) > 0 {
			e := mine[0]
			writeRow(&b, []string{e.label(), e.withUnit(e.ours), e.withUnit(e.theirs), e.remark()})
		}
	}
	return b.String() + "\n" + r.tally() + "\n" + r.where() + "\n"
}

func (r results) tally() string {
	n := make(map[string]int)
	for _, e := range r.entries {
		n[e.verdict]++
	}
	return fmt.Sprintf("Of %d comparisons with %s, Blumfeld is ahead in %d and behind in %d, with %d inconclusive.",
		n[ahead]+n[behind]+n[inconclusive], r.kafka, n[ahead], n[behind], n[inconclusive])
}

func (r results) where() string {
	return fmt.Sprintf("Measured at commit `%s` on %s.", r.commit, r.machine)
}

func (r results) in(c chapter) (list []entry) {
	for _, x := range c.rows {
		list = append(list, r.of(x)...)
	}
	return list
}

// tables returns a table for each chapter that has figures. It leaves out the columns that are empty.
func (r results) tables(list []chapter) string {
	var b strings.Builder
	for _, c := range list {
		lines := [][]string{{"Workload", "Metric", blumfeld, r.kafka, "Baseline", "Ratio (interval)", "Runs", "Result"}}
		last := ""
		for _, e := range r.in(c) {
			line := []string{e.row, e.name, e.withUnit(e.ours), e.withUnit(e.theirs), e.withUnit(e.baseline), e.interval(), e.pairs, e.remark()}
			if e.row == last {
				line[0] = ""
			}
			lines, last = append(lines, line), e.row
		}
		if len(lines) == 1 {
			continue
		}
		for column := len(lines[0]) - 1; column >= 0; column-- {
			if !slices.ContainsFunc(lines[1:], func(line []string) bool { return line[column] != "" }) {
				for i := range lines {
					lines[i] = slices.Delete(lines[i], column, column+1)
				}
			}
		}
		b.WriteString("\n## " + c.title + "\n\n")
		writeHead(&b, lines[0])
		for _, line := range lines[1:] {
			writeRow(&b, line)
		}
	}
	return b.String()
}

// label names a figure where it has no column of its own.
func (e entry) label() string {
	if e.figure == duration || e.figure == speed(e.unit) || e.name == "" {
		return e.row
	}
	return e.row + ": " + e.name
}

func (e entry) withUnit(number string) string {
	if number == "" {
		return ""
	}
	return strings.TrimSpace(readable(number) + " " + e.unit)
}

func (e entry) interval() string {
	if e.ratio == "" {
		return ""
	}
	return fmt.Sprintf("%s (%s–%s)", readable(e.ratio), readable(e.low), readable(e.high))
}

func (e entry) remark() string {
	if e.verdict != "" && e.note != "" {
		return e.verdict + " (" + e.note + ")"
	}
	return e.verdict + e.note
}

func writeRow(b *strings.Builder, cells []string) {
	b.WriteString("| " + strings.Join(cells, " | ") + " |\n")
}

// writeHead writes the names of a table's columns and the line below them.
func writeHead(b *strings.Builder, columns []string) {
	writeRow(b, columns)
	b.WriteString(strings.Repeat("|---", len(columns)) + "|\n")
}
