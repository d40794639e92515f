package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"blumfeld/integration/process"
)

// runner carries out a plan. If a row fails or hangs, the runner records that and continues with the next one.
type runner struct {
	plan
	maximum float64 // replaces the measured sustained maximum, unless it is 0

	primers     []row
	start       func(context.Context, stage) (brokers map[string]*broker, stop func(), err error)
	settle      func(context.Context, map[string]*broker) // before each run
	compileTime func(*broker) time.Duration
	take        func([]sample) // after each round of a row
	logf        func(format string, args ...any)
}

// all runs the stages in order. When ctx ends, the current row and the later ones get no further samples.
func (r *runner) all(ctx context.Context) {
	began := time.Now()
	var planned time.Duration
	for _, s := range r.stages {
		if ctx.Err() != nil {
			return
		}
		r.logf("%s, round %d of %d. Elapsed: %s, planned: %s of %s", s.setup.name, s.round, r.roundsOf(s.setup.kind),
			clock(time.Since(began)), clock(planned), clock(r.total()))
		r.stage(ctx, s, began.Add(planned+r.preparation(s)))
		planned += r.stageTime(s)
	}
}

// stage runs one round of a set-up. The plan has its first row at the time `due`.
func (r *runner) stage(ctx context.Context, s stage, due time.Time) {
	began := time.Now()
	brokers, stop, err := r.start(ctx, s)
	if err != nil && ctx.Err() == nil {
		r.logf("  starting again after: %v", err) // another program may have taken a port
		brokers, stop, err = r.start(ctx, s)
	}
	if err != nil {
		for _, x := range s.rows {
			r.fail(ctx, x, s.round, err)
		}
		return
	}
	defer stop()
	r.logf("  started in %s", clock(time.Since(began)))
	if kafka := brokers[apacheKafka]; kafka != nil {
		r.warmUp(ctx, s, kafka, time.Until(due))
	}
	maximum := r.maximum
	for _, x := range s.rows {
		if ctx.Err() != nil {
			return
		}
		r.logf("  %s", x.name)
		began := time.Now()
		l := r.loadOf(x)
		l.maximum, l.round, l.kafka = maximum, s.round, r.sides.kafka
		samples, err := r.row(ctx, x, l, brokers)
		if err != nil {
			r.fail(ctx, x, s.round, err)
		} else {
			r.take(samples)
		}
		if maximum == 0 {
			maximum = sustainedMaximum(samples)
		}
		r.cleanUp(ctx, brokers, err != nil && !x.kills)
		r.logf("    took %s, planned %s", clock(time.Since(began)), clock(r.rowTime(x)))
	}
}

func (r *runner) fail(ctx context.Context, x row, round int, err error) {
	if ctx.Err() == nil {
		r.logf("    FAILED: %s: %v", x.name, err)
		r.take([]sample{{row: x.name, round: round, measured: failure.is(0), reason: err.Error()}})
	}
}

// row runs the pairs of one round.
func (r *runner) row(ctx context.Context, x row, l load, brokers map[string]*broker) (samples []sample, _ error) {
	for pair := range r.pairsOf(x) {
		order := r.sides.of(x)
		if (l.round+pair)%2 == 0 {
			slices.Reverse(order) // so that neither side always inherits what the other has left in the caches
		}
		for _, name := range order {
			r.settle(ctx, brokers)
			list, err := r.run(ctx, x, l, brokers[name])
			if err != nil {
				return nil, fmt.Errorf("%s: %w", name, err)
			}
			r.logf("    %s: %s", name, summary(list))
			for _, m := range list {
				samples = append(samples, sample{row: x.name, broker: name, round: l.round, measured: m})
			}
		}
	}
	return samples, nil
}

// run runs a row once. For Kafka it also measures how busy the JIT compilers were.
func (r *runner) run(ctx context.Context, x row, l load, b *broker) ([]measured, error) {
	limit := l.period + 4*x.overhead + time.Minute
	ctx, cancel := context.WithTimeoutCause(ctx, limit, fmt.Errorf("the run took more than %v", limit))
	defer cancel()
	began, before := time.Now(), r.compileTime(b)
	list, err := x.run(ctx, l, b)
	if cause := context.Cause(ctx); cause != nil {
		return nil, cause // more helpful than the error of the interrupted call
	}
	if err != nil {
		return nil, err
	}
	if b.name == apacheKafka && !x.anyJVM {
		list = append(list, compiling.is(float64(r.compileTime(b)-before)/float64(time.Since(began))))
	}
	return list, nil
}

func summary(list []measured) string {
	var parts []string
	for _, m := range list {
		switch {
		case m.histogram != nil:
			h := m.histogram
			parts = append(parts, fmt.Sprintf("%s p50 %s, p99 %s, p99.9 %s ms (%s)", m.name,
				show(h.quantile(500)), show(h.quantile(990)), show(h.quantile(999)), count(int(h.count()), "sample")))
		case m.unit == "":
			parts = append(parts, m.name)
		default:
			parts = append(parts, fmt.Sprintf("%s %s %s", m.name, show(m.value), m.unit))
		}
	}
	return strings.Join(parts, ", ")
}

// cleanUp deletes the kept topics of a row. After a failure, it first restarts the brokers that no longer respond,
// because all later rows would otherwise fail too.
func (r *runner) cleanUp(ctx context.Context, brokers map[string]*broker, failed bool) {
	for _, b := range brokers {
		var err error
		if failed && ctx.Err() == nil {
			err = r.revive(ctx, b)
		}
		if err = errors.Join(err, b.deleteKeptTopic(ctx)); err != nil {
			r.logf("    %s: %v", b.name, err)
		}
	}
}

func (r *runner) revive(ctx context.Context, b *broker) (err error) {
	for _, n := range b.nodes {
		err = errors.Join(err, r.revive(ctx, n))
	}
	if len(b.nodes) > 0 || b.addr == "" {
		return err
	}
	asking, stop := context.WithTimeout(ctx, 5*time.Second)
	defer stop()
	if process.Await(asking, b.addr) == nil {
		return nil
	}
	r.logf("    restarting %s", b.name)
	discard(b)
	return b.start(ctx)
}
