package uploader

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"blumfeld/internal/bucket/buckettest"
	"blumfeld/internal/lib/clocktest"
	"blumfeld/internal/tier"
)

var errDown = errors.New("the store is down")

// filled returns a leader with ten uploaded segments, and one record in the active one.
func filled(t *testing.T) *leader {
	l := newLeader(t)
	l.want(0, 0, 0)
	l.write(31)
	l.want(0, 30, 30)
	return l
}

func TestQuietPartitionIsUploadedWithoutRoll(t *testing.T) {
	l := filled(t)
	l.policy.Within = time.Minute
	l.want(0, 30, 31)
	l.write(3)
	l.want(0, 33, 34)
}

func TestRetentionOverBothTiers(t *testing.T) {
	l := filled(t)
	for _, keep := range []int64{28, 19, 4} { // the first entry, inside a page, past a page
		l.policy.Total.Bytes = keep * batchBytes
		l.want(31-keep, 30, 30)
	}
	l.policy.Total.Ms = 1
	l.want(31, 31, 31)
	if size := l.p.Log().Size(); size != 0 {
		t.Errorf("%d expired bytes are on the disk", size)
	}
}

func TestOnlyTotalRetentionDeletesWhileStoreIsDown(t *testing.T) {
	l := filled(t)
	l.bucket.Before(buckettest.Fail(errDown))
	l.write(9)
	if err := l.settle(); !errors.Is(err, errDown) {
		t.Fatal(err)
	}
	l.wantOffsets(0, 30, 30)
	l.policy.Total.Bytes = 4 * batchBytes
	_ = l.settle()
	l.wantOffsets(36, 36, 30)
	l.bucket.Before(nil)
	l.want(36, 39, 39)
}

// Each call fails once. A write then lands at once, later or never.
func TestEveryFailedCall(t *testing.T) {
	for _, lands := range []string{"now", "later", "never"} {
		for n, reached := 0, true; reached && !t.Failed(); n++ {
			reached = false
			t.Run(fmt.Sprint(lands, n), func(t *testing.T) {
				l, calls, late := newLeader(t), 0, func() {}
				l.bucket.Before(func(_ context.Context, c buckettest.Call) error {
					if calls++; calls != n+1 {
						return nil
					}
					if reached = true; c.Land != nil && lands == "now" {
						c.Land()
					} else if c.Land != nil && lands == "later" {
						late = c.Land
					}
					return errDown
				})
				l.write(19)
				_ = l.settle()
				l.must(l.DeleteRecords(t.Context(), l.p, l.p.State().LeaderEpoch, 10))
				_ = l.settle()
				late()
				l.bucket.Before(nil)
				l.now = l.now.Add(maxSweepPause)
				l.want(10, 18, 19)
			})
		}
	}
}

func TestOldPointerAdoptsTheBucket(t *testing.T) {
	l := filled(t)
	old := l.p.Tier()
	l.write(9)
	l.want(0, 39, 39)
	for _, at := range []tier.Pointer{old, {}} {
		epoch := l.p.Tier().Stamp.LeaderEpoch
		l.restartWith(at)
		if l.want(0, 39, 40); l.p.Tier().Stamp.LeaderEpoch <= epoch {
			t.Errorf("the leader has not exceeded epoch %d", epoch)
		}
	}
}

func TestUnprovedStoreIsNotAdopted(t *testing.T) {
	l := filled(t)
	old := l.p.Tier()
	l.write(9)
	l.want(0, 39, 39)
	l.o.Proved = func(context.Context) error { return errDown }
	l.restartWith(old)
	if err := l.settle(); !errors.Is(err, errDown) || l.p.Tier().Stamp != old.Stamp {
		t.Errorf("the error is %v, and the pointer %+v", err, l.p.Tier())
	}
}

// An old copy of the disk has taken writes in the same leader epoch, before it saw the bucket.
func TestBucketWinsOverFork(t *testing.T) {
	l := filled(t)
	old := l.p.Tier()
	l.policy.Local.Bytes = -1
	l.write(6)
	l.want(0, 30, 36)
	l.must(l.p.Log().TruncateTo(31))
	l.restartWith(old)
	l.write(8)
	l.want(0, 36, 36)
	if end := l.p.Offsets().LogEnd; end != 36 {
		t.Errorf("the log ends at %d", end)
	}
}

func TestFormerOwnerDeletesNothing(t *testing.T) {
	l := filled(t)
	l.bucket.Set(tier.OwnerKey(l.o.Controller.Image().ClusterID(), 1), []byte("{}"))
	before := l.bucket.Keys("")
	l.write(9)
	l.must(l.DeleteRecords(t.Context(), l.p, 0, 10))
	if err := l.settle(); !errors.Is(err, tier.ErrTakenOver) {
		t.Errorf("the error is %v", err)
	}
	l.wantOffsets(10, 30, 30)
	for _, key := range before {
		if !slices.Contains(l.bucket.Keys(""), key) {
			t.Errorf("%s is deleted", key)
		}
	}
}

func TestLostManifestIsNamedAndItsRemedyWorks(t *testing.T) {
	l := filled(t)
	key := l.folder.Key(l.p.Tier().Stamp, tier.KindManifest)
	l.bucket.Remove(key)
	l.write(3)
	if err := l.settle(); err == nil || !strings.Contains(err.Error(), key) {
		t.Fatalf("the error is %v", err)
	}
	l.must(l.DeleteRecords(t.Context(), l.p, 0, 30))
	l.want(30, 33, 34)
}

func TestSwitchOffAndOn(t *testing.T) {
	l := filled(t)
	l.policy.Enabled, l.policy.DeleteOnDisable = false, true
	l.must(l.settle())
	if l.wantOffsets(30, 30, 0); slices.ContainsFunc(l.bucket.Keys(""), func(key string) bool { return strings.HasSuffix(key, ".log") }) {
		t.Errorf("the bucket has %q", l.bucket.Keys(""))
	}
	l.policy.Enabled = true
	l.write(3)
	l.want(30, 33, 34)
}

// The user mounts the share over the leader's own folder, and has copied that too early.
func TestLateProofsDeleteNothingThatTheStoreLacks(t *testing.T) {
	l := newLeader(t)
	l.prove(tier.Asking)
	l.write(7)
	l.want(0, 0, 7)
	key := l.folder.Key(l.p.Tier().Stamp, tier.KindManifest)
	manifest, _ := l.bucket.Object(key)
	l.bucket.Remove(key)
	l.prove(tier.Shared)
	if l.settle() == nil {
		t.Error("the status has no error")
	}
	l.wantOffsets(0, 0, 7)
	l.bucket.Set(key, manifest)
	l.want(0, 6, 7)
}

// When a replica verifies the store again, reading the manifest is enough to continue uploads and local retention.
func TestRepeatedStoreVerificationNeedsNoListing(t *testing.T) {
	l := filled(t)
	l.bucket.Before(buckettest.Fail(errDown, buckettest.List))
	l.prove(tier.Asking)
	l.write(3)
	_ = l.settle() // garbage collection needs a listing
	l.wantOffsets(0, 30, 33)

	l.prove(tier.Shared)
	l.write(3)
	_ = l.settle()
	l.wantOffsets(0, 36, 36)
}

// The pointer has the time of the last upload, which is in the future after a jump back, or for a leader whose clock is behind.
func TestUploadsKeepTheirPaceWhenTheWallClockJumps(t *testing.T) {
	l := newLeader(t)
	l.policy.Within, l.policy.Local = 2*time.Minute, Limits{-1, -1}
	var jump time.Duration
	l.o.Now = func() time.Time { return clocktest.Jumped(l.now, jump) }
	for i, hours := range []time.Duration{0, -5, 5} {
		jump = hours * time.Hour
		l.must(l.settle())
		l.write(1)
		l.must(l.settle())
		l.wantOffsets(0, 0, int64(i))
		l.must(l.settle())
		l.wantOffsets(0, 0, int64(i+1))
	}
}
