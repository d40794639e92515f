package writetimes

import (
	"slices"
	"testing"
	"time"
)

func TestMarksOfAllAges(t *testing.T) {
	const day = 86400
	var trail Trail
	for second := range int64(day) {
		trail.Add(time.Unix(second, 0), 5*time.Second, second, second+1)
	}
	marks, end := trail.Marks()
	if len(marks) > maxMarks || end != day {
		t.Fatalf("%d marks up to %d", len(marks), end)
	}
	for _, age := range []int64{30, 300, 3600} {
		if !slices.ContainsFunc(marks, func(m WriteTime) bool { return day-m.Offset <= age && day-m.Offset >= age/6 }) {
			t.Errorf("no mark for the last %d s: %v", age, marks)
		}
	}
}
