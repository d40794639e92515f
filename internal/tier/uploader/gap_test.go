package uploader

import (
	"strings"
	"testing"

	"blumfeld/internal/bucket/buckettest"
)

func TestLostSegmentLeavesUploadedRecords(t *testing.T) {
	l := filled(t)
	l.write(2)
	l.must(l.p.Log().TruncateFullyAndStartAt(33))
	clear(l.written[30:])
	l.restartWith(l.p.Tier())
	l.want(0, 33, 30)
	l.write(1)
	l.want(0, 33, 34)
}

func TestRestoreWithWrongBucketGivesNothingUp(t *testing.T) {
	l := newLeader(t)
	l.want(0, 0, 0)
	empty := l.p.Tier()
	l.write(31)
	l.want(0, 30, 30)
	l.o.Bucket = new(buckettest.Mem)
	l.restartWith(empty)
	if err := l.settle(); err == nil || !strings.Contains(err.Error(), "before offset 30") {
		t.Errorf("the error is %v", err)
	}
	l.o.Bucket = l.bucket
	l.restartWith(l.p.Tier())
	l.want(0, 30, 31)
}
