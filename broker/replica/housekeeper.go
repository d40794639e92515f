package replica

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"

	"blumfeld/logstore"
)

// HousekeeperOptions sets the interval of each task. A task without a positive interval never runs.
type HousekeeperOptions struct {
	Retention  time.Duration // log.retention.check.interval.ms
	Checkpoint time.Duration // log.flush.offset.checkpoint.interval.ms: saves recovery points and log start offsets
	Flush      time.Duration // log.flush.scheduler.interval.ms: flushes logs that have reached flush.ms
	Producers  time.Duration // producer.id.expiration.check.interval.ms: removes expired producers
	Now        func() time.Time
	Logger     *slog.Logger

	FirstRetention time.Duration // delay before the first retention check; defaults to Retention
}

// Housekeeper runs the periodic tasks of a Set: retention, time-based flushes, producer expiration and checkpoints.
type Housekeeper struct {
	opts    HousekeeperOptions
	set     *Set
	stop    context.CancelFunc
	running sync.WaitGroup
}

// reopenInterval is the retry interval for logs that failed to open with a transient error. It also caps the retention
// check interval while a disk is full.
const reopenInterval = 10 * time.Second

// StartHousekeeper starts the tasks, which run until Stop is called.
func StartHousekeeper(set *Set, o HousekeeperOptions) *Housekeeper {
	ctx, stop := context.WithCancel(context.Background())
	h := &Housekeeper{opts: o, set: set, stop: stop}
	firstRetention := cmp.Or(o.FirstRetention, o.Retention)
	h.after(ctx, firstRetention, o.Retention, func() { h.applyRetention(false /* onlyFull */) })
	h.every(ctx, o.Flush, h.flush)
	h.every(ctx, o.Producers, h.expireProducers)
	h.every(ctx, reopenInterval, func() {
		if o.Retention > reopenInterval {
			h.applyRetention(true /* onlyFull */)
		}
		set.Reopen()
	})
	for _, d := range set.Dirs() {
		h.every(ctx, o.Checkpoint, func() { h.checkpoint(d) })
	}
	return h
}

// Stop cancels the tasks and waits for them to finish.
func (h *Housekeeper) Stop() {
	h.stop()
	h.running.Wait()
}

func (h *Housekeeper) every(ctx context.Context, interval time.Duration, do func()) {
	h.after(ctx, interval, interval, do)
}

func (h *Housekeeper) after(ctx context.Context, first, interval time.Duration, do func()) {
	if interval <= 0 {
		return
	}
	h.running.Go(func() {
		tick := time.NewTicker(first)
		defer tick.Stop()
		for {
			select {
			case <-tick.C:
				tick.Reset(interval)
				do()
			case <-ctx.Done():
				return
			}
		}
	})
}

// applyRetention applies retention to all online directories or, if onlyFull is set, to those on a full disk.
func (h *Housekeeper) applyRetention(onlyFull bool) {
	now := h.opts.Now().UnixMilli()
	for _, d := range h.set.Dirs() {
		full := d.Full()
		if (onlyFull && !full) || d.Offline() != nil {
			continue
		}
		for p := range h.set.InDir(d) {
			h.retainPartition(p, now, full)
		}
	}
}

func (h *Housekeeper) retainPartition(p *Partition, now int64, diskFull bool) {
	segments, err := p.Log().Retain(now)
	var trimmed int64
	if err == nil && diskFull {
		trimmed, err = p.Log().Trim(now)
	}
	if segments > 0 || trimmed > 0 {
		p.waiters.notify(wakeAllBytes) // deleted records may have blocked others in a share group
	}

	switch {
	case errors.Is(err, logstore.ErrClosed): // the partition was removed concurrently
	case err != nil:
		h.opts.Logger.Error("retention failed", "topic", p.topic, "partition", p.id, "err", err)
	case trimmed > 0:
		h.opts.Logger.Info("retention deleted part of a segment because the disk is full",
			"topic", p.topic, "partition", p.id, "bytes", trimmed)
	case segments > 0:
		h.opts.Logger.Info("retention deleted segments", "topic", p.topic, "partition", p.id, "segments", segments)
	}
}

func (h *Housekeeper) flush() {
	now := h.opts.Now().UnixMilli()
	for p := range h.set.All() {
		if err := p.Log().FlushIfDue(now); err != nil && !errors.Is(err, logstore.ErrClosed) {
			h.opts.Logger.Error("flush failed", "topic", p.topic, "partition", p.id, "err", err)
		}
	}
}

func (h *Housekeeper) expireProducers() {
	now := h.opts.Now().UnixMilli()
	for p := range h.set.All() {
		p.Log().ExpireProducers(now)
	}
}

func (h *Housekeeper) checkpoint(d *logstore.Dir) {
	if d.Offline() != nil {
		return
	}
	if err := d.Checkpoint(); err != nil {
		h.opts.Logger.Error("checkpoint failed", "dir", d.Path(), "err", err)
	}
}
