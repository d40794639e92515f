package keeper

import (
	"testing"

	"blumfeld/internal/bucket"
	"blumfeld/internal/bucket/buckettest"
)

func TestExpiredActiveSegmentIsUploadedOnceInAnInterval(t *testing.T) {
	l := filled(t)
	l.policy.Local.Bytes = 0
	for range 2 {
		if more, err := l.Copy(t.Context(), l.p); more || err != nil {
			t.Errorf("more: %v, error: %v", more, err)
		}
		l.wantOffsets(0, 30, 31)
		l.write(1)
	}
	l.want(0, 33, 33)
}

func TestRefusedDeletionDoesNotSlowBacklog(t *testing.T) {
	l := filled(t)
	l.bucket.Before(buckettest.Fail(errDown, buckettest.Delete))
	l.write(60)
	var err error
	for more := true; more; {
		more, err = l.Copy(t.Context(), l.p)
	}
	if l.wantOffsets(0, 30, 90); err == nil {
		t.Error("the refusal is not reported")
	}
}

func TestSwitchedOffTopicNeedsNoBucket(t *testing.T) {
	l := filled(t)
	l.policy.Enabled, l.policy.DeleteOnDisable = false, true
	l.must(l.settle())
	l.o.Bucket = bucket.Absent{Err: errDown}
	l.restartWith(l.p.Tier())
	l.must(l.settle())
}
