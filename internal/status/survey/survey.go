// Package survey implements client-side collection of the health facts that the Kafka protocol does not expose. It owns
// the queries, and does not contain their evaluation or presentation.
package survey

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/admin"
	"blumfeld/internal/kafka/rpc"
	"blumfeld/internal/lib/backoff"
	"blumfeld/internal/status"
)

// patience is how long a broker may take for its report, and to learn what another one knows.
const patience = 2 * time.Second

// Complete adds what the nodes say about themselves to the facts that `a` has read.
func Complete(ctx context.Context, a *admin.Client, h *admin.Health, dial Dial) status.Facts {
	f := status.Facts{Health: h, Unready: make(map[int32]status.Readiness)}
	var up, fenced []int32
	var addresses []string
	for _, n := range h.Nodes {
		if n.State == admin.Up {
			up = append(up, n.ID)
		} else if n.Port > 0 {
			fenced, addresses = append(fenced, n.ID), append(addresses, n.Address())
		}
	}
	var gaps []error
	f.Reports, gaps = reports(ctx, a, up)
	h.Gaps = slices.Concat(h.Gaps, gaps)
	if len(f.Reports) == 0 {
		f.Kafka = !slices.ContainsFunc(slices.Collect(maps.Values(a.Releases(ctx))), func(release string) bool { return release != "" })
		return f
	}
	f.Strays, gaps = Strays(ctx, a, slices.Sorted(maps.Keys(f.Reports)))
	h.Gaps = slices.Concat(h.Gaps, slices.DeleteFunc(gaps, lacksOperation))
	for id, r := range f.Reports {
		if r.Reason != "" {
			f.Unready[id] = r.Readiness
		}
	}
	var probed []status.Readiness
	for i, r := range probeAll(ctx, dial, addresses) {
		if r == nil || r.Node != fenced[i] {
			continue
		}
		if probed = append(probed, *r); r.Reason != "" {
			f.Unready[r.Node] = *r
		}
	}
	noteSingles(&f, probed)
	if !f.Stale() {
		f.Differing = differing(ctx, f.Reports, func() map[int32]status.Report {
			again, _ := reports(ctx, a, up)
			return again
		})
	}
	return f
}

// reports asks brokers at the same time. One that lacks the operation leaves no gap.
func reports(ctx context.Context, a *admin.Client, brokers []int32) (all map[int32]status.Report, gaps []error) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	answers, errs := askEach[status.Report](ctx, a, brokers, rpc.ReportHealth)
	all = make(map[int32]status.Report)
	for i, err := range errs {
		if err == nil {
			all[brokers[i]] = answers[i]
		} else if !lacksOperation(err) {
			gaps = append(gaps, fmt.Errorf("status report from broker %d: %w", brokers[i], err))
		}
	}
	return all, gaps
}

// askEach sends an operation without arguments to all brokers at the same time. The results have the order of
// `brokers`.
func askEach[T any](ctx context.Context, a *admin.Client, brokers []int32, op rpc.Op) (answers []T, errs []error) {
	return callEach[T](ctx, a, brokers, rpc.New(op, 0, nil, nil))
}

// callEach is askEach for a call with arguments.
func callEach[T any](ctx context.Context, a *admin.Client, brokers []int32, c rpc.Call) (answers []T, errs []error) {
	answers, errs = make([]T, len(brokers)), make([]error, len(brokers))
	var asking sync.WaitGroup
	for i, id := range brokers {
		asking.Go(func() {
			send := func(in kmsg.Request) (kmsg.Response, error) { return admin.Ask[kmsg.Response](ctx, a, id, in) }
			_, errs[i] = c.Do(send, &answers[i])
		})
	}
	asking.Wait()
	return answers, errs
}

// differing returns the brokers that never show the metadata of the reference: the active controller, or else the first
// broker. While both keep changing, a difference proves nothing.
func differing(ctx context.Context, now map[int32]status.Report, again func() map[int32]status.Report) []int32 {
	suspects := slices.Sorted(maps.Keys(now))
	reference := suspects[max(0, slices.IndexFunc(suspects, func(id int32) bool { return now[id].Controller == id }))]
	seen := make(map[int32][]uint64)
	pauses := backoff.Backoff{Min: 20 * time.Millisecond, Max: 500 * time.Millisecond}
	for end := time.Now().Add(patience); ; now = again() {
		for id, r := range now {
			seen[id] = slices.Compact(append(seen[id], r.Digest))
		}
		suspects = slices.DeleteFunc(suspects, func(id int32) bool {
			return slices.ContainsFunc(seen[id], func(digest uint64) bool { return slices.Contains(seen[reference], digest) })
		})
		if len(suspects) == 0 || time.Now().After(end) || !pauses.Wait(ctx) {
			return slices.DeleteFunc(suspects, func(id int32) bool { return len(seen[id]) > 1 && len(seen[reference]) > 1 })
		}
	}
}
