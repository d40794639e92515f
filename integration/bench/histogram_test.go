package main

import (
	"math"
	"slices"
	"testing"
	"time"
)

func TestHistogram(t *testing.T) {
	var even, odd histogram
	for i := 1; i <= 10_000; i += 2 {
		odd.record(time.Duration(i) * time.Millisecond)
		even.record(time.Duration(i+1) * time.Millisecond)
	}
	odd.merge(even)
	for permille, want := range map[int]float64{1: 10, 500: 5000, 990: 9900, 999: 9990} {
		if got := odd.quantile(permille); math.Abs(got/want-1) > 0.01 {
			t.Errorf("quantile(%d) = %v, want %v within 1%%", permille, got, want)
		}
	}
	if again, err := parseHistogram(odd.String()); err != nil || !slices.Equal(again, odd) {
		t.Errorf("parseHistogram(%q) = %v, %v", odd, again, err)
	}
	for _, text := range []string{"x", "1:-1", "-1:1", "999999999:1"} {
		if _, err := parseHistogram(text); err == nil {
			t.Errorf("parseHistogram accepted %q", text)
		}
	}
}
