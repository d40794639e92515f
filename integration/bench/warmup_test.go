package main

import (
	"testing"
	"time"
)

func TestWarm(t *testing.T) {
	const s = time.Second
	for name, c := range map[string]struct {
		seen []compiled
		want bool
	}{
		"not yet run":           {[]compiled{{0, 9 * s}}, false},
		"quiet, but too short":  {[]compiled{{0, 9 * s}, {3 * s, 9 * s}}, false},
		"quiet from the start":  {[]compiled{{0, 9 * s}, {2 * s, 9 * s}, {4 * s, 9 * s}}, true},
		"one quiet run":         {[]compiled{{0, 0}, {2 * s, s}, {4 * s, s}}, false},
		"quiet after much work": {[]compiled{{0, 0}, {60 * s, 50 * s}, {62 * s, 50 * s}, {65 * s, 50*s + s/10}}, true},
		"one long run":          {[]compiled{{0, 0}, {20 * s, s}}, true},
	} {
		if got := warm(c.seen); got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}
