// Package report prints results for suites written in Go, such as compat/connect: one line per case, followed by the
// totals. A skipped case is reported as failed. compat/report.sh is the equivalent for shell scripts.
//
// The package owns the output format and does not depend on the cases.
package report

import (
	"fmt"
	"io"
	"strings"
)

// Report counts verdicts and writes them to W. It is not safe for concurrent use.
type Report struct {
	W              io.Writer
	passed, failed int
}

// Case prints the verdict of a case. The case passed if err is nil.
func (r *Report) Case(name string, err error) {
	if err == nil {
		r.passed++
		fmt.Fprintf(r.W, "PASS %s\n", name)
		return
	}
	r.failed++
	// Indent further lines, so that no line of an error looks like a verdict.
	fmt.Fprintf(r.W, "FAIL %s: %s\n", name, strings.ReplaceAll(err.Error(), "\n", "\n    "))
}

// Kind classifies a note. The release check publishes the number of notes of each kind.
type Kind string

const (
	Retried         Kind = "retried"          // the case failed and runs again
	LeftOut         Kind = "left out"         // the case does not apply
	ExpectedFailure Kind = "expected failure" // the case failed for a documented reason
	OtherLevel      Kind = "another level"    // the case passed, but not at the feature level that it requested
)

// Note prints an outcome that counts as neither passed nor failed.
func (r *Report) Note(kind Kind, name, reason string) {
	fmt.Fprintf(r.W, "%s: %s: %s\n", kind, name, strings.ReplaceAll(reason, "\n", "\n    "))
}

// End prints the numbers of passed and failed cases. It returns the exit code: 0 if at
// least one case passed and no case failed.
func (r *Report) End() int {
	fmt.Fprintf(r.W, "%d passed, %d failed\n", r.passed, r.failed)
	if r.passed == 0 || r.failed > 0 {
		return 1
	}
	return 0
}
