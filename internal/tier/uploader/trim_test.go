package uploader

import (
	"testing"
	"time"
)

// A lookup by time asks the bucket only up to this time.
func TestPointerKnowsTimeOfRecordsThatLeftTheDisk(t *testing.T) {
	l := filled(t)
	l.policy.Within, l.policy.Local.Bytes = time.Minute, batchBytes
	left := l.now.UnixMilli()
	l.write(2)
	l.want(0, 30, 33)
	l.write(1)
	l.want(0, 33, 34)
	if at := l.p.Tier(); at.TimeBelow(33) != left || at.TimeBelow(34) <= left {
		t.Errorf("the last record that has left is from %d, and the pointer is %+v", left, at)
	}
}
