package uploader

import (
	"testing"

	"blumfeld/broker/replica"
	"blumfeld/protocol/batch"
)

func TestUploadRestsUnlessBehind(t *testing.T) {
	for objects, want := range map[int]bool{hurryFrom - 1: true, hurryFrom: false} {
		l, rested := newLeader(t), false
		l.o.ObjectBytes, l.o.Rest = burstBytes, func() { rested = true }
		config := l.p.Log().Config()
		config.SegmentBytes = 1 << 30
		l.p.Log().SetConfig(config)
		for range objects {
			_, err := l.p.Append(batch.NewBuilder().Add(batch.Record{Value: make([]byte, burstBytes)}).Build(), 1, replica.Verification{})
			l.must(err)
		}
		if l.must(l.settle()); rested != want || l.p.Tier().End != int64(objects) {
			t.Errorf("%d objects: %d are uploaded, rested: %v", objects, l.p.Tier().End, rested)
		}
	}
}
