package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"text/tabwriter"
	"time"

	"blumfeld/compat/report"
)

// The words of the class Worker, and one for the journal. A test is broken if it hangs, or a process crashes. No reason excuses that.
const passed, failed, broken, disabled, begun = "pass", "fail", "broken", "disabled", "begin"

// otherLevel is the word for a test that succeeds, but has asked for a level of a feature that Blumfeld lacks.
const otherLevel = "level"

type result struct {
	test, word string
	took       time.Duration
	message    string
}

func (e result) succeeded() bool { return e.word == passed || e.word == otherLevel }

// results has the last results of each method. A journal keeps them for later runs.
type results struct {
	dir     string
	mu      sync.Mutex
	last    map[string][]result
	journal *os.File
	err     error
}

func openResults(dir string) (r *results, err error) {
	r = &results{dir: dir, last: map[string][]result{}}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, err
	}
	if r.journal, err = os.OpenFile(filepath.Join(dir, "journal"), os.O_CREATE|os.O_RDWR|os.O_APPEND, 0o644); err != nil {
		return nil, err
	}
	text, err := io.ReadAll(r.journal)
	for line := range strings.Lines(string(text)) {
		if f := strings.SplitN(strings.TrimSuffix(line, "\n"), "\t", 4); len(f) == 4 {
			took, _ := time.ParseDuration(f[2])
			r.apply(result{f[1], f[0], took, f[3]})
		}
	}
	return r, err
}

func (r *results) close(err *error) { *err = errors.Join(*err, r.err, r.journal.Close()) }

func (r *results) apply(e result) {
	if method, _, _ := strings.Cut(e.test, "["); e.word == begun {
		delete(r.last, method)
	} else {
		r.last[method] = append(r.last[method], e)
	}
}

func (r *results) write(e result) {
	r.apply(e)
	_, err := fmt.Fprintf(r.journal, "%s\t%s\t%v\t%s\n", e.word, e.test, e.took.Round(100*time.Millisecond), e.message)
	r.err = cmp.Or(r.err, err)
}

func (r *results) begin(m method) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.write(result{test: m.String(), word: begun})
}

// add records a result. It takes what the JVM has logged since the last one, and keeps it if the test has failed.
func (r *results) add(e result, log *os.File) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.write(e)
	if e.word == failed || e.word == broken {
		r.keepLog(e.test, log)
	}
	r.err = cmp.Or(r.err, log.Truncate(0))
}

func (r *results) keepLog(test string, log *os.File) {
	const most = 1 << 20
	size, _ := log.Seek(0, io.SeekEnd)
	text, err := io.ReadAll(io.NewSectionReader(log, max(0, size-most), most))
	r.err = cmp.Or(r.err, err, os.WriteFile(filepath.Join(r.dir, test+".log"), text, 0o644))
}

// overrule changes the results of methods whose class has failed afterwards, because any of them can be the cause. A failure takes back
// their passes, and a crash all their results.
func (r *results) overrule(methods []method, word, message string, log *os.File) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, m := range methods {
		last := r.last[m.String()]
		r.write(result{test: m.String(), word: begun})
		for _, e := range last {
			if e.succeeded() || word == broken {
				e.word, e.message = word, message
				r.keepLog(e.test, log)
			}
			r.write(e)
		}
	}
}

// unexpected returns the methods that have no results, or one that fails the suite.
func (r *results) unexpected(methods []method, known reasons) []method {
	return slices.DeleteFunc(slices.Clone(methods), func(m method) bool {
		last := r.last[m.String()]
		return len(last) > 0 && !slices.ContainsFunc(last, func(e result) bool {
			_, err := known.judge(e)
			return err != nil
		})
	})
}

// reportRetries prints the unexpected results of methods before another attempt replaces them.
func (r *results) reportRetries(to *report.Report, methods []method, known reasons) {
	for _, m := range methods {
		for _, e := range r.last[m.String()] {
			if _, err := known.judge(e); err != nil {
				to.Note(report.Retried, e.test, err.Error())
			}
		}
	}
}

// report prints the verdict of each test, and the counts of each area.
func (r *results) report(to *report.Report, methods []method, known reasons) {
	var areas []string
	counts := map[[2]string]int{}
	for _, m := range methods {
		if !slices.Contains(areas, m.area) {
			areas = append(areas, m.area)
		}
		for _, e := range r.last[m.String()] {
			column, err := known.judge(e)
			counts[[2]string{m.area, column}]++
			counts[[2]string{"all", column}]++
			why, _ := known.of(e.test)
			switch column {
			case passed, failed:
				to.Case(e.test, err)
			case otherLevel:
				to.Note(report.OtherLevel, e.test, e.message)
			case departure, onKafka:
				to.Note(report.ExpectedFailure, e.test, why.text)
			case needs:
				to.Note(report.LeftOut, e.test, "needs "+why.text)
			}
		}
	}
	table := tabwriter.NewWriter(to.W, 0, 0, 2, ' ', tabwriter.AlignRight)
	fmt.Fprintln(table, "area\tpass\tpass at another level\tdeparture\tfails on Kafka too\tnot applicable\tunexplained\tno node, or disabled\t")
	for _, area := range append(areas, "all") {
		fmt.Fprint(table, area, "\t")
		for _, column := range []string{passed, otherLevel, departure, onKafka, needs, failed, ""} {
			fmt.Fprint(table, counts[[2]string{area, column}], "\t")
		}
		fmt.Fprintln(table)
	}
	table.Flush()
}
