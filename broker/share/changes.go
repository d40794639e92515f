package share

import "math"

// Unsaved reports whether Changes would return a change.
func (w *Window) Unsaved() bool { return w.moved || w.dirty.end > w.start }

// Changes returns the difference between the stored state and the Window, or false if there is none. The next call
// returns only later changes, so the caller must either store the result and call Saved, or stop using the Window.
// Changes reuses the memory of buf.
func (w *Window) Changes(epoch int32, buf []Batch) (Changes, bool) {
	c := Changes{Epoch: epoch, Start: w.start, Complete: int32(min(w.complete, math.MaxInt32)), Batches: buf[:0]}
	if !w.Unsaved() {
		return c, false
	}
	from := w.find(w.dirty.first)
	to := min(w.find(w.dirty.end)+1, len(w.runs))
	for i := from; i < to; i++ {
		if r := &w.runs[i]; r.unsaved {
			r.unsaved = false
			c.add(w.spanOf(i), &r.progress)
		}
	}
	w.tidy(from, to)
	w.moved, w.dirty, w.saving = false, span{}, true
	if w.queue != nil {
		w.queue.BeginSave()
	}
	return c, true
}

// add appends the state of the records in s.
func (c *Changes) add(s span, p *progress) {
	b := Batch{First: s.first, Last: s.end - 1, Delivery: p.state, Count: p.count}
	if p.state == acquired { // the stored state does not count a delivery that is not finished
		b.Delivery, b.Count = Available, p.count-1
	}
	if n := len(c.Batches); n > 0 {
		previous := &c.Batches[n-1]
		if previous.Last+1 == b.First && previous.Delivery == b.Delivery && previous.Count == b.Count {
			previous.Last = b.Last
			return
		}
	}
	c.Batches = append(c.Batches, b)
}

// Saved tells the Window that the last result of Changes is stored. In a queue, that frees the keys of the records that
// it finished.
func (w *Window) Saved() {
	w.saving = false
	if w.queue != nil {
		w.queue.EndSave()
	}
}
