//go:build long

package logstore

import (
	"fmt"
	"slices"

	"blumfeld/logstore/vfs"
	"blumfeld/protocol/batch"
)

// check compares all results of the log's methods with the model.
func (h *history) check() {
	t := h.t
	h.fatalIf(h.log.Load())
	var want []batch.Batch
	for _, b := range h.batches {
		if b.LastOffset() >= h.start {
			want = append(want, b)
		}
	}
	got := h.readBatches(h.start)
	if !slices.EqualFunc(got, want, func(a, b batch.Batch) bool { return string(a) == string(b) }) {
		t.Errorf("the log has the batches%s, the model has%s", describe(got), describe(want))
		return
	}
	if h.end > h.start {
		// Read between two random offsets.
		from := h.start + h.rng.Int64N(h.end-h.start)
		limit := from + h.rng.Int64N(h.end-from+1)
		sl, err := h.log.Read(from, limit, 1<<20, true)
		if err != nil {
			t.Errorf("read from offset %d to %d: %v", from, limit, err)
		}
		p, _ := sl.AppendTo(nil)
		sl.Release()
		for len(p) > 0 {
			b, rest, err := batch.Next(p)
			if err != nil || b.LastOffset() < from || b.LastOffset() >= limit {
				t.Errorf("read from offset %d to %d returned a batch with offsets %d to %d, error %v", from, limit, b.BaseOffset(), b.LastOffset(), err)
				break
			}
			p = rest
		}
	}
	h.checkTimes(want)
	h.checkEpochs(want)
	h.checkProducers()
	h.checkTxns()
}

// describe returns the offsets and the leader epoch of each batch.
func describe(list []batch.Batch) string {
	s := ""
	for _, b := range list {
		s += fmt.Sprintf(" %d-%d/%d", b.BaseOffset(), b.LastOffset(), b.LeaderEpoch())
	}
	return s
}

// readBatches reads all batches from an offset on, in pieces of random size.
func (h *history) readBatches(from int64) (got []batch.Batch) {
	end := h.log.Offsets().LogEnd
	for from < end {
		sl, err := h.log.Read(from, end, 1+h.rng.IntN(2000), true)
		if err != nil {
			h.t.Fatalf("read from offset %d: %v", from, err)
		}
		p, err := sl.AppendTo(nil)
		if m, ok := sl.Mapped(); ok && string(m) != string(p) {
			h.t.Fatalf("mapping differs from file at offset %d", from)
		}
		sl.Release()
		if err != nil {
			h.t.Fatalf("read from offset %d: %v", from, err)
		}
		if len(p) == 0 {
			break // a gap up to the end
		}
		for len(p) > 0 {
			b, rest, err := batch.Next(p)
			if err != nil {
				h.t.Fatalf("read from offset %d: %v", from, err)
			}
			if err := b.Validate(); err != nil {
				h.t.Fatal(err)
			}
			if b.LastOffset() < from {
				h.t.Fatalf("read from offset %d begins with a batch that ends at offset %d", from, b.LastOffset())
			}
			got = append(got, b)
			from = b.LastOffset() + 1
			p = rest
		}
	}
	return got
}

func (h *history) checkTimes(want []batch.Batch) {
	target := h.clk.ms - h.rng.Int64N(4000)
	var first, largest TimestampOffset
	haveFirst, haveLargest := false, false
	for _, b := range want {
		for r := range b.Records() {
			to := TimestampOffset{Offset: r.Offset, Timestamp: r.Timestamp, LeaderEpoch: b.LeaderEpoch()}
			if !haveFirst && r.Timestamp >= target && r.Offset >= h.start {
				first, haveFirst = to, true
			}
			if !haveLargest || r.Timestamp > largest.Timestamp {
				largest, haveLargest = to, true
			}
		}
	}
	got, ok, err := h.log.OffsetForTimestamp(target)
	if err != nil || ok != haveFirst || got != first {
		h.t.Errorf("OffsetForTimestamp(%d) returned %+v, found %v, error %v; the model has %+v, found %v", target, got, ok, err, first, haveFirst)
	}
	// The first segment may have records below the log start. As in Kafka, MaxTimestampOffset includes these records.
	if segments := h.log.segments.all(); segments[0].base == h.start {
		got, ok, err := h.log.MaxTimestampOffset()
		if err != nil || ok != haveLargest || got != largest {
			h.t.Errorf("MaxTimestampOffset returned %+v, found %v, error %v; the model has %+v, found %v", got, ok, err, largest, haveLargest)
		}
	}
}

func (h *history) checkEpochs(want []batch.Batch) {
	if len(want) == 0 || h.looseEpochs || h.compacted {
		return
	}
	for range 3 {
		epoch := want[0].LeaderEpoch() + h.rng.Int32N(h.epoch-want[0].LeaderEpoch()+1)
		wantEpoch, wantEnd := int32(-1), int64(-1)
		latest := want[len(want)-1].LeaderEpoch()
		switch {
		case epoch == latest:
			wantEpoch, wantEnd = epoch, h.end
		case epoch < latest:
			for _, b := range want {
				if b.LeaderEpoch() > epoch {
					wantEnd = b.BaseOffset()
					break
				}
				wantEpoch = b.LeaderEpoch()
			}
		}
		gotEpoch, gotEnd := h.log.EndOffsetForEpoch(epoch)
		if gotEpoch != wantEpoch || gotEnd != wantEnd {
			h.t.Errorf("EndOffsetForEpoch(%d): epoch %d, end offset %d; model: epoch %d, end offset %d; epoch entries %v", epoch, gotEpoch, gotEnd, wantEpoch, wantEnd, h.log.epochs.Entries())
		}
	}
}

// checkProducers checks that the log knows every producer of its batches. (It may also know producers whose batches
// were deleted.)
func (h *history) checkProducers() {
	got := map[int64]ProducerState{}
	for _, p := range h.log.Producers() {
		got[p.ProducerID] = p
	}
	for _, b := range h.batches {
		if !b.HasProducerID() || b.IsControl() || b.LastOffset() < max(h.uncheckedBelow, h.log.segments.first().base) {
			continue
		}
		// The sequence numbers are not compared if looseEpochs is set. One reason is that a crash can bring back
		// batches that retention had deleted. If the log had forgotten their producer before the crash, the
		// producer's newer batches began with sequence number 0 again. So older batches can have higher numbers.
		if p, ok := got[b.ProducerID()]; !ok || p.LastSequence < b.LastSequence() && !h.looseEpochs {
			h.t.Errorf("producer %d has state %+v, but its batch at offset %d has the last sequence number %d", b.ProducerID(), p, b.BaseOffset(), b.LastSequence())
		}
	}
	for id, p := range got {
		if next, ok := h.sequences[id]; ok && p.LastSequence+1 != next && p.LastSequence >= next {
			h.t.Errorf("producer %d has the last sequence number %d, want a number below %d", id, p.LastSequence, next)
		}
	}
}

// checkSummary compares an unloaded log with the same files after a full load, before and after retention.
func (h *history) checkSummary(mem *vfs.Mem) {
	if !h.log.Asleep() {
		return
	}
	h.ran.asleep++
	h.note("the log is unloaded")
	now := h.clk.ms + h.clk.ms%7*1000
	describe := func(mem *vfs.Mem) string {
		d, err := h.openDir(mem)
		h.fatalIf(err)
		defer d.Close()
		d.RecordSizes()
		l, err := d.OpenWhole("t", 0, testTopicID, h.cfg)
		h.fatalIf(err)
		// A marker that the high watermark has once passed limits the last stable offset no more. Only a replay brings that limit back.
		hw := l.Offsets().HighWatermark
		l.SetHighWatermark(h.passed)
		l.SetHighWatermark(hw)
		state := fmt.Sprint(l.Offsets(), l.Size(), l.unverifiedEpochsFrom.Load())
		if d.cleanShutdown { // recovery forgets epochs that have only a gap, so after a crash only the epochs of batches must agree
			state += fmt.Sprint(l.epochs.Entries())
		}
		due := sure(l.peekCleanPlan()).Due
		deleted, err := l.Retain(now)
		h.fatalIf(l.ensureLoaded())
		for _, s := range l.segments.all() {
			h.fatalIf(s.eachHeader(0, func(h header) error {
				if b := h.batch; b.LastOffset() >= l.offsets.start.Load() {
					state += fmt.Sprintln(l.EpochAt(b.LastOffset()))
				}
				return nil
			}))
		}
		return fmt.Sprint(state, due, deleted, err, l.Producers(), l.Offsets())
	}
	without := mem.Clone()
	h.fatalIf(touchFolder(without))
	if got, want := describe(mem.Clone()), describe(without); got != want {
		h.t.Errorf("with its summary the log is\n\t%s\nand without it\n\t%s", got, want)
	}
}
