package uploader

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"blumfeld/broker/replica"
	"blumfeld/controller/metadata"
	"blumfeld/internal/lib/background"
	"blumfeld/internal/tier"
)

const (
	// busyPause is the time between two rounds while records wait, and the first pause after a failure.
	busyPause = time.Second
	// logPause lets a store that is down cause one line a minute.
	logPause = time.Minute

	uploadsFail   = "tiered storage fails; records stay on the disk until they are uploaded"
	deletionsFail = "tiered storage fails; needless objects stay in the bucket"
)

// runner calls Trim, Copy and Sweep for each partition. Uploader.mu guards its fields.
type runner struct {
	topics   []*metadata.Topic // the tiered ones
	changed  chan struct{}
	stop     func()
	stopped  bool
	copies   queue
	sweeps   queue
	loggedAt time.Time
}

// schedule says when a term gets its next turn.
type schedule struct {
	topic *metadata.Topic
	seen  int64 // the last stable offset plus the start, which both grow
	dueAt time.Time
}

// Apply follows the images that the set has applied.
func (k *Uploader) Apply(image *metadata.Image) {
	var topics []*metadata.Topic
	for t := range image.Topics() {
		if image.Tiered(t) {
			topics = append(topics, t)
		}
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	if slices.Equal(topics, k.topics) || k.stopped {
		return
	}
	if k.topics = topics; k.stop == nil {
		k.changed = make(chan struct{}, 1)
		k.stop = background.Go(k.run)
	}
	k.poke()
}

// Recheck gives a partition its turn soon. A reader that misses the manifest calls it.
func (k *Uploader) Recheck(p *replica.Partition) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if t := k.terms[p]; t != nil && !t.dueAt.IsZero() {
		t.dueAt = time.Time{}
		k.poke()
	}
}

func (k *Uploader) poke() {
	select {
	case k.changed <- struct{}{}:
	default:
	}
}

// Stop ends all work for good, and waits for it.
func (k *Uploader) Stop() {
	k.mu.Lock()
	k.stopped = true
	k.mu.Unlock()
	if k.stop != nil {
		k.stop()
	}
}

func (k *Uploader) run(ctx context.Context) {
	var workers sync.WaitGroup
	defer workers.Wait()
	for ctx.Err() == nil {
		pause := k.round(ctx, &workers)
		select {
		case <-time.After(pause):
		case <-k.changed:
		case <-ctx.Done():
		}
	}
}

// round gives each partition that needs it a turn, and returns the pause until the next round.
func (k *Uploader) round(ctx context.Context, workers *sync.WaitGroup) time.Duration {
	k.mu.Lock()
	topics := k.topics
	k.mu.Unlock()
	pause, led := k.o.Interval, make(map[*replica.Partition]bool)
	for _, topic := range topics {
		every := min(k.o.Interval, max(k.o.Policy(k.o.Set.Image(), topic).Within/8, 10*time.Millisecond))
		pause = min(pause, every)
		for n := range topic.Partitions {
			p, err := k.o.Set.GetByID(topic.ID, topic.Name, int32(n))
			if err != nil || ctx.Err() != nil {
				continue
			}
			t := k.epochWorker(p)
			if t == nil {
				continue
			}
			led[p] = true
			due, busy := t.due(topic, every)
			if busy {
				pause = min(pause, busyPause)
			}
			if due {
				t.report(ctx, uploadsFail, k.Trim(ctx, p))
				t.queueCopy(ctx, workers)
				t.queueSweep(ctx, workers)
			}
		}
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	maps.DeleteFunc(k.terms, func(p *replica.Partition, _ *epochWorker) bool { return !led[p] })
	return pause
}

func (t *epochWorker) due(topic *metadata.Topic, every time.Duration) (due, busy bool) {
	now, seen := t.o.Now(), t.p.Log().Offsets().LastStable+t.p.Tier().Start
	t.mu.Lock()
	defer t.mu.Unlock()
	failing := t.copying.failing()
	changed := seen != t.seen || topic != t.topic
	if due = changed || !now.Before(t.dueAt) || failing && !t.copying.queued && !now.Before(t.copying.retryAt); due {
		t.seen, t.topic, t.dueAt = seen, topic, now.Add(every)
	}
	return due, changed || failing || t.copying.queued
}

// MayLog reports whether the next line about a failure of the store is due. The snapshots of the cluster share this pace.
func (k *Uploader) MayLog() bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	now := k.o.Now()
	if now.Sub(k.loggedAt) < logPause {
		return false
	}
	k.loggedAt = now
	return true
}

func (t *epochWorker) report(ctx context.Context, text string, err error) {
	if err == nil || err == tier.ErrReadOnly || ctx.Err() != nil {
		return
	}
	if t.MayLog() {
		t.o.Logger.Error(text, "topic", t.p.Topic(), "partition", t.p.ID(), "err", err)
	}
}
