package search

import (
	"encoding/binary"
	"hash/crc32"
	"math"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"blumfeld/internal/lineage"
	"blumfeld/logstore"
	"blumfeld/logstore/epoch"
	"blumfeld/protocol/batch"
)

// This file imitates a logstore.Log, with its names.

const (
	maxOffsets = 4
	none       = math.MaxInt64
)

// record is a batch with one offset. The zero value is one that the log knows nothing of.
type record struct {
	epoch int32
	value byte
}

// segment is the only file of a log. The records below its base stand for the snapshot of the producers.
type segment struct {
	records   [maxOffsets]record
	base, end int64
}

// manifest is what a log saves about itself.
type manifest struct {
	start, flushed, highWatermark, unproven int64
	terms                                   lineage.Saved
}

// log shares its slices and its epochs with other states, so it never changes them in place.
type log struct {
	segment
	manifest // in memory
	epochs   *epoch.Cache
	leading  bool
	cut      int64 // see logstore.unsyncedCut

	saved        manifest
	truncated    []segment // as they were before each truncation since the last flush
	clean        bool      // it was closed, and not opened since
	manifestLost bool
}

func emptyLog() log {
	m := manifest{unproven: none}
	return log{manifest: m, saved: m, cut: none, epochs: &epoch.Cache{}}
}

func (l *log) Lineage() lineage.Log {
	return lineage.Log{Lineage: l.terms.Lineage.Before(l.end), End: l.end}
}

func (l *log) Offsets() logstore.Offsets {
	return logstore.Offsets{LogStart: l.start, HighWatermark: l.highWatermark, LastStable: l.highWatermark, LogEnd: l.end}
}

func (l *log) Size() int64                              { return l.end - l.base }
func (l *log) LatestEpoch() (int32, bool)               { return l.epochs.Latest() }
func (l *log) EpochAt(offset int64) (int32, bool)       { return l.epochs.At(offset) }
func (l *log) EndOffsetForEpoch(e int32) (int32, int64) { return l.epochs.EndOffset(e, l.end) }
func (l *log) EndOfBatches(end int64) (int64, error)    { return end, nil }
func (l *log) Unproven() (int64, bool)                  { return l.unproven, l.unproven != none }
func (l *log) Prove(offset int64)                       { l.unproven = l.epochs.NextStart(offset) }
func (l *log) SetHighWatermark(offset int64)            { l.highWatermark = max(l.start, min(offset, l.end)) }

func (l *log) CertainEndForEpoch(e int32) (int32, int64, error) {
	found, end := l.EndOffsetForEpoch(e)
	return found, end, nil
}

// The topic is not compacted.

func (l *log) Compacted() bool                        { return false }
func (l *log) CleanedTo() int64                       { return 0 }
func (l *log) Purged() (logstore.Purge, error)        { return logstore.Purge{}, nil }
func (l *log) LimitPurges() error                     { panic("nothing was purged") }
func (l *log) BeginAgain(int64, logstore.Purge) error { panic("nothing was purged") }

func (l *log) ownEpochs() *epoch.Cache {
	shared := l.epochs
	l.epochs = &epoch.Cache{}
	l.epochs.CopyFrom(shared)
	return l.epochs
}

// encode returns a batch header for each record, with the value as its base sequence.
func (s *segment) encode(from, to int64) []byte {
	run := make([]byte, (to-from)*batch.HeaderSize)
	for i, r := range s.records[from:to] {
		r.encode(run[i*batch.HeaderSize:][:batch.HeaderSize], from+int64(i))
	}
	return run
}

func (r record) encode(b batch.Batch, offset int64) {
	b.Stamp(offset, r.epoch)
	binary.BigEndian.PutUint32(b[8:], batch.HeaderSize-12)
	b[16], b[56] = batch.Magic, r.value
	binary.BigEndian.PutUint32(b[17:], crc32.Checksum(b[21:], crc32.MakeTable(crc32.Castagnoli)))
}

func (r record) crc() uint32 {
	b := make(batch.Batch, batch.HeaderSize)
	r.encode(b, 0)
	return b.CRC()
}

func decode(run []byte) (records []record) {
	for b := range slices.Chunk(batch.Batch(run), batch.HeaderSize) {
		records = append(records, record{b.LeaderEpoch(), byte(b.BaseSequence())})
	}
	return records
}

func (l *log) Batches(from int64, maxBytes int) ([]byte, error) {
	if from < l.start || from > l.end {
		return nil, kerr.OffsetOutOfRange
	}
	return l.encode(from, min(l.end, from+int64(max(maxBytes/batch.HeaderSize, 1)))), nil
}

func (l *log) ProducersAt(offset int64) ([]byte, error) {
	if offset < l.start {
		return nil, kerr.OffsetOutOfRange
	}
	return l.encode(0, offset), nil
}

func (l *log) DeleteRecordsBefore(offset int64) (int64, error) {
	if offset > l.highWatermark {
		return 0, kerr.OffsetOutOfRange
	}
	if offset > l.start {
		l.start = offset
		l.ownEpochs().TruncateFromStart(offset)
	}
	return l.start, nil
}

func (l *log) append(r record) {
	if latest, _ := l.LatestEpoch(); latest != r.epoch {
		l.ownEpochs().Assign(r.epoch, l.end)
	}
	l.records[l.end] = r
	l.end++
}

func (l *log) describe() manifest {
	m := l.manifest
	m.start = min(m.start, l.cut)
	return m
}

// openLog is a log that a step changes. It is a replication.Log.
type openLog struct {
	*log
	w        *world
	lineages bool
	moments  *[]log // unless nil, it gets the states in which a crash can leave the log within the step
}

func (l openLog) moment() {
	if l.moments != nil {
		checkpointed := *l.log
		checkpointed.saved = l.describe()
		*l.moments = append(*l.moments, *l.log, checkpointed)
	}
}

func (l openLog) flush() {
	l.moment()
	l.flushed, l.cut, l.truncated = l.end, none, nil
}

func (l openLog) save() {
	l.moment()
	l.saved, l.manifestLost = l.describe(), false
}

func (l openLog) saveStart() {
	if l.saved.start < l.start {
		if l.cut < l.start || l.flushed == 0 {
			l.flush()
		}
		l.save()
	}
}

func (l openLog) raiseStart(start int64) {
	if start > l.start {
		l.SetHighWatermark(max(l.highWatermark, start))
		_, err := l.DeleteRecordsBefore(start)
		l.w.must(err)
		l.saveStart()
	}
}

func (l openLog) hasTerms() bool { return l.lineages || l.terms.Lineage != "" }

func (l openLog) openLineage(next lineage.Lineage) {
	if l.terms.NeedsSync(next, lineage.Tail{Start: l.start, End: l.end, Truncated: l.cut != none}) {
		if l.terms.Lineage.Last().Start < l.end {
			l.w.costs("a sync")
		}
		if l.flush(); l.terms.Open {
			l.terms.Open = false
			l.save()
		}
	}
	l.terms, l.leading = lineage.Saved{Lineage: next, Open: next != ""}, false
	l.moment()
}

func (l openLog) SetLineage(of lineage.Lineage) error {
	if of = of.Before(l.end); of != l.terms.Lineage {
		l.openLineage(of)
	}
	return nil
}

func (l openLog) writeAsLeader(r record) {
	if l.hasTerms() && !(l.leading && l.terms.Lineage.Last().Epoch == r.epoch) {
		l.openLineage(l.terms.Lineage.With(lineage.Term{ID: l.w.newID(), Epoch: r.epoch, Start: l.end}))
		l.leading = true
	}
	l.append(r)
}

func (l openLog) WriteWithLineage(run []byte, of lineage.Lineage) (bool, error) {
	records, base := decode(run), batch.Batch(run).BaseOffset()
	l.openLineage(of.Before(max(l.end, base+int64(len(records)))))
	switch latest, _ := l.LatestEpoch(); {
	case base > l.end:
		l.w.breaks(confirmed, "a follower leaves a gap before offset %d", base)
	case base < l.end:
		return false, kerr.OffsetOutOfRange
	case records[0].epoch < latest:
		return false, kerr.FencedLeaderEpoch
	}
	for _, r := range records {
		l.append(r)
	}
	return false, nil
}

func (l openLog) KeepAsStray(from int64) error {
	if from = max(from, l.start); from < l.end {
		l.w.costs("a stray")
		l.w.release(&l.segment, from, l.end)
	}
	return nil
}

func (l openLog) TruncateTo(offset int64) error {
	if offset <= l.start && offset < l.end {
		return l.StartWith(offset, nil)
	}
	if l.start == l.end {
		l.saveStart()
	}
	if offset < l.end {
		l.beforeTruncation(offset)
		l.noteCut(offset)
		l.shorten(offset)
		if l.SetHighWatermark(l.highWatermark); l.unproven >= offset {
			l.unproven = none
		}
	}
	l.ownEpochs().TruncateFromEnd(l.end)
	l.moment()
	return nil
}

func (s *segment) shorten(end int64) {
	s.end = end
	clear(s.records[end:])
}

func (l openLog) beforeTruncation(offset int64) {
	if l.leading = false; l.flushed > offset || l.saved.highWatermark > offset {
		l.highWatermark, l.flushed = min(l.highWatermark, max(offset, l.start)), min(l.flushed, offset)
		l.save()
	}
}

func (l openLog) noteCut(offset int64) {
	if l.cut = min(l.cut, offset); !slices.Contains(l.truncated, l.segment) {
		l.truncated = append(slices.Clip(l.truncated), l.segment)
	}
}

func (l openLog) StartWith(start int64, producers []byte) error {
	if l.cut < start {
		l.flush()
	}
	committed := l.highWatermark
	if l.beforeTruncation(min(start, l.start)); l.hasTerms() {
		l.terms = lineage.Saved{Lineage: lineage.Log{Lineage: l.terms.Lineage, End: l.end}.Emptied(start, l.w.newID)}
	}
	l.start, l.highWatermark = start, min(committed, start)
	l.save()
	l.startOver(start)
	if l.moment(); producers != nil {
		copy(l.records[:], decode(producers))
		l.flush()
	}
	return nil
}

func (l openLog) startOver(start int64) {
	l.noteCut(start)
	l.segment, l.epochs = segment{base: start, end: start}, &epoch.Cache{}
	l.start, l.highWatermark, l.flushed, l.unproven = start, start, min(l.flushed, start), none
}
