package share

import "slices"

// lot is a range of whole batches of the log that a member has got together at their first delivery. Throttled deliveries are parts of one lot.
// After Load, each stored range is one.
type lot struct{ first, end int64 }

// findLot returns the index of the first lot that ends after the offset.
func (w *Window) findLot(offset int64) int {
	i, _ := slices.BinarySearchFunc(w.lots, offset, func(l lot, offset int64) int {
		if l.end <= offset {
			return -1
		}
		return 1
	})
	return i
}

// lotAt returns the lot of a record. Before its first delivery, that is the rest of its batch, which ends at `end`.
func (w *Window) lotAt(offset, end int64) (_ lot, isNew bool) {
	i := w.findLot(offset)
	if i == len(w.lots) {
		return lot{offset, end}, true
	}
	if w.lots[i].first <= offset {
		return w.lots[i], false
	}
	return lot{offset, min(end, w.lots[i].first)}, true
}

// addLot notes a new lot. With `extends` it becomes a part of the previous one.
func (w *Window) addLot(l lot, extends bool) {
	if i := w.findLot(l.first); extends && i > 0 && w.lots[i-1].end == l.first {
		w.lots[i-1].end = l.end
	} else {
		w.lots = slices.Insert(w.lots, i, l)
	}
}

// dropLots forgets the lots before the Window.
func (w *Window) dropLots() { w.lots = slices.Delete(w.lots, 0, w.findLot(w.start)) }
