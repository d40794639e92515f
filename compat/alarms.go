package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"blumfeld/compat/diagnosis"
)

// askEvery is the pause between two questions to the doctor. Many findings end with their case, so one question at the end is not enough.
const askEvery = 2 * time.Second

// excuse is a line of a client's file `misbehaves`: a problem that a case causes on purpose.
type excuse struct {
	kind string
	name *regexp.Regexp // for one of Finding.Names, or for the evidence if the names are random
}

var excuseLine = regexp.MustCompile(`^(\w+) +((?:group|topic|transactional_id|client|evidence)=\S*[^\s*]\S*) +# \S`)

func (c *client) excuses() (list []excuse, err error) {
	file := filepath.Join(c.dir, "misbehaves")
	text, err := os.ReadFile(file)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for line := range strings.Lines(string(text)) {
		if line = strings.TrimSpace(line); line == "" || line[0] == '#' {
			continue
		}
		parts := excuseLine.FindStringSubmatch(line)
		if parts == nil {
			return nil, fmt.Errorf("%s: got %q, want `KIND FIELD=NAME # REASON`, where NAME is more than *", file, line)
		}
		list = append(list, excuse{parts[1], regexp.MustCompile("^" + strings.ReplaceAll(regexp.QuoteMeta(parts[2]), `\*`, ".*") + "$")})
	}
	return list, err
}

// watch asks the doctor while `cases` runs, and once afterwards. Problems without an excuse are one more failed case.
func (c *client) watch(ctx context.Context, out io.Writer, ask func() (diagnosis.Report, error), cases func()) {
	excuses, err := c.excuses()
	if !c.check(out, err) {
		return
	}
	problems, asked := make(map[string]diagnosis.Finding), 0
	look := func() {
		report, failure := ask()
		err = cmp.Or(err, failure)
		asked++
		for _, f := range slices.Concat(report.Problems, report.Cluster) {
			problems[fmt.Sprint(f.Kind, f.Names())] = f
		}
	}
	over := make(chan struct{})
	var looking sync.WaitGroup
	looking.Go(func() {
		for {
			select {
			case <-over:
				return
			case <-time.After(askEvery):
				look()
			}
		}
	})
	cases()
	close(over)
	looking.Wait()
	if look(); ctx.Err() != nil {
		return
	}
	for _, key := range slices.Sorted(maps.Keys(problems)) {
		f := problems[key]
		names := append(f.Names(), "evidence="+f.Evidence)
		if !slices.ContainsFunc(excuses, func(e excuse) bool { return e.kind == f.Kind && slices.ContainsFunc(names, e.name.MatchString) }) {
			err = errors.Join(err, fmt.Errorf("the doctor finds %v", f))
		}
	}
	if c.check(out, err) {
		fmt.Fprintf(out, "no false alarm in %d answers of the doctor; problems on purpose: %d\n", asked, len(problems))
	}
}
