package sim

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"math"
	"slices"
	"time"

	"blumfeld/broker/replica"
	"blumfeld/logstore"
	"blumfeld/protocol/batch"
)

// compaction has the settings of a run whose topic is compacted. They differ from seed to seed.
type compaction struct {
	deleteRetention time.Duration
	backoff         time.Duration // between two cleanings of a broker
	keyBytes        int64         // memory of the cleaner for keys
	copyRate        int64         // bytes per second that a replica outside the ISR copies, until the faults end
}

func (c *cluster) newCompaction() *compaction {
	return &compaction{
		deleteRetention: time.Duration(c.rng.IntN(500)) * ms, backoff: time.Duration(200+c.rng.IntN(800)) * ms,
		keyBytes: 150 << c.rng.IntN(6), copyRate: 1000 << c.rng.IntN(10),
	}
}

// record returns the next record of a producer. In a compacted topic, each key is in use for a few seconds. So no later record hides it if
// a replica has a wrong value.
func (c *cluster) record(producer int64, sequence int32) batch.Record {
	r := batch.Record{Timestamp: c.recordTime().UnixMilli(), Value: fmt.Appendf(nil, "%d:%d", producer, sequence)}
	if c.compaction != nil {
		r.Key = fmt.Appendf(nil, "key %d", c.now.Milliseconds()/500+c.rng.Int64N(6))
		if c.rng.IntN(3) == 0 {
			r.Value = nil
		}
	}
	return r
}

// transact writes the transactions of two producers to a partition. It also stands for their coordinator. It calls the leader directly,
// and continues from the producer state that this leader has. So it need not know which of its batches were lost.
func (c *cluster) transact(at place, producers [2]int64) {
	if c.quiet || c.deleted(at.topic) {
		return
	}
	c.after(time.Duration(c.rng.Int64N(int64(4*c.pace))), func() { c.transact(at, producers) })
	n := c.node(c.histories[at].state.Leader)
	if n == nil || n.process == nil {
		return
	}
	p, id := n.process, producers[c.rng.IntN(len(producers))]
	p.after(0, func() {
		partition := p.partition(at)
		if partition == nil || c.quiet {
			return
		}
		state := logstore.ProducerState{LastSequence: -1, CurrentTxnStartOffset: -1}
		for _, s := range partition.Log().Producers() {
			if s.ProducerID == id {
				state = s
			}
		}
		if state.CurrentTxnStartOffset >= 0 && c.rng.IntN(2) == 0 {
			commit := state.CurrentTxnStartOffset%2 == 0 && id != c.histories[at].aborter // a coordinator repeats a lost marker with the same outcome
			a, err := partition.AppendMarker(replica.Marker{ProducerID: id, Commit: commit}, -1)
			c.note("producer %d ends its transaction at offset %d of %s, commit %v: %v", id, a.BaseOffset, c.name(at), commit, err)
			return
		}
		w := batch.NewBuilder()
		w.ProducerID, w.ProducerEpoch, w.BaseSequence, w.Transactional = id, 0, state.LastSequence+1, true
		if v, _, err := partition.BeginVerification(id, 0, w.BaseSequence, false); err == nil {
			a, err := partition.Append(w.Add(c.record(id, w.BaseSequence)).Build(), -1, v)
			c.note("producer %d writes in a transaction at offset %d of %s: %v", id, a.BaseOffset, c.name(at), err)
		}
	})
}

// clean compacts the dirtiest log of the broker, like replica.Cleaners.
func (p *process) clean() {
	p.c.touched(p) // the history needs the committed batches before compaction changes them
	var logs []*logstore.Log
	for _, partition := range p.hosted() {
		h, at := p.c.histories[partition.place], partition.Log().Offsets()
		h.cleaned = max(h.cleaned, at.LastStable)
		if at.HighWatermark < at.LogEnd && at.LastStable > max(h.cleanedEarly, partition.Log().CleanedTo()) {
			if _, stable := h.readCommitted(h.end); at.LastStable > stable {
				h.cleanedEarly = at.LastStable
			}
		}
		logs = append(logs, partition.Log())
	}
	o := logstore.CleanerConfig{DedupeBufferBytes: p.c.compaction.keyBytes, LoadFactor: 0.9, MaxBytesPerSecond: math.MaxFloat64}
	if !logstore.NewCleaner(slog.New(slog.DiscardHandler)).CleanDirtiest(context.Background(), logs, o) {
		return
	}
	for _, partition := range p.hosted() {
		purged, _ := partition.Log().Purged()
		p.c.note("broker %d has cleaned %s to offset %d, purges %+v", p.node.id, p.c.name(partition.place), partition.Log().CleanedTo(), purged)
	}
}

// compacts reports whether a batch is what compaction can leave of the committed batch k.
func (k known) compacts(b batch.Batch) bool {
	original := batch.Batch(k.bytes)
	if b.LastOffset() != k.last || b.LeaderEpoch() != original.LeaderEpoch() || b.ProducerID() != original.ProducerID() ||
		b.BaseSequence() != original.BaseSequence() {
		return false
	}
	all := entries(original)
	return !slices.ContainsFunc(entries(b), func(e entry) bool { return !slices.Contains(all, e) })
}

// entry is a record. A tombstone has an empty value.
type entry struct {
	offset     int64
	key, value string
}

func entries(b batch.Batch) (list []entry) {
	for r := range b.Records() {
		list = append(list, entry{r.Offset, string(r.Key), string(r.Value)})
	}
	return list
}

// table is the last value of each key, as a consumer knows it that has read from the start of the log.
type table map[string]string

func (t table) add(b batch.Batch) {
	for _, e := range entries(b) {
		if t[e.key] = e.value; e.value == "" {
			delete(t, e.key)
		}
	}
}

func isAbort(b batch.Batch) bool {
	kind, empty, _ := b.ControlType()
	return !empty && kind == batch.Abort
}

// readCommitted returns the table and the last stable offset that a replica with this high watermark must give to a consumer.
func (h *history) readCommitted(highWatermark int64) (t table, stable int64) {
	var visible []batch.Batch
	open := make(map[int64][]batch.Batch) // by producer id
	for _, k := range h.batches {
		switch b := batch.Batch(k.bytes); {
		case k.last >= highWatermark:
		case b.IsControl():
			if !isAbort(b) {
				visible = append(visible, open[b.ProducerID()]...)
			}
			delete(open, b.ProducerID())
		case b.IsTransactional():
			open[b.ProducerID()] = append(open[b.ProducerID()], b)
		default:
			visible = append(visible, b)
		}
	}
	t, stable = make(table), highWatermark
	for _, batches := range open {
		stable = min(stable, batches[0].BaseOffset())
	}
	slices.SortFunc(visible, func(a, b batch.Batch) int { return int(a.BaseOffset() - b.BaseOffset()) })
	for _, b := range visible {
		if b.BaseOffset() < stable {
			t.add(b)
		}
	}
	return t, stable
}

// consume reads a replica like a consumer with isolation.level=read_committed.
func consume(log *logstore.Log) (table, error) {
	t, at := make(table), log.Offsets()
	for from := at.LogStart; ; {
		slice, err := log.ReadCommitted(from, at.LogEnd, 1<<20, true)
		if err != nil {
			return nil, err
		}
		aborted := slices.Clone(slice.Aborted)
		records, err := slice.AppendTo(nil)
		slice.Release()
		if err != nil || len(records) == 0 {
			return t, err
		}
		for len(records) > 0 {
			b, rest, err := batch.Next(records)
			if err != nil {
				return nil, err
			}
			begun := func(a logstore.AbortedTxn) bool {
				return a.ProducerID == b.ProducerID() && a.FirstOffset <= b.LastOffset()
			}
			switch {
			case b.IsControl() && isAbort(b):
				aborted = slices.DeleteFunc(aborted, begun)
			case !b.IsControl() && !slices.ContainsFunc(aborted, begun):
				t.add(b)
			}
			from, records = b.LastOffset()+1, rest
		}
	}
}

// compareTables checks what consumers get from the replicas of a broker that may become leader. It cannot compare the records
// up to an offset that compaction may have passed: a record below this offset can be missing because of a record above it.
func (p *process) compareTables() {
	c := p.c
	c.touched(p)
	for _, partition := range p.hosted() {
		h, at := c.histories[partition.place], partition.Log().Offsets()
		if !c.mustHave(p.node, h.at) || at.HighWatermark < h.cleaned {
			continue
		}
		want, stable := h.readCommitted(at.HighWatermark)
		got, err := consume(partition.Log())
		switch {
		case err != nil:
			c.fail("broker %d cannot read %s: %v", p.node.id, c.name(h.at), err)
		case at.LastStable > stable && at.HighWatermark < at.LogEnd:
			// After a restart, a marker above the high watermark no longer holds the last stable offset back, as in Kafka.
		case at.LastStable > stable && stable < h.cleanedEarly:
			// Compaction has then removed the first batch of that transaction. Its outcome is decided, even if the marker was truncated.
		case at.LastStable != stable:
			c.fail("broker %d: the last stable offset of %s is %d, want %d", p.node.id, c.name(h.at), at.LastStable, stable)
		case stable >= h.cleaned && !maps.Equal(got, want):
			c.fail("broker %d: a consumer of %s up to offset %d gets %v, want %v", p.node.id, c.name(h.at), stable, got, want)
		}
	}
}
