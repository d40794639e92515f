package main

import (
	"context"
	"fmt"
	"os/exec"
	"strings"
	"sync"
	"time"

	"blumfeld/compat/diagnosis"
	"blumfeld/internal/lib/backoff"
)

// site is a broker or a cluster. Its cases share the doctor's answers.
type site struct {
	binary, addr string

	mu     sync.Mutex
	asked  time.Time
	report diagnosis.Report
	err    error
}

// ask returns the answer to a question that began after the call. There is at most one question a second.
func (s *site) ask(ctx context.Context) (diagnosis.Report, error) {
	called := time.Now()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.asked.Before(called) {
		backoff.Sleep(ctx, time.Until(s.asked.Add(time.Second)))
		s.asked = time.Now()
		s.report, s.err = diagnosis.Ask(ctx, s.binary, s.addr)
	}
	return s.report, s.err
}

// command runs one of Blumfeld's commands.
func (s *site) command(ctx context.Context, input string, args ...string) error {
	cmd := exec.CommandContext(ctx, s.binary, append(args, "-b", s.addr)...)
	cmd.Stdin = strings.NewReader(input)
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("blumfeld %s: %w\n%s", strings.Join(args, " "), err, out)
	}
	return nil
}
