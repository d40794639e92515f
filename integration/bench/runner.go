package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"sync"
	"time"

	"blumfeld/integration/process"
)

// sample is one figure from one run.
type sample struct {
	broker string
	measured
}

// outcome is the result of a row.
type outcome struct {
	row         string
	samples     []sample // in the order of the measurements
	unsupported []string // brokers that do not support the row
	failed      error    // the error that ended the row early
	failedOn    []*broker
	kafkaOnce   bool // see row
	unfinished  bool // the whole run has ended before this row
	took        time.Duration
}

// runner runs rows on brokers. If a row fails or takes too long, the runner continues with the next one.
type runner struct {
	brokers []*broker // an older Blumfeld runs only during the rows that it takes part in
	load    load
	logf    func(format string, args ...any) // reports the progress

	rowLimit  time.Duration // maximum time for all pairs of a row, if the row has no limit of its own
	idleLimit time.Duration // maximum time for the brokers to finish work after a row, such as deletions and compilation
	endLimit  time.Duration // when the time limit for all rows is over, the current row has this time to finish
}

// newRunner returns a runner that reports its progress on standard error.
func newRunner(brokers []*broker, l load) *runner {
	return &runner{brokers: brokers, load: l, logf: func(format string, args ...any) { fmt.Fprintf(os.Stderr, format+"\n", args...) },
		rowLimit: 3 * time.Minute, idleLimit: 3 * time.Second, endLimit: 20 * time.Second}
}

// all measures the rows in order and sends each outcome to the channel `done`. When ctx ends, the remaining rows fail
// immediately. After the last row, `all` closes the channel.
func (r *runner) all(ctx context.Context, chosen []row, done chan<- outcome) {
	defer close(done)
	began, withOlder := time.Now(), false
	for i, x := range chosen {
		if ctx.Err() == nil {
			r.logf("%d of %d: %s", i+1, len(chosen), x.name)
			if x.older != withOlder {
				withOlder = x.older
				r.switchOlder(ctx, x.older)
			}
		}
		o := r.row(ctx, x)
		if o.unfinished = o.failed != nil && ctx.Err() != nil; o.unfinished {
			done <- o
			continue
		}
		if o.failed != nil {
			r.logf("  failed: %v", o.failed)
		}
		for _, b := range o.failedOn {
			if x.final {
				break
			}
			if err := r.revive(ctx, b); err != nil {
				r.logf("  %v", err)
			}
		}
		r.logf("  %.1f s, %.1f s in all", o.took.Seconds(), time.Since(began).Seconds())
		done <- o
	}
}

// switchOlder starts or ends the older Blumfeld, which would disturb the other rows.
func (r *runner) switchOlder(ctx context.Context, on bool) {
	for _, b := range r.brokers {
		if b.name != olderBlumfeld {
			continue
		}
		if !on {
			discard(b)
		} else if err := b.start(ctx); err != nil {
			r.logf("  %s: %v", b.name, err)
		}
	}
}

// collect runs the rows, and passes each outcome to `take` as soon as it is known. When ctx ends, the current row has the time endLimit to finish. If it
// does not finish, collect reports this row and all later rows as failed, and returns.
func (r *runner) collect(ctx context.Context, chosen []row, take func(outcome)) {
	done := make(chan outcome, len(chosen)) // has space for all outcomes, so the sender never blocks after collect has returned
	go r.all(ctx, chosen, done)
	over := ctx.Done()
	var patience <-chan time.Time
	for taken := 0; ; {
		select {
		case o, more := <-done:
			if !more {
				return
			}
			take(o)
			taken++
		case <-over:
			over, patience = nil, time.After(r.endLimit)
		case <-patience:
			for _, x := range chosen[taken:] {
				take(outcome{row: x.name, failed: errors.New("this row or an earlier row hangs"), unfinished: true})
			}
			return
		}
	}
}

// row runs one row: a warm-up on each broker, then the pairs, A B A B.
func (r *runner) row(ctx context.Context, x row) (o outcome) {
	o.row, o.kafkaOnce = x.name, x.kafkaOnce
	began, whole := time.Now(), ctx
	defer func() {
		for _, b := range r.brokers {
			// After a failure the topic stays: it does no harm, and perhaps the broker no longer responds.
			if o.failed != nil {
				b.keptTopic = ""
			} else if err := b.deleteKeptTopic(whole); err != nil && b.name != olderBlumfeld {
				o.failed = err
			}
		}
		o.took = time.Since(began)
	}()
	if err := context.Cause(ctx); err != nil {
		o.failed = err
		return o
	}
	turns := r.turns(x)
	limit := cmp.Or(x.limit, r.rowLimit)
	if !x.noWarmUp {
		limit += time.Duration(len(turns)) * r.load.warmUp
	}
	ctx, cancel := context.WithTimeoutCause(ctx, limit, fmt.Errorf("the row took more than %v", limit))
	defer cancel()
	pairs := r.load.pairs
	if x.once {
		pairs = 1
	}
	if !x.noWarmUp {
		for _, turn := range turns {
			if !r.warmUp(ctx, x, turn, &o) {
				return o
			}
		}
	}
	for pair := range pairs {
		for _, turn := range turns {
			if x.kafkaOnce && pair > 0 && turn[0].name == apacheKafka {
				continue
			}
			if o.failed = r.ready(ctx, x); o.failed != nil {
				return o
			}
			for _, done := range r.turn(ctx, x, r.load, turn) {
				if errors.Is(done.err, errUnsupported) && pair == 0 && done.broker.name != olderBlumfeld {
					o.unsupported = append(o.unsupported, done.broker.name)
				}
				r.check(&o, done, "")
				for _, m := range done.got {
					o.samples = append(o.samples, sample{done.broker.name, m})
				}
			}
			if o.failed != nil {
				return o
			}
		}
	}
	return o
}

// turns returns the turns of a row in their order. A turn is a list of brokers that run the row at the same time. It
// usually has only one broker.
func (r *runner) turns(x row) (turns [][]*broker) {
	for _, b := range r.brokers {
		switch {
		case b.name == bareLoop && !x.onBareLoop, b.name == olderBlumfeld && !x.older:
		case x.together && len(turns) > 0:
			turns[0] = append(turns[0], b)
		default:
			turns = append(turns, []*broker{b})
		}
	}
	return turns
}

// runResult is the result of one run of a row on one broker.
type runResult struct {
	broker *broker
	got    []measured
	err    error
}

// check reports a run, and notes its error in the outcome. An error of the older Blumfeld must not cost the row.
func (r *runner) check(o *outcome, done runResult, phase string) (ok bool) {
	switch {
	case done.err == nil:
		r.logf("  %s%s: %s", done.broker.name, phase, summary(done.got))
	case errors.Is(done.err, errUnsupported):
	case done.broker.name == olderBlumfeld:
		r.logf("  %s failed: %v", done.broker.name, done.err)
	default:
		o.failed = errors.Join(o.failed, fmt.Errorf("%s: %w", done.broker.name, done.err))
		o.failedOn = append(o.failedOn, done.broker)
	}
	return done.err == nil
}

// turn runs a row once on each broker of a turn. All these brokers run it at the same time.
func (r *runner) turn(ctx context.Context, x row, l load, turn []*broker) []runResult {
	list := make([]runResult, len(turn))
	var running sync.WaitGroup
	for i, b := range turn {
		running.Go(func() {
			got, err := x.run(ctx, l, b)
			if cause := context.Cause(ctx); err != nil && cause != nil {
				err = cause // more helpful than the error of the interrupted call
			}
			list[i] = runResult{b, got, err}
		})
	}
	running.Wait()
	return list
}

// warmUp repeats a row until it is level on all brokers of a turn, and marks the brokers on which it is not level in time. It drops the figures
// of these runs. The warm-up is for Kafka's JVM, which at first interprets its code. All brokers have the same rule. If the row must end, warmUp
// returns false, and o holds the error.
func (r *runner) warmUp(ctx context.Context, x row, turn []*broker, o *outcome) bool {
	r.awaitIdle(ctx)
	short := r.load
	short.sustained = sustainedWarmUp
	runs := make(map[*broker][]warmUpRun)
	for began := time.Now(); len(turn) > 0 && time.Since(began) < r.load.warmUp; {
		if o.failed = r.makeRoom(x); o.failed != nil {
			return false
		}
		var cold []*broker
		for _, done := range r.turn(ctx, x, short, turn) {
			if b := done.broker; r.check(o, done, ", warm-up") {
				if runs[b] = append(runs[b], warmUpRun{time.Since(began), done.got}); !level(runs[b]) {
					cold = append(cold, b)
				}
			}
		}
		if turn = cold; o.failed != nil {
			return false
		}
	}
	for _, b := range turn {
		o.samples = append(o.samples, sample{b.name, measured{figure: notLevel}})
	}
	return true
}

// cpuFigure returns the broker's CPU time in a run, in the row's unit.
func cpuFigure(list []measured) (cost float64, ok bool) {
	for _, m := range list {
		if strings.HasPrefix(m.name, costPrefix) {
			return m.value, true
		}
	}
	return 0, false
}

// summary formats the first figure of a run and its CPU time.
func summary(list []measured) string {
	var parts []string
	for i, m := range list {
		if i == 0 || strings.HasPrefix(m.name, costPrefix) {
			parts = append(parts, fmt.Sprintf("%s %s", show(m.value), m.name))
		}
	}
	return strings.Join(parts, ", ")
}

// ready waits until the brokers are nearly idle, so that a run does not include work from an earlier run. Then it makes
// the machine provide free memory for the data of the row (makeRoom). For a single broker's rows without a warm-up it does
// nothing: they measure the brokers as they are.
func (r *runner) ready(ctx context.Context, x row) error {
	if x.noWarmUp && !x.cluster {
		return nil
	}
	r.awaitIdle(ctx)
	return r.makeRoom(x)
}

func (r *runner) makeRoom(x row) error {
	if !x.fills {
		return nil
	}
	return makeRoom(r.load.bytes / 2 * 3)
}

// awaitIdle waits until the brokers use little CPU time. Apache Kafka's brokers are busy for several seconds after a restart, so a
// cluster gets more time.
func (r *runner) awaitIdle(ctx context.Context) {
	const window, busy = 100 * time.Millisecond, 8 * time.Millisecond
	processes, limit := len(r.brokers), r.idleLimit
	if nodes := len(r.brokers[0].nodes); nodes > 0 {
		processes, limit = nodes*len(r.brokers), 3*r.idleLimit
	}
	began := time.Now()
	for last := r.cpuTime(); time.Since(began) < limit; {
		select {
		case <-ctx.Done():
			return
		case <-time.After(window):
		}
		now := r.cpuTime()
		if now-last <= busy*time.Duration(processes) {
			return
		}
		last = now
	}
}

// cpuTime returns the CPU time of all brokers. It skips a dead broker, because the next row reports the dead broker.
func (r *runner) cpuTime() (sum time.Duration) {
	for _, b := range r.brokers {
		if u, err := b.usage(); err == nil {
			sum += u.CPU
		}
	}
	return sum
}

// revive restarts a broker if it no longer responds. Otherwise all later rows would fail.
func (r *runner) revive(ctx context.Context, b *broker) error {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Minute)
	defer cancel()
	if len(b.nodes) > 0 {
		var errs []error
		for _, n := range b.nodes {
			errs = append(errs, r.revive(ctx, n))
		}
		return errors.Join(errs...)
	}
	if b.addr == "" {
		return nil // its rows start their own brokers
	}
	if b.name != bareLoop {
		asking, cancel := context.WithTimeout(ctx, 5*time.Second)
		defer cancel()
		if process.Await(asking, b.addr) == nil {
			return nil
		}
	}
	r.logf("  restarting %s", b.name)
	if err := b.restart(ctx); err != nil {
		if err = b.start(ctx); err != nil {
			return fmt.Errorf("restart %s: %w", b.name, err)
		}
	}
	return nil
}
