// Command doctor provokes each finding of `blumfeld doctor` with the Java client, librdkafka and franz-go. It checks that the remedy names
// the setting of this library, applies the remedy, and sees the finding go. All cases run side by side, because they mostly wait.
//
// The command owns the cases. It must not know how the doctor comes to a finding.
package main

import (
	"context"
	"errors"
	"flag"
	"os"
	"os/signal"
	"path/filepath"
	"regexp"
	"slices"
	"sync"
	"syscall"
	"time"

	"blumfeld/compat/broker"
	"blumfeld/compat/report"
	"blumfeld/integration/process"
)

func main() {
	isHost := flag.Bool("host", false, "run the applications of franz-go")
	pattern := flag.String("run", "", "a regular expression for the names of cases")
	binary := flag.String("binary", "", "test this build of Blumfeld; by default the suite builds it")
	patience := flag.Duration("patience", 3*time.Minute, "the longest wait for a state")
	if flag.Parse(); *isHost {
		runApps()
		return
	}
	r := report.Report{W: os.Stdout}
	if err := run(&r, *binary, *pattern, *patience); err != nil {
		r.Case("suite", err)
	}
	os.Exit(r.End())
}

func run(r *report.Report, binary, pattern string, patience time.Duration) (err error) {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	wanted, err := regexp.Compile(pattern)
	if err != nil {
		return err
	}
	work, err := os.MkdirTemp("", "blumfeld-doctor-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(work)
	if binary == "" {
		if binary, err = process.Build(ctx, work); err != nil {
			return err
		}
	}
	newBroker := broker.Blumfeld
	if os.Getenv("BROKERS") == "3" {
		newBroker = broker.BlumfeldCluster
	}
	b, err := newBroker(binary, filepath.Join(work, "data"), "auto.create.topics.enable=false", "log.retention.check.interval.ms=1000", "log.initial.task.delay.ms=0")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, b.Stop()) }()
	if err := b.Start(ctx); err != nil {
		return err
	}
	shared := &site{binary: binary, addr: b.Addr()}
	libraries, hosts := []string{java, librdkafka, franz}, make(map[string]*host)
	for _, library := range libraries {
		if hosts[library], err = startHost(library); err != nil {
			return err
		}
		defer hosts[library].kill()
	}
	var running sync.WaitGroup
	var reporting sync.Mutex
	for _, c := range cases() {
		for _, library := range libraries {
			name := library + "." + c.name
			if !wanted.MatchString(name) || c.only != nil && !slices.Contains(c.only, library) {
				continue
			}
			t := &trial{ctx: ctx, site: shared, host: hosts[library], library: library, name: name, dir: filepath.Join(work, name), patience: patience}
			running.Go(func() {
				err := t.run(c.run)
				reporting.Lock()
				defer reporting.Unlock()
				r.Case(name, err)
			})
		}
	}
	running.Wait()
	return nil
}
