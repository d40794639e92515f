package startfile

import (
	"context"
	"errors"
	"log/slog"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"blumfeld/integration/wait"
)

func TestReadinessWhileAnAttemptHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		i := &Initializer{Restarted: true, Logger: slog.New(slog.DiscardHandler)}
		i.Apply = func(ctx context.Context) error {
			<-ctx.Done()
			return ctx.Err()
		}
		if err := i.Prepare(t.Context()); err != nil {
			t.Fatal(err)
		}
		start := time.Now()
		stop, err := i.Finish(t.Context())
		defer stop()
		if waited := time.Since(start); err != nil || waited != startupTimeout {
			t.Errorf("Finish returns %v after %v, want nil after %v", err, waited, startupTimeout)
		}
	})
}

func TestReadinessWhileAttemptsFail(t *testing.T) {
	transient, permanent := kerr.LeaderNotAvailable, kerr.InvalidConfig
	for name, c := range map[string]struct {
		singleNode, restarted  bool
		standalone             bool
		failure                error
		fatal                  bool
		readyAtOnce, readyLate bool
	}{
		"single node, rejected": {singleNode: true, failure: permanent, fatal: true},
		"restarted single node, rejected": {
			singleNode: true, restarted: true, failure: permanent, readyAtOnce: true, readyLate: true,
		},
		"standalone, unavailable": {singleNode: true, standalone: true, failure: transient, fatal: true},
		"first node, unavailable": {singleNode: true, failure: transient},
		"restarted single node": {
			singleNode: true, standalone: true, restarted: true, failure: transient, readyLate: true,
		},
		"new member, rejected":          {failure: permanent},
		"new member, unavailable":       {failure: transient},
		"restarted member, rejected":    {restarted: true, failure: permanent, readyAtOnce: true, readyLate: true},
		"restarted member, unavailable": {restarted: true, failure: transient, readyLate: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var repaired atomic.Bool
				var successes atomic.Int32
				i := &Initializer{SingleNode: c.singleNode, Standalone: c.standalone, Restarted: c.restarted}
				i.Logger = slog.New(slog.DiscardHandler)
				i.Apply = func(context.Context) error {
					if !repaired.Load() {
						return c.failure
					}
					successes.Add(1)
					return nil
				}
				if err := i.Prepare(t.Context()); (err != nil) != c.fatal {
					t.Fatalf("Prepare returns %v, want an error: %v", err, c.fatal)
				}
				if c.fatal {
					return
				}

				finished := make(chan func(), 1)
				go func() {
					stop, _ := i.Finish(t.Context())
					finished <- stop
				}()
				ready := i.WrapReady(func() error { return nil })
				check := func(after time.Duration, want bool) {
					t.Helper()
					wait.Pass(after)
					err := ready()
					if (err == nil) != want || (len(finished) == 1) != want || (!want && !errors.Is(err, c.failure)) {
						t.Errorf("check: %v; finished: %v; want ready: %v", err, len(finished) == 1, want)
					}
				}
				check(startupTimeout/2, c.readyAtOnce)
				check(time.Hour, c.readyLate)
				repaired.Store(true)
				check(time.Hour, true)
				if n := successes.Load(); n != 1 {
					t.Errorf("the file was applied %d times, want once", n)
				}
				(<-finished)()
			})
		})
	}
}
