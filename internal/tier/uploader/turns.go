package uploader

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"blumfeld/internal/tier"
)

const (
	// sweepers is the number of partitions that delete at the same time.
	sweepers = 8
	// oldestEvery says which turns of the copiers go to the partition that has waited longest. So small uploads cannot starve a large one.
	oldestEvery = 4
)

// task is the state of Copy or of Sweep for one term. Uploader.mu guards it.
type task struct {
	queued            bool // or running
	err               error
	failedAt, retryAt time.Time
}

// record stores the result of a task. The pause after a failure is as long as the failures have lasted, within limits.
func (t *epochWorker) record(of *task, err error, shortest, longest time.Duration) {
	if errors.Is(err, tier.ErrReadOnly) {
		t.adopted.Store(false)
	} else if err != nil {
		t.Failures.Add(1)
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	now := t.o.Now()
	if of.err == nil {
		of.failedAt = now
	}
	if of.err = err; of.failing() {
		of.retryAt = now.Add(min(max(now.Sub(of.failedAt), shortest), longest))
	}
}

func (t *task) failing() bool { return t.err != nil && !errors.Is(t.err, tier.ErrReadOnly) }

// queue has the terms that wait for a task. Its workers end when it is empty. Uploader.mu guards it.
type queue struct {
	waiting        []*epochWorker
	workers, turns int
}

// add reports whether the caller must start another worker.
func (q *queue) add(t *epochWorker, most int) (start bool) {
	if q.waiting, start = append(q.waiting, t), q.workers < most; start {
		q.workers++
	}
	return start
}

func (q *queue) take(i int) *epochWorker {
	t := q.waiting[i]
	q.waiting = slices.Delete(q.waiting, i, i+1)
	return t
}

// takeSmallest prefers the term with the fewest pending bytes, so that a new record does not wait for the history of other partitions.
func (q *queue) takeSmallest() *epochWorker {
	if q.turns++; q.turns%oldestEvery == 0 {
		return q.take(0)
	}
	smallest := 0
	for i, t := range q.waiting {
		if t.pending < q.waiting[smallest].pending {
			smallest = i
		}
	}
	return q.take(smallest)
}

// keepsWaiting reports whether a much smaller upload waits for a copier.
func (t *epochWorker) keepsWaiting(pending int64) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.ContainsFunc(t.copies.waiting, func(other *epochWorker) bool { return other.pending > 0 && other.pending < pending/2 })
}

func (t *epochWorker) queueCopy(ctx context.Context, workers *sync.WaitGroup) {
	most := t.o.Copiers()
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.copying.queued || t.o.Now().Before(t.copying.retryAt) {
		return
	}
	if t.copying.queued = true; t.copies.add(t, most) {
		workers.Go(func() { t.runCopier(ctx, workers) })
	}
}

func (k *Uploader) runCopier(ctx context.Context, workers *sync.WaitGroup) {
	k.mu.Lock()
	defer k.mu.Unlock()
	for len(k.copies.waiting) > 0 && ctx.Err() == nil {
		t := k.copies.takeSmallest()
		k.mu.Unlock()
		before := t.p.Tier().Stamp
		more, err := t.copy(ctx)
		t.report(ctx, uploadsFail, err)
		if t.queueSweep(ctx, workers); t.p.Tier().Stamp != before {
			t.report(ctx, uploadsFail, k.Trim(ctx, t.p))
		}
		k.mu.Lock()
		if t.copying.queued = more; more {
			k.copies.waiting = append(k.copies.waiting, t)
		}
	}
	k.copies.workers--
}

func (t *epochWorker) queueSweep(ctx context.Context, workers *sync.WaitGroup) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.sweeping.queued || len(t.manifests) == 0 && !t.listDue() {
		return
	}
	if t.sweeping.queued = true; t.sweeps.add(t, sweepers) {
		workers.Go(func() { t.runSweeper(ctx) })
	}
}

func (k *Uploader) runSweeper(ctx context.Context) {
	k.mu.Lock()
	defer k.mu.Unlock()
	for len(k.sweeps.waiting) > 0 && ctx.Err() == nil {
		t := k.sweeps.take(0)
		k.mu.Unlock()
		t.report(ctx, deletionsFail, t.sweep(ctx))
		k.mu.Lock()
		if t.sweeping.queued = len(t.manifests) > 0; t.sweeping.queued {
			k.sweeps.waiting = append(k.sweeps.waiting, t)
		}
	}
	k.sweeps.workers--
}
