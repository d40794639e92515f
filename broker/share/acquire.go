package share

import (
	"slices"
	"time"
)

// Acquisition is the request of a member for records. The caller reads the log from the offset that Begin returns. For each batch that it
// reads, the caller calls Acquire or Skip. The caller stops when Acquire returns false.
type Acquisition struct {
	Member string
	Now    time.Time
	Config *Config
	// MaxRecords is the number of records that the member wants, at least 1. The member gets whole batches of the log, so it can get more
	// records than this. With Exact it never gets more (KIP-1206).
	MaxRecords int
	Exact      bool
	// When an element of Acquired has BatchSize records, the next batch of the log begins a new element. With Exact, BatchSize has no effect.
	BatchSize int

	Acquired []Acquired // the result, in the order of the offsets

	left int   // number of records that the member can still get
	stop int64 // the member gets no records from this offset on
	next int64 // the offset after the batch of the last call of Acquire or Skip
	full bool  // the member gets no further records

	taken int // number of records that AcquireQueued has given the member

	inNewLot bool // the last records of Acquired have begun a lot

	throttled lot   // the lot of the suspects
	suspects  int64 // number of often delivered records that the member can still get; 0 until it gets the first one. See `take`
}

// Acquired is a range of records that a member has got.
type Acquired struct {
	First, Last int64
	Count       int16 // the number of deliveries, including this one
}

// Offers reports whether the Window has Available records (`again`), and whether it has room for records after its end (`room`).
func (w *Window) Offers(c *Config) (again, room bool) {
	again = slices.ContainsFunc(w.runs, func(r run) bool { return r.state == Available })
	return again, w.end()-w.start < int64(c.MaxRecords)
}

// Begin starts an acquisition. It returns the offset of the first record that the member can get. The result `ok` is false if the member can
// get no record, because the Window is full and has no Available record. Then the group has to finish some records first.
func (w *Window) Begin(a *Acquisition) (from int64, ok bool) {
	a.left, a.stop, a.full, a.suspects, a.inNewLot = a.MaxRecords, 1<<62, false, 0, false
	end := w.end()
	from = end
	for i := range w.runs {
		if w.runs[i].state == Available {
			from = w.first(i)
			break
		}
	}
	if free := int64(a.Config.MaxRecords) - (end - w.start); free > 0 {
		a.left = int(min(int64(a.left), free))
	} else {
		a.stop = end
	}
	a.next = from
	return from, from < a.stop
}

// Acquire gives the member the Available records of a batch of the log. The result is false if the member gets no records of later batches.
func (w *Window) Acquire(a *Acquisition, first, last int64) (more bool) {
	if a.full {
		return false
	}
	w.noRecords(a, first, last)
	had, got := len(a.Acquired) > 0, false
	end := min(last+1, a.stop)
	for at := max(first, w.start); at < end && !a.full; {
		r := run{end: end}
		if i := w.find(at); i < len(w.runs) {
			r = w.runs[i]
		}
		to := min(r.end, end)
		if r.state == Available {
			l, isNew := w.lotAt(at, last+1)
			if to = at + a.take(r.count, min(to, l.end)-at, l); to == at {
				break
			}
			w.update(at, to, func(p *progress) { p.acquire(a) })
			if continues := a.add(Acquired{at, to - 1, r.count + 1}, first); isNew {
				w.addLot(l, continues && a.inNewLot)
			}
			a.inNewLot = isNew
			got = true
		}
		at = to
	}
	// If the member already has records of earlier batches, stop at a batch that has no records for it. A response contains neighbouring
	// batches of the log. So with records of later batches, the response would also have to contain this useless batch.
	a.full = a.full || a.left <= 0 || end <= last || had && !got
	return !a.full
}

func (p *progress) acquire(a *Acquisition) {
	p.state, p.member, p.until = acquired, a.Member, a.Now.Add(a.Config.Lock)
	p.count++
}

// Skip tells the Window that the group does not need a batch of the log, because its transaction was aborted.
func (w *Window) Skip(a *Acquisition, first, last int64) {
	w.noRecords(a, first, last)
	w.archive(first, last+1)
}

// noRecords tells the Window that the log has no records between the previous batch and the batch from `first` to `last`.
func (w *Window) noRecords(a *Acquisition, first, last int64) {
	if a.next < first {
		w.archive(a.next, first)
	}
	a.next = last + 1
}

// archive archives the Available records in [from, to).
func (w *Window) archive(from, to int64) {
	w.update(from, to, func(p *progress) {
		if p.state == Available {
			*p = progress{state: Archived, count: p.count, unsaved: true}
		}
	})
}

// suspiciousCount is the number of failed deliveries after which a record is suspected of crashing its consumers.
func (c *Config) suspiciousCount() int16 { return max(2, (c.MaxDeliveries+1)/2) }

// take returns how many of the next n records the member gets. All n records are in one batch of the log and in the lot l, and were delivered
// `count` times before.
//
// Perhaps one of the records makes each consumer fail, and the other records are good, but were always delivered together with it. So each
// delivery of such records contains fewer of them, and the last deliveries contain only one record. Without this rule, the group would give up
// the good records together with the broken one.
func (a *Acquisition) take(count int16, n int64, l lot) int64 {
	most := a.Config.MaxDeliveries
	suspicious, isLast := a.Config.suspiciousCount(), count >= most-1 && most > 2
	if a.suspects > 0 && (l != a.throttled || isLast) || a.suspects == 0 && count >= suspicious && len(a.Acquired) > 0 {
		a.full = true
		return 0
	}
	if a.suspects == 0 && count >= suspicious {
		if a.throttled, a.suspects = l, max(1, (l.end-l.first)>>(count-suspicious+1)); isLast {
			a.suspects = 1
		}
	}
	if a.suspects > 0 {
		n = min(n, a.suspects)
		if a.Exact {
			n = min(n, int64(a.left))
		}
		a.suspects -= n
		a.full = a.suspects == 0 || a.Exact && n == int64(a.left)
	} else if a.Exact {
		n = min(n, int64(a.left))
		a.full = n == int64(a.left)
	}
	a.left -= int(min(n, int64(a.left)))
	return n
}

// add adds records to the result. The parameter `batch` is the first offset of their batch in the log. It reports whether they continue
// the last element.
func (a *Acquisition) add(r Acquired, batch int64) (continues bool) {
	if n := len(a.Acquired); n > 0 {
		last := &a.Acquired[n-1]
		if last.Last+1 == r.First && last.Count == r.Count && (r.First > batch || a.Exact || last.Last-last.First+1 < int64(a.BatchSize)) {
			last.Last = r.Last
			return true
		}
	}
	a.Acquired = append(a.Acquired, r)
	return false
}
