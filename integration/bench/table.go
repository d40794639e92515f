package main

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
)

type direction string

const (
	lowerIsBetter  direction = "less"
	higherIsBetter direction = "more"
)

// figure is a measured quantity. Its name includes the unit.
type figure struct {
	name string
	direction
}

// costPrefix begins the name of every figure of CPU time.
const costPrefix = "broker CPU"

// entry is one line of the CSV file: a figure of a row, or only a note if the row has no figure. Its numbers are texts, so that they
// keep their digits. A missing one is empty.
type entry struct {
	set, row, figure   string
	better             direction
	ours, theirs, bare string // medians
	ratio, toBare      spread // ours divided by theirs, and by bare
	note               string // says that the row has failed, is not supported or is not fair
	measured           string // date and commit
	kafka              string // version of Apache Kafka
	method             string // how the figure was measured, if not by `make bench`
}

// spread is the median and the range of the ratios of all pairs.
type spread struct{ median, low, high string }

const (
	failedNote = "failed: "
	markNote   = "not a fair comparison: "
)

// notes returns what a reader of the row's figures must know.
func (o outcome) notes() (list []string) {
	if o.failed != nil {
		// A line break or the character | would break the table.
		reason := strings.Join(strings.Fields(strings.ReplaceAll(o.failed.Error(), "|", "/")), " ")
		if runes := []rune(reason); len(runes) > 300 {
			reason = string(runes[:300]) + "…"
		}
		list = append(list, failedNote+reason)
	}
	for _, broker := range o.unsupported {
		list = append(list, "not supported by "+broker)
	}
	for _, s := range o.samples {
		if text := markNote + s.broker + ", " + s.name; s.isMark() && s.broker != olderBlumfeld && !slices.Contains(list, text) {
			list = append(list, text)
		}
	}
	return list
}

// entries returns the lines of a row. Each has all notes, so that no filter separates a figure from them.
func (o outcome) entries(measured, kafka string) (list []entry) {
	e := entry{row: o.row, note: strings.Join(o.notes(), "; "), measured: measured, kafka: kafka}
	var figures []figure
	for _, s := range o.samples {
		if !s.isMark() && !slices.Contains(figures, s.figure) {
			figures = append(figures, s.figure)
		}
	}
	if len(figures) == 0 && e.note != "" {
		return []entry{e}
	}
	for _, f := range figures {
		ours, theirs, bare := o.values(blumfeld, f), o.values(apacheKafka, f), o.values(bareLoop, f)
		if o.kafkaOnce {
			theirs = slices.Repeat(theirs, max(1, len(ours)))
		}
		e.figure, e.better = f.name, f.direction
		e.ours, e.theirs, e.bare = rounded(median(ours)), rounded(median(theirs)), rounded(median(bare))
		e.ratio, e.toBare = spreadOf(ratios(ours, theirs)), spreadOf(ratios(ours, bare))
		list = append(list, e)
	}
	return list
}

// olderLines returns the comparison with the older Blumfeld, as lines of a table.
func (o outcome) olderLines() string {
	var b strings.Builder
	var seen []figure
	for _, s := range o.samples {
		if s.broker == olderBlumfeld && !s.isMark() && !slices.Contains(seen, s.figure) {
			seen = append(seen, s.figure)
			ours, older := o.values(blumfeld, s.figure), o.values(olderBlumfeld, s.figure)
			writeRow(&b, []string{o.row, s.name, show(median(ours)), show(median(older)), spreadOf(ratios(ours, older)).String()})
		}
	}
	return b.String()
}

// values returns a broker's samples of a figure in the order of the runs.
func (o outcome) values(broker string, f figure) (list []float64) {
	for _, s := range o.samples {
		if s.broker == broker && s.figure == f {
			list = append(list, s.value)
		}
	}
	return list
}

// ratios returns the ratio of the two brokers' values for each pair of runs. It skips a pair if the divisor is 0.
func ratios(ours, theirs []float64) (list []float64) {
	for i := range min(len(ours), len(theirs)) {
		if r := ours[i] / theirs[i]; !math.IsNaN(r) && !math.IsInf(r, 0) {
			list = append(list, r)
		}
	}
	return list
}

// none is the text for a missing figure.
const none = "–"

// show formats a number for a reader.
func show(v float64) string { return readable(rounded(v)) }

// rounded formats a number with three significant digits. It always shows all digits of the
// integer part, and at most three decimals.
func rounded(v float64) string {
	if math.IsNaN(v) {
		return ""
	}
	digits := 0
	for size := math.Abs(v); size < 100 && digits < 3; size *= 10 {
		digits++
	}
	if v == math.Trunc(v) {
		digits = 0
	}
	return strconv.FormatFloat(v, 'f', digits, 64)
}

// readable separates the thousands of a rounded number.
func readable(text string) string {
	if text == "" {
		return none
	}
	whole, _, _ := strings.Cut(text, ".")
	for at := len(whole) - 3; at > 0 && text[at-1] != '-'; at -= 3 {
		text = text[:at] + "," + text[at:]
	}
	return text
}

// median returns the median of the values, or NaN if there are no values.
func median(values []float64) float64 {
	sorted := slices.Sorted(slices.Values(values))
	n := len(sorted)
	switch {
	case n == 0:
		return math.NaN()
	case n%2 == 1:
		return sorted[n/2]
	}
	return (sorted[n/2-1] + sorted[n/2]) / 2
}

func spreadOf(ratios []float64) spread {
	if len(ratios) == 0 {
		return spread{}
	}
	return spread{rounded(median(ratios)), rounded(slices.Min(ratios)), rounded(slices.Max(ratios))}
}

func (s spread) String() string {
	if s.low == s.high {
		return readable(s.median)
	}
	return fmt.Sprintf("%s (%s–%s)", readable(s.median), readable(s.low), readable(s.high))
}
