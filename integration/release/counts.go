package main

import (
	"bufio"
	"fmt"
	"io"
	"strings"

	"blumfeld/compat/report"
)

// counts are the outcomes of a part's tests. A retried test is also counted under its final outcome.
type counts struct {
	Passed           int `json:"passed,omitzero"`
	Failed           int `json:"failed,omitzero"`
	Retried          int `json:"retried,omitzero"`
	LeftOut          int `json:"left_out,omitzero"`
	OtherLevel       int `json:"other_level,omitzero"`
	ExpectedFailures int `json:"expected_failures,omitzero"`
}

func (c *counts) add(other counts) {
	c.Passed += other.Passed
	c.Failed += other.Failed
	c.Retried += other.Retried
	c.LeftOut += other.LeftOut
	c.OtherLevel += other.OtherLevel
	c.ExpectedFailures += other.ExpectedFailures
}

const maxLogLineBytes = 64 << 20

// countTests reads the output of `make compat` or `go test -v`. Any other command counts as one test. The result has a
// failure if the command did not succeed, or if it ran no test.
func countTests(log io.Reader, succeeded bool) (counts, error) {
	var c counts
	var last string
	isGoTest := false
	lines := bufio.NewScanner(log)
	lines.Buffer(nil, maxLogLineBytes)
	for lines.Scan() {
		line := lines.Text()
		c.countGoResult(line)
		c.countNote(line)
		isGoTest = isGoTest || strings.HasPrefix(line, "ok  \t") || strings.HasPrefix(line, "?   \t")
		fromLauncher := strings.HasPrefix(line, "make") || strings.HasPrefix(line, "exit status ")
		if !fromLauncher {
			last = line
		}
	}
	if err := lines.Err(); err != nil {
		return counts{}, fmt.Errorf("read the log: %w", err)
	}

	var passed, failed int
	if _, err := fmt.Sscanf(last, "%d passed, %d failed", &passed, &failed); err == nil {
		c.Passed, c.Failed = passed, failed
	} else if succeeded && !isGoTest {
		c.Passed = 1
	}
	if !succeeded || c.Passed == 0 {
		c.Failed = max(c.Failed, 1)
	}
	return c, nil
}

// countGoResult counts top-level tests, and skipped tests at any depth.
func (c *counts) countGoResult(line string) {
	switch {
	case strings.HasPrefix(line, "--- PASS: "):
		c.Passed++
	case strings.HasPrefix(line, "--- FAIL: "):
		c.Failed++
	case strings.HasPrefix(strings.TrimSpace(line), "--- SKIP: "):
		c.LeftOut++
	}
}

func (c *counts) countNote(line string) {
	kind, _, _ := strings.Cut(line, ": ")
	switch report.Kind(kind) {
	case report.Retried:
		c.Retried++
	case report.LeftOut:
		c.LeftOut++
	case report.OtherLevel:
		c.OtherLevel++
	case report.ExpectedFailure:
		c.ExpectedFailures++
	}
}
