package main

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
)

// page returns the section of docs/reference/performance.md.
func (r results) page(chartFile string) string {
	var b strings.Builder
	b.WriteString(r.where() + "\n")
	for _, c := range chapters() {
		b.WriteString("\n## " + c.title + "\n\n")
		if c.set == chartSet {
			fmt.Fprintf(&b, "![%s](%s)\n", chartTitle, chartFile)
		}
		b.WriteString(r.table(c.rows))
	}
	if costs := r.syncCostTable(); costs != "" {
		b.WriteString("\n## Cost of syncing\n\n" + costs)
	}
	return b.String()
}

// readme returns the section of README.
func (r results) readme() string {
	lines := [][]string{{"Workload", "Metric", blumfeld, r.other, "Result"}}
	for _, x := range rows() {
		name := x.name
		for _, m := range x.headlines {
			l := r.line(x, m)
			lines = append(lines, []string{name, m.String(), l.ours.String(), l.theirs.String(), l.result()})
			name = ""
		}
	}
	return table(lines) + "\n" + r.where() + "\n"
}

func (o origin) where() string {
	if o.commit == "" {
		return "Run `make bench` to measure these workloads."
	}
	text := fmt.Sprintf("Measured at commit `%s` on %s.", o.commit, o.machine)
	if o.deviation != "" {
		text += " **Not for publication: measured with " + o.deviation + ".**"
	}
	return text
}

func (r results) table(list []row) string {
	lines := [][]string{
		{"Workload", "Metric", blumfeld, r.other, "Baseline", "Ratio (interval)", "Runs", "Samples", "Result"},
	}
	for _, x := range list {
		name := x.name
		for _, m := range x.tabled() {
			l := r.line(x, m)
			lines = append(lines, []string{
				name, m.String(), l.ours.String(), l.theirs.String(), l.baseline.String(), l.ratio.String(),
				positive(len(l.ours.runs())), positive(l.samples()), l.result(),
			})
			name = ""
		}
	}
	return table(lines)
}

// samples returns the size of the smaller pooled histogram.
func (l line) samples() int {
	ours, theirs := l.ours.pooled().count(), l.theirs.pooled().count()
	return int(min(ours, cmp.Or(theirs, ours)))
}

func (l line) result() string { return joinNotes(append([]string{l.verdict}, l.notes...)) }

func positive(n int) string {
	if n == 0 {
		return ""
	}
	return readable(strconv.Itoa(n))
}

func (s series) String() string {
	value := s.value()
	if math.IsNaN(value) {
		return ""
	}
	return show(value) + " " + s.unit
}

func (i interval) String() string {
	switch {
	case math.IsNaN(i.mean):
		return ""
	case math.IsNaN(i.low):
		return show(i.mean)
	}
	return fmt.Sprintf("%s (%s–%s)", show(i.mean), show(i.low), show(i.high))
}

// table formats a head and its lines as Markdown, without the empty columns. It returns "" if there is only the head.
func table(lines [][]string) string {
	if len(lines) == 1 {
		return ""
	}
	for column := len(lines[0]) - 1; column >= 0; column-- {
		if slices.ContainsFunc(lines[1:], func(line []string) bool { return line[column] != "" }) {
			continue
		}
		for i := range lines {
			lines[i] = slices.Delete(lines[i], column, column+1)
		}
	}
	var b strings.Builder
	writeHead(&b, lines[0])
	for _, line := range lines[1:] {
		writeRow(&b, line)
	}
	return b.String()
}

// tableCell shortens a text, and removes what would break a table.
func tableCell(text string) string {
	const mostRunes = 200
	text = strings.Join(strings.Fields(strings.ReplaceAll(text, "|", "/")), " ")
	if runes := []rune(text); len(runes) > mostRunes {
		return string(runes[:mostRunes]) + "…"
	}
	return text
}

func writeRow(b *strings.Builder, cells []string) {
	b.WriteString("| " + strings.Join(cells, " | ") + " |\n")
}

// writeHead writes the names of a table's columns and the line below them.
func writeHead(b *strings.Builder, columns []string) {
	writeRow(b, columns)
	b.WriteString(strings.Repeat("|---", len(columns)) + "|\n")
}
