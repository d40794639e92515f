package queue

import (
	"cmp"
	"container/heap"
	"slices"
	"time"
)

// Phase is the part of a record's delivery state that affects its scheduling.
type Phase int8

const (
	Available  Phase = iota // deliverable once it is due and the oldest of its key
	BackingOff              // like Available, but a retry backoff is running
	Taken                   // a member holds it, or its result or dead letter is being written
)

// Schedule orders the unfinished records of one partition. Only Offsets and Status visit all records, so blocked and
// waiting records cost no CPU. The zero value is empty.
//
// Invariant: a keyed record is Ready only if no earlier record with its key is in the Schedule.
type Schedule struct {
	entries []*entry          // by offset
	newest  map[uint64]*entry // the end of each key's list
	heaps   [ready + 1]entryHeap
	counts  [places]int
	now     int64 // wall clock of the last Advance, in ms
}

// place is the reason why a record can or cannot be delivered. The first two have heaps.
type place int8

const (
	notDue place = iota
	ready
	backingOff
	blocked
	inFlight
	places
)

type entry struct {
	Record
	previous, next *entry    // with the same key
	firstDelivery  time.Time // see Blocker.AgeMs
	index          int       // in the heap of its place
	phase          Phase
	place          place
}

func (e *entry) rank() int64 {
	if e.place == notDue {
		return e.Due
	}
	return e.Offset
}

// Len returns the number of records.
func (s *Schedule) Len() int { return len(s.entries) }

// Add appends a record. Its offset must be higher than all others. firstDelivery is zero for a new record.
func (s *Schedule) Add(r Record, phase Phase, firstDelivery time.Time) {
	e := &entry{Record: r, phase: phase, firstDelivery: firstDelivery}
	s.entries = append(s.entries, e)
	if r.Keyed {
		if s.newest == nil {
			s.newest = make(map[uint64]*entry)
		}
		if previous := s.newest[r.Key]; previous != nil {
			previous.next, e.previous = e, previous
		}
		s.newest[r.Key] = e
	}
	s.enter(e)
}

// SetPhase changes the phase of the records in [from, to).
func (s *Schedule) SetPhase(from, to int64, phase Phase) {
	for _, e := range s.entries[s.search(from):s.search(to)] {
		e.phase = phase
		s.move(e)
	}
}

// Remove deletes the records in [from, to), which frees their keys.
func (s *Schedule) Remove(from, to int64) {
	i, j := s.search(from), s.search(to)
	for _, e := range s.entries[i:j] {
		s.leave(e)
		s.unlink(e)
	}
	s.entries = slices.Delete(s.entries, i, j)
	if len(s.entries) < cap(s.entries)/4 && cap(s.entries) > MinWindow {
		s.shrink()
	}
}

// shrink releases the memory of a window that was once much larger.
func (s *Schedule) shrink() {
	s.entries = append([]*entry(nil), s.entries...)
	for i, h := range s.heaps {
		s.heaps[i] = append(entryHeap(nil), h...)
	}
	newest := make(map[uint64]*entry, len(s.newest))
	for key, e := range s.newest {
		newest[key] = e
	}
	s.newest = newest
}

func (s *Schedule) unlink(e *entry) {
	if e.previous != nil {
		e.previous.next = e.next
	}
	switch {
	case e.next != nil:
		e.next.previous = e.previous
		s.move(e.next)
	case e.previous != nil:
		s.newest[e.Key] = e.previous
	case e.Keyed:
		delete(s.newest, e.Key)
	}
}

// Advance sets the wall clock, and makes the records that are due Ready.
func (s *Schedule) Advance(now time.Time) {
	steppedBack := now.UnixMilli() < s.now
	s.now = now.UnixMilli()
	if steppedBack {
		for _, e := range slices.Clone(s.heaps[ready]) {
			s.move(e)
		}
	}
	for len(s.heaps[notDue]) > 0 && s.heaps[notDue][0].Due <= s.now {
		s.move(s.heaps[notDue][0])
	}
}

// First returns the lowest offset that is Ready.
func (s *Schedule) First() (offset int64, ok bool) {
	if len(s.heaps[ready]) == 0 {
		return 0, false
	}
	return s.heaps[ready][0].Offset, true
}

// TakeFirst records the delivery of the record that First returns.
func (s *Schedule) TakeFirst(now time.Time) {
	e := s.heaps[ready][0]
	if e.firstDelivery.IsZero() {
		e.firstDelivery = now
	}
	e.phase = Taken
	s.move(e)
}

// NextDue returns the earliest wall clock time at which Advance makes a record Ready.
func (s *Schedule) NextDue() (due time.Time, ok bool) {
	if len(s.heaps[notDue]) == 0 {
		return time.Time{}, false
	}
	return time.UnixMilli(s.heaps[notDue][0].Due), true
}

// Offsets returns the offsets of all records, in ascending order.
func (s *Schedule) Offsets() []int64 {
	offsets := make([]int64, len(s.entries))
	for i, e := range s.entries {
		offsets[i] = e.Offset
	}
	return offsets
}

// Counts returns the number of records in each State.
func (s *Schedule) Counts() Counts {
	return Counts{
		Ready:    s.counts[ready],
		InFlight: s.counts[inFlight],
		Waiting:  s.counts[notDue] + s.counts[backingOff],
		Blocked:  s.counts[blocked],
	}
}

// Status returns the parts of the status that a Schedule knows.
func (s *Schedule) Status(now time.Time) Status {
	status := Status{Counts: s.Counts(), Retrying: s.counts[backingOff], Blockers: s.blockers(now)}
	if due, ok := s.NextDue(); ok {
		status.NextDueMs = max(due.Sub(now).Milliseconds(), 1)
	}
	return status
}

func (s *Schedule) blockers(now time.Time) []Blocker {
	var all []Blocker
	for _, e := range s.entries {
		if e.previous == nil && e.next != nil {
			all = append(all, e.blocker(now))
		}
	}
	slices.SortStableFunc(all, func(a, b Blocker) int { return cmp.Compare(b.Blocked, a.Blocked) })
	if len(all) <= MaxBlockers {
		return all
	}
	// A stuck key with few records must not hide behind busy ones.
	oldest := slices.MaxFunc(all[MaxBlockers-1:], func(a, b Blocker) int { return cmp.Compare(a.AgeMs, b.AgeMs) })
	return append(slices.Clone(all[:MaxBlockers-1]), oldest)
}

func (e *entry) blocker(now time.Time) Blocker {
	b := Blocker{Offset: e.Offset, State: Waiting}
	switch e.place {
	case ready:
		b.State = Ready
	case inFlight:
		b.State = InFlight
	default:
		b.WaitMs = max(e.Due-now.UnixMilli(), 0)
	}
	if !e.firstDelivery.IsZero() {
		b.AgeMs = now.Sub(e.firstDelivery).Milliseconds()
	}
	for later := e.next; later != nil; later = later.next {
		b.Blocked++
	}
	return b
}

// search returns the index of the first entry at or after the offset.
func (s *Schedule) search(offset int64) int {
	i, _ := slices.BinarySearchFunc(s.entries, offset, func(e *entry, offset int64) int {
		return cmp.Compare(e.Offset, offset)
	})
	return i
}

// placeOf is the scheduling decision.
func (s *Schedule) placeOf(e *entry) place {
	switch {
	case e.phase == Taken:
		return inFlight
	case e.previous != nil:
		return blocked
	case e.phase == BackingOff:
		return backingOff
	case e.Due > s.now:
		return notDue
	}
	return ready
}

func (s *Schedule) move(e *entry) {
	if s.placeOf(e) != e.place {
		s.leave(e)
		s.enter(e)
	}
}

func (s *Schedule) enter(e *entry) {
	e.place = s.placeOf(e)
	s.counts[e.place]++
	if e.place <= ready {
		heap.Push(&s.heaps[e.place], e)
	}
}

func (s *Schedule) leave(e *entry) {
	s.counts[e.place]--
	if e.place <= ready {
		heap.Remove(&s.heaps[e.place], e.index)
	}
}
