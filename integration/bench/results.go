package main

import (
	"encoding/csv"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strconv"
	"strings"
)

// results are the contents of docs/reference/performance.csv. The tables and the chart are drawn from nothing else.
type results struct {
	machine string  // the machine that measured all entries of the bench
	run     string  // describes the last run of all rows, if there was one
	entries []entry // the entries of a row are adjacent
}

// The first two lines after the head hold results.machine and results.run, because CSV has no comments.
const aboutSet, machineRow, runRow = "about", "machine", "last run of all rows"

var columns = []string{"set", "row", "figure", "better", "blumfeld", "kafka", "ratio", "ratio_min", "ratio_max",
	"bare_loop", "bare_ratio", "bare_ratio_min", "bare_ratio_max", "note", "measured", "kafka_version", "method"}

// cells returns the fields of an entry in the order of the columns.
func (e *entry) cells() []*string {
	return slices.Concat([]*string{&e.set, &e.row, &e.figure, (*string)(&e.better)}, e.numbers(), []*string{&e.note, &e.measured, &e.kafka, &e.method})
}

func (e *entry) numbers() []*string {
	return []*string{&e.ours, &e.theirs, &e.ratio.median, &e.ratio.low, &e.ratio.high, &e.bare, &e.toBare.median, &e.toBare.low, &e.toBare.high}
}

func (r results) csv() string {
	about := []entry{{set: aboutSet, row: machineRow, note: r.machine}, {set: aboutSet, row: runRow, note: r.run}}
	lines := [][]string{columns}
	for _, e := range slices.Concat(about, r.entries) {
		var line []string
		for _, c := range e.cells() {
			line = append(line, *c)
		}
		lines = append(lines, line)
	}
	var b strings.Builder
	_ = csv.NewWriter(&b).WriteAll(lines) // a Builder cannot fail
	return b.String()
}

// parseResults is the reverse of results.csv.
func parseResults(text string) (r results, err error) {
	lines, err := csv.NewReader(strings.NewReader(text)).ReadAll()
	if err != nil {
		return results{}, err
	}
	if len(lines) == 0 || !slices.Equal(lines[0], columns) {
		return results{}, fmt.Errorf("the first line must be %s", strings.Join(columns, ","))
	}
	for _, line := range lines[1:] {
		var e entry
		for i, c := range e.cells() {
			*c = line[i]
		}
		for _, n := range e.numbers() {
			if _, err := strconv.ParseFloat(*n, 64); err != nil && *n != "" {
				return results{}, fmt.Errorf("row %q: %q is not a number", e.row, *n)
			}
		}
		switch {
		case e.set == aboutSet && e.row == machineRow:
			r.machine = e.note
		case e.set == aboutSet && e.row == runRow:
			r.run = e.note
		default:
			r.entries = append(r.entries, e)
		}
	}
	return r, nil
}

// readResults reads a CSV file. A missing file holds no figures.
func readResults(file string) (results, error) {
	text, err := os.ReadFile(file)
	if errors.Is(err, fs.ErrNotExist) {
		return results{}, nil
	} else if err != nil {
		return results{}, err
	}
	r, err := parseResults(string(text))
	if err != nil {
		return results{}, fmt.Errorf("%s: %w", file, err)
	}
	return r, nil
}

// entriesOf returns the entries that the bench has measured for a row.
func entriesOf(x row, entries []entry) []entry {
	return slices.DeleteFunc(slices.Clone(entries), func(e entry) bool { return e.row != x.name || e.method != "" })
}

// foreign returns the entries that another command has measured. The bench keeps them as they are.
func (r results) foreign() []entry {
	return slices.DeleteFunc(slices.Clone(r.entries), func(e entry) bool { return e.method == "" })
}

// on returns the results to which a run on this machine adds its own. Only a run of all rows may replace those of another machine.
func (r results) on(machine string, allRows bool) (results, error) {
	switch foreign := r.foreign(); {
	case r.machine == machine:
		return r, nil
	case allRows || len(foreign) == len(r.entries):
		return results{machine: machine, entries: foreign}, nil
	}
	return results{}, fmt.Errorf("the figures are from another machine: measure all rows again\n- %s\n- %s", r.machine, machine)
}

// merge replaces the entries of the rows that were measured again. It sorts all entries by row, and drops the entries of
// rows that no longer exist.
func (r results) merge(all []row, fresh []entry) results {
	var merged []entry
	for _, x := range all {
		mine := entriesOf(x, fresh)
		if len(mine) == 0 {
			mine = entriesOf(x, r.entries)
		}
		for _, e := range mine {
			e.set = x.set
			merged = append(merged, e)
		}
	}
	r.entries = append(merged, r.foreign()...)
	return r
}

// find returns the entry of a highlight, which is empty if the figure is missing.
func (r results) find(h highlight) entry {
	i := slices.IndexFunc(r.entries, func(e entry) bool { return e.row == h.row && e.figure == h.figure })
	if i < 0 {
		return entry{}
	}
	return r.entries[i]
}
