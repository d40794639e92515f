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
func (k *Uploader) Flush(ctx context.Context) error {
	k.Stop()
	ctx = bucket.WithJob(ctx, bucket.Uploads)
	for {
		revision := k.o.Controller.Image().Revision()
		if err := k.o.Set.Await(ctx, revision); err != nil {
			return err
		}
		image := k.o.Set.Image()
		terms := k.withTails(image)
		err := k.each(terms, func(t *epochWorker) error { return t.flush(ctx) })
		k.publishAll(ctx, terms)
		if errors.Is(err, tier.ErrReadOnly) {
			return nil
		} else if err != nil || !k.leadersChanged(image) {
			return err
		}
	}
}

// withTails returns the terms with records to upload, the smallest first: the time may not be enough for all.
func (k *Uploader) withTails(image *metadata.Image) (terms []*epochWorker) {
	for topic := range image.Topics() {
		for n := 0; image.Tiered(topic) && n < len(topic.Partitions); n++ {
			if p, err := k.o.Set.GetByID(topic.ID, topic.Name, int32(n)); err == nil {
				terms = append(terms, k.withTail(p))
			}
		}
	}
	terms = slices.DeleteFunc(terms, func(t *epochWorker) bool { return t == nil })
	k.mu.Lock()
	defer k.mu.Unlock()
	slices.SortFunc(terms, func(a, b *epochWorker) int { return cmp.Compare(a.pending, b.pending) })
	return terms
}

// withTail returns nil unless this broker has records of the partition to upload.
func (k *Uploader) withTail(p *replica.Partition) *epochWorker {
	image, s, at := k.o.Set.Image(), p.State(), p.Log().Offsets()
	topic, ok := image.TopicByID(p.TopicID())
	if !ok || s.LastLeader() != k.o.NodeID || max(p.Tier().Next(), at.LogStart) >= at.LastStable {
		return nil
	}
	if policy := k.o.Policy(image, topic); !policy.uploads() || policy.holdsBack() {
		return nil
	}
	return k.termIn(p, s)
}

// leadersChanged reports whether a tiered partition that this broker has led last has a new leader epoch, which ends an upload.
func (k *Uploader) leadersChanged(since *metadata.Image) bool {
	image := k.o.Controller.Image()
	for old := range since.Topics() {
		topic, ok := image.TopicByID(old.ID)
		for n := 0; ok && since.Tiered(old) && n < min(len(old.Partitions), len(topic.Partitions)); n++ {
			if s := topic.Partitions[n]; s.LastLeader() == k.o.NodeID && s.LeaderEpoch != old.Partitions[n].LeaderEpoch {
				return true
			}
		}
	}
	return false
}

// each returns the first error. A term that fails stops no other.
func (k *Uploader) each(terms []*epochWorker, do func(*epochWorker) error) error {
	var copiers errgroup.Group
	copiers.SetLimit(k.o.Copiers())
	for _, t := range terms {
		copiers.Go(func() error {
			if err := do(t); err != nil && !errors.Is(err, errOvertaken) && t.p.LedLast(t.epoch) {
				return fmt.Errorf("partition %s-%d: %w", t.p.Topic(), t.p.ID(), err)
			}
			return nil
		})
	}
	return copiers.Wait()
}

// FlushOne is Flush for one partition, without the move of its pointer. It is for the simulation, and must not overlap Copy.
func (k *Uploader) FlushOne(ctx context.Context, p *replica.Partition) error {
	if t := k.withTail(p); t != nil {
		return t.flush(ctx)
	}
	return nil
}

// flush writes drafts until one has all stable records.
func (t *epochWorker) flush(ctx context.Context) error {
	v, err := t.prepareFlush(ctx)
	if err != nil {
		return err
	}
	v.policy.Total = Limits{-1, -1} // the sizes in the view do not count a draft
	for t.draft == nil || t.draft.End < v.LastStable {
		m, err := t.continueDraft(ctx, v)
		if err != nil {
			return err
		}
		before := m.End
		if err := t.uploadSome(ctx, v, m, v.LastStable); m.End == before {
			return err
		}
		if err := t.write(ctx, v, m); err != nil {
			return err
		}
	}
	return nil
}

// prepareFlush returns a view with a pointer that the log continues.
func (t *epochWorker) prepareFlush(ctx context.Context) (v view, err error) {
	if v, err = t.look(); err != nil {
		return v, err
	}
	if !t.adopted.Load() || v.at.Off {
		if err := t.adopt(ctx, v); err != nil {
			return v, err
		}
		t.adopted.Store(true)
	}
	if !v.at.Live() { // the first manifest is empty, and needs the controllers
		if _, err := t.commit(ctx, v, 0, false); err != nil {
			return v, err
		}
		if v, err = t.look(); err != nil {
			return v, err
		}
	}
	if t.draft != nil && t.draft.Parent != v.at.Stamp {
		t.draft = nil
	}
	if continues, err := t.p.Continues(v.at); !continues { // a last leader may have had no time to yield
		return v, cmp.Or(err, errOvertaken)
	}
	return v, nil
}

// continueDraft returns the beginning of the next manifest. A move to the draft can still arrive, so the next one must have all its records.
func (t *epochWorker) continueDraft(ctx context.Context, v view) (m *tier.Manifest, err error) {
	start := v.at.Start
	if t.draft != nil {
		m = new(*t.draft)
		m.Entries, m.Epochs = slices.Clone(m.Entries), slices.Clone(m.Epochs)
	} else if m, start, err = t.base(ctx, v); err != nil {
		return nil, err
	}
	_, err = t.expire(ctx, v, m, start) // the next leader's sweep deletes what is dropped
	return m, err
}

// publishAll moves the pointers to the drafts, as long as the controllers answer.
func (k *Uploader) publishAll(ctx context.Context, terms []*epochWorker) {
	terms = slices.DeleteFunc(terms, func(t *epochWorker) bool { return t.draft == nil || t.p.CheckLeader(t.epoch) != nil })
	if len(terms) == 0 || terms[0].checkOwner(ctx) != nil {
		return
	}
	ctx, giveUp := context.WithCancel(ctx)
	defer giveUp()
	_ = k.each(terms, func(t *epochWorker) error {
		defer time.AfterFunc(movePatience, giveUp).Stop()
		return t.publish(ctx)
	})
}
