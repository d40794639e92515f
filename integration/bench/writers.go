package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"time"
)

// writerPartitions gives each broker one partition to lead.
const writerPartitions = clusterSize

// writer is the Java producer with its defaults. It writes to all partitions of a topic at a steady rate, and prints each acknowledgement.
type writer struct {
	stop func()

	mu         sync.Mutex // guards the fields below
	partitions [writerPartitions]gap
	failed     error
}

// gap has the times of a partition's acknowledgements.
type gap struct {
	records int       // number of acknowledged records
	last    time.Time // time of the last acknowledgement
	longest time.Duration
}

var acknowledgedLine = regexp.MustCompile(`producer_send_success.*"partition":([0-9]+)`)

func startWriter(ctx context.Context, l load, b *broker, topic string) (*writer, error) {
	properties := filepath.Join(filepath.Dir(b.dir), "producer.properties")
	if err := os.WriteFile(properties, []byte("retries=2147483647\n"), 0o600); err != nil { // the default, which the tool would replace by 0
		return nil, err
	}
	ctx, cancel := context.WithCancel(ctx)
	cmd := exec.CommandContext(ctx, l.kafka, "tool", "verifiable-producer", "--bootstrap-server", strings.Join(b.addrs(), ","), "--topic", topic,
		"--throughput", "500", "--repeating-keys", "30", "--command-config", properties)
	out, err := cmd.StdoutPipe()
	if cmd.Stderr = cmd.Stdout; err == nil {
		err = cmd.Start()
	}
	if err != nil {
		cancel()
		return nil, err
	}
	var reading sync.WaitGroup
	w := &writer{stop: func() { cancel(); reading.Wait() }}
	reading.Go(func() {
		var last string
		for lines := bufio.NewScanner(out); lines.Scan(); {
			last = lines.Text()
			w.note(last, time.Now())
		}
		w.note(fmt.Sprintf("producer_send_error: it has ended (%v) after this line: %s", cmd.Wait(), last), time.Now())
	})
	return w, nil
}

// note takes a line of the process.
func (w *writer) note(line string, now time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if strings.Contains(line, "producer_send_error") && w.failed == nil {
		w.failed = errors.New(line)
	} else if match := acknowledgedLine.FindStringSubmatch(line); match != nil {
		partition, _ := strconv.Atoi(match[1])
		g := &w.partitions[partition]
		if !g.last.IsZero() {
			g.longest = max(g.longest, now.Sub(g.last))
		}
		g.last = now
		g.records++
	}
}

func (w *writer) state() ([writerPartitions]gap, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.partitions, w.failed
}

// takeLongest returns the longest time in which a partition acknowledged no record, and starts a new measurement.
func (w *writer) takeLongest() (d time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for p := range w.partitions {
		d = max(d, w.partitions[p].longest)
		w.partitions[p].longest = 0
	}
	return d
}

// progress waits until each partition has acknowledged more records.
func (w *writer) progress(ctx context.Context, more int) error {
	before, _ := w.state()
	for p := 0; p < writerPartitions; {
		now, err := w.state()
		if now[p].records >= before[p].records+more {
			p++
		} else if err = errors.Join(err, sleep(ctx, 5*time.Millisecond)); err != nil {
			return err
		}
	}
	return nil
}
