package uploader

import (
	"context"
	"errors"
	"math"

	"github.com/twmb/franz-go/pkg/kerr"

	"blumfeld/broker/replica"
	"blumfeld/internal/tier"
)

// Trim does all work for a partition that needs no bucket, so that a store which hangs does not stop retention.
func (u *Uploader) Trim(ctx context.Context, p *replica.Partition) error {
	w := u.worker(p)
	if w == nil {
		return nil
	}
	if err := p.YieldToTier(); err != nil {
		return err
	}
	if err := w.trim(ctx); !w.overtaken(err) {
		return err
	}
	return nil
}

// overtaken reports whether an error comes from an election or a deletion during the step.
func (w *epochWorker) overtaken(err error) bool {
	return err != nil && (errors.Is(err, errOvertaken) || errors.Is(err, kerr.FencedLeaderEpoch) || errors.Is(err, kerr.OffsetOutOfRange) ||
		w.p.CheckLeader(w.epoch) != nil)
}

func (w *epochWorker) trim(ctx context.Context) error {
	adopted := w.adopted.Load() // before the pointer is read
	v, err := w.look()
	if err != nil {
		return err
	}
	w.note(v)
	switch {
	case !v.policy.Enabled && !v.at.Live():
		return nil
	case !v.policy.Enabled && v.policy.DeleteOnDisable:
		return w.switchOff(ctx, v, v.at.Stamp)
	}
	if !adopted && v.LogStart > v.at.Next() { // the bucket can have records in between, whose times are unknown
		v.policy.Total.Ms = -1
	}
	start := max(v.at.Start, v.expired())
	if err := w.DeleteRecords(ctx, w.p, w.epoch, start); err != nil {
		return err
	}
	if uploaded := min(v.at.End, v.LastStable); adopted && v.at.Live() && v.policy.uploads() && w.shared() {
		if start = max(start, v.policy.Local.end(v.local, uploaded, v.now)); v.full {
			start = max(start, uploaded)
		}
	}
	if start = min(start, v.HighWatermark); start <= v.LogStart {
		return nil
	}
	if _, err := w.p.DeleteRecordsBefore(start); err != nil {
		return err
	}
	if _, err := w.p.Log().Retain(v.now.UnixMilli()); err != nil || start <= w.p.Tier().Start {
		return err
	}
	return w.noteCold(ctx, v, start)
}

// proved reports whether each broker that can lead the partition has proved that it reads the cluster's store.
func (w *epochWorker) proved() bool {
	image := w.o.Controller.Image()
	topic, ok := image.TopicByID(w.p.TopicID())
	return ok && int(w.p.ID()) < len(topic.Partitions) && len(image.TierUnproved(topic.Partitions[w.p.ID()].Replicas)) == 0
}

// shared reports whether these brokers would find the partition's uploads.
func (w *epochWorker) shared() bool {
	if !w.proved() {
		w.lapses.Add(1)
	}
	return w.lapses.Load() == w.confirmed.Load()
}

// confirm looks for the pointer's manifest after a time without all proofs: the brokers may have agreed on a store that lacks it.
func (w *epochWorker) confirm(ctx context.Context, at tier.Pointer) error {
	lapses := w.lapses.Load()
	if lapses == w.confirmed.Load() || !w.proved() {
		return nil
	}
	if at.HasRecords() {
		if _, err := w.folder.Manifest(ctx, w.o.Bucket, at.Stamp); err != nil {
			return w.lost(at, err)
		}
	}
	w.confirmed.Store(lapses)
	return nil
}

// noteCold records the times of the records that have left the disk.
func (w *epochWorker) noteCold(ctx context.Context, v view, start int64) error {
	cold := tier.Cold{End: start, Time: v.at.TimeBelow(v.LogStart)}
	for _, s := range v.local {
		if s.Base < start {
			cold.Time = max(cold.Time, s.Time)
		}
	}
	if len(v.local) == 0 || v.local[0].Base > v.LogStart { // another step has deleted segments during the look
		return nil
	}
	return w.move(ctx, w.p, w.epoch, w.epoch, func(at tier.Pointer) (tier.Pointer, error) {
		if at.Live() && cold.End > at.Cold.End {
			at.Cold = cold
		}
		return at, nil
	})
}

// expired returns the start after total retention, as far as the pointer shows it. Copy looks at each object.
func (v view) expired() int64 {
	spans := v.pending
	if v.at.HasRecords() {
		spans = append([]tier.Span{v.at.Span}, spans...)
	}
	return min(v.policy.Total.end(spans, min(v.LogEnd, v.removable), v.now), v.HighWatermark)
}

// expires reports whether total retention takes the oldest span of a partition of this size.
func (v view) expires(oldest tier.Span, size int64) bool {
	return oldest.End <= v.removable && v.policy.Total.expiry(size, v.now).takes(oldest)
}

// switchOff records that all objects are garbage: those up to a stamp, and all of this leader epoch, because an upload can be under way.
func (w *epochWorker) switchOff(ctx context.Context, v view, upTo tier.Stamp) error {
	stamp := higher(w.stamp(), upTo)
	stamp.BrokerEpoch, stamp.Sequence = math.MaxInt64, 0
	return w.swap(ctx, v.at.Stamp, w.epoch, func(at tier.Pointer) tier.Pointer {
		return tier.Pointer{Stamp: stamp, Off: true, Start: max(at.Start, v.LogStart)}
	})
}
