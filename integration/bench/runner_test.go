package main

import (
	"context"
	"errors"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// testRunner returns a runner with three fake brokers. Each broker has the process id of this test. When the runner
// restarts a broker, the broker adds its name to `restarts`.
func testRunner(restarts *[]string) *runner {
	r := newRunner(nil, load{pairs: 3, warmUp: 10 * time.Second})
	r.logf = func(string, ...any) {}
	for _, name := range []string{blumfeld, olderBlumfeld, apacheKafka, bareLoop} {
		b := &broker{name: name, addr: "127.0.0.1:1", pid: os.Getpid()}
		b.stop = func(context.Context) error { return nil }
		b.start = func(context.Context) error {
			*restarts = append(*restarts, name)
			return nil
		}
		r.brokers = append(r.brokers, b)
	}
	r.idleLimit = 0
	return r
}

// Each case lists the runs of one row: first the warm-ups, then the pairs. A run has the letter of its broker: B for
// Blumfeld, o for the older one, K for Apache Kafka, l for the bare loop. The figures of the warm-ups are dropped.
func TestRunnerTurns(t *testing.T) {
	initial := map[string]string{blumfeld: "B", olderBlumfeld: "o", apacheKafka: "K", bareLoop: "l"}
	for _, c := range []struct {
		name   string
		row    row
		costs  []float64 // CPU time of Apache Kafka's runs; the runs of the other brokers cost 1
		want   string
		marked bool
	}{
		{"warm-up until the cost is level", row{}, []float64{10, 5, 4, 3.9}, "BBB KKKKK BKBKBK", false},
		{"never level", row{}, []float64{9, 8, 7, 6, 5}, "BBB KKKKK BKBKBK", true},
		{"with the bare loop", row{onBareLoop: true}, nil, "BBB KKK lll BKlBKlBKl", false},
		{"with the older Blumfeld", row{noWarmUp: true, older: true}, nil, "BoKBoKBoK", false},
		{"no warm-up", row{noWarmUp: true}, nil, "BKBKBK", false},
		{"once", row{noWarmUp: true, once: true}, nil, "BK", false},
		{"Kafka once", row{noWarmUp: true, kafkaOnce: true}, nil, "BKBB", false},
	} {
		synctest.Test(t, func(t *testing.T) {
			var order []string
			warm := map[string]int{}
			x := c.row
			x.name = c.name
			x.run = func(ctx context.Context, _ load, b *broker) ([]measured, error) {
				order = append(order, initial[b.name])
				n := warm[b.name]
				warm[b.name]++
				cost := 1.0
				if b.name == apacheKafka && len(c.costs) > 0 {
					cost = c.costs[min(n, len(c.costs)-1)]
				}
				return []measured{{testSpeed, 1}, {testCost, cost}}, sleep(ctx, 2*time.Second)
			}
			var restarts []string
			r := testRunner(&restarts)
			o := r.row(t.Context(), x)
			want := strings.ReplaceAll(c.want, " ", "")
			if got := strings.Join(order, ""); got != want || o.failed != nil {
				t.Errorf("%s: the runs were %s, want %s; error: %v", c.name, got, want, o.failed)
			}
			measuredRuns := c.want[strings.LastIndex(c.want, " ")+1:]
			if got, want := len(o.values(blumfeld, testSpeed)), strings.Count(measuredRuns, "B"); got != want {
				t.Errorf("%s: the outcome has figures of %d runs, want %d", c.name, got, want)
			}
			if first := o.entries("", "")[0].note; (first == markNote+"Apache Kafka, "+notLevel.name) != c.marked {
				t.Errorf("%s: the first line of the row has %q, want a mark: %v", c.name, first, c.marked)
			}
			if lines := o.olderLines(); (lines != "") != x.older {
				t.Errorf("%s: the comparison with the older Blumfeld is %q", c.name, lines)
			}
		})
	}
}

// A row with the field "together" runs on both brokers at the same time.
func TestRunnerTogether(t *testing.T) {
	var restarts []string
	r := testRunner(&restarts)
	arrived := make(chan string)
	x := row{name: "together", noWarmUp: true, once: true, together: true, run: func(ctx context.Context, _ load, b *broker) ([]measured, error) {
		select { // needs both runs: one sends and the other receives
		case arrived <- b.name:
		case <-arrived:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
		return []measured{{testSpeed, 1}}, nil
	}}
	if o := r.row(t.Context(), x); o.failed != nil || len(o.samples) != 2 {
		t.Errorf("the outcome is %+v, want two samples", o)
	}
}

// A row can fail, be unsupported or take too long. Its outcome says so, and the next row still runs. If a row hangs when
// the time for all rows is over, this row and all later rows fail.
func TestRunnerFailures(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // the limits of this test are short, so a busy machine would exceed them
		good := func(context.Context, load, *broker) ([]measured, error) { return []measured{{testSpeed, 1}}, nil }
		on := func(name string, do func(ctx context.Context) error) func(context.Context, load, *broker) ([]measured, error) {
			return func(ctx context.Context, l load, b *broker) ([]measured, error) {
				if b.name == name {
					return nil, do(ctx)
				}
				return good(ctx, l, b)
			}
		}
		var restarts []string
		r := testRunner(&restarts)
		r.rowLimit, r.endLimit = 50*time.Millisecond, 50*time.Millisecond
		ctx, cancel := context.WithCancelCause(t.Context())
		hold := make(chan struct{})
		t.Cleanup(func() { close(hold) })
		var got []outcome
		take := func(o outcome) { got = append(got, o) }
		r.collect(ctx, []row{
			{name: "fails", noWarmUp: true, onBareLoop: true, run: on(bareLoop, func(context.Context) error { return errors.New("broke") })},
			{name: "unsupported", noWarmUp: true, run: on(blumfeld, func(context.Context) error { return errUnsupported })},
			{name: "too long", noWarmUp: true, onBareLoop: true, run: on(bareLoop, func(ctx context.Context) error {
				<-ctx.Done()
				return errors.New("a connection was closed")
			})},
			{name: "good", noWarmUp: true, run: good},
		}, take)
		cancel(errors.New("time is over"))
		r.collect(ctx, []row{{name: "late", run: good}}, take)
		hanging, over := context.WithTimeout(t.Context(), 10*time.Millisecond)
		defer over()
		r.collect(hanging, []row{{name: "hangs", noWarmUp: true, run: on(blumfeld, func(context.Context) error {
			<-hold
			return nil
		})}, {name: "behind it", run: good}}, take)

		for i, want := range []struct {
			row, failed string
			unsupported string
			samples     int
			unfinished  bool
		}{
			{row: "fails", failed: "bare loop: broke", samples: 2},
			{row: "unsupported", unsupported: blumfeld, samples: 3},
			{row: "too long", failed: "bare loop: the row took more than 50ms", samples: 2},
			{row: "good", samples: 6},
			{row: "late", failed: "time is over", unfinished: true},
			{row: "hangs", failed: "this row or an earlier row hangs", unfinished: true},
			{row: "behind it", failed: "this row or an earlier row hangs", unfinished: true},
		} {
			if i >= len(got) {
				t.Fatalf("got only %d outcomes, want also an outcome for the row %q", len(got), want.row)
			}
			o, failed := got[i], ""
			if o.failed != nil {
				failed = o.failed.Error()
			}
			if o.row != want.row || failed != want.failed || strings.Join(o.unsupported, "") != want.unsupported || len(o.samples) != want.samples ||
				o.unfinished != want.unfinished {
				t.Errorf("the outcome is %+v, want %+v", o, want)
			}
		}
		if want := []string{bareLoop, bareLoop}; !slices.Equal(restarts, want) {
			t.Errorf("the runner restarted %v, want %v", restarts, want)
		}
	})
}
