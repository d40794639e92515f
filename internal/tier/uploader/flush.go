package uploader

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"blumfeld/broker/replica"
	"blumfeld/controller/metadata"
	"blumfeld/internal/bucket"
	"blumfeld/internal/tier"
)

// movePatience is how long Flush waits for a move of a pointer. The controllers may have stopped.
const movePatience = time.Second

// Flush is for a broker that stops. It ends all other work for good, and uploads the stable records of the partitions that this broker leads or
// has led last. It can be called again.
//
// A recovery takes the highest manifest, so Flush needs no controller. It only moves the pointers to spare the next leader the same uploads.
// Otherwise its writes are like the late ones of any former leader.
func (u *Uploader) Flush(ctx context.Context) error {
	u.Stop()
	ctx = bucket.WithJob(ctx, bucket.Uploads)
	for {
		revision := u.o.Controller.Image().Revision()
		if err := u.o.Set.Await(ctx, revision); err != nil {
			return err
		}
		image := u.o.Set.Image()
		workers := u.withTails(image)
		err := u.each(workers, func(w *epochWorker) error { return w.flush(ctx) })
		u.publishAll(ctx, workers)
		if errors.Is(err, tier.ErrReadOnly) {
			return nil
		} else if err != nil || !u.leadersChanged(image) {
			return err
		}
	}
}

// withTails returns the workers with records to upload, the smallest first: the time may not be enough for all.
func (u *Uploader) withTails(image *metadata.Image) (workers []*epochWorker) {
	for topic := range image.Topics() {
		for n := 0; image.Tiered(topic) && n < len(topic.Partitions); n++ {
			if p, err := u.o.Set.GetByID(topic.ID, topic.Name, int32(n)); err == nil {
				workers = append(workers, u.withTail(p))
			}
		}
	}
	workers = slices.DeleteFunc(workers, func(w *epochWorker) bool { return w == nil })
	u.mu.Lock()
	defer u.mu.Unlock()
	slices.SortFunc(workers, func(a, b *epochWorker) int { return cmp.Compare(a.pending, b.pending) })
	return workers
}

// withTail returns nil unless this broker has records of the partition to upload.
func (u *Uploader) withTail(p *replica.Partition) *epochWorker {
	image, s, at := u.o.Set.Image(), p.State(), p.Log().Offsets()
	topic, ok := image.TopicByID(p.TopicID())
	if !ok || s.LastLeader() != u.o.NodeID || max(p.Tier().Next(), at.LogStart) >= at.LastStable {
		return nil
	}
	if policy := u.o.Policy(image, topic); !policy.uploads() || policy.holdsBack() {
		return nil
	}
	return u.workerIn(p, s)
}

// leadersChanged reports whether a tiered partition that this broker has led last has a new leader epoch, which ends an upload.
func (u *Uploader) leadersChanged(since *metadata.Image) bool {
	image := u.o.Controller.Image()
	for old := range since.Topics() {
		topic, ok := image.TopicByID(old.ID)
		for n := 0; ok && since.Tiered(old) && n < min(len(old.Partitions), len(topic.Partitions)); n++ {
			if s := topic.Partitions[n]; s.LastLeader() == u.o.NodeID && s.LeaderEpoch != old.Partitions[n].LeaderEpoch {
				return true
			}
		}
	}
	return false
}

// each returns the first error. A worker that fails stops no other.
func (u *Uploader) each(workers []*epochWorker, do func(*epochWorker) error) error {
	var copiers errgroup.Group
	copiers.SetLimit(u.o.Copiers())
	for _, w := range workers {
		copiers.Go(func() error {
			if err := do(w); err != nil && !errors.Is(err, errOvertaken) && w.p.LedLast(w.epoch) {
				return fmt.Errorf("partition %s-%d: %w", w.p.Topic(), w.p.ID(), err)
			}
			return nil
		})
	}
	return copiers.Wait()
}

// FlushOne is Flush for one partition, without the move of its pointer. It is for the simulation, and must not overlap Copy.
func (u *Uploader) FlushOne(ctx context.Context, p *replica.Partition) error {
	if w := u.withTail(p); w != nil {
		return w.flush(ctx)
	}
	return nil
}

// flush writes drafts until one has all stable records.
func (w *epochWorker) flush(ctx context.Context) error {
	v, err := w.prepareFlush(ctx)
	if err != nil {
		return err
	}
	v.policy.Total = Limits{-1, -1} // the sizes in the view do not count a draft
	for w.draft == nil || w.draft.End < v.LastStable {
		m, err := w.continueDraft(ctx, v)
		if err != nil {
			return err
		}
		before := m.End
		if err := w.uploadSome(ctx, v, m, v.LastStable); m.End == before {
			return err
		}
		if err := w.write(ctx, v, m); err != nil {
			return err
		}
	}
	return nil
}

// prepareFlush returns a view with a pointer that the log continues.
func (w *epochWorker) prepareFlush(ctx context.Context) (v view, err error) {
	if v, err = w.look(); err != nil {
		return v, err
	}
	if !w.adopted.Load() || v.at.Off {
		if err := w.adopt(ctx, v); err != nil {
			return v, err
		}
		w.adopted.Store(true)
	}
	if !v.at.Live() { // the first manifest is empty, and needs the controllers
		if _, err := w.commit(ctx, v, 0, false); err != nil {
			return v, err
		}
		if v, err = w.look(); err != nil {
			return v, err
		}
	}
	if w.draft != nil && w.draft.Parent != v.at.Stamp {
		w.draft = nil
	}
	if continues, err := w.p.Continues(v.at); !continues { // a last leader may have had no time to yield
		return v, cmp.Or(err, errOvertaken)
	}
	return v, nil
}

// continueDraft returns the beginning of the next manifest. A move to the draft can still arrive, so the next one must have all its records.
func (w *epochWorker) continueDraft(ctx context.Context, v view) (m *tier.Manifest, err error) {
	start := v.at.Start
	if w.draft != nil {
		m = new(*w.draft)
		m.Entries, m.Epochs = slices.Clone(m.Entries), slices.Clone(m.Epochs)
	} else if m, start, err = w.base(ctx, v); err != nil {
		return nil, err
	}
	_, err = w.expire(ctx, v, m, start) // the next leader's sweep deletes what is dropped
	return m, err
}

// publishAll moves the pointers to the drafts, as long as the controllers answer.
func (u *Uploader) publishAll(ctx context.Context, workers []*epochWorker) {
	workers = slices.DeleteFunc(workers, func(w *epochWorker) bool { return w.draft == nil || w.p.CheckLeader(w.epoch) != nil })
	if len(workers) == 0 || workers[0].checkOwner(ctx) != nil {
		return
	}
	ctx, giveUp := context.WithCancel(ctx)
	defer giveUp()
	_ = u.each(workers, func(w *epochWorker) error {
		defer time.AfterFunc(movePatience, giveUp).Stop()
		return w.publish(ctx)
	})
}
