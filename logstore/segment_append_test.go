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

// A roll blocks appends, so it must not have to free blocks.
func TestFullSegmentHasNoPreallocatedBlocksLeft(t *testing.T) {
	cfg := Config{SegmentBytes: 128 << 20, MaxMessageBytes: 1<<20 + 12}
	for _, n := range []int64{1000, 100_000, 999_999, int64(cfg.MaxMessageBytes)} {
		var size, allocated, preallocations int64
		for ; size+n <= int64(cfg.SegmentBytes); size += n {
			if want := preallocation(size, n, allocated, &cfg); want > allocated {
				allocated = want
				preallocations++
			}
			allocated = max(allocated, size+n)
		}
		if allocated > size || preallocations == 0 || preallocations > 20 {
			t.Errorf("batches of %d bytes: %d preallocations, and %d bytes left", n, preallocations, allocated-size)
		}
	}
}
