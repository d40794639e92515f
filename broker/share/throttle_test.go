package share

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

// A member releases all that it gets. In `want`, 50x4 is a delivery of 50 records with the count 4, and *3 means three such in a row.
func TestThrottledDelivery(t *testing.T) {
	for _, tc := range []struct {
		name  string
		limit int16
		size  int
		log   []logBatch
		want  string
	}{
		{"one batch", 5, 500, []logBatch{{0, 99, false}}, "100x1 100x2 100x3 50x4 1x5*50 50x4 1x5*50"},
		{"small batches", 5, 500, []logBatch{{0, 0, false}, {1, 69, false}, {70, 99, false}}, "100x1 100x2 100x3 50x4 1x5*50 50x4 1x5*50"},
		{"an odd number", 5, 500, []logBatch{{0, 6, false}}, "7x1 7x2 7x3 3x4 1x5*3 3x4 1x5*3 1x4 1x5"},
		{"two lots", 5, 4, []logBatch{{0, 4, false}, {5, 12, false}}, "13x1 13x2 13x3 2x4 1x5*2 2x4 1x5*2 1x4 1x5 4x4 1x5*4 4x4 1x5*4"},
		{"two halvings", 7, 500, []logBatch{{0, 15, false}}, "16x1 16x2 16x3 16x4 8x5 4x6 1x7*4 4x6 1x7*4 8x5 4x6 1x7*4 4x6 1x7*4"},
		{"a limit of two", 2, 500, []logBatch{{0, 511, false}}, "512x1 512x2"},
	} {
		w, c := new(Window), &Config{MaxDeliveries: tc.limit, MaxRecords: 2000, Lock: time.Minute}
		var got []string
		for previous, times := "", 0; ; {
			a := &Acquisition{Member: "m", Config: c, MaxRecords: 500, BatchSize: tc.size}
			if read(w, a, tc.log); len(a.Acquired) == 0 {
				break
			}
			delivery := fmt.Sprintf("%dx%d", a.Acquired[len(a.Acquired)-1].Last-a.Acquired[0].First+1, a.Acquired[0].Count)
			if times++; delivery != previous {
				previous, times, got = delivery, 1, append(got, delivery)
			} else {
				got[len(got)-1] = fmt.Sprint(delivery, "*", times)
			}
			w.Leave("m", c)
		}
		if text := strings.Join(got, " "); text != tc.want || len(w.lots) > 0 {
			t.Errorf("%s: the deliveries are\n%s, want\n%s; %d lots remain", tc.name, text, tc.want, len(w.lots))
		}
	}
}
