package histogram

import (
	"math"
	"testing"
	"time"
)

func TestBuckets(t *testing.T) {
	var h Durations
	for _, d := range []time.Duration{-time.Second, time.Millisecond, time.Millisecond + 1, time.Minute - 2*time.Millisecond - 1} {
		h.Add(d)
	}
	s := h.Snapshot()
	if s.Count != 4 || s.Seconds != 60 {
		t.Errorf("%d durations with the sum %v, want 4 and 60", s.Count, s.Seconds)
	}
	for bound, want := range map[float64]uint64{0.0001: 1, 0.0005: 1, 0.001: 2, 0.0025: 3, 30: 3} {
		if got := s.AtMost[bound]; got != want {
			t.Errorf("%d durations are at most %v s, want %d", got, bound, want)
		}
	}
}

func TestSumDoesNotOverflow(t *testing.T) {
	var h Durations
	for range 5 {
		h.Add(math.MaxInt64)
	}
	if got, want := h.Snapshot().Seconds, 5*time.Duration(math.MaxInt64).Seconds(); math.Abs(got-want) > 1 {
		t.Errorf("the sum is %v, want %v", got, want)
	}
}
