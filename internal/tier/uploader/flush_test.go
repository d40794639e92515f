package uploader

import (
	"context"
	"testing"

	"blumfeld/internal/bucket/buckettest"
	"blumfeld/internal/tier"
)

// Recovery uses the newest manifest, and a write that failed may still have been applied. So the final upload cannot
// rely on a complete manifest once it has tried to write a shorter one.
func TestFlushSupersedesShorterManifestOfFailedWrite(t *testing.T) {
	l := filled(t)
	l.policy.Within = 0
	l.write(5)

	// The first attempt writes a complete manifest, but fails before it moves the pointer.
	l.bucket.After(func(_ context.Context, c buckettest.Call) error {
		if l.isPut(c, tier.KindManifest) {
			l.bucket.Before(buckettest.Fail(errDown))
		}
		return nil
	})
	l.wantFailedCopy()
	l.bucket.Before(nil)
	l.wantNewestManifestEnd(36)

	// The second uploads one of the two segments. Its manifest is stored, but the response is lost.
	segments := 0
	l.bucket.After(func(_ context.Context, c buckettest.Call) error {
		if l.isPut(c, tier.KindManifest) {
			return errDown
		}
		if !l.isPut(c, tier.KindRecords) {
			return nil
		}
		segments++
		if segments > 1 {
			return errDown
		}
		return nil
	})
	l.wantFailedCopy()
	l.bucket.After(nil)
	l.wantNewestManifestEnd(33)

	l.must(l.FlushOne(t.Context(), l.p))
	l.wantNewestManifestEnd(36)
}

func (l *leader) wantNewestManifestEnd(want int64) {
	l.t.Helper()
	stamps, err := l.folder.Manifests(l.t.Context(), l.bucket)
	l.must(err)
	m, err := l.folder.Manifest(l.t.Context(), l.bucket, stamps[len(stamps)-1])
	l.must(err)
	if m.End != want {
		l.t.Fatalf("the newest manifest ends at offset %d, want %d", m.End, want)
	}
}
