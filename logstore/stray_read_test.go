package logstore

import (
	"errors"
	"math"
	"slices"
	"testing"

	"blumfeld/protocol/batch"
)

func (l *losingLog) readStray(maxBytes int) (offsets []int64, skipped int64) {
	s, _ := l.only()
	for page := (StrayPage{}); !page.Last; skipped += page.Skipped {
		var err error
		before := len(offsets)
		page, err = l.dir.ReadStray(s, page.Next, maxBytes, func(b batch.Batch) { offsets = append(offsets, b.BaseOffset()) })
		if n := len(offsets) - before; err != nil || n > max(1, maxBytes/3000) {
			l.t.Fatalf("a page of %d bytes has %d batches, error %v", maxBytes, n, err)
		}
	}
	return offsets, skipped
}

func TestReadStrayLosesOnlyTheDamagedBatch(t *testing.T) {
	for _, offset := range []int64{4, 5, 11} {
		for _, at := range []int64{0, 2, 8, 10, 11, 16, 17, 23, 26, 60, 500} {
			l := newLosing(t)
			l.flip(offset, at)
			l.must(l.KeepAsStray(2))
			want := slices.DeleteFunc([]int64{2, 3, 4, 5, 6, 7, 8, 9, 10, 11}, func(o int64) bool { return o == offset })
			for _, maxBytes := range []int{1000, 7000, 1 << 20} {
				if got, skipped := l.readStray(maxBytes); !slices.Equal(got, want) || skipped != int64(len(losingBatch(0, 2))) {
					t.Fatalf("byte %d of batch %d, pages of %d: got %v without %d bytes", at, offset, maxBytes, got, skipped)
				}
			}
		}
	}
}

func TestReadStrayTakesAnyPosition(t *testing.T) {
	l := newLosing(t)
	l.must(l.KeepAsStray(0))
	s, _ := l.only()
	for at, valid := range map[StrayPosition]bool{{-1, 0}: false, {3, 0}: false, {0, -1}: false, {0, 5}: true, {2, math.MaxInt64}: true} {
		if _, err := l.dir.ReadStray(s, at, 1<<20, func(batch.Batch) {}); (err == nil) != valid {
			t.Errorf("%v: error %v", at, err)
		}
	}
}

func TestStrayOffsets(t *testing.T) {
	for want, setAside := range map[[2]int64]func(*losingLog) error{
		{2, 12}: func(l *losingLog) error { return l.KeepAsStray(2) },
		{0, 12}: func(l *losingLog) error { return l.dir.CloseAsStray(l.Log) },
		{0, 9}:  func(l *losingLog) error { return errors.Join(l.TruncateTo(9), l.dir.CloseAsStray(l.Log)) },
		{0, -1}: func(l *losingLog) error { l.flip(11, 8); return l.dir.CloseAsStray(l.Log) },
	} {
		l := newLosing(t)
		l.must(setAside(l))
		s, _ := l.only()
		if start, end := l.dir.StrayOffsets(s); [2]int64{start, end} != want {
			t.Errorf("got %d and %d, want %v", start, end, want)
		}
	}
}
