//go:build long

package logstore

import (
	"math"
	"slices"

	"blumfeld/logstore/index"
	"blumfeld/logstore/producer"
	"blumfeld/protocol/batch"
)

// The producers 3 to 5 write only in transactions. A transaction ends at the next marker of its producer. So the model
// can find all transactions in its list of batches.

const firstTransactional = 3

// buildMarker returns a marker for a random producer. This producer need not have an open transaction.
func (h *history) buildMarker() batch.Batch {
	m := Marker{ProducerID: firstTransactional + h.rng.Int64N(3), Commit: h.rng.IntN(2) == 0}
	return producer.MarkerBatch(m, h.clk.ms)
}

// write appends a batch as a leader does. A transactional batch is verified first, and a marker uses AppendMarker.
func (h *history) write(b batch.Batch) (AppendInfo, error) {
	var info AppendInfo
	var v Verification
	var err error
	if b.IsControl() {
		kind, _, _ := b.ControlType()
		info, err = h.log.AppendMarker(Marker{ProducerID: b.ProducerID(), Epoch: b.ProducerEpoch(), Commit: kind == batch.Commit}, h.epoch)
		b.Stamp(max(info.BaseOffset, h.end), h.epoch)
	} else {
		if b.IsTransactional() {
			if v, _, err = h.log.BeginVerification(b.ProducerID(), b.ProducerEpoch(), b.BaseSequence(), false); err != nil {
				return info, err
			}
		}
		info, err = h.log.WriteAsLeader(b, h.epoch, v)
	}
	if err == nil && info.FlushDue {
		err = h.log.FlushTo(info.LastOffset + 1)
	}
	return info, err
}

// resetForgottenProducers resets the sequence numbers of producers that have only a marker left in the log.
func (h *history) resetForgottenProducers() {
	for _, p := range h.log.Producers() {
		if p.LastSequence < 0 {
			h.sequences[p.ProducerID] = 0
		}
	}
}

// modelTxn is a transaction in the model.
type modelTxn struct {
	producerID int64
	data       []batch.Batch
	marker     batch.Batch // nil while the transaction is open
}

func (t *modelTxn) aborted() bool {
	if t.marker == nil {
		return false
	}
	kind, empty, err := t.marker.ControlType()
	return err == nil && !empty && kind == batch.Abort
}

// transactions returns the transactions with data, sorted by marker. Open transactions are at the end.
func transactions(batches []batch.Batch) (list []*modelTxn) {
	open := map[int64]*modelTxn{}
	for _, b := range batches {
		if !b.IsTransactional() {
			continue
		}
		id := b.ProducerID()
		t := open[id]
		switch {
		case b.IsControl() && t != nil:
			t.marker = b
			list = append(list, t)
			delete(open, id)
		case b.IsControl():
		case t == nil:
			open[id] = &modelTxn{producerID: id, data: []batch.Batch{b}}
		default:
			t.data = append(t.data, b)
		}
	}
	for id := int64(firstTransactional); id < firstTransactional+3; id++ {
		if t := open[id]; t != nil {
			list = append(list, t)
		}
	}
	return list
}

// checkTxns compares the last stable offset, read_committed reads and the transaction indexes with the model.
func (h *history) checkTxns() {
	txns := transactions(h.batches)
	h.checkStable(txns)
	aborted := map[int64]bool{} // the keys are base offsets of batches
	for _, t := range txns {
		for _, b := range t.data {
			aborted[b.BaseOffset()] = t.aborted()
		}
	}
	if o := h.log.Offsets(); o.LastStable > h.start {
		from := h.start + h.rng.Int64N(o.LastStable-h.start)
		h.readCommitted(from, o.LastStable, aborted)
	}
	h.checkAbortedIndexes()
}

// checkStable checks the last stable offset. It is at most the start of the first open transaction. For the last stable
// offset, a transaction stays open until the high watermark is above its marker. If the first records of a transaction
// were deleted, the log may use the original start of the transaction, or the start of its first remaining batch. Both
// are correct.
func (h *history) checkStable(txns []*modelTxn) {
	low, high := h.hw, h.hw
	for _, t := range txns {
		first, seen := t.data[0].BaseOffset(), int64(math.MaxInt64)
		for _, b := range t.data {
			if b.LastOffset() >= h.start {
				seen = min(seen, b.BaseOffset())
			}
		}
		switch {
		case t.marker == nil:
			low, high = min(low, first), min(high, seen)
		case t.marker.LastOffset() >= h.hw:
			low = min(low, first)
		}
	}
	above := func(b batch.Batch) bool { return b.IsControl() && b.LastOffset() >= h.hw }
	if h.looseProducers || h.compacted && slices.ContainsFunc(h.batches, above) {
		low = h.start // a snapshot may have a transaction whose records were all removed
	}
	low, high = max(low, min(h.start, h.hw)), max(high, min(h.start, h.hw))
	if got := h.log.Offsets().LastStable; got < low || got > high {
		h.t.Errorf("last stable offset is %d, want %d to %d; log start %d, high watermark %d", got, low, high, h.start, h.hw)
	}
}

// readCommitted reads like a read_committed consumer, in pieces. It checks which batches the consumer must skip.
func (h *history) readCommitted(from, stable int64, aborted map[int64]bool) {
	for from < stable {
		sl, err := h.log.ReadCommitted(from, math.MaxInt64, 1+h.rng.IntN(2000), true)
		if err != nil {
			h.t.Fatalf("read of committed data from offset %d: %v", from, err)
		}
		p, err := sl.AppendTo(nil)
		list := slices.Clone(sl.Aborted)
		sl.Release()
		if err != nil {
			h.t.Fatalf("read of committed data from offset %d: %v", from, err)
		}
		if len(p) == 0 {
			return // a gap
		}
		slices.SortFunc(list, func(a, b AbortedTxn) int { return int(a.FirstOffset - b.FirstOffset) })
		leaveOut := map[int64]bool{}
		for len(p) > 0 {
			b, rest, err := batch.Next(p)
			h.fatalIf(err)
			if b.LastOffset() >= stable {
				h.t.Errorf("read_committed returned a batch up to offset %d, but the last stable offset is %d", b.LastOffset(), stable)
			}
			for len(list) > 0 && list[0].FirstOffset <= b.LastOffset() {
				leaveOut[list[0].ProducerID] = true
				list = list[1:]
			}
			if b.IsControl() {
				if kind, empty, err := b.ControlType(); err == nil && !empty && kind == batch.Abort {
					delete(leaveOut, b.ProducerID())
				}
			} else if out := b.IsTransactional() && leaveOut[b.ProducerID()]; out != aborted[b.BaseOffset()] {
				h.t.Errorf("batch with offsets %d to %d of producer %d: a consumer skips the batch: %v, the transaction was aborted: %v", b.BaseOffset(), b.LastOffset(), b.ProducerID(), out, aborted[b.BaseOffset()])
			}
			from, p = b.LastOffset()+1, rest
		}
		for _, t := range list {
			if h.compacted {
				break // the first batch of the transaction may have been removed
			}
			h.t.Errorf("the list has an aborted transaction of producer %d from offset %d on, but the read ended at offset %d", t.ProducerID, t.FirstOffset, from)
		}
	}
}

// checkAbortedIndexes checks the transaction indexes. Each entry must have a marker, and the entries must be in the
// order of their markers. A search for aborted transactions ends at the first entry whose last stable offset is at or
// after the end of the read. The search does not read the later entries. So the transactions of the later entries must
// not begin below this last stable offset.
func (h *history) checkAbortedIndexes() {
	markers := map[int64]batch.Batch{}
	for _, b := range h.batches {
		if b.IsControl() {
			markers[b.BaseOffset()] = b
		}
	}
	var all []index.AbortedTxn
	segments := h.log.segments.all()
	h.fatalIf(eachAborted(segments, 0, math.MaxInt64, func(e index.AbortedTxn) { all = append(all, e) }))
	last, stable := int64(-1), int64(0)
	for _, e := range all {
		m, ok := markers[e.LastOffset]
		if e.LastOffset >= max(h.start, h.uncheckedBelow) && (!ok || m.ProducerID() != e.ProducerID || !(&modelTxn{marker: m}).aborted()) {
			h.t.Errorf("aborted transaction %+v has no marker", e)
		}
		// (If a cleaning has removed the first records of a transaction, a search may end before it reads the entry of
		// this transaction.)
		if e.LastOffset <= last || e.FirstOffset < stable && e.FirstOffset >= max(h.start, h.uncheckedBelow) && !h.compacted {
			h.t.Errorf("aborted transaction %+v is listed after the marker at offset %d, which has the last stable offset %d", e, last, stable)
		}
		last, stable = e.LastOffset, e.LastStable
	}
}
