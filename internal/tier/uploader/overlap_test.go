package uploader

import (
	"context"
	"slices"
	"testing"
	"time"

	"blumfeld/controller/metadata"
	"blumfeld/controller/store"
	"blumfeld/internal/bucket/buckettest"
	"blumfeld/internal/tier"
)

// duringUpload runs `do` before the next write to the bucket.
func (l *leader) duringUpload(do func()) {
	l.bucket.Before(func(_ context.Context, c buckettest.Call) error {
		if c.Op == buckettest.Put {
			l.bucket.Before(nil)
			do()
		}
		return nil
	})
	_, err := l.Copy(l.t.Context(), l.p)
	l.must(err)
}

func TestUploadThatOverlapsSwitchOffIsNeverAdopted(t *testing.T) {
	l := filled(t)
	l.write(3)
	l.duringUpload(func() {
		l.policy.Enabled, l.policy.DeleteOnDisable = false, true
		l.must(l.Trim(t.Context(), l.p))
	})
	l.bucket.Remove(l.bucket.Keys(string(l.folder) + "0-")...) // by a sweep that has not seen the manifest yet
	l.policy.Enabled = true
	l.restartWith(l.p.Tier())
	l.want(30, 33, 34)
}

func TestOldSwitchOffKeepsWhatNewerManifestNeeds(t *testing.T) {
	l := filled(t)
	off := tier.Pointer{Stamp: l.p.Tier().Stamp, Off: true}
	l.write(3)
	l.want(0, 33, 33)
	before := l.bucket.Keys("")
	l.policy.Enabled = false
	l.restartWith(off)
	if l.must(l.settle()); !slices.Equal(l.bucket.Keys(""), before) || l.Status()[0].Unknown == "" {
		t.Errorf("the bucket has %q, and the status is %+v", l.bucket.Keys(""), l.Status())
	}
}

// The backup is one commit old, and its manifest was not deleted yet.
func TestRestoreAdoptsDirectSuccessor(t *testing.T) {
	l := filled(t)
	old := l.p.Tier()
	l.policy.Local.Bytes = -1
	l.bucket.Before(buckettest.Fail(errDown, buckettest.Delete))
	l.write(3)
	_ = l.settle()
	l.bucket.Before(nil)
	l.must(l.p.Log().TruncateTo(31))
	l.restartWith(old)
	l.must(l.move(t.Context(), l.p, 0, metadata.EpochGap, func(at tier.Pointer) (tier.Pointer, error) { return at, nil }))
	l.want(0, 33, 33)
}

func TestDeletionCannotMissFirstObject(t *testing.T) {
	l := newLeader(t)
	seen, _ := l.o.Controller.Image().Topic("t")
	l.duringUpload(func() {
		_, same, err := l.store.Txn(t.Context(), []store.Cond{store.IfRevision(metadata.TopicKey("t"), seen.ModRevision)}, nil)
		if l.must(err); same || !l.o.Controller.Image().Tiered(seen) {
			t.Error("a deletion would not be recorded")
		}
	})
}

func TestLateMoveCannotOvertakeNextManifest(t *testing.T) {
	l := filled(t)
	l.write(3)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	l.bucket.After(func(_ context.Context, c buckettest.Call) error {
		if c.Key == tier.OwnerKey(l.o.Controller.Image().ClusterID(), 1) { // the last call before the move
			cancel()
		}
		return nil
	})
	late, _ := l.o.Controller.Image().SetTier(l.p.TopicID(), 0, tier.Pointer{})
	if _, err := l.Copy(ctx, l.p); err == nil {
		t.Fatal("the move has not failed")
	}
	l.duringUpload(func() {
		if _, ok, err := l.store.Txn(t.Context(), []store.Cond{late}, nil); ok || err != nil {
			t.Errorf("the move can still arrive: %v", err)
		}
	})
	l.want(0, 33, 33)
}

func TestForkIsNotUploadedBeforeItYields(t *testing.T) {
	l := filled(t)
	l.restartWith(tier.Pointer{})
	l.write(3)
	before := l.bucket.Keys("")
	for range 2 { // the first call adopts, and the set has not applied the new epoch
		_, err := l.Copy(t.Context(), l.p)
		l.must(err)
	}
	if !slices.Equal(l.bucket.Keys(""), before) {
		t.Errorf("the bucket has %q", l.bucket.Keys(""))
	}
}

func TestOldPointerExpiresNothingUnseen(t *testing.T) {
	l := newLeader(t)
	l.write(3)
	l.now = l.now.Add(-48 * time.Hour)
	l.write(1)
	l.now = l.now.Add(48 * time.Hour)
	l.policy.Total.Ms = time.Hour.Milliseconds()
	l.want(0, 3, 4)
	l.restartWith(tier.Pointer{})
	l.want(0, 3, 4)
}
