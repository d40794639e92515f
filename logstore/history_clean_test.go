//go:build long

package logstore

import (
	"bytes"
	"math"
	"slices"

	"blumfeld/protocol/batch"
)

// key returns one of a few keys, so that most records are replaced after some time.
func (h *history) key() []byte { return []byte{'k', byte('a' + h.rng.IntN(12))} }

// clean runs a cleaning and applies it to the model. The cleaner's map may be too small for all dirty keys.
func (h *history) clean() {
	h.fatalIf(h.log.Load())
	if !h.cfg.Compact {
		return
	}
	o := CleanerConfig{DedupeBufferBytes: 24 * (2 + h.rng.Int64N(20)), LoadFactor: 1, IOBufferBytes: h.rng.IntN(3000), MaxBytesPerSecond: math.MaxFloat64}
	plan, _, err := h.log.cleanPlan()
	h.fatalIf(err)
	if !plan.Due {
		return
	}
	point := h.log.flusher.recoveryPoint.Load()
	done, err := NewCleaner(h.log.logger()).Clean(h.t.Context(), h.log, o)
	if err != nil {
		h.t.Errorf("clean: %v", err)
		return
	}
	h.note("clean offsets %d to %d at %d ms: %+v", done.From, done.To, h.clk.ms-startMs, done)
	if h.log.flusher.recoveryPoint.Load() > point {
		h.truncated, h.durable = nil, h.end
	}
	if done.From != plan.FirstDirty || done.To <= done.From || done.To > plan.Limit {
		h.t.Errorf("cleaned offsets %d to %d, but the plan was offsets %d to %d", done.From, done.To, plan.FirstDirty, plan.Limit)
	}
	// Markers above the cleaned part can abort records inside it. So the truncation of such a marker also affects the
	// cleaned part. Therefore the model treats the whole log as cleaned.
	h.compacted, h.cleanedTo = true, max(h.cleanedTo, h.end)
	h.modelClean(done)
}

// modelClean applies the rules of compaction to the model and compares the result with the files. Then it updates the
// model.
func (h *history) modelClean(done CleanStats) {
	first := h.log.segments.first().base
	newest := map[string]int64{}
	aborted, ended := map[int64]bool{}, map[int64]*modelTxn{} // keys: base offsets of data batches in `aborted`, of markers in `ended`
	for _, t := range transactions(h.batches) {
		for _, b := range t.data {
			aborted[b.BaseOffset()] = t.aborted()
		}
		if t.marker != nil {
			ended[t.marker.BaseOffset()] = t
		}
	}
	for _, b := range h.batches {
		if b.IsControl() || aborted[b.BaseOffset()] {
			continue
		}
		for r := range b.Records() {
			if r.Offset >= done.From && r.Offset < done.To {
				newest[string(r.Key)] = r.Offset
			}
		}
	}
	// The cleaner's map may become full in the middle of a batch. Then it may have keys of records from done.To on. So
	// older records with these keys may be missing.
	maybeInMap := map[string]bool{}
	for _, b := range h.batches {
		if b.LastOffset() < done.To || b.IsControl() {
			continue
		}
		for r := range b.Records() {
			maybeInMap[string(r.Key)] = maybeInMap[string(r.Key)] || r.Offset >= done.To
		}
		break
	}
	last := map[int64]int64{}
	for _, p := range h.log.Producers() {
		if p.LastSequence >= 0 {
			last[p.ProducerID] = h.log.lastOffsetOf(p.ProducerID)
		}
	}
	// A crash may have brought back some old batches below uncheckedBelow. They are not compared.
	got := slices.DeleteFunc(h.fileBatches(), func(b batch.Batch) bool { return b.LastOffset() < h.uncheckedBelow })
	var model []batch.Batch
	for _, b := range h.batches {
		if b.BaseOffset() < first || b.LastOffset() < h.uncheckedBelow {
			model = append(model, b) // retention deleted the batch, and a crash may bring it back
			continue
		}
		var cleaned batch.Batch
		if len(got) > 0 && got[0].BaseOffset() == b.BaseOffset() {
			cleaned, got = got[0], got[1:]
		}
		if b.IsControl() {
			model = h.modelCleanMarker(model, max(first, h.uncheckedBelow), b, cleaned, ended[b.BaseOffset()])
			continue
		}
		var want []batch.Record
		tombstone := false
		horizon, has := b.DeleteHorizon()
		for r := range b.Records() {
			keep := r.Offset >= done.To
			if at, ok := newest[string(r.Key)]; !keep && (!ok || r.Offset >= at) {
				keep = r.Value != nil || !has || h.clk.ms < horizon
			}
			// Aborted records are missing in all batches that were rewritten.
			if aborted[b.BaseOffset()] && (b.LastOffset() < done.To || cleaned == nil || cleaned.Count() == 0) {
				keep = false
			} else if aborted[b.BaseOffset()] {
				keep = true
			}
			if keep {
				r.Key, r.Value = bytes.Clone(r.Key), bytes.Clone(r.Value)
				want = append(want, r)
			}
		}
		switch {
		case cleaned == nil && slices.ContainsFunc(want, func(r batch.Record) bool { return r.Offset >= done.To || !maybeInMap[string(r.Key)] }):
			h.t.Errorf("batch with offsets %d to %d is missing, but %d of its records must stay", b.BaseOffset(), b.LastOffset(), len(want))
		case cleaned == nil && last[b.ProducerID()] == b.LastOffset() && b.HasProducerID():
			h.t.Errorf("batch with offsets %d to %d is missing, but it is the last batch of producer %d", b.BaseOffset(), b.LastOffset(), b.ProducerID())
		}
		if cleaned == nil {
			continue
		}
		if cleaned.LastOffset() != b.LastOffset() || cleaned.LeaderEpoch() != b.LeaderEpoch() || cleaned.ProducerID() != b.ProducerID() || cleaned.BaseSequence() != b.BaseSequence() {
			h.t.Errorf("batch with offsets %d to %d now has offsets %d to %d", b.BaseOffset(), b.LastOffset(), cleaned.BaseOffset(), cleaned.LastOffset())
		}
		for r := range cleaned.Records() {
			tombstone = tombstone || r.Value == nil
		}
		// (A batch above the cleaned part gets a delete horizon only if its segment was rewritten.)
		at, ok := cleaned.DeleteHorizon()
		if ok && !has && (!tombstone || at != h.clk.ms+h.cfg.DeleteRetentionMs) || ok && has && at != horizon ||
			!ok && (has && cleaned.Count() > 0 || tombstone && b.LastOffset() < done.To) {
			h.t.Errorf("batch with offsets %d to %d has delete horizon %d (set: %v), before the cleaning it had %d (set: %v); has a tombstone: %v", b.BaseOffset(), b.LastOffset(), at, ok, horizon, has, tombstone)
		}
		i := 0
		for r, err := range cleaned.Records() {
			for err == nil && i < len(want) && r.Offset > want[i].Offset && want[i].Offset < done.To && maybeInMap[string(want[i].Key)] {
				i++
			}
			if err != nil || i >= len(want) || r.Offset != want[i].Offset || r.Timestamp != want[i].Timestamp ||
				!bytes.Equal(r.Key, want[i].Key) || !bytes.Equal(r.Value, want[i].Value) || (r.Value == nil) != (want[i].Value == nil) {
				h.t.Errorf("batch with offsets %d to %d: record %d is %+v, error %v; the model does not have this record", b.BaseOffset(), b.LastOffset(), i, r, err)
				return
			}
			i++
		}
		for i < len(want) && want[i].Offset < done.To && maybeInMap[string(want[i].Key)] {
			i++
		}
		if i != len(want) {
			h.t.Errorf("batch with offsets %d to %d has %d records, want %d", b.BaseOffset(), b.LastOffset(), i, len(want))
		}
		model = append(model, cleaned)
	}
	if len(got) > 0 {
		h.t.Errorf("the log has an unexpected batch at offset %d", got[0].BaseOffset())
	}
	h.batches = model
	segments := h.log.segments.all()
	for i, s := range segments[:len(segments)-1] {
		if size, next := s.extent(); next != segments[i+1].base || size == 0 {
			h.t.Errorf("the segment with base offset %d ends at offset %d and has %d bytes; the next segment begins at offset %d", s.base, next, size, segments[i+1].base)
		}
	}
}

// modelCleanMarker updates the model for a marker after a cleaning. The marker must stay while the log has data of its
// transaction at the offset `first` or later. testdata/markers.txt shows which later cleaning removes it.
func (h *history) modelCleanMarker(model []batch.Batch, first int64, b, cleaned batch.Batch, t *modelTxn) []batch.Batch {
	hasData := false
	if t != nil {
		hasData = slices.ContainsFunc(model, func(m batch.Batch) bool {
			return m.BaseOffset() >= first && slices.ContainsFunc(t.data, func(d batch.Batch) bool { return d.BaseOffset() == m.BaseOffset() })
		})
	}
	if hasData && (cleaned == nil || cleaned.Count() != b.Count()) {
		h.t.Errorf("the marker at offset %d is missing, but the transaction of producer %d still has records", b.BaseOffset(), b.ProducerID())
	}
	if cleaned == nil {
		return model
	}
	if cleaned.LastOffset() != b.LastOffset() || cleaned.LeaderEpoch() != b.LeaderEpoch() || cleaned.ProducerID() != b.ProducerID() {
		h.t.Errorf("marker at offset %d now has offsets %d to %d", b.BaseOffset(), cleaned.BaseOffset(), cleaned.LastOffset())
	}
	return append(model, cleaned)
}

// fileBatches returns the batches of all segments, including batches below the log start.
func (h *history) fileBatches() (all []batch.Batch) {
	h.fatalIf(h.log.ensureLoaded())
	for _, s := range h.log.segments.all() {
		f, size, _, err := s.acquire()
		h.fatalIf(err)
		r := batchReader{f: f.f, path: s.path(), end: size}
		for r.pos < size {
			b, err := r.next()
			h.fatalIf(err)
			all = append(all, slices.Clone(b))
		}
		f.release()
	}
	return all
}

func (l *Log) lastOffsetOf(producerID int64) int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	for b := range l.producers.LastBatches(math.MaxInt64) {
		if b.ProducerID == producerID {
			return b.LastOffset
		}
	}
	return -1
}
