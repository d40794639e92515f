package share

import "blumfeld/internal/queue"

// SetQueue makes the Window deliver records by key and time instead of by offset, as a new index selects them. nil ends
// that. Locks and running backoffs are unaffected.
func (w *Window) SetQueue(index *queue.Index) {
	w.queue = index
	if index == nil {
		return
	}
	index.Attach(deliveries{w}, w.Unsaved(), w.saving)
	for i := range w.runs {
		w.hold(&w.runs[i].progress, w.spanOf(i).len())
	}
}

// NextQueued returns the next record of the queue that the acquisition can get.
//
// A record that has failed repeatedly may be one that crashes its consumer. It is delivered alone, so that other
// records do not use up their deliveries with it.
func (w *Window) NextQueued(a *Acquisition) (offset int64, ok bool) {
	offset, ok = w.queue.First()
	if !ok || a.taken >= a.MaxRecords {
		return 0, false
	}
	if a.taken == 0 {
		return offset, true
	}
	last := a.Acquired[len(a.Acquired)-1]
	suspect := max(last.Count-1, w.progressAt(offset).count) >= a.Config.suspiciousCount()
	return offset, offset > last.Last && !suspect
}

// AcquireQueued gives the member the record at the offset, provided that NextQueued still returns it.
func (w *Window) AcquireQueued(a *Acquisition, offset int64) bool {
	if next, ok := w.NextQueued(a); !ok || next != offset {
		return false
	}
	w.queue.TakeFirst(a.Now)
	count := w.progressAt(offset).count + 1
	w.update(offset, offset+1, func(p *progress) { p.acquire(a) })
	a.add(Acquired{First: offset, Last: offset, Count: count}, -1 /* any batch */)
	a.taken++
	return true
}

// updateQueue tells the queue that the records in s have changed their progress.
func (w *Window) updateQueue(s span, before, after *progress) {
	w.hold(before, -s.len())
	w.hold(after, s.len())
	w.queue.Changed(s.first, s.end, after.forQueue())
}

func (w *Window) hold(p *progress, records int64) {
	if p.state == acquired {
		w.queue.Hold(p.member, records)
	}
}

func (p progress) forQueue() queue.Progress {
	phase := queue.Available
	switch {
	case p.state != Available:
		phase = queue.Taken
	case !p.until.IsZero():
		phase = queue.BackingOff
	}
	return queue.Progress{
		Phase: phase, Finished: p.state.final(), Count: int(p.count), Member: p.member, Until: p.until,
	}
}

// deliveries implements queue.Deliveries.
type deliveries struct{ w *Window }

func (d deliveries) Start() int64                           { return d.w.start }
func (d deliveries) Finished() int64                        { return d.w.complete }
func (d deliveries) ProgressAt(offset int64) queue.Progress { return d.w.progressAt(offset).forQueue() }
func (d deliveries) Archive(from, to int64)                 { d.w.archive(from, to) }

func (d deliveries) NextUnfinished(from int64) int64 {
	w := d.w
	from = max(from, w.start)
	for i := w.find(from); i < len(w.runs) && w.runs[i].state.final(); i++ {
		from = w.runs[i].end
	}
	return from
}

func (d deliveries) FirstInProgress(from, to int64) int64 {
	w := d.w
	for i := w.find(from); i < len(w.runs) && max(from, w.first(i)) < to; i++ {
		if state := w.runs[i].state; state == acquired || state == Archiving {
			return max(from, w.first(i))
		}
	}
	return to
}

func (d deliveries) Trim(offset int64) int64 {
	w := d.w
	available := max(offset-w.end(), 0)
	for i := 0; i < len(w.runs) && w.first(i) < offset; i++ {
		if w.runs[i].state == Available {
			available += min(w.runs[i].end, offset) - w.first(i)
		}
	}
	w.MoveStart(offset)
	return available
}
