package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"path/filepath"
	"slices"
	"time"

	"blumfeld/internal/lib/atomicfile"
	"blumfeld/logstore/vfs"
)

// resultsFile has one line per part. It is committed, so that any clone can resume the check.
const resultsFile = "docs/reference/test-results.jsonl"

// result is the latest run of a part. A part that has never run has only a name.
type result struct {
	Part     string    `json:"part"`
	Product  string    `json:"product,omitzero"`
	Commit   string    `json:"commit,omitzero"` // HEAD when the part finished
	Finished time.Time `json:"finished,omitzero"`
	Seconds  int       `json:"seconds,omitzero"`
	counts
}

func (r result) hasRun() bool { return r.Product != "" }

func (r result) succeeded() bool { return r.Passed > 0 && r.Failed == 0 }

func (r result) passedOn(product string) bool { return r.Product == product && r.succeeded() }

type results []result

func loadResults(root string) (results, error) {
	data, err := os.ReadFile(filepath.Join(root, resultsFile))
	if err != nil {
		return nil, err
	}
	decoder := json.NewDecoder(bytes.NewReader(data))
	decoder.DisallowUnknownFields()
	var all results
	for {
		var r result
		err := decoder.Decode(&r)
		if err == io.EOF {
			return all, nil
		}
		if err != nil {
			return nil, fmt.Errorf("%s, result %d: %w", resultsFile, len(all)+1, err)
		}
		if all.index(r.Part) >= 0 {
			return nil, fmt.Errorf("%s has two results for %q", resultsFile, r.Part)
		}
		all = append(all, r)
	}
}

// save replaces the file atomically, so that a full disk cannot destroy hours of results.
func (all results) save(root string) error {
	var data bytes.Buffer
	encoder := json.NewEncoder(&data)
	for _, r := range all {
		if err := encoder.Encode(r); err != nil {
			return err
		}
	}
	return atomicfile.Replace(vfs.OS{}, filepath.Join(root, resultsFile), data.Bytes())
}

func (all results) index(part string) int {
	return slices.IndexFunc(all, func(r result) bool { return r.Part == part })
}

// withParts returns one result for each of the given parts, in their order.
func (all results) withParts(parts []string) results {
	var updated results
	for _, part := range parts {
		r := result{Part: part}
		if i := all.index(part); i >= 0 {
			r = all[i]
		}
		updated = append(updated, r)
	}
	return updated
}

// update replaces the result of a part. Earlier failures on the same product code become retries, so that running a
// part until it passes cannot hide them.
func (all results) update(r result) error {
	i := all.index(r.Part)
	if i < 0 {
		return fmt.Errorf("unknown part %q", r.Part)
	}
	if earlier := all[i]; earlier.Product == r.Product {
		r.Retried += earlier.Retried + earlier.Failed
	}
	all[i] = r
	return nil
}

// matching returns the parts in the order of the patterns. Each pattern must match at least one.
func (all results) matching(patterns []string) (results, error) {
	if len(patterns) == 0 {
		return nil, errors.New("no part is selected")
	}
	var selected results
	for _, pattern := range patterns {
		matches := all.filter(func(r result) bool {
			ok, err := path.Match(pattern, r.Part)
			return ok && err == nil
		})
		if len(matches) == 0 {
			return nil, fmt.Errorf("no part matches %q; %s lists them", pattern, resultsPage)
		}
		added := matches.filter(func(r result) bool { return selected.index(r.Part) < 0 })
		selected = append(selected, added...)
	}
	return selected, nil
}

func (all results) pending(product string) results {
	return all.filter(func(r result) bool { return !r.passedOn(product) })
}

func (all results) filter(keep func(result) bool) results {
	return slices.DeleteFunc(slices.Clone(all), func(r result) bool { return !keep(r) })
}

// latest returns the most recent run, or the zero value if there is none.
func (all results) latest() result {
	var latest result
	for _, r := range all {
		if r.Finished.After(latest.Finished) {
			latest = r
		}
	}
	return latest
}

func (all results) total() counts {
	var total counts
	for _, r := range all {
		total.add(r.counts)
	}
	return total
}
