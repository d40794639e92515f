// Package writetimes owns a rough memory of when the records of a partition were written, which answers without reading the log. It must not
// know logs, clients or clocks.
package writetimes

import (
	"slices"
	"sync/atomic"
	"time"
)

const maxMarks = 12

// WriteTime says when a record was written.
type WriteTime struct{ UnixMilli, Offset int64 }

// Trail is safe for concurrent use, and its zero value is empty. Of two appends at the same time, it can miss one.
type Trail struct {
	end   atomic.Int64
	marks atomic.Pointer[[]WriteTime] // never changed in place
}

// Add notes an append. It sets a mark if the last one is older than `every`.
func (t *Trail) Add(now time.Time, every time.Duration, base, end int64) {
	t.end.Store(end)
	if marks, _ := t.Marks(); marks == nil || now.UnixMilli()-marks[len(marks)-1].UnixMilli >= every.Milliseconds() {
		t.marks.Store(new(thinned(slices.Concat(marks, []WriteTime{{now.UnixMilli(), base}}))))
	}
}

// thinned drops the mark that leaves the smallest gap for its age.
func thinned(marks []WriteTime) []WriteTime {
	if len(marks) <= maxMarks {
		return marks
	}
	gap := func(i int) float64 {
		return float64(marks[i+1].UnixMilli-marks[i-1].UnixMilli) / float64(marks[maxMarks].UnixMilli-marks[i-1].UnixMilli)
	}
	drop := 1
	for i := 2; i < maxMarks; i++ {
		if gap(i) < gap(drop) {
			drop = i
		}
	}
	return slices.Delete(marks, drop, drop+1)
}

// Marks returns the marks, the oldest first, and the offset after the last record.
func (t *Trail) Marks() (marks []WriteTime, end int64) {
	if p := t.marks.Load(); p != nil {
		marks = *p
	}
	return marks, t.end.Load()
}
