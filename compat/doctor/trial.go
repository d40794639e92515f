package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"blumfeld/compat/diagnosis"
	"blumfeld/internal/lib/backoff"
)

// trial is a case that runs with one library. Its first error ends it.
type trial struct {
	ctx      context.Context
	site     *site
	host     *host
	library  string
	name     string // also of its topic, its group and its clients
	dir      string
	patience time.Duration

	apps    []instance
	started time.Time     // of the latest application
	kind    string        // of the finding that it has provoked
	took    time.Duration // from `started` to the finding
	err     error
}

func (t *trial) run(steps func(*trial)) error {
	var running sync.WaitGroup
	running.Go(func() { steps(t) })
	running.Wait()
	for _, a := range t.apps {
		_ = a.stop() // only saves CPU time, and the case may have killed the host
	}
	return t.err
}

func (t *trial) must(err error) {
	if err != nil {
		t.err = errors.Join(t.err, err)
		runtime.Goexit()
	}
}

func (t *trial) until(check func() error) {
	for limit := time.Now().Add(t.patience); ; backoff.Sleep(t.ctx, 100*time.Millisecond) {
		if err := check(); err == nil || t.ctx.Err() != nil || time.Now().After(limit) {
			t.must(err)
			return
		}
	}
}

func (t *trial) blumfeld(args ...string) { t.must(t.site.command(t.ctx, "", args...)) }

// topic creates the topic of the case.
func (t *trial) topic(partitions, records int) {
	t.blumfeld("topic", "create", t.name, "--partitions", strconv.Itoa(partitions))
	if records > 0 {
		t.write(records)
	}
}

func (t *trial) write(records int) {
	t.must(t.site.command(t.ctx, strings.Repeat("record\n", records), "produce", t.name))
}

func (t *trial) consumer(a app, settings ...string) instance {
	return t.start(a, append([]string{"group.id=" + t.name, "auto.offset.reset=earliest", "enable.auto.commit=false"}, settings...))
}

func (t *trial) producer(a app, settings ...string) instance {
	if a.PauseMs = cmp.Or(a.PauseMs, 250); a.Keys == nil {
		a.Keys = []string{"key"}
	}
	return t.start(a, settings)
}

func (t *trial) start(a app, settings []string) instance {
	a.Topic = cmp.Or(a.Topic, t.name)
	a.Settings = map[string]string{"bootstrap.servers": t.site.addr, "client.id": t.name}
	for _, setting := range settings {
		name, value, _ := strings.Cut(setting, "=")
		a.Settings[name] = value
	}
	started, err := t.host.start(a)
	t.must(err)
	t.apps, t.started = append(t.apps, started), time.Now()
	return started
}

func (t *trial) await(event string, apps ...instance) {
	for _, a := range apps {
		t.until(func() error { return a.said(event) })
	}
}

func (t *trial) stop(apps ...instance) {
	for _, a := range apps {
		t.must(a.stop())
	}
	t.await(ended, apps...)
}

// setting returns the name that a setting has in the library of the case.
func (t *trial) setting(inJava, inLibrdkafka, inFranz string) string {
	return map[string]string{java: inJava, librdkafka: inLibrdkafka, franz: inFranz}[t.library]
}

type level string

const problem, advice level = "problem", "advice"

// findings returns what the doctor says about this case.
func (t *trial) findings() map[level][]diagnosis.Finding {
	report, err := t.site.ask(t.ctx)
	t.must(err)
	own := make(map[level][]diagnosis.Finding)
	for l, list := range map[level][]diagnosis.Finding{problem: report.Problems, advice: report.Advice} {
		for _, f := range list {
			if slices.Contains([]string{f.Group, f.Topic, f.Client, f.TransactionalID}, t.name) {
				own[l] = append(own[l], f)
			}
		}
	}
	return own
}

// finds waits for a finding whose remedy has the given words.
func (t *trial) finds(l level, kind, remedy string) {
	var f diagnosis.Finding
	t.until(func() error {
		own := t.findings()
		for _, f = range own[l] {
			if f.Kind == kind {
				return nil
			}
		}
		return fmt.Errorf("no %s %s, only %v", l, kind, own)
	})
	t.kind, t.took = kind, time.Since(t.started)
	if os.Getenv("SHOW") == "1" {
		fmt.Printf("after %.0f s, %s %v\n    %s\n", t.took.Seconds(), l, f, f.Remedy)
	}
	if !strings.Contains(f.Remedy, remedy) || f.Evidence == "" || f.Client != "" && f.Library != t.library {
		t.must(fmt.Errorf("want evidence, the library %s, and %q in the remedy: %#v", t.library, remedy, f))
	}
}

// cured waits until the applications work, and neither the finding nor any problem is left. A mere restart also ends many findings for a
// while. So this must last as long as the finding took to appear.
func (t *trial) cured(apps ...instance) {
	t.await(done, apps...)
	well := func() error {
		own := t.findings()
		if len(own[problem]) > 0 || slices.ContainsFunc(own[advice], func(f diagnosis.Finding) bool { return f.Kind == t.kind }) {
			return fmt.Errorf("after the remedy: %v", own)
		}
		return nil
	}
	t.until(well)
	for since := time.Now(); time.Since(since) < t.took; {
		t.must(well())
	}
}
