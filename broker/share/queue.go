package share

import (
	"math"
	"time"

	"blumfeld/internal/queue"
)

// Queues
//
// A group with queue settings delivers records by key and time instead of by offset. The Window remains the only source
// of delivery state. A Queue is an index over its unfinished records: the leader reads them from the log in order and
// adds their keys and due times to a queue.Schedule, which the Window keeps informed of each state change. None of this
// is stored, so a new leader builds it again.
//
// Invariants:
//   - Every unfinished record below Queue.end is in the Schedule. So no record overtakes one whose key is unknown.
//   - A finished record leaves the Schedule only when its state is saved. Otherwise a new leader could deliver it after
//     its successor.
//   - A record can finish before it is in the Schedule, for example because compaction removed it on this replica only.
//     Its key is unknown, so it is a barrier to all later records until its state is saved.

// FinishedCount is the delivery count of every finished record of a queue, whose state is always Archived. Adjacent
// ranges therefore merge, and the stored state grows only with the number of unfinished records. The count is the
// highest valid one, because the share coordinator resolves overlapping ranges in favor of the higher count.
const FinishedCount = math.MaxInt16 - 1

// maxComplete limits the finished records behind an unfinished one, because Changes.Complete has 32 bits.
const maxComplete = 1 << 30

// Queue selects the records of a Window that may be delivered under a group's queue settings.
type Queue struct {
	w        *Window
	rules    queue.Rules
	schedule queue.Schedule
	end      int64          // the offset after the records that were read
	cursor   int64          // the next offset to read; below end after Recheck
	awaited  int64          // the last offset at which skip has stopped, or -1
	held     map[string]int // number of acquired records by member

	unsaved, saving finished // since the last call of Changes, and in the write that is in progress
}

// finished lists the records that one write makes final.
type finished struct {
	spans   []span
	barrier int64 // the lowest offset whose key is unknown
}

const noBarrier = math.MaxInt64

// SetRules returns the Window's Queue, or nil if the rules are disabled. If they change how records are scheduled, it
// returns a new Queue, which has read nothing. Locks and running backoffs are unaffected.
func (w *Window) SetRules(rules queue.Rules) *Queue {
	switch {
	case !rules.Enabled():
		w.queue = nil
	case w.queue == nil || !w.queue.rules.DescribesLike(rules):
		w.queue = newQueue(w, rules)
	}
	return w.queue
}

func newQueue(w *Window, rules queue.Rules) *Queue {
	q := &Queue{w: w, rules: rules, end: w.start, cursor: w.start, awaited: -1, held: make(map[string]int)}
	// The keys of the records that have just finished are unknown, so a pending write is a barrier at offset 0.
	if !w.Unsaved() {
		q.unsaved.barrier = noBarrier
	}
	if !w.saving {
		q.saving.barrier = noBarrier
	}
	for i := range w.runs {
		q.hold(&w.runs[i].progress, w.runs[i].end-w.first(i))
	}
	return q
}

// Len returns the number of records that count toward the window limit.
func (q *Queue) Len() int { return q.schedule.Len() }

// Full reports whether a window with this limit has no room for another record.
func (q *Queue) Full(limit int) bool { return q.Len() >= limit || q.w.complete >= maxComplete }

// Unread returns the offset from which the leader must read the log and call Add. ok is false if it must first wait
// for records to finish.
func (q *Queue) Unread(limit int) (from int64, ok bool) {
	q.advanceCursor(q.w.nextUnfinished(q.cursor))
	if q.cursor == q.awaited && q.w.progressAt(q.cursor).state != Available {
		return q.cursor, false
	}
	return q.cursor, q.cursor < q.end || !q.Full(limit)
}

// Recheck makes the Queue read its records again, to notice those that are no longer in the log.
func (q *Queue) Recheck() { q.cursor = q.w.start }

// Read is the result of reading the log from the offset that Unread returned.
type Read struct {
	// BatchStart is the base offset of the first batch. The log has no batch for the offsets before it.
	BatchStart int64
	End        int64
	Records    []queue.Record // all deliverable records below End, by offset
	// Invisible is set for transaction markers and aborted records, which no leader delivers.
	Invisible bool
	Now       time.Time
}

// Add schedules records until the window is full, and archives the offsets that have none. It returns how many of the
// new records have an invalid due time.
func (q *Queue) Add(r Read, limit int) (invalidTimes int64) {
	if r.Invisible {
		if q.skip(r.BatchStart, q.Drop) {
			q.skip(r.End, q.dropInvisible)
		}
		return 0
	}
	for _, record := range r.Records {
		if !q.skip(record.Offset, q.Drop) {
			return invalidTimes
		}
		p := q.w.progressAt(record.Offset)
		if isNew := record.Offset >= q.end && !p.state.final(); isNew {
			if q.Full(limit) {
				return invalidTimes
			}
			var firstDelivery time.Time
			if p.count > 0 {
				firstDelivery = r.Now
			}
			q.schedule.Add(record, p.phase(), firstDelivery)
			if record.InvalidTime {
				invalidTimes++
			}
		}
		q.advanceCursor(record.Offset + 1)
	}
	q.skip(r.End, q.Drop)
	return invalidTimes
}

// skip moves the cursor over offsets that have no deliverable records. It reports false if it had to stop at one that
// is in progress but not in the Schedule: the key of that record can no longer be read, so nothing may pass it.
func (q *Queue) skip(to int64, drop func(from, to int64)) bool {
	if q.cursor >= to {
		return true
	}
	stop := q.w.firstInProgress(max(q.cursor, q.end), to)
	drop(q.cursor, stop)
	q.advanceCursor(stop)
	if stop < to {
		q.awaited = stop
	}
	return stop == to
}

// Drop archives the Available records in [from, to), which the log does not have.
func (q *Queue) Drop(from, to int64) { q.w.archive(from, to) }

// dropInvisible is Drop for records that need no barrier.
func (q *Queue) dropInvisible(from, to int64) {
	barrier := q.unsaved.barrier
	q.Drop(from, to)
	q.unsaved.barrier = barrier
}

func (q *Queue) advanceCursor(to int64) {
	q.cursor = max(q.cursor, to)
	q.end = max(q.end, to)
}

// Advance makes the records that are due ready.
func (q *Queue) Advance(now time.Time) { q.schedule.Advance(now) }

// NextDue returns the wall clock time at which Advance must next be called.
func (q *Queue) NextDue() (time.Time, bool) { return q.schedule.NextDue() }

// Ready returns the number of records that members can acquire.
func (q *Queue) Ready() int {
	if _, ok := q.first(); !ok {
		return 0
	}
	return q.schedule.Counts().Ready
}

func (q *Queue) first() (offset int64, ok bool) {
	offset, ok = q.schedule.First()
	behindBarrier := q.rules.Ordered && offset >= min(q.unsaved.barrier, q.saving.barrier)
	return offset, ok && !behindBarrier
}

// Holds reports whether the member has acquired records.
func (q *Queue) Holds(member string) bool { return q.held[member] > 0 }

// Next returns the next record that the acquisition can get.
//
// A record that has failed repeatedly may be one that crashes its consumer. It is delivered alone, so that other records
// do not use up their deliveries with it.
func (q *Queue) Next(a *Acquisition) (offset int64, ok bool) {
	offset, ok = q.first()
	if !ok || a.taken >= a.MaxRecords {
		return 0, false
	}
	if a.taken == 0 {
		return offset, true
	}
	last := a.Acquired[len(a.Acquired)-1]
	suspect := max(last.Count-1, q.w.progressAt(offset).count) >= a.Config.suspiciousCount()
	return offset, offset > last.Last && !suspect
}

// Acquire gives the member the record at the offset, provided that Next still returns it.
func (q *Queue) Acquire(a *Acquisition, offset int64) bool {
	if next, ok := q.Next(a); !ok || next != offset {
		return false
	}
	q.schedule.TakeFirst(a.Now)
	count := q.w.progressAt(offset).count + 1
	q.w.update(offset, offset+1, func(p *progress) { p.acquire(a) })
	a.add(Acquired{First: offset, Last: offset, Count: count}, -1 /* any batch */)
	a.taken++
	return true
}

// Unfinished returns the offsets of the records that may still be delivered: those in the list, and all from end on.
func (q *Queue) Unfinished() (offsets []int64, end int64) { return q.schedule.Offsets(), q.end }

// Status returns the parts of the status that the Queue knows. logEnd is the end of the log as the group sees it.
func (q *Queue) Status(now time.Time, limit int, logEnd int64) queue.Status {
	s := q.schedule.Status(now)
	s.Window, s.WindowFull = limit, q.Full(limit)
	s.Backlog = max(logEnd-q.end, 0)
	for i := range s.Blockers {
		b := &s.Blockers[i]
		p := q.w.progressAt(b.Offset)
		b.Member = p.member
		if !p.state.final() {
			b.Deliveries = int(p.count)
		}
		if p.phase() == queue.BackingOff {
			b.WaitMs = max(b.WaitMs, p.until.Sub(now).Milliseconds())
		}
	}
	return s
}

// changed tells the Queue that the records in s have changed their progress.
func (q *Queue) changed(s span, before, after *progress) {
	q.hold(before, -s.len())
	q.hold(after, s.len())
	q.schedule.SetPhase(s.first, s.end, after.phase())
	if after.state.final() {
		q.finish(s)
	}
}

// finish keeps the keys of the records in s blocked until the next write is saved.
func (q *Queue) finish(s span) {
	q.unsaved.spans = append(q.unsaved.spans, s)
	if s.end > q.end {
		q.unsaved.barrier = min(q.unsaved.barrier, max(s.first, q.end))
	}
}

func (q *Queue) hold(p *progress, records int64) {
	if p.state != acquired {
		return
	}
	q.held[p.member] += int(records)
	if q.held[p.member] == 0 {
		delete(q.held, p.member)
	}
}

func (q *Queue) beginSave() { q.saving, q.unsaved = q.unsaved, finished{barrier: noBarrier} }

func (q *Queue) endSave() {
	for _, s := range q.saving.spans {
		q.schedule.Remove(s.first, s.end)
	}
	q.saving = finished{barrier: noBarrier}
}

func (p *progress) phase() queue.Phase {
	switch {
	case p.state != Available:
		return queue.Taken
	case !p.until.IsZero():
		return queue.BackingOff
	}
	return queue.Available
}
