package queuecheck

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

func TestWrongDeliveries(t *testing.T) {
	written := time.UnixMilli(1e12)
	for _, tc := range []struct {
		key, values string
		after       time.Duration
		want        string // in the error of the last delivery
	}{
		{"0", "1 1 2", delay, ""},
		{"0", "1", delay - time.Millisecond, "early"},
		{"0", "2", delay, "after record 0"},
		{"0", "1 3", delay, "after record 1"},
		{"0", "1 2 1", delay, "after record 2"},
		{"6", "1 1 2", delay, ""},
		{"6", "1 2", delay, "accepted: false"},
	} {
		var l Ledger
		var err error
		for value := range strings.FieldsSeq(tc.values) {
			r := &kgo.Record{Key: []byte(tc.key), Value: []byte(value), Timestamp: written}
			_, err = l.deliver(r, written.Add(tc.after))
		}
		if (err == nil) != (tc.want == "") || (err != nil && !strings.Contains(err.Error(), tc.want)) {
			t.Errorf("%+v: %v", tc, err)
		}
	}
}
