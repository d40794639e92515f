package keeper

import (
	"context"
	"time"

	"blumfeld/internal/bucket"
	"blumfeld/internal/tier"
)

// maxSweepPause ends the growth of the pauses. A former leader's write can arrive at any time, but it seldom arrives late.
const maxSweepPause = 24 * time.Hour

func (t *term) sweepSoon() {
	if at := t.o.Now().Add(t.o.Interval); at.Before(t.sweepAt) {
		t.sweepAt = at
	}
	t.sweepPause = t.o.Interval
}

// sweep lists the partition's folder when this is due, and deletes what interrupted steps have left.
func (t *term) sweep(ctx context.Context, v view) error {
	if v.now.Before(t.sweepAt) || v.at.Stamp == (tier.Stamp{}) {
		return nil
	}
	if _, none := t.o.Bucket.(bucket.Absent); none && v.at.Off { // the user has switched the topic off, and then the broker's tier
		return nil
	}
	named := make(map[string]bool)
	if v.at.Live() {
		m, err := t.folder.Manifest(ctx, t.o.Bucket, v.at.Stamp)
		if err != nil && !v.at.HasRecords() {
			return t.renew(ctx, v, v.at.Stamp)
		} else if err != nil {
			return t.lost(v.at, err)
		}
		named[t.folder.Key(m.Stamp, tier.KindManifest)] = true
		if err := t.folder.Walk(ctx, t.o.Bucket, m, func(e tier.Entry) {
			for _, key := range e.Keys(t.folder) {
				named[key] = true
			}
		}); err != nil {
			return err
		}
	}
	var manifests, others []string
	highest, unknown := v.at.Stamp, ""
	if err := t.o.Bucket.List(ctx, string(t.folder), func(o bucket.Object) error {
		switch s, kind, ok := t.folder.Parse(o.Key); {
		case named[o.Key]:
		case !ok || v.at.Off && s.Compare(v.at.Stamp) > 0 && kind != tier.KindManifest:
			unknown = max(unknown, o.Key)
		case s.Compare(v.at.Stamp) > 0:
			highest = higher(highest, s)
		case kind == tier.KindManifest:
			manifests = append(manifests, o.Key)
		default:
			others = append(others, o.Key)
		}
		return nil
	}); err != nil {
		return err
	}
	if highest != v.at.Stamp {
		if v.at.Live() {
			return t.renew(ctx, v, highest)
		}
		if m, err := t.folder.Manifest(ctx, t.o.Bucket, highest); err != nil {
			return err
		} else if len(m.Entries) == 0 && highest.Generation <= t.owner().Generation { // the tier was on for a moment
			return t.switchOff(ctx, v, highest)
		}
		// The metadata has gone back, and this manifest can need older objects too.
		manifests, others, unknown = nil, nil, t.folder.Key(highest, tier.KindManifest)
	}
	if len(manifests)+len(others) > 0 {
		if err := t.checkOwner(ctx); err != nil {
			return err
		}
		if err := t.delete(ctx, manifests, others); err != nil {
			return err
		}
	}
	t.sweepPause = min(4*t.sweepPause, maxSweepPause)
	t.sweepAt = v.now.Add(t.sweepPause)
	t.mu.Lock()
	defer t.mu.Unlock()
	t.unknown = unknown
	return nil
}

func higher(a, b tier.Stamp) tier.Stamp {
	if a.Compare(b) > 0 {
		return a
	}
	return b
}

// renew moves the pointer above a stamp, so that the next sweep may delete its object.
func (t *term) renew(ctx context.Context, v view, above tier.Stamp) error {
	if err := t.adopt(ctx, v); err != nil {
		return err
	}
	if err := t.exceed(ctx, v, above, nil); err != nil {
		return err
	}
	_, err := t.commit(ctx, v, 0, true)
	return err
}

// delete removes the manifests first, so that none is left without its objects.
func (t *term) delete(ctx context.Context, manifests, others []string) error {
	if err := t.o.Bucket.Delete(ctx, manifests...); err != nil {
		return err
	}
	return t.o.Bucket.Delete(ctx, others...)
}
