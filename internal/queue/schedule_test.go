package queue

import (
	"testing"
	"time"
)

func TestOldestBlockerIsAlwaysListed(t *testing.T) {
	var s Schedule
	add := func(key uint64) { s.Add(Record{Offset: int64(s.Len()), Key: key, Keyed: true}, Available, time.Time{}) }
	add(0)
	add(0)
	start := time.Unix(1000, 0)
	s.TakeFirst(start)
	for key := range uint64(2 * MaxBlockers) {
		for range 3 + key {
			add(1 + key)
		}
	}
	blockers := s.Status(start.Add(time.Second)).Blockers
	want := Blocker{Offset: 0, State: InFlight, Blocked: 1, AgeMs: 1000}
	if len(blockers) != MaxBlockers || blockers[0].Blocked != 2*MaxBlockers+1 || blockers[MaxBlockers-1] != want {
		t.Errorf("the blockers are %+v, want the largest first and %+v last", blockers, want)
	}
}

func TestReadyRecordWaitsAgainIfTheClockStepsBack(t *testing.T) {
	var s Schedule
	s.Add(Record{Due: 5000}, Available, time.Time{})
	for _, step := range []struct {
		now   int64
		ready bool
	}{{4999, false}, {5000, true}, {4999, false}, {6000, true}} {
		s.Advance(time.UnixMilli(step.now))
		if _, ready := s.First(); ready != step.ready {
			t.Errorf("at %d ms: ready is %v", step.now, ready)
		}
	}
}

func TestCompetingWindowsConverge(t *testing.T) {
	const budget = 3000
	windows := []int{budget / 2, 0}
	for range 10 * budget {
		for i := range windows {
			windows[i] = max(windows[i]-1, 0) // a record finishes
			for range 2 {
				if windows[i] < Window(10_000, int64(budget-windows[0]-windows[1])*RecordBytes) {
					windows[i]++
				}
			}
		}
	}
	for _, w := range windows {
		if w < budget/3-2 || w > budget/3+2 {
			t.Errorf("the windows are %v, want %d each", windows, budget/3)
		}
	}
}
