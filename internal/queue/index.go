package queue

import (
	"math"
	"time"
)

// FinishedCount is the delivery count of every finished record of a queue, whose state is always Archived. Adjacent
// ranges therefore merge, and the stored state grows only with the number of unfinished records. The count is the
// highest valid one, because the share coordinator resolves overlapping ranges in favor of the higher count.
const FinishedCount = math.MaxInt16 - 1

// maxFinished limits the finished records behind an unfinished one, because their number is stored in 32 bits.
const maxFinished = 1 << 30

// Index selects the records of a share partition that may be delivered under a group's queue settings.
//
// The partition's Deliveries remain the only source of delivery state, and tell the Index of each change. The leader
// reads the unfinished records from the log in order, and adds their keys and due times. None of this is stored, so a
// new leader builds it again.
//
// Invariants:
//   - Every unfinished record below end is in the Schedule. So no record overtakes one whose key is unknown.
//   - A finished record leaves the Schedule only when its state is saved. Otherwise a new leader could deliver it after
//     its successor.
//   - A record can finish before it is in the Schedule, for example because compaction removed it on this replica only.
//     Its key is unknown, so it is a barrier to all later records until its state is saved.
type Index struct {
	deliveries Deliveries
	rules      Rules
	schedule   Schedule
	end        int64          // the offset after the records that were read
	cursor     int64          // the next offset to read; below end after Recheck
	awaited    int64          // the last offset at which skip has stopped, or -1
	held       map[string]int // number of acquired records by member

	unsaved, saving finished // since the last call of BeginSave, and in the write that is in progress
}

// finished lists the records that one write makes final.
type finished struct {
	spans   []span
	barrier int64 // the lowest offset whose key is unknown
}

// span is the range of offsets [first, end).
type span struct{ first, end int64 }

const noBarrier = math.MaxInt64

// NewIndex returns an Index that has read nothing. It must be attached before use.
func NewIndex(rules Rules) *Index {
	return &Index{rules: rules, awaited: -1, held: make(map[string]int)}
}

// Attach binds the Index to a share partition. unsaved and saving say whether the partition has changes that are not
// written yet, or are being written. The caller then calls Hold for the records that are acquired.
func (x *Index) Attach(d Deliveries, unsaved, saving bool) {
	x.deliveries = d
	x.advanceCursor(d.Start())
	// The keys of the records that have just finished are unknown, so a pending write is a barrier at offset 0.
	if !unsaved {
		x.unsaved.barrier = noBarrier
	}
	if !saving {
		x.saving.barrier = noBarrier
	}
}

// Len returns the number of records that count toward the window limit.
func (x *Index) Len() int { return x.schedule.Len() }

// Full reports whether a window with this limit has no room for another record.
func (x *Index) Full(limit int) bool {
	return x.Len() >= limit || x.deliveries.Finished() >= maxFinished
}

// Unread returns the offset from which the leader must read the log and call Add. ok is false if it must first wait
// for records to finish.
func (x *Index) Unread(limit int) (from int64, ok bool) {
	x.advanceCursor(x.deliveries.NextUnfinished(x.cursor))
	if x.cursor == x.awaited && x.deliveries.ProgressAt(x.cursor).Phase == Taken {
		return x.cursor, false
	}
	return x.cursor, x.cursor < x.end || !x.Full(limit)
}

// Recheck makes the Index read its records again, to notice those that are no longer in the log.
func (x *Index) Recheck() { x.cursor = x.deliveries.Start() }

// Read is the result of reading the log from the offset that Unread returned.
type Read struct {
	// BatchStart is the base offset of the first batch. The log has no batch for the offsets before it.
	BatchStart int64
	End        int64
	Records    []Record // all deliverable records below End, by offset
	// Invisible is set for transaction markers and aborted records, which no leader delivers.
	Invisible bool
	Now       time.Time
}

// Add schedules records until the window is full, and archives the offsets that have none. It returns how many of the
// new records have an invalid due time.
func (x *Index) Add(r Read, limit int) (invalidTimes int64) {
	if r.Invisible {
		if x.skip(r.BatchStart, x.Drop) {
			x.skip(r.End, x.dropInvisible)
		}
		return 0
	}
	for _, record := range r.Records {
		if !x.skip(record.Offset, x.Drop) {
			return invalidTimes
		}
		p := x.deliveries.ProgressAt(record.Offset)
		if isNew := record.Offset >= x.end && !p.Finished; isNew {
			if x.Full(limit) {
				return invalidTimes
			}
			var firstDelivery time.Time
			if p.Count > 0 {
				firstDelivery = r.Now
			}
			x.schedule.Add(record, p.Phase, firstDelivery)
			if record.InvalidTime {
				invalidTimes++
			}
		}
		x.advanceCursor(record.Offset + 1)
	}
	x.skip(r.End, x.Drop)
	return invalidTimes
}

// skip moves the cursor over offsets that have no deliverable records. It reports false if it had to stop at one that
// is in progress but not in the Schedule: the key of that record can no longer be read, so nothing may pass it.
func (x *Index) skip(to int64, drop func(from, to int64)) bool {
	if x.cursor >= to {
		return true
	}
	stop := x.deliveries.FirstInProgress(max(x.cursor, x.end), to)
	drop(x.cursor, stop)
	x.advanceCursor(stop)
	if stop < to {
		x.awaited = stop
	}
	return stop == to
}

// Drop archives the available records in [from, to), which the log does not have.
func (x *Index) Drop(from, to int64) { x.deliveries.Archive(from, to) }

// dropInvisible is Drop for records that need no barrier.
func (x *Index) dropInvisible(from, to int64) {
	barrier := x.unsaved.barrier
	x.Drop(from, to)
	x.unsaved.barrier = barrier
}

// Trim finishes all records below the log start offset, and returns how many of them no member had taken.
func (x *Index) Trim(logStart int64) (lost int64) { return x.deliveries.Trim(logStart) }

func (x *Index) advanceCursor(to int64) {
	x.cursor = max(x.cursor, to)
	x.end = max(x.end, to)
}

// Advance makes the records that are due ready.
func (x *Index) Advance(now time.Time) { x.schedule.Advance(now) }

// NextDue returns the wall clock time at which Advance must next be called.
func (x *Index) NextDue() (time.Time, bool) { return x.schedule.NextDue() }

// Ready returns the number of records that members can acquire.
func (x *Index) Ready() int {
	if _, ok := x.First(); !ok {
		return 0
	}
	return x.schedule.Counts().Ready
}

// First returns the lowest offset that a member can acquire.
func (x *Index) First() (offset int64, ok bool) {
	offset, ok = x.schedule.First()
	behindBarrier := x.rules.Ordered && offset >= min(x.unsaved.barrier, x.saving.barrier)
	return offset, ok && !behindBarrier
}

// TakeFirst notes the delivery of the record that First returns.
func (x *Index) TakeFirst(now time.Time) { x.schedule.TakeFirst(now) }

// Holds reports whether the member has acquired records.
func (x *Index) Holds(member string) bool { return x.held[member] > 0 }

// Hold adds to the number of records that a member has acquired. records can be negative.
func (x *Index) Hold(member string, records int64) {
	x.held[member] += int(records)
	if x.held[member] == 0 {
		delete(x.held, member)
	}
}

// Unfinished returns the offsets of the records that may still be delivered: those in the list, and all from end on.
func (x *Index) Unfinished() (offsets []int64, end int64) { return x.schedule.Offsets(), x.end }

// Status returns the parts of the status that the Index knows. logEnd is the end of the log as the group sees it.
func (x *Index) Status(now time.Time, limit int, logEnd int64) Status {
	s := x.schedule.Status(now)
	s.Window, s.WindowFull = limit, x.Full(limit)
	s.Backlog = max(logEnd-x.end, 0)
	for i := range s.Blockers {
		b := &s.Blockers[i]
		p := x.deliveries.ProgressAt(b.Offset)
		b.Member = p.Member
		if !p.Finished {
			b.Deliveries = p.Count
		}
		if p.Phase == BackingOff {
			b.WaitMs = max(b.WaitMs, p.Until.Sub(now).Milliseconds())
		}
	}
	return s
}

// Changed tells the Index the new progress of the records in [from, to). The keys of finished records stay blocked
// until the next write is saved.
func (x *Index) Changed(from, to int64, p Progress) {
	x.schedule.SetPhase(from, to, p.Phase)
	if !p.Finished {
		return
	}
	x.unsaved.spans = append(x.unsaved.spans, span{from, to})
	if to > x.end {
		x.unsaved.barrier = min(x.unsaved.barrier, max(from, x.end))
	}
}

// BeginSave tells the Index that a write with all changes so far has begun.
func (x *Index) BeginSave() { x.saving, x.unsaved = x.unsaved, finished{barrier: noBarrier} }

// EndSave frees the keys of the records that this write has finished.
func (x *Index) EndSave() {
	for _, s := range x.saving.spans {
		x.schedule.Remove(s.first, s.end)
	}
	x.saving = finished{barrier: noBarrier}
}
