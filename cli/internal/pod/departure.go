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

	restarting, unknownSize, noQuorum, notMember stopwatch
}

// wait returns when the broker may shut down, or when ctx ends.
func (d *departure) wait(ctx context.Context) {
	d.size = -1
	var logged string
	var loggedAt time.Time
	for {
		reason := d.obstacle(ctx)
		if reason == "" || ctx.Err() != nil {
			break
		}
		if reason != logged || time.Since(loggedAt) >= logInterval {
			d.logger.Warn("the pod is terminating, but the broker keeps serving: " + reason)
			logged, loggedAt = reason, time.Now()
		}
		backoff.Sleep(ctx, pollInterval)
	}
	if d.size < 0 {
		d.logger.Warn("stopping without a drain, because the size of the StatefulSet is unknown")
	}
	backoff.Sleep(ctx, settleTime)
}

func (d *departure) wasSurplus() bool { return d.resizedTo > 0 }

// obstacle returns the reason why the broker must keep serving, or "".
func (d *departure) obstacle(ctx context.Context) string {
	size, err := d.cluster.Replicas(ctx)
	if err == nil {
		d.size = size
	}
	denied := errors.Is(err, errDenied)

	switch {
	case d.size == 0:
		return ""
	case d.size > 0 && d.ordinal >= d.size:
		if denied && !d.cluster.Ready(ctx, d.ordinal) {
			return "" // the namespace is being deleted, with the pod's permissions and its host name
		}
		return d.drain(ctx)
	case d.size < 0 && !denied && d.unknownSize.elapsed(true) < apiTimeout:
		return fmt.Sprintf("cannot read the size of the StatefulSet: %v", err)
	}
	return d.restart(ctx)
}

func (d *departure) drain(ctx context.Context) string {
	d.restarting.elapsed(false)
	d.ahead, d.predecessorEnded = max(d.ahead, d.ordinal-d.size), false
	if d.resizedTo == 0 || d.size < d.resizedTo {
		d.resizedTo = d.size // even a failed attempt may start a drain
	}

	err := d.resize(ctx)
	removed := errors.Is(err, errNotMember)
	switch {
	case d.notMember.elapsed(removed) >= removalTimeout:
		return ""
	case err == nil || removed:
		return fmt.Sprintf("draining, because replicas was lowered to %d", d.size)
	}
	return fmt.Sprintf("replicas was lowered to %d, but %v; to keep the broker, raise replicas again", d.size, err)
}

func (d *departure) resize(ctx context.Context) error {
	err := d.cluster.Resize(ctx, d.resizedTo, d.size)
	if err == nil {
		d.resizedTo = d.size
	}
	return err
}

func (d *departure) restart(ctx context.Context) string {
	if d.wasSurplus() && d.resizedTo < d.size {
		if err := d.resize(ctx); err != nil && d.restarting.elapsed(true) < d.stopWait {
			return fmt.Sprintf("cannot cancel the drain: %v", err)
		}
	}
	if d.restarting.elapsed(true) >= d.stopWait*time.Duration(1+d.ahead) {
		return ""
	}

	awaited, waiting := d.awaitedPod(ctx)
	if !waiting || !d.cluster.Ready(ctx, d.ordinal) {
		return ""
	}
	if d.noQuorum.elapsed(d.cluster.LacksQuorum(ctx)) >= quorumTimeout {
		return "" // there is no majority left to protect
	}
	return fmt.Sprintf("waiting for pod %d", awaited)
}

// awaitedPod returns a lower pod that is out of sync or has yet to restart.
func (d *departure) awaitedPod(ctx context.Context) (pod int32, found bool) {
	if d.ahead > 0 && !d.predecessorEnded {
		d.predecessorEnded = !d.cluster.Ready(ctx, d.ordinal-1)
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
