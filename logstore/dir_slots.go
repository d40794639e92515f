package logstore

import "sync"

// slot is what a directory knows about one log, open or not. Dir.mu guards it.
type slot struct {
	// The entries that the next checkpoint writes.
	offsets [offsetFiles]int64
	has     [offsetFiles]bool
	sized   bool
	sizes   segmentSizes

	summary *storedSummary // until the opening begins
	opening *opening       // while it is being opened
	log     *Log           // from then on
}

// opening lets other callers wait for a log that is being opened.
type opening struct {
	done sync.WaitGroup
	log  *Log
	err  error
}

// isListed reports whether a checkpoint file has an entry for the log.
func (r *slot) isListed() bool { return r.sized || r.has != [offsetFiles]bool{} }

// setOffset sets an entry, or removes it if ok is false. It reports whether this is a change.
func (r *slot) setOffset(file int, offset int64, ok bool) (changed bool) {
	if !ok {
		offset = 0
	}
	changed = r.has[file] != ok || r.offsets[file] != offset
	r.offsets[file], r.has[file] = offset, ok
	return changed
}

// setSizes is setOffset for sizesFile.
func (r *slot) setSizes(sizes segmentSizes, ok bool) (changed bool) {
	if !ok {
		sizes = segmentSizes{}
	}
	changed = r.sized != ok || r.sizes != sizes
	r.sizes, r.sized = sizes, ok
	return changed
}

// slots has a slot for each log that has an entry or a summary, is being opened, or is open.
type slots map[topicPartition]*slot

// get returns a copy of a slot, which is empty for an unknown log.
func (m slots) get(tp topicPartition) slot {
	if r := m[tp]; r != nil {
		return *r
	}
	return slot{}
}

// edit returns a slot, and adds it if necessary.
func (m slots) edit(tp topicPartition) *slot {
	r := m[tp]
	if r == nil {
		r = new(slot)
		m[tp] = r
	}
	return r
}

// prune removes a slot that has become empty.
func (m slots) prune(tp topicPartition) {
	if m.get(tp) == (slot{}) {
		delete(m, tp)
	}
}

// openSlot is a log with its slot. The log has been removed if slot.log differs.
type openSlot struct {
	*slot
	open *Log
}

func (m slots) open() []openSlot {
	list := make([]openSlot, 0, len(m))
	for _, r := range m {
		if r.log != nil {
			list = append(list, openSlot{r, r.log})
		}
	}
	return list
}
