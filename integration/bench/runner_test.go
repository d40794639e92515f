package main

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

// fakeRun carries out a plan on brokers without processes.
type fakeRun struct {
	*runner
	results
	events string // "|" for new brokers, "p" for the primer, and B or K for a run on Blumfeld or Kafka
}

func newFakeRun(e effort, list ...row) *fakeRun {
	f := &fakeRun{}
	for i, x := range list {
		list[i].setup = onOneBroker
		list[i].run = func(ctx context.Context, l load, b *broker) ([]measured, error) {
			f.events += map[string]string{blumfeld: "B", apacheKafka: "K"}[b.name]
			return x.run(ctx, l, b)
		}
	}
	f.runner = &runner{
		plan: newPlan(list, sides{}, e),
		primers: []row{{setup: onOneBroker, run: func(ctx context.Context, l load, b *broker) ([]measured, error) {
			f.events += "p"
			return steadyResult(ctx, l, b)
		}}},
		start: func(context.Context, stage) (map[string]*broker, func(), error) {
			f.events += "|"
			return map[string]*broker{blumfeld: {name: blumfeld}, apacheKafka: {name: apacheKafka}}, func() {}, nil
		},
		settle:      func(context.Context, map[string]*broker) {},
		compileTime: func(*broker) time.Duration { return 0 },
		take:        func(list []sample) { f.samples = append(f.samples, list...) },
		logf:        func(string, ...any) {},
	}
	return f
}

func steadyResult(ctx context.Context, l load, b *broker) ([]measured, error) {
	return []measured{throughput.is(float64(len(b.name)))}, sleep(ctx, max(l.period, time.Second))
}

func TestRunnerAlternates(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeRun(effort{}, row{name: "row", pairs: 2, warmsUp: true, run: steadyResult})
		f.all(t.Context())
		if want := "|pKBKKB|pKKBBK|pKBKKB|pKKBBK|pKBKKB"; f.events != want {
			t.Errorf("the runs were %s, want %s", f.events, want)
		}
		if got := len(f.series("row", apacheKafka, metric{figure: throughput}).runs()); got != 10 {
			t.Errorf("Kafka has %d samples, want 10 without the warm-up", got)
		}
	})
}

// The warm-up of a JVM that keeps compiling ends on schedule, and its rows are flagged.
func TestRunnerWithColdKafka(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		x := row{name: "row", pairs: 1, period: 10 * time.Second, warmsUp: true, run: steadyResult}
		f := newFakeRun(effort{}, x)
		began := time.Now()
		f.compileTime = func(*broker) time.Duration { return time.Since(began) / 2 }
		f.all(t.Context())
		if late := time.Since(began) - f.total(); late < 0 || late > warmUpPeriod {
			t.Errorf("the run ended %v after the planned time", late)
		}
		want := "behind; Kafka not warm (JIT used 50% of a CPU)"
		if got := f.line(x, metric{figure: throughput}).result(); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}

func TestRunnerContinuesAfterFailures(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		list := []row{
			{name: "fails", pairs: 1, run: func(ctx context.Context, l load, b *broker) ([]measured, error) {
				if l.round == 2 && b.name == apacheKafka {
					return nil, errors.New("it | broke\nhere")
				}
				return steadyResult(ctx, l, b)
			}},
			{name: "hangs", pairs: 1, run: func(ctx context.Context, _ load, _ *broker) ([]measured, error) {
				<-ctx.Done()
				return nil, errors.New("a connection was closed")
			}},
			{name: "good", pairs: 1, run: steadyResult},
		}
		f := newFakeRun(effort{}, list...)
		f.all(t.Context())
		got := []string{f.defect(list[0]), f.defect(list[1]), f.defect(list[2])}
		want := []string{
			"failed in round 2: Apache Kafka: it / broke here", "failed in round 1: Blumfeld: the run took more than 1m0s", "",
		}
		if !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}

func TestBothSidesGetKafkasMaximum(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var got []float64
		maximum := row{name: maximumRow().name, pairs: 1, run: steadyResult}
		share := row{name: "share", pairs: 1, run: func(ctx context.Context, l load, b *broker) ([]measured, error) {
			got = append(got, l.maximum)
			return steadyResult(ctx, l, b)
		}}
		newFakeRun(effort{rounds: 2}, maximum, share).all(t.Context())
		if want := slices.Repeat([]float64{float64(len(apacheKafka))}, 4); !slices.Equal(got, want) {
			t.Errorf("the runs got the maximum %v, want %v", got, want)
		}
	})
}

func TestStandardPlan(t *testing.T) {
	p := newPlan(rows(), sides{}, effort{})
	if p.total() > 80*time.Minute {
		t.Errorf("the plan leaves too little of 90 minutes for the build and for delays:\n%s", p)
	}
	for _, s := range p.stages {
		for i, x := range s.rows {
			if x.kills && i < len(s.rows)-1 {
				t.Errorf("%q leaves a dead broker to later rows", x.name)
			}
			if slices.Contains(x.headlines, metric{figure: throughput}) && x.period < 30*time.Second {
				t.Errorf("the headline throughput of %q lasts only %v", x.name, x.period)
			}
		}
	}
}
