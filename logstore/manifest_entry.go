package logstore

import (
	"cmp"
	"math"
	"slices"

	"blumfeld/logstore/epoch"
	"blumfeld/logstore/internal/manifest"
)

// restoreOffsets initializes the offsets and lineage from a manifest entry while the log is being opened.
func (l *Log) restoreOffsets(r manifest.Log) {
	l.flusher.recoveryPoint.Store(r.Flushed)
	l.offsets.start.Store(r.Start)
	l.offsets.forceHighWatermark(r.HighWatermark)
	l.compaction.cleanedTo.Store(cmp.Or(r.Cleaned, -1))
	l.unverifiedEpochsFrom.Store(cmp.Or(r.UnverifiedFrom, math.MaxInt64))
	l.lineage.restore(r.Terms)
}

// buildEntry returns the manifest entry of a loaded log and its unpacked layout. Both cover only the data below
// flushed. The Fingerprint field, which detects changes to the partition directory, is left unset.
func (l *Log) buildEntry(flushed int64) (manifest.Log, manifest.Layout) {
	entry := manifest.Log{
		Exists:        true,
		TopicID:       l.topicID,
		Start:         l.flusher.truncation.safeLogStart(l.offsets.start.Load()),
		Flushed:       flushed,
		HighWatermark: l.Offsets().HighWatermark,
		Cleaned:       l.CleanedTo(),
	}
	if offset, ok := l.Unproven(); ok {
		entry.UnverifiedFrom = offset
	}

	var layout manifest.Layout
	mayBeSwapping := l.swapping.Load() || l.compaction.uncleanable.Load()
	if !mayBeSwapping {
		layout.Segments = describeSegments(l.segments.all(), flushed)
	}
	layout.Epochs = slices.DeleteFunc(l.epochs.Entries(), func(e epoch.Entry) bool { return e.Start >= flushed })
	entry.Layout = layout.Pack()
	entry.Terms = l.lineage.get().Saved
	return entry, layout
}

// describeSegments describes the segments that end at or below an offset. It reads no file.
func describeSegments(segments []*segment, upTo int64) (list []manifest.Segment) {
	for _, s := range segments {
		s.mu.Lock()
		d := manifest.Segment{
			Base:        s.base,
			Bytes:       s.size,
			FirstTime:   manifest.Unknown,
			LargestTime: manifest.Unknown,
			TxnIndex:    s.hasTxnIndex(),
		}
		if s.hasFirstTime || s.size == 0 {
			d.FirstTime = max(s.firstTime, -1)
		}
		if s.hasMaxTime {
			d.LargestTime = s.knownLargestTime()
		}
		next := s.endOffset
		s.mu.Unlock()
		if next > upTo {
			break
		}
		list = append(list, d)
	}
	return list
}

// refreshEntry updates the catalog from the log's current state. It is called only by manifest commits, which are
// serialized, so an older state never overwrites a newer one.
func (l *Log) refreshEntry() {
	var current manifest.Log
	changed := false
	if l.acquireIfLoaded() {
		defer l.release()
		current, _ = l.buildEntry(l.flusher.recoveryPoint.Load())
		changed = l.files.changed.Load() // read last, because writers set it first
	}
	l.editEntry(func(r *manifest.Log) {
		if current.Exists && (changed || !hasFingerprint(*r)) {
			*r = current
		}
		r.HighWatermark = l.Offsets().HighWatermark
		r.Terms = l.lineage.get().Saved
	})
}

// editEntry modifies the log's manifest entry in memory, unless the log was deleted.
func (l *Log) editEntry(change func(*manifest.Log)) {
	l.dir.mu.Lock()
	defer l.dir.mu.Unlock()
	if s := l.dir.catalog.get(l.tp); s.log == l || (s.opening != nil && s.opening.log == l) {
		l.dir.catalog.set(l.tp, func(r *manifest.Record) { change(&r.Log) })
	}
}

// saveEntry modifies the log's manifest entry and commits it.
func (l *loader) saveEntry(change func(*manifest.Log)) error {
	old := l.dir.entry(l.tp)
	l.editEntry(change)
	if l.dir.entry(l.tp) == old {
		return nil
	}
	err := l.dir.save()
	if err != nil {
		l.editEntry(func(r *manifest.Log) { *r = old }) // so that the next attempt saves again
	}
	return err
}

// lowerRecoveryPoint caps the recovery point at offset, in memory and in the manifest.
func (l *loader) lowerRecoveryPoint(offset int64) error {
	l.flusher.lowerRecoveryPoint(offset)
	return l.saveEntry(func(r *manifest.Log) { r.Flushed = min(r.Flushed, offset) })
}

// lowerToEnd caps the recovery point and the cleaner offset at end, so that new records are not mistaken for flushed or
// compacted ones.
func (l *loader) lowerToEnd(end int64) error {
	l.flusher.lowerRecoveryPoint(end)
	l.compaction.markDirtyFrom(end)
	return l.saveEntry(func(r *manifest.Log) {
		r.Cleaned = min(r.Cleaned, end)
		if r.Flushed > end {
			r.Flushed = end
			r.Layout = ""
		}
	})
}

// SaveStart makes the log start offset durable. Concurrent callers share one sync. It may wait for the disk, so the
// caller must not hold locks that block requests.
func (l *Log) SaveStart() error {
	d := l.dir
	start := l.offsets.start.Load()
	d.mu.Lock()
	_, entryDirty := d.catalog.unsaved[l.tp]
	startMayBeDirty := entryDirty && start > 0 // 0 is the default and need not be saved
	mustSave := startMayBeDirty || d.catalog.get(l.tp).Start < start
	d.mu.Unlock()
	if err := l.checkOnline(); err != nil || !mustSave {
		return err
	}
	// Flush first if an unsynced truncation caps the offset that can be saved, or if the log was never flushed and a
	// power loss could still lose its directory or topic ID.
	if l.flusher.truncation.pendingBelow(start) || l.flusher.recoveryPoint.Load() == 0 {
		if err := l.flushFilesTo(start); err != nil {
			return err
		}
	}
	if err := d.save(l); err != nil {
		return err
	}
	return l.checkOnline()
}
