package share

import (
	"fmt"
	"slices"
	"time"

	"blumfeld/internal/queue"
)

// Window is the state machine of one share partition. It has the state of all records from the first record that the group still needs up to
// the last record that a member has ever got. All later records are Available, and were never delivered.
//
// Neighbouring records with the same progress form one run. If the members process their records in order, the Window has only a few runs, and
// does not need memory for each record.
type Window struct {
	start int64
	runs  []run // sorted, without gaps; neighbouring runs have different progress, and the state of the first run is not final
	lots  []lot // sorted
	moved bool  // `start` is not stored yet, so the next call of Changes must report a change

	queue  *queue.Index // nil unless the group has queue settings
	saving bool         // Changes has returned a write, and Saved was not called since

	// A queue can have thousands of runs. These summaries let an acknowledgement skip most of them.
	complete   int64 // number of records in a final state
	dirty      span  // contains all unsaved runs
	hasLetters bool  // some records may be Archiving
}

// span is the range of offsets [first, end).
type span struct{ first, end int64 }

func (s span) len() int64 { return s.end - s.first }

// union returns the smallest span that contains both.
func (s span) union(other span) span {
	if s.len() == 0 {
		return other
	}
	return span{min(s.first, other.first), max(s.end, other.end)}
}

// run is a range of records with the same progress. It begins at the end of the previous run, or at the start of the Window.
type run struct {
	end int64 // one past the last offset
	progress
}

// progress is the state of a record and everything that belongs to it.
type progress struct {
	state   Delivery
	count   int16     // how often the record was delivered
	unsaved bool      // the next call of Changes must return the state
	member  string    // the member that has the record; "" if the state is not acquired
	until   time.Time // the end of the member's lock, or of an Available record's retry backoff

	rejected bool // a member has rejected the record. It is set only for Archiving records, and never stored
}

// Config is the configuration of a share group. The configuration can change between two calls.
type Config struct {
	MaxDeliveries int16         // share.delivery.count.limit
	MaxRecords    int           // share.partition.max.record.locks
	Lock          time.Duration // share.record.lock.duration.ms
	Renew         bool          // share.renew.acknowledge.enable
	DeadLetters   bool          // errors.deadletterqueue.topic.name is set
	Queue         queue.Rules
}

// Load returns a Window with a stored state. s.Start must be an offset, not -1.
func Load(s State) (*Window, error) {
	w := &Window{start: s.Start}
	for _, b := range s.Batches {
		if b.Last < s.Start {
			continue
		}
		if !b.Valid() || max(b.First, s.Start) < w.end() {
			return nil, fmt.Errorf("stored state is corrupt: %+v after offset %d", b, w.end()-1)
		}
		w.grow(b.First)
		w.runs = append(w.runs, run{b.Last + 1, progress{state: b.Delivery, count: b.Count}})
		w.lots = append(w.lots, lot{max(b.First, s.Start), b.Last + 1})
		w.summarize(len(w.runs) - 1)
	}
	w.tidy(0, len(w.runs))
	w.moved = false
	return w, nil
}

// Start returns the first offset that the group still needs.
func (w *Window) Start() int64 { return w.start }

// SaveStart makes the next call of Changes report a change, even if nothing has changed. So the caller stores a start that it has chosen for a
// new group.
func (w *Window) SaveStart() { w.moved = true }

// end returns the offset one past the Window.
func (w *Window) end() int64 { return w.first(len(w.runs)) }

// first returns the first offset of w.runs[i]. If i is len(w.runs), it returns the end of the Window.
func (w *Window) first(i int) int64 {
	if i == 0 {
		return w.start
	}
	return w.runs[i-1].end
}

// find returns the index of the run that has the offset. It returns len(w.runs) if the offset comes after the Window.
func (w *Window) find(offset int64) int {
	i, _ := slices.BinarySearchFunc(w.runs, offset, func(r run, offset int64) int {
		if r.end <= offset {
			return -1
		}
		return 1
	})
	return i
}

// spanOf returns the offsets of w.runs[i].
func (w *Window) spanOf(i int) span { return span{w.first(i), w.runs[i].end} }

// progressAt returns the progress of any record, also outside the Window.
func (w *Window) progressAt(offset int64) progress {
	if offset < w.start {
		return progress{state: Archived}
	}
	if i := w.find(offset); i < len(w.runs) {
		return w.runs[i].progress
	}
	return progress{state: Available}
}

// grow adds Available records, until the offset `end` is the end of the Window.
func (w *Window) grow(end int64) {
	if w.end() < end {
		w.runs = append(w.runs, run{end: end})
	}
}

// cut returns the index of the run that begins at the offset. If the offset is inside a run, cut splits this run.
func (w *Window) cut(offset int64) int {
	i := w.find(offset)
	if w.first(i) == offset || i == len(w.runs) {
		return i
	}
	left := w.runs[i]
	left.end = offset
	w.runs = slices.Insert(w.runs, i, left)
	return i + 1
}

// update changes the progress of all records in [from, to). Offsets before the Window are ignored.
func (w *Window) update(from, to int64, change func(*progress)) {
	from = max(from, w.start)
	if from >= to {
		return
	}
	w.grow(to)
	i := w.cut(from)
	j := w.cut(to)
	for k := i; k < j; k++ {
		before := w.runs[k].progress
		change(&w.runs[k].progress)
		if w.runs[k].progress != before {
			w.changed(k, &before)
		}
	}
	w.tidy(i, j)
}

// changed must follow every change to the progress of w.runs[i], which was not final before.
func (w *Window) changed(i int, before *progress) {
	w.summarize(i)
	if w.queue == nil {
		return
	}
	after := &w.runs[i].progress
	if after.state.final() {
		after.state, after.count = Archived, queue.FinishedCount
	}
	w.updateQueue(w.spanOf(i), before, after)
}

// summarize adds w.runs[i] to the summaries.
func (w *Window) summarize(i int) {
	r := &w.runs[i]
	if r.state.final() {
		w.complete += w.spanOf(i).len()
	}
	if r.unsaved {
		w.dirty = w.dirty.union(w.spanOf(i))
	}
	w.hasLetters = w.hasLetters || r.state == Archiving
}

// tidy restores the invariants of `runs` after the runs [i, j) have changed.
func (w *Window) tidy(i, j int) {
	i, j = max(i-1, 0), min(j+1, len(w.runs))
	if i < j {
		kept := i
		for k := i + 1; k < j; k++ {
			if w.runs[k].progress == w.runs[kept].progress {
				w.runs[kept].end = w.runs[k].end
				continue
			}
			kept++
			w.runs[kept] = w.runs[k]
		}
		w.runs = slices.Delete(w.runs, kept+1, j)
	}
	done := 0
	for done < len(w.runs) && w.runs[done].state.final() {
		done++
	}
	if done > 0 {
		w.complete -= w.first(done) - w.start
		w.start, w.moved = w.first(done), true
		w.runs = slices.Delete(w.runs, 0, done)
		w.dropLots()
	}
}

// all calls change for the progress of each run that matches. It reports whether any did.
func (w *Window) all(matches func(*progress) bool, change func(*progress)) (found bool) {
	first, last := 0, 0
	for i := range w.runs {
		if !matches(&w.runs[i].progress) {
			continue
		}
		if !found {
			first, found = i, true
		}
		last = i
		before := w.runs[i].progress
		change(&w.runs[i].progress)
		w.changed(i, &before)
	}
	if found {
		w.tidy(first, last+1)
	}
	return found
}

// MoveStart tells the Window that the log begins at the offset now. The group no longer needs older records.
func (w *Window) MoveStart(offset int64) {
	w.update(w.start, offset, func(p *progress) {
		if !p.state.final() {
			*p = progress{state: Archived}
		}
	})
}
