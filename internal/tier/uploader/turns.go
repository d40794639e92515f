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

// task is the state of Copy or of Sweep for one worker. Uploader.mu guards it.
type task struct {
	queued            bool // or running
	err               error
	failedAt, retryAt time.Time
}

// record stores the result of a task. The pause after a failure is as long as the failures have lasted, within limits.
func (w *epochWorker) record(of *task, err error, shortest, longest time.Duration) {
	if errors.Is(err, tier.ErrReadOnly) {
		w.adopted.Store(false)
	} else if err != nil {
		w.Failures.Add(1)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	now := w.o.Now()
	if of.err == nil {
		of.failedAt = now
	}
	if of.err = err; of.failing() {
		of.retryAt = now.Add(min(max(now.Sub(of.failedAt), shortest), longest))
	}
}

func (t *task) failing() bool { return t.err != nil && !errors.Is(t.err, tier.ErrReadOnly) }

// queue has the workers that wait for a task. Its goroutines end when it is empty. Uploader.mu guards it.
type queue struct {
	waiting           []*epochWorker
	goroutines, turns int
}

// add reports whether the caller must start another goroutine.
func (q *queue) add(w *epochWorker, most int) (start bool) {
	if q.waiting, start = append(q.waiting, w), q.goroutines < most; start {
		q.goroutines++
	}
	return start
}

func (q *queue) take(i int) *epochWorker {
	w := q.waiting[i]
	q.waiting = slices.Delete(q.waiting, i, i+1)
	return w
}

// takeSmallest prefers the worker with the fewest pending bytes, so that a new record does not wait for the history of other partitions.
func (q *queue) takeSmallest() *epochWorker {
	if q.turns++; q.turns%oldestEvery == 0 {
		return q.take(0)
	}
	smallest := 0
	for i, w := range q.waiting {
		if w.pending < q.waiting[smallest].pending {
			smallest = i
		}
	}
	return q.take(smallest)
}

// keepsWaiting reports whether a much smaller upload waits for a copier.
func (w *epochWorker) keepsWaiting(pending int64) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.ContainsFunc(w.copies.waiting, func(other *epochWorker) bool { return other.pending > 0 && other.pending < pending/2 })
}

func (w *epochWorker) queueCopy(ctx context.Context, goroutines *sync.WaitGroup) {
	most := w.o.Copiers()
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.copying.queued || w.o.Now().Before(w.copying.retryAt) {
		return
	}
	if w.copying.queued = true; w.copies.add(w, most) {
		goroutines.Go(func() { w.runCopier(ctx, goroutines) })
	}
}

func (u *Uploader) runCopier(ctx context.Context, goroutines *sync.WaitGroup) {
	u.mu.Lock()
	defer u.mu.Unlock()
	for len(u.copies.waiting) > 0 && ctx.Err() == nil {
		w := u.copies.takeSmallest()
		u.mu.Unlock()
		before := w.p.Tier().Stamp
		more, err := w.copy(ctx)
		w.report(ctx, uploadsFail, err)
		if w.queueSweep(ctx, goroutines); w.p.Tier().Stamp != before {
			w.report(ctx, uploadsFail, u.Trim(ctx, w.p))
		}
		u.mu.Lock()
		if w.copying.queued = more; more {
			u.copies.waiting = append(u.copies.waiting, w)
		}
	}
	u.copies.goroutines--
}

func (w *epochWorker) queueSweep(ctx context.Context, goroutines *sync.WaitGroup) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.sweeping.queued || len(w.manifests) == 0 && !w.listDue() {
		return
	}
	if w.sweeping.queued = true; w.sweeps.add(w, sweepers) {
		goroutines.Go(func() { w.runSweeper(ctx) })
	}
}

func (u *Uploader) runSweeper(ctx context.Context) {
	u.mu.Lock()
	defer u.mu.Unlock()
	for len(u.sweeps.waiting) > 0 && ctx.Err() == nil {
		w := u.sweeps.take(0)
		u.mu.Unlock()
		w.report(ctx, deletionsFail, w.sweep(ctx))
		u.mu.Lock()
		if w.sweeping.queued = len(w.manifests) > 0; w.sweeping.queued {
			u.sweeps.waiting = append(u.sweeps.waiting, w)
		}
	}
	u.sweeps.goroutines--
}
