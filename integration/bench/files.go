package main

import (
	"errors"
	"os"
	"path/filepath"
	"strings"

	"blumfeld/integration/internal/markdown"
)

const mainSection, queueSection markdown.Section = "make bench", "make bench-queues"

// files names the pages that a run writes. Either may be empty. The samples and the chart are beside the report.
type files struct{ report, readme string }

// scratchFiles creates empty pages in a directory, for results that are not published.
func scratchFiles(dir string) (files, error) {
	f := files{filepath.Join(dir, "performance.md"), filepath.Join(dir, "README.md")}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return f, err
	}
	empty := []byte(mainSection.Empty())
	return f, errors.Join(os.WriteFile(f.report, empty, 0o644), os.WriteFile(f.readme, empty, 0o644))
}

func (f files) beside(extension string) string {
	return strings.TrimSuffix(f.report, filepath.Ext(f.report)) + extension
}

// read returns the samples of earlier runs, and checks that the pages have their markers.
func (f files) read() (results, error) {
	if f.readme != "" {
		if _, err := mainSection.Read(f.readme); err != nil {
			return results{}, err
		}
	}
	if f.report == "" {
		return results{}, nil
	}
	if _, err := mainSection.Read(f.report); err != nil {
		return results{}, err
	}
	return readResults(f.beside(".csv"))
}

// save writes the samples. It renames a complete file into place, so that a full disk cannot destroy the earlier ones.
func (f files) save(r results) error {
	if f.report == "" {
		return nil
	}
	temporary := f.beside(".csv.new")
	if err := os.WriteFile(temporary, []byte(r.csv()), 0o644); err != nil {
		return errors.Join(err, os.Remove(temporary))
	}
	return os.Rename(temporary, f.beside(".csv"))
}

// render writes the chart and the generated sections of the pages.
func (f files) render(r results) (err error) {
	if f.report != "" {
		chart := f.beside(".svg")
		err = errors.Join(
			os.WriteFile(chart, []byte(r.chart()), 0o644),
			mainSection.Write(f.report, r.page(filepath.Base(chart))))
	}
	if f.readme != "" {
		err = errors.Join(err, mainSection.Write(f.readme, r.readme()))
	}
	return err
}
