package main

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"time"

	"blumfeld/compat/report"
	"blumfeld/internal/lib/backoff"
)

// patience is the longest wait for a state.
const patience = 90 * time.Second

// site is a broker or a cluster, with its applications.
type site struct {
	ctx          context.Context
	binary, addr string
	apps         *apps
	report       *report.Report
}

// view is something that a user looks at.
type view func() (string, error)

func (s *site) run(line string) (string, error) {
	out, err := exec.CommandContext(s.ctx, s.binary, append(strings.Fields(line), "-b", s.addr)...).CombinedOutput()
	if err != nil {
		err = fmt.Errorf("blumfeld %s: %w\n%s", line, err, out)
	}
	return string(out), err
}

func (s *site) command(line string) view { return func() (string, error) { return s.run(line) } }

// pages joins a page of all brokers.
func (s *site) pages(path string) view {
	return func() (all string, _ error) {
		for addr := range strings.SplitSeq(s.addr, ",") {
			response, err := (&http.Client{Timeout: patience}).Get("http://" + addr + path)
			if err != nil {
				return "", err
			}
			page, err := io.ReadAll(response.Body)
			if response.Body.Close(); err != nil || response.StatusCode != http.StatusOK {
				return "", fmt.Errorf("%s: %s, %v\n%s", path, response.Status, err, page)
			}
			all += string(page)
		}
		return all, nil
	}
}

// shows waits until a view matches all patterns. One that begins with ! must not match.
func (s *site) shows(look view, patterns ...string) error {
	for began := time.Now(); ; {
		text, err := look()
		for _, p := range patterns {
			pattern, absent := strings.CutPrefix(p, "!")
			if err == nil && regexp.MustCompile("(?m)"+pattern).MatchString(text) == absent {
				err = fmt.Errorf("want %s in\n%.4000s", p, text)
			}
		}
		if err == nil && os.Getenv("SHOW") != "" && !strings.ContainsAny(text[:min(len(text), 1)], "#<") {
			fmt.Println(text)
		}
		if err == nil || time.Since(began) > patience || !backoff.Sleep(s.ctx, 500*time.Millisecond) {
			return err
		}
	}
}

// each reports a case for each library, whose name replaces LIB in the patterns.
func (s *site) each(name string, look view, patterns ...string) {
	for _, library := range libraries() {
		var own []string
		for _, p := range patterns {
			own = append(own, strings.ReplaceAll(p, "LIB", library))
		}
		s.report.Case(library+"."+name, s.shows(look, own...))
	}
}
