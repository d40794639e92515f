package main

import (
	"fmt"
	"io"
	"regexp"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// report prints a line for each row and counts the results.
type report struct {
	out                 io.Writer
	verbose             bool
	passed, failed      int // number of PASS lines; number of FAIL lines
	rows, runs          int // number of rows; number of runs, one for each version of a row
	compared, explained int // number of compared responses; number of explained differences

	chances int      // how many failed rows can still get a second run
	again   []string // the names of these rows
}

func (r *report) line(name string, problems []string) {
	if len(problems) == 0 {
		r.passed++
		fmt.Fprintln(r.out, "PASS", name)
		return
	}
	r.failed++
	fmt.Fprintln(r.out, "FAIL", name)
	for _, p := range problems {
		fmt.Fprintln(r.out, "    "+p)
	}
}

func (r *report) sum() { fmt.Fprintf(r.out, "%d passed, %d failed\n", r.passed, r.failed) }

// secondRun returns the pattern of the rows that run again, or nil. In that run each failure counts.
func (r *report) secondRun() *regexp.Regexp {
	var names []string
	for _, name := range r.again {
		names = append(names, regexp.QuoteMeta(name))
	}
	if r.chances, r.again = 0, nil; names == nil {
		return nil
	}
	return regexp.MustCompile("^(" + strings.Join(names, "|") + ")$")
}

// results prints one line for each row, with the problems of all its versions.
func (r *report) results(runs []*run, kafka, ours map[*run]result, allowed []*difference) {
	var name string
	var problems []string
	var versions []int16
	flush := func() {
		if name == "" {
			return
		}
		r.rows++
		of := name
		if len(versions) > 0 {
			of += fmt.Sprintf(" v%d-%d", versions[0], versions[len(versions)-1])
		}
		if len(problems) > 0 && r.chances > 0 {
			r.chances--
			r.again = append(r.again, name)
			fmt.Fprintf(r.out, "retried: %s: %s\n", of, strings.Join(merged(problems), "; "))
		} else {
			r.line(of, merged(problems))
		}
		name, problems, versions = "", nil, nil
	}
	for _, run := range runs {
		if run.row == nil {
			continue
		}
		if run.row.name != name {
			flush()
			name = run.row.name
		}
		if run.file.subject >= 0 {
			versions = append(versions, run.version)
		}
		r.runs++
		k, o := kafka[run], ours[run]
		prefix := fmt.Sprintf("v%d", run.version)
		if k.err != nil || o.err != nil {
			problems = append(problems, fmt.Sprintf("%s: Kafka %v, ours %v", prefix, k.err, o.err))
			continue
		}
		c := comparison{row: run.row.name, version: run.version, differences: allowed}
		c.responses(k.responses, o.responses)
		for _, u := range c.unexplained {
			problems = append(problems, prefix+": "+u)
		}
		r.compared += len(k.responses)
		r.explained += c.explained
		if slow := max(k.took, o.took); slow > 2*time.Second {
			fmt.Fprintf(r.out, "slow: %s %s, Kafka %.1f s, ours %.1f s\n", run.row.name, prefix, k.took.Seconds(), o.took.Seconds())
		}
		if r.verbose {
			for _, s := range k.responses {
				fmt.Fprintf(r.out, "  %s %s: %s\n", run.row.name, prefix, s.fields)
			}
		}
	}
	flush()
}

var digits = regexp.MustCompile(`[0-9]+`)

// merged returns each problem once, with its versions. Problems that differ only in
// numbers count as the same problem: merged returns the text of the first one.
func merged(problems []string) []string {
	var order []string
	like := make(map[string]string) // text without numbers -> first text
	versions := make(map[string][]string)
	for _, p := range problems {
		v, text, _ := strings.Cut(p, ": ")
		shape := digits.ReplaceAllString(text, "#")
		if like[shape] == "" {
			like[shape] = text
			order = append(order, text)
		}
		versions[like[shape]] = append(versions[like[shape]], v)
	}
	for i, text := range order {
		v := versions[text]
		if len(v) > 2 {
			v = []string{v[0], "to", v[len(v)-1]}
		}
		order[i] = strings.Join(v, " ") + ": " + text
	}
	return order
}

// coverage reports each version that Blumfeld serves but no row tests.
func (r *report) coverage(runs []*run, served map[int16][2]int16) {
	r.line("coverage", uncovered(runs, served))
}

func uncovered(runs []*run, served map[int16][2]int16) []string {
	type keyVersion struct{ key, version int16 }
	covered := make(map[keyVersion]bool)
	for _, run := range runs {
		if run.row != nil && run.file.subject >= 0 {
			covered[keyVersion{run.file.subject, run.version}] = true
		}
	}
	var missing []string
	for key := range int16(kmsg.MaxKey + 1) {
		span, ok := served[key]
		var bare []string
		for v := span[0]; ok && v <= span[1]; v++ {
			if !covered[keyVersion{key, v}] {
				bare = append(bare, fmt.Sprintf("v%d", v))
			}
		}
		if len(bare) > 0 {
			missing = append(missing, fmt.Sprintf("%s has no row for %s", kmsg.NameForKey(key), strings.Join(bare, " ")))
		}
	}
	return missing
}

// differences reports each entry that no longer explains a difference.
func (r *report) differences(all []*difference) {
	var unused []string
	for _, d := range all {
		if !d.used && !d.sometimes {
			unused = append(unused, fmt.Sprintf("differences:%d: %s %s: no row shows this difference, remove the entry", d.line, d.rows, d.field))
		}
	}
	r.line("differences", unused)
}
