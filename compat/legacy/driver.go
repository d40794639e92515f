package main

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"blumfeld/integration/process"
)

const (
	startScript = "compat/legacy/drivers/start"
	maxLine     = 16 << 20
	logLines    = 25 // shown for a failed case
)

var (
	errRejected = errors.New("the producer reported an error")
	errExited   = errors.New("the client exited")
)

// driver is the process of an old client.
type driver struct {
	args  []string
	input io.WriteCloser
	kill  context.CancelFunc
	lines chan string // closed when the process has exited

	// Valid after `lines` is closed.
	exit error
	log  bytes.Buffer
}

// startDriver starts a process that is killed when ctx ends.
func startDriver(ctx context.Context, env []string, args ...string) (_ *driver, err error) {
	script, err := filepath.Abs(startScript)
	if err != nil {
		return nil, err
	}
	// Some clients, such as Faust, leave files in their working directory.
	scratch, err := os.MkdirTemp("", "blumfeld-legacy-driver-")
	if err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			os.RemoveAll(scratch)
		}
	}()

	ctx, kill := context.WithCancel(ctx)
	// The buffer keeps a consumer from blocking on its output, and missing heartbeats, while the case waits elsewhere.
	d := &driver{args: args, kill: kill, lines: make(chan string, 1<<16)}
	cmd := exec.CommandContext(ctx, script, args...)
	cmd.Dir = scratch
	process.OwnGroup(cmd)
	cmd.Cancel = func() error { return process.KillGroup(cmd.Process.Pid) }
	cmd.Env = append(os.Environ(), env...)
	cmd.Stderr = &d.log
	if d.input, err = cmd.StdinPipe(); err != nil {
		return nil, err
	}
	output, err := cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	go func() {
		defer close(d.lines)
		defer os.RemoveAll(scratch)
		scanner := bufio.NewScanner(output)
		scanner.Buffer(nil, maxLine)
		for scanner.Scan() {
			d.lines <- scanner.Text()
		}
		err := cmd.Wait()
		d.exit = errors.Join(ctx.Err(), scanner.Err(), err)
	}()
	return d, nil
}

func (d *driver) exitError() error { return fmt.Errorf("%w: %v", errExited, d.exit) }

// produce sends a batch, and returns it with the offsets that the broker acknowledged.
func (d *driver) produce(batch []record) ([]record, error) {
	fmt.Fprintln(d.input, formatBatch(batch)) // fails only if the process has exited, which the next step reports
	response, running := <-d.lines
	if !running {
		return nil, d.exitError()
	}
	if message, failed := strings.CutPrefix(response, "error "); failed {
		return nil, fmt.Errorf("%w: %s", errRejected, message)
	}
	offsets := strings.Fields(strings.TrimPrefix(response, "ok"))
	if len(offsets) != len(batch) {
		return nil, fmt.Errorf("the producer printed %.200q for %d records", response, len(batch))
	}
	batch = slices.Clone(batch)
	for i := range batch {
		offset, err := strconv.ParseInt(offsets[i], 10, 64)
		if err != nil {
			return nil, err
		}
		batch[i].offset = offset
	}
	return batch, nil
}

// next waits for the consumer's next record.
func (d *driver) next() (record, error) {
	line, running := <-d.lines
	if !running {
		return record{}, d.exitError()
	}
	return parseRecord(line)
}

// received returns the records that the consumer has printed since the last call, without waiting.
func (d *driver) received() (records []record, err error) {
	for {
		select {
		case line, running := <-d.lines:
			if !running {
				return records, d.exitError()
			}
			r, err := parseRecord(line)
			if err != nil {
				return records, err
			}
			records = append(records, r)
		default:
			return records, nil
		}
	}
}

// expect checks the consumer's next records.
func (d *driver) expect(want []record) error {
	for _, w := range want {
		got, err := d.next()
		if err != nil {
			return fmt.Errorf("waiting for %v: %w", w, err)
		}
		if got != w {
			return fmt.Errorf("the old client read %v, want %v", got, w)
		}
	}
	return nil
}

// stop closes the client. It fails if the client has further output or does not exit cleanly.
func (d *driver) stop() error {
	d.input.Close()
	if line, running := <-d.lines; running {
		return fmt.Errorf("the client printed an additional line: %.200q", line)
	}
	if d.exit != nil {
		return fmt.Errorf("closing the client: %w", d.exit)
	}
	return nil
}

// finalLog waits for the process to exit, and returns the end of its log.
func (d *driver) finalLog() string {
	for range d.lines {
	}
	lines := strings.Split(strings.TrimSpace(d.log.String()), "\n")
	if os.Getenv("VERBOSE") != "1" {
		lines = lines[max(0, len(lines)-logLines):]
	}
	return fmt.Sprintf("log of %s:\n%s", strings.Join(d.args, " "), strings.Join(lines, "\n"))
}
