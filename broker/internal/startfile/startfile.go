// Package startfile applies the cluster file that a broker was started with (--init). It owns the timing, the retries
// and their effect on readiness, and does not depend on the contents of the file, which package reconcile applies.
package startfile

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"blumfeld/internal/clusterfile/reconcile"
	"blumfeld/internal/lib/background"
	"blumfeld/internal/lib/backoff"
)

// startupTimeout is how long failed attempts are considered normal, because other brokers may still be starting.
const startupTimeout = 10 * time.Second

// Initializer creates what a cluster file declares and the cluster lacks.
//
// The goal is that a ready broker has everything in its file, but that the file never prolongs an outage:
//
//   - A single node applies the file before it accepts connections, so that no client can auto-create one of its topics
//     or write ahead of the seed records. Its first startup fails if the file is rejected, or if attempts keep
//     failing and it has no other broker to wait for.
//   - A member of a cluster applies the file while it serves, because the other brokers need it as a replica. It is not
//     ready until an attempt succeeds. Attempts are idempotent, so all brokers make them without coordination.
//   - A restarted broker becomes ready even if its attempts fail or hang, and continues them in the background. An
//     offline partition or an administrator's change can fail them, and the broker may be needed for the repair.
type Initializer struct {
	Apply      func(context.Context) error // makes one attempt; nil if the broker has no file
	SingleNode bool
	Standalone bool // the broker is a single node that expects no others
	Restarted  bool // the broker has been registered in this cluster before
	Logger     *slog.Logger

	pending atomic.Pointer[error] // why the broker is not ready; nil once it is
}

// Prepare must be called before the broker accepts connections.
func (i *Initializer) Prepare(ctx context.Context) error {
	if i.Apply == nil {
		return nil
	}
	if !i.SingleNode {
		i.pending.Store(new(errors.New("the broker is applying its --init file")))
		return nil
	}

	start := time.Now()
	for pauses := newBackoff(); ; {
		err := i.attempt(ctx)
		if err == nil {
			return nil
		}
		rejected := reconcile.IsPermanent(err)
		needsOthers := !rejected && !i.Standalone
		if i.Restarted || needsOthers {
			i.pending.Store(&err)
			return nil
		}
		if rejected || time.Since(start) >= startupTimeout || !pauses.Wait(ctx) {
			return err
		}
	}
}

func newBackoff() *backoff.Backoff {
	return &backoff.Backoff{Min: 50 * time.Millisecond, Max: time.Second}
}

// Finish retries until the broker may report that it is ready, or until ctx is canceled. The attempts can outlast the
// call, so the caller must call stop, even after an error.
func (i *Initializer) Finish(ctx context.Context) (stop func(), err error) {
	if i.pending.Load() == nil {
		return func() {}, nil
	}

	released := make(chan struct{})
	release := sync.OnceFunc(func() {
		i.pending.Store(nil)
		close(released)
	})
	stop = background.Go(func(ctx context.Context) { i.retry(ctx, release) })
	var deadline <-chan time.Time
	if i.Restarted {
		deadline = time.After(startupTimeout)
	}
	select {
	case <-released:
		return stop, nil
	case <-deadline:
		i.Logger.Warn("the broker is ready, but is still applying its --init file")
		release()
		return stop, nil
	case <-ctx.Done():
		return stop, ctx.Err()
	}
}

// retry makes attempts until one succeeds. It calls release as soon as readiness must no longer wait for them.
func (i *Initializer) retry(ctx context.Context, release func()) {
	start := time.Now()
	pauses := newBackoff()
	warned := false
	for {
		err := i.attempt(ctx)
		if err == nil {
			release()
			return
		}
		if ctx.Err() != nil {
			return
		}
		if reason := i.pending.Load(); reason != nil {
			i.pending.CompareAndSwap(reason, &err) // fails if Finish has just released the broker
		}

		rejected := reconcile.IsPermanent(err)
		overdue := rejected || time.Since(start) >= startupTimeout
		if overdue && !warned {
			warned = true
			pauses.Max = 15 * time.Second
			i.Logger.Warn("the broker is serving clients, but cannot apply its --init file yet; will retry", "err", err)
		}
		if rejected && i.Restarted {
			release()
		}
		if !pauses.Wait(ctx) {
			return
		}
	}
}

func (i *Initializer) attempt(ctx context.Context) error {
	if err := i.Apply(ctx); err != nil {
		return fmt.Errorf("--init: %w", err)
	}
	return nil
}

// WrapReady returns a readiness check that fails until Finish has succeeded, and otherwise defers to ready.
func (i *Initializer) WrapReady(ready func() error) func() error {
	return func() error {
		if err := ready(); err != nil {
			return err
		}
		if err := i.pending.Load(); err != nil {
			return *err
		}
		return nil
	}
}
