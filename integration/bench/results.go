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

// results are the raw samples, as in docs/reference/performance.csv. The tables and the chart are computed from nothing
// else.
type results struct {
	origin
	samples []sample // in the order of measurement
}

// origin is what all samples of a file have in common.
type origin struct {
	machine, commit string
	other           string // name and version of the other side
	deviation       string // the flags that changed the method; such results are never published
}

// sample is one figure from one run.
type sample struct {
	row, broker string
	round       int // from 1
	measured
	reason string // of a failure
}

// aboutRow marks the lines that hold the origin, because CSV has no comments.
const aboutRow = "about"

const csvHead = "row,broker,round,figure,unit,better,value,histogram,text"

type originField struct {
	name  string
	value *string
}

func (o *origin) fields() []originField {
	return []originField{{"machine", &o.machine}, {"commit", &o.commit}, {"other", &o.other}, {"deviation", &o.deviation}}
}

func (r results) csv() string {
	var all []sample
	for _, f := range r.fields() {
		all = append(all, sample{row: aboutRow, measured: figure{name: f.name}.is(0), reason: *f.value})
	}
	var b strings.Builder
	b.WriteString(csvHead + "\n")
	w := csv.NewWriter(&b)
	for _, s := range append(all, r.samples...) {
		value := strconv.FormatFloat(s.value, 'g', -1, 64)
		_ = w.Write([]string{ // a Builder cannot fail
			s.row, s.broker, strconv.Itoa(s.round), s.name, s.unit, string(s.direction), value, s.histogram.String(), s.reason,
		})
	}
	w.Flush()
	return b.String()
}

// parseResults is the inverse of results.csv.
func parseResults(text string) (r results, err error) {
	lines, err := csv.NewReader(strings.NewReader(text)).ReadAll()
	if err != nil {
		return results{}, err
	}
	if len(lines) == 0 || !slices.Equal(lines[0], strings.Split(csvHead, ",")) {
		return results{}, fmt.Errorf("the first line must be %s", csvHead)
	}
	for _, line := range lines[1:] {
		s, err := parseSample(line)
		if err != nil {
			return results{}, fmt.Errorf("row %q: %w", line[0], err)
		}
		if s.row != aboutRow {
			r.samples = append(r.samples, s)
			continue
		}
		for _, f := range r.fields() {
			if f.name == s.name {
				*f.value = s.reason
			}
		}
	}
	return r, nil
}

func parseSample(line []string) (s sample, err error) {
	s = sample{row: line[0], broker: line[1], reason: line[8]}
	s.figure = figure{line[3], line[4], direction(line[5])}
	if s.round, err = strconv.Atoi(line[2]); err != nil {
		return s, err
	}
	if s.value, err = strconv.ParseFloat(line[6], 64); err != nil {
		return s, err
	}
	s.histogram, err = parseHistogram(line[7])
	return s, err
}

// readResults reads a CSV file. A missing file holds no samples.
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

// without drops the samples of some rows.
func (r results) without(rows []row) results {
	r.samples = slices.DeleteFunc(slices.Clone(r.samples), func(s sample) bool {
		return slices.ContainsFunc(rows, func(x row) bool { return x.name == s.row })
	})
	return r
}

// otherSide returns the broker name in the samples of the other side.
func (o origin) otherSide() string {
	if o.other == otherBlumfeld {
		return otherBlumfeld
	}
	return apacheKafka
}
