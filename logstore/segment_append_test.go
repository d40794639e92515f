package logstore

import "testing"

func TestPreallocationFitsAClaim(t *testing.T) {
	for _, c := range []struct {
		name      string
		cfg       Config
		pos, want int64
	}{
		{"a small file", Config{SegmentBytes: 1 << 30}, 0, 0},
		{"a file grows by its size", Config{SegmentBytes: 1 << 30}, 1<<20 - 100, 2 << 20},
		{"preallocate, a small segment", Config{SegmentBytes: maxPreallocation, Preallocate: true}, 0, maxPreallocation},
		{"preallocate, a large segment", Config{SegmentBytes: 1 << 30, Preallocate: true}, 1<<20 - 100, 2 << 20},
	} {
		if got := preallocation(c.pos, 100, c.pos, &c.cfg); got != c.want {
			t.Errorf("%s: blocks up to %d, want %d", c.name, got, c.want)
		}
	}
}
