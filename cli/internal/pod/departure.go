package pod

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"blumfeld/internal/lib/backoff"
)

const (
	pollInterval = time.Second
	// settleTime lets pods that are deleted together find each other ready, so that none waits for a replacement.
	settleTime = 2 * time.Second
	// apiTimeout is how long a pod tries to reach the API server before it assumes a restart.
	apiTimeout = 30 * time.Second
	// quorumTimeout outlasts the election of a controller.
	quorumTimeout = 10 * time.Second
	// unreadyTimeout outlasts failed probes of a broker that serves, as under load or with a stale DNS cache.
	unreadyTimeout = 30 * time.Second
	// restartTime is less than a pod is unready while it restarts, and more than a single failed probe.
	restartTime = 3 * time.Second
	// removalTimeout is how long a removed broker gets to notice its removal.
	removalTimeout = 15 * time.Second
	// logInterval is how often an unchanged reason for waiting is logged.
	logInterval = time.Minute
)

// cluster is what a terminating pod can observe and change. Pods are identified by their ordinals.
type cluster interface {
	// Replicas returns the desired size of the StatefulSet, which is 0 once it is deleted.
	Replicas(ctx context.Context) (int32, error)
	Ready(ctx context.Context, pod int32) bool
	InSync(ctx context.Context, pod int32) bool
	// LacksQuorum reports whether the local broker is known to have no active controller.
	LacksQuorum(ctx context.Context) bool
	// Resize drains all pods from size upward, or none if that is impossible. It cancels the drains of the pods from
	// previous up to size. It returns errNotMember if the local broker is not in the cluster.
	Resize(ctx context.Context, previous, size int32) error
}

var errNotMember = errors.New("this broker is not a member of the cluster")

// departure decides when the broker of a terminating pod may shut down.
//
// The goal is that no way of lowering the StatefulSet's size breaks the cluster. Only the pod sees them all, so the
// pod's grace period is long, and the pod compares its ordinal with the desired size:
//
//   - At size 0 the whole cluster is stopping, and the broker stops at once.
//   - A surplus pod, whose ordinal is not below the size, will not be replaced. It serves until the cluster has drained
//     and removed it. If that is impossible, it serves until the size changes.
//   - Any other pod is restarting. It waits up to stopWait for the lower pods to be in sync, because a rolling update
//     waits only for the higher ones.
//
// The drain is in the cluster's metadata, so it continues if the pod is killed.
type departure struct {
	ordinal  int32
	stopWait time.Duration
	cluster  cluster
	logger   *slog.Logger

	size      int32 // as last read; -1 if unknown
	resizedTo int32 // the size that the drains were last set for; 0 if they never were
	// ahead is the number of lower pods that were surplus with this one. If the size is raised again, they restart
	// first.
	ahead            int32
	predecessorEnded bool

	restarting, unknownSize, unready, predecessorUnready, noQuorum, notMember stopwatch
}

// verdict is the outcome of one poll.
type verdict struct {
	stop   bool
	reason string // empty for a stop that had nothing to wait for
}

func stopBecause(reason string) verdict { return verdict{stop: true, reason: reason} }

func keepServing(format string, args ...any) verdict {
	return verdict{reason: fmt.Sprintf(format, args...)}
}

// wait returns when the broker may shut down, or when ctx ends.
func (d *departure) wait(ctx context.Context) {
	d.size = -1
	var logged verdict
	var loggedAt time.Time
	v := d.decide(ctx)
	for ; !v.stop && ctx.Err() == nil; v = d.decide(ctx) {
		if v != logged || time.Since(loggedAt) >= logInterval {
			d.logger.Warn("the pod is terminating, but the broker keeps serving: " + v.reason)
			logged, loggedAt = v, time.Now()
		}
		backoff.Sleep(ctx, pollInterval)
	}
	if ctx.Err() != nil {
		return
	}

	if v.reason != "" {
		d.logger.Warn("stopping the broker without further waiting: " + v.reason)
	}
	if d.size < 0 {
		d.logger.Warn("stopping the broker without a drain: the size of the StatefulSet is unknown")
	}
	backoff.Sleep(ctx, settleTime)
}

func (d *departure) wasSurplus() bool { return d.resizedTo > 0 }

func (d *departure) decide(ctx context.Context) verdict {
	size, err := d.cluster.Replicas(ctx)
	if err == nil {
		d.size = size
	}
	denied := errors.Is(err, errDenied)

	switch {
	case d.size == 0:
		return verdict{stop: true}
	case d.size > 0 && d.ordinal >= d.size:
		if d.unready.elapsed(denied && !d.cluster.Ready(ctx, d.ordinal)) >= unreadyTimeout {
			return stopBecause("the pod has lost its permissions and is unreachable, as when its namespace is deleted")
		}
		return d.drain(ctx)
	case d.size < 0 && !denied && d.unknownSize.elapsed(true) < apiTimeout:
		return keepServing("cannot read the size of the StatefulSet: %v", err)
	}
	return d.restart(ctx)
}

func (d *departure) drain(ctx context.Context) verdict {
	d.restarting, d.predecessorUnready, d.predecessorEnded = stopwatch{}, stopwatch{}, false
	d.ahead = max(d.ahead, d.ordinal-d.size)
	if d.resizedTo == 0 || d.size < d.resizedTo {
		d.resizedTo = d.size // even a failed attempt may start a drain
	}

	err := d.resize(ctx)
	removed := errors.Is(err, errNotMember)
	switch {
	case d.notMember.elapsed(removed) >= removalTimeout:
		return stopBecause(errNotMember.Error())
	case err == nil || removed:
		return keepServing("draining, because replicas was lowered to %d", d.size)
	}
	return keepServing("replicas was lowered to %d, but %v; to keep the broker, raise replicas again", d.size, err)
}

func (d *departure) resize(ctx context.Context) error {
	err := d.cluster.Resize(ctx, d.resizedTo, d.size)
	if err == nil {
		d.resizedTo = d.size
	}
	return err
}

func (d *departure) restart(ctx context.Context) verdict {
	waited := d.restarting.elapsed(true)
	if d.wasSurplus() && d.resizedTo < d.size {
		if err := d.resize(ctx); err != nil && waited < d.stopWait {
			return keepServing("cannot cancel the drain: %v", err)
		}
	}

	awaited, found := d.awaitedPod(ctx)
	switch {
	case !found:
		return verdict{stop: true}
	case waited >= d.stopWait*time.Duration(1+d.ahead):
		return stopBecause(fmt.Sprintf("pod %d did not become ready within stopWaitSeconds", awaited))
	case d.unready.elapsed(!d.cluster.Ready(ctx, d.ordinal)) >= unreadyTimeout:
		return stopBecause("the broker is not ready")
	case d.noQuorum.elapsed(d.cluster.LacksQuorum(ctx)) >= quorumTimeout:
		return stopBecause("the cluster has no quorum")
	}
	return keepServing("waiting for pod %d", awaited)
}

// awaitedPod returns a lower pod that is out of sync or has yet to restart.
func (d *departure) awaitedPod(ctx context.Context) (pod int32, found bool) {
	if d.ahead > 0 && !d.predecessorEnded {
		d.predecessorEnded = d.predecessorUnready.elapsed(!d.cluster.Ready(ctx, d.ordinal-1)) >= restartTime
		return d.ordinal - 1, true
	}
	for pod := range d.ordinal {
		if !d.cluster.InSync(ctx, pod) {
			return pod, true
		}
	}
	return 0, false
}

// stopwatch measures how long a condition has held without interruption.
type stopwatch struct{ since time.Time }

func (w *stopwatch) elapsed(holds bool) time.Duration {
	if !holds {
		w.since = time.Time{}
		return 0
	}
	if w.since.IsZero() {
		w.since = time.Now()
	}
	return time.Since(w.since)
}
