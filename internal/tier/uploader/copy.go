package uploader

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"blumfeld/broker/replica"
	"blumfeld/internal/bucket"
	"blumfeld/internal/tier"
)

// objectsPerCommit lets other partitions have their turn, and bounds the work that an election wastes.
const objectsPerCommit = 8

// Copy does the next upload or other commit of a partition, and reports whether a backlog is left. Calls for one partition and leader epoch
// must not overlap.
func (k *Uploader) Copy(ctx context.Context, p *replica.Partition) (more bool, err error) {
	if t := k.epochWorker(p); t != nil {
		return t.copy(ctx)
	}
	return false, nil
}

func (t *epochWorker) copy(ctx context.Context) (more bool, err error) {
	more, err = t.step(bucket.WithJob(ctx, bucket.Uploads))
	t.mu.Lock()
	t.settled = t.sequence.Load()
	t.mu.Unlock()
	if err != nil {
		t.sweepSoon()
	}
	if t.overtaken(err) {
		return false, nil
	}
	t.record(&t.copying, err, busyPause, t.o.Interval)
	return more, err
}

func (t *epochWorker) step(ctx context.Context) (more bool, err error) {
	v, err := t.look()
	if err != nil {
		return false, err
	}
	if !v.policy.Enabled && !v.at.Live() {
		if t.adopted.Swap(false) {
			t.sweepSoon()
		}
		return false, nil
	}
	if !t.adopted.Load() || v.at.Off {
		if err := t.adopt(ctx, v); err != nil {
			return false, err
		}
		t.adopted.Store(true)
		t.inherited = v.LogEnd
	}
	to := v.policy.uploadTo(v, t.note(v), v.now.Sub(t.uploadedAt) >= t.o.Interval)
	if v.policy.uploads() && !v.policy.holdsBack() {
		to = max(to, min(t.inherited, v.LastStable))
	}
	expired := v.at.HasRecords() && v.expires(v.at.First, v.at.Bytes+bytesOf(v.pending))
	if !v.at.Live() || v.at.Adopted || v.at.Base < v.at.Start || v.at.Next() < max(to, v.LogStart) || expired || t.fills(v, 0) {
		moved, failed := t.commit(ctx, v, to, false)
		if v, err = t.look(); err != nil {
			return false, cmp.Or(failed, err)
		}
		t.note(v)
		// Newer records wait for the next round, or a steady producer would cause one commit after the other.
		if more = moved && (v.at.Next() < to || t.fills(v, 0)); failed != nil {
			return more, failed
		}
	}
	return more, t.renew(ctx, v)
}

// renew moves the pointer above an object that Sweep has found, so that the next sweep may delete it.
func (t *epochWorker) renew(ctx context.Context, v view) (err error) {
	t.mu.Lock()
	above := t.outdated
	t.mu.Unlock()
	if above == (tier.Stamp{}) {
		return nil
	}
	if above.Compare(v.at.Stamp) >= 0 {
		// adopt needs a list. If it fails, the next sweep asks again, so that the uploads do not keep failing.
		if err = t.adopt(ctx, v); err == nil {
			if err := t.exceed(ctx, v, above, nil); err != nil {
				return err
			}
			if _, err := t.commit(ctx, v, 0, true); err != nil {
				return err
			}
		}
	}
	t.sweepSoon()
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.outdated == above {
		t.outdated = tier.Stamp{}
	}
	return err
}

// fills reports whether the pending bytes fill another object. So a busy partition is uploaded evenly, and from the page cache.
func (t *epochWorker) fills(v view, sent int64) bool {
	return v.policy.uploads() && !v.policy.holdsBack() && v.at.Next() < v.LastStable && bytesOf(v.pending)-sent >= int64(t.o.ObjectBytes)
}

// commit applies retention, uploads records, and moves the pointer to a new manifest. Unless `always`, it writes none that says nothing new.
func (t *epochWorker) commit(ctx context.Context, v view, to int64, always bool) (moved bool, err error) {
	// This write ends a move that could still arrive, so the highest manifest always continues the pointer. Before the first manifest, it
	// tells a deletion of the topic that there are objects.
	if t.unsure || v.at == (tier.Pointer{}) {
		if err := t.swap(ctx, v.at.Stamp, t.epoch, unchanged); err != nil {
			return false, err
		}
		t.unsure = false
	}
	m, start, err := t.base(ctx, v)
	if err != nil {
		return false, err
	}
	dropped, err := t.expire(ctx, v, m, start)
	if err != nil {
		return false, err
	}
	var failed error
	if v.at.Live() { // the first manifest is empty, so one with records and without a pointer shows that the metadata went back
		failed = t.uploadSome(ctx, v, m, to)
	}
	if !always && v.at.Live() && !v.at.Adopted && m.Start == v.at.Base && m.End == v.at.End {
		return false, failed
	}
	if err := t.write(ctx, v, m); err != nil {
		return false, cmp.Or(t.DeleteRecords(ctx, t.p, t.epoch, m.Start), err) // retention holds in a full store too
	}
	if err := t.checkOwner(ctx); err != nil {
		return false, err
	}
	if err := t.publish(ctx); err != nil {
		return false, err
	}
	if v.at.Live() {
		t.discard(v.at.Stamp, dropped)
	}
	return true, failed
}

// base returns the manifest that the next one continues, and the offset below which that needs no records.
func (t *epochWorker) base(ctx context.Context, v view) (m *tier.Manifest, start int64, err error) {
	// Only the pointer's start deletes uploaded records. The log can start after them because it has lost a segment.
	if start = v.at.Start; !v.at.HasRecords() {
		start = max(start, v.LogStart)
	}
	if v.at.Live() && start < v.at.End {
		m, err = t.folder.Manifest(ctx, t.o.Bucket, v.at.Stamp)
		return m, start, t.lost(v.at, err)
	}
	if v.at.Bytes > 0 || v.at.Off {
		t.sweepSoon()
	}
	return &tier.Manifest{}, start, nil
}

// write makes a manifest the draft.
func (t *epochWorker) write(ctx context.Context, v view, m *tier.Manifest) error {
	if err := t.pack(ctx, m); err != nil {
		return err
	}
	m.Stamp, m.Parent, m.Topic, m.Complete = t.stamp(), v.at.Stamp, t.p.Topic(), t.completeAt(v, m.End)
	err := tier.WriteJSON(ctx, t.o.Bucket, t.folder.Key(m.Stamp, tier.KindManifest), m)
	if err == nil {
		t.draft = m
	}
	return err
}

// publish moves the pointer to the draft. The caller has checked the owner since this was written.
func (t *epochWorker) publish(ctx context.Context) error {
	m := t.draft
	err := t.swap(ctx, m.Parent, t.epoch, func(at tier.Pointer) tier.Pointer { return at.To(m) })
	if t.unsure = err != nil; err == nil {
		t.draft = nil
	}
	return err
}

// completeAt returns Summary.Complete for a manifest with this end.
func (t *epochWorker) completeAt(v view, end int64) int64 {
	complete := v.at.Complete
	if end >= t.goal.offset {
		complete, t.goal = max(complete, t.goal.at.UnixMilli()), goal{v.LastStable, v.now}
	}
	if end >= v.LastStable && v.HighWatermark >= t.inherited { // a new leader first has to learn what is committed
		return v.now.UnixMilli()
	}
	return complete
}

// expire removes the entries below the start or beyond total retention. It opens a page that has become the oldest entry.
func (t *epochWorker) expire(ctx context.Context, v view, m *tier.Manifest, start int64) (dropped []tier.Entry, err error) {
	size := v.at.Bytes + bytesOf(v.pending)
	for len(m.Entries) > 0 {
		e := m.Entries[0]
		if e.End <= start || v.expires(e.Span, size) {
			if dropped, size = append(dropped, m.RaiseStart(e.End)...), size-e.Bytes; e.IsPage() {
				t.sweepSoon()
			}
			continue
		}
		if !e.IsPage() {
			break
		}
		entries, err := t.folder.Page(ctx, t.o.Bucket, e)
		if errors.Is(err, bucket.ErrNotFound) || errors.Is(err, bucket.ErrDamaged) {
			break // it expires as a whole, and the sweep names it
		} else if err != nil {
			return nil, err
		}
		dropped, m.Entries = append(dropped, e), append(entries, m.Entries[1:]...)
	}
	return append(dropped, m.RaiseStart(start)...), nil
}

// pack moves the newest entries into a page when there are enough. The oldest entry stays, because retention needs it.
func (t *epochWorker) pack(ctx context.Context, m *tier.Manifest) error {
	first := len(m.Entries)
	for first > 0 && !m.Entries[first-1].IsPage() {
		first--
	}
	if first == 0 {
		first = t.o.PageEntries // or retention would open the page again at once
	}
	if len(m.Entries)-first < t.o.PageEntries {
		return nil
	}
	page := tier.Page(t.stamp(), m.Entries[first:])
	err := tier.WriteJSON(ctx, t.o.Bucket, t.folder.Key(page.Stamp, tier.KindPage), m.Entries[first:])
	m.Entries = append(slices.Clip(m.Entries[:first]), page)
	return err
}
