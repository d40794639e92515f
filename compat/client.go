package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"time"

	"blumfeld/integration/process"
)

// runLimit is the longest time for the cases of one client. An installation yields to other work, so it gets more.
const runLimit, longRunLimit, installLimit = 15 * time.Minute, 6 * time.Hour, 30 * time.Minute

// client is a folder with cases, and their results.
type client struct {
	dir                 string
	sum                 tally
	installing, running time.Duration
	failures            []string // each FAIL line, with the further lines of its message
}

func (c *client) name() string { return filepath.Base(c.dir) }

func (c *client) has(file string) bool {
	info, err := os.Stat(filepath.Join(c.dir, file))
	return err == nil && info.Mode().IsRegular()
}

// check counts an error as one more failed case. It reports whether err is nil.
func (c *client) check(out io.Writer, err error) bool {
	if err != nil {
		failure := fmt.Sprintf("FAIL %s: %v", c.name(), err)
		fmt.Fprintln(out, failure)
		c.failures = append(c.failures, failure)
		c.sum.failed++
	}
	return err == nil
}

// install runs the client's install script, if it has one, and reports whether the client can run. Most scripts do nothing if the
// packages are already installed.
func (c *client) install(ctx context.Context, niceness int) bool {
	if !c.has("install") {
		return true
	}
	ctx, cancel := context.WithTimeout(ctx, installLimit)
	defer cancel()
	began := time.Now()
	script := filepath.Join(c.dir, "install")
	out, err := command(ctx, "nice", "-n", strconv.Itoa(niceness), script).CombinedOutput()
	if err != nil && ctx.Err() == nil { // a download can fail, above all with a low priority on a busy machine
		out, err = command(ctx, script).CombinedOutput()
	}
	c.installing = time.Since(began)
	if err != nil {
		err = fmt.Errorf("install: %w\n%s", err, out)
	}
	return c.check(os.Stdout, err)
}

// run runs the client's cases. It counts one more failed case if the run takes too long, if the output does not end with the line
// `N passed, N failed`, or if the exit code is not 0 although no case failed.
func (c *client) run(ctx context.Context, addr string, out io.Writer) {
	began := time.Now()
	c.check(out, c.runCases(ctx, addr, out))
	c.running = time.Since(began)
}

func (c *client) runCases(ctx context.Context, addr string, out io.Writer) error {
	limit := runLimit
	if c.has("long") {
		limit = longRunLimit
	}
	limited, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	// A compiler or a script that gives up says why only on stderr. A file, because the run can leave processes that hold a pipe.
	stderr, err := os.CreateTemp("", "blumfeld-compat-stderr-")
	if err != nil {
		return err
	}
	defer os.Remove(stderr.Name())
	defer stderr.Close()
	cmd := command(limited, filepath.Join(c.dir, "run"), addr)
	cmd.Stderr = stderr
	pipe, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		return err
	}
	last, readErr := c.echo(out, pipe)
	err = errors.Join(readErr, cmd.Wait())
	complaints, _ := os.ReadFile(stderr.Name()) // they only add to the verdict
	if limited.Err() != nil && ctx.Err() == nil {
		err = fmt.Errorf("did not end within %v", limit)
	} else if _, scanErr := fmt.Sscanf(last, "%d passed, %d failed", &c.sum.passed, &c.sum.failed); scanErr != nil {
		c.sum = tally{}
		err = errors.Join(fmt.Errorf("the last line is %q, want `N passed, N failed`", last), err)
	} else if err == nil || c.sum.failed > 0 { // the exit code only says again that cases failed
		_, err = out.Write(complaints)
		return err
	}
	return fmt.Errorf("%w\n%s", err, complaints)
}

// command returns a command whose whole process group is killed when ctx ends.
func command(ctx context.Context, name string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, name, args...)
	process.OwnGroup(cmd)
	cmd.Cancel = func() error { return process.KillGroup(cmd.Process.Pid) }
	return cmd
}

// endsMessage matches the lines that do not belong to the message of the FAIL line before them.
var endsMessage = regexp.MustCompile(`^(PASS |(slow|retried|left out|expected failure|another level): |\d+ passed, \d+ failed)`)

// echo copies lines to `out` and collects the failures. It returns the last line.
func (c *client) echo(out io.Writer, r io.Reader) (last string, err error) {
	lines := bufio.NewReader(r)
	for inMessage := false; ; {
		line, err := lines.ReadString('\n')
		if line != "" {
			last = strings.TrimSpace(line)
			fmt.Fprint(out, line)
			if strings.HasPrefix(line, "FAIL ") {
				c.failures, inMessage = append(c.failures, ""), true
			}
			if inMessage = inMessage && !endsMessage.MatchString(line); inMessage {
				c.failures[len(c.failures)-1] += line
			}
		}
		if err == io.EOF {
			return last, nil
		}
		if err != nil {
			return "", err
		}
	}
}
