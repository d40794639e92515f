package logstore

import (
	"errors"
	"io/fs"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"blumfeld/internal/invariants"
	"blumfeld/logstore/epoch"
	"blumfeld/logstore/vfs"
)

// Flushing
//
// Appends only write to the page cache. A flush makes them durable and advances the recovery point, without blocking
// appends or reads while it waits for the disk.
//
// Invariant: everything below the recovery point is durable, because recovery does not check it. That includes batches,
// index entries, leader epochs, producer snapshots and directory entries. A flush therefore:
//
//  1. Captures the end offset and the unsynced files under Log.mu.
//  2. Syncs the files and then the directories, without Log.mu. Concurrent appends are left to the next flush.
//  3. Advances the recovery point in memory, to the captured offset.
//
// The manifest picks up the new recovery point at a later commit. A stale value is safe, since it only makes recovery
// check more batches; saveGap handles the one exception. A failed fsync is never retried; see syncError.
//
// Records above the recovery point can also be durable, in the journal. That is enough to acknowledge them.
//
// Lock order: Log.flushes, flushState.mu, Log.mu. Concurrent callers queue in Log.flushes and share one flush. Holding
// flushState.mu throughout prevents a truncation from invalidating the captured offset.

// flushState tracks how much of a log is durable.
type flushState struct {
	// mu serializes flushes with truncations, segment swaps, unloading and closing. It is held across fsync.
	mu            sync.Mutex
	recoveryPoint atomic.Int64 // written under mu, or by the loader
	journaled     atomic.Int64 // the records from the recovery point to this offset, if any, are durable in the journal
	gapEnd        atomic.Int64 // end of an offset gap above the saved recovery point, or MaxInt64; see saveGap
	lastFlushMs   atomic.Int64
	truncation    unsyncedTruncation
}

// isDurableInFiles reports whether the records below offset will survive a crash even without the journal.
func (f *flushState) isDurableInFiles(offset int64) bool {
	return f.recoveryPoint.Load() >= offset && f.gapEnd.Load() > offset
}

// isDurable reports whether the records below offset will survive a crash.
func (f *flushState) isDurable(offset int64) bool {
	return f.durableEnd() >= offset && f.gapEnd.Load() > offset
}

// durableEnd returns the offset after the last record that is flushed or in the journal.
func (f *flushState) durableEnd() int64 {
	journaled := f.journaled.Load() // read first, because leaveJournal clears it after its flush
	return max(journaled, f.recoveryPoint.Load())
}

// hasUnsavedGap reports whether an offset gap is waiting for saveGap.
func (f *flushState) hasUnsavedGap() bool { return f.gapEnd.Load() != math.MaxInt64 }

// intervalElapsed reports whether intervalMs has passed since the last flush, or the clock was set back before it.
func (f *flushState) intervalElapsed(now, intervalMs int64) bool {
	if intervalMs == math.MaxInt64 {
		return false
	}
	elapsed := now - f.lastFlushMs.Load()
	return elapsed < 0 || elapsed >= intervalMs
}

// advanceRecoveryPoint records that everything below offset is durable. The caller holds mu.
func (f *flushState) advanceRecoveryPoint(offset int64) {
	f.recoveryPoint.Store(max(f.recoveryPoint.Load(), offset))
	f.truncation.synced()
}

// lowerRecoveryPoint caps the in-memory recovery point at offset. The caller holds mu or is loading the log.
func (f *flushState) lowerRecoveryPoint(offset int64) {
	f.recoveryPoint.Store(min(f.recoveryPoint.Load(), offset))
}

// Flush makes everything appended so far durable.
func (l *Log) Flush() error { return l.FlushTo(l.offsets.end.Load()) }

// FlushIfDue flushes if flush.ms has elapsed since the last flush, or if the clock was set back. now is in Unix ms.
func (l *Log) FlushIfDue(now int64) error {
	hasUnflushed := l.flusher.durableEnd() < l.offsets.end.Load()
	if !hasUnflushed || !l.flusher.intervalElapsed(now, l.cfg.Load().FlushMs) {
		return nil
	}
	return l.Flush()
}

// FlushTo makes the previously appended records below offset durable, so that the caller may acknowledge them. It is
// [SyncAll] for one log.
func (l *Log) FlushTo(offset int64) error {
	requests := [1]SyncRequest{{Log: l, End: offset}}
	SyncAll(requests[:])
	return requests[0].Err
}

// flushFilesTo is like FlushTo, but does not rely on the journal, and so advances the recovery point to offset.
func (l *Log) flushFilesTo(offset int64) error {
	if l.flusher.isDurableInFiles(offset) {
		return nil
	}
	return l.flush()
}

// flushDue reports whether the records below offset must be flushed before they are acknowledged, either because
// flush.messages was reached or because they follow a gap (see saveGap).
func (l *Log) flushDue(cfg *Config, offset int64) bool {
	if l.flusher.gapEnd.Load() <= offset {
		return true
	}
	if cfg.FlushMessages == math.MaxInt64 {
		return false
	}
	durable := l.flusher.durableEnd()
	return durable < offset && l.offsets.end.Load()-durable >= cfg.FlushMessages
}

// AwaitsFlush reports whether flush.messages requires a flush before the records below end are committed. If so, the
// high watermark may advance only to the returned offset.
func (l *Log) AwaitsFlush(end int64) (flushed int64, awaits bool) {
	flushed = l.flusher.durableEnd()
	return flushed, end-flushed >= l.cfg.Load().FlushMessages && !l.IsFlushed(end)
}

// IsFlushed reports whether all records below end are durable.
func (l *Log) IsFlushed(end int64) bool {
	flushed := l.flusher.durableEnd()
	if flushed >= end {
		return true
	}
	if !l.acquireIfLoaded() { // an unloaded log is fully flushed
		return true
	}
	defer l.release()
	_, written := l.segments.active().extent() // the recovery point does not pass a gap at the log end offset
	return flushed >= written
}

// FlushSoon flushes the current records in the background after delay, and then calls done even if the flush failed. It
// does nothing while an earlier call is pending.
func (l *Log) FlushSoon(delay time.Duration, done func()) {
	if l.checkOnline() != nil || l.flushScheduled.Swap(true) {
		return
	}
	end := l.offsets.end.Load()
	l.dir.worker.add(delay, func() {
		_ = l.FlushTo(end) // the flush handles its own errors, and IsFlushed remains false
		l.flushScheduled.Store(false)
		done()
	})
}

// flush flushes the log even if it has no new records.
func (l *Log) flush() error {
	if err := l.acquire(); err != nil {
		return err
	}
	defer l.release()
	return l.flushes.do(func() error {
		l.flusher.mu.Lock()
		defer l.flusher.mu.Unlock()
		if err := l.checkOnline(); err != nil {
			return err
		}
		flushed, err := l.flushLocked()
		if err != nil {
			return err
		}
		if err := l.flusher.saveGap(l.dir); err != nil {
			return err
		}
		l.joinJournal(flushed)
		return nil
	})
}

// saveGap persists the recovery point once it has passed an offset gap between segments. Recovery treats a gap above
// the saved recovery point as data loss and removes the later segments, so without this step even a process kill could
// lose acknowledged records. The caller holds mu.
func (f *flushState) saveGap(dir *Dir) error {
	gapEnd := f.gapEnd.Load()
	if f.recoveryPoint.Load() < gapEnd {
		return nil
	}
	// Write the checkpoint files too, so that losing the manifest does not lose records.
	if err := dir.Checkpoint(); err != nil {
		return err
	}
	f.gapEnd.CompareAndSwap(gapEnd, math.MaxInt64) // a roll may have made another gap
	return nil
}

// flushSet lists the files that one flush must sync.
type flushSet struct {
	segments  []*segment
	snapshots []int64
	metadata  bool // partition.metadata
}

// flushLocked performs one flush, and returns the position at which it ended. The caller holds flusher.mu, and has
// either checked that the log is open or is closing it.
func (l *Log) flushLocked() (journalCursor, error) {
	invariants.AssertLocked(&l.flusher.mu, "flusher.mu")
	l.mu.Lock()
	assertConsistent(l)
	// Use the end of the last batch. The log end offset is higher after a truncation into the middle of a batch.
	active := l.segments.active()
	size, end := active.extent()
	set := flushSet{
		segments:  l.segments.from(l.flusher.recoveryPoint.Load() - 1), // where recovery would begin
		snapshots: l.snapshots.takeUnsynced(),
		metadata:  l.files.metaDirty,
	}
	l.files.metaDirty = false
	l.mu.Unlock()

	began := l.dir.opts.Now()
	if err := l.syncFiles(set); err != nil {
		l.mu.Lock()
		l.files.metaDirty = l.files.metaDirty || set.metadata
		l.snapshots.markUnsynced(set.snapshots)
		l.mu.Unlock()
		return journalCursor{}, l.handleError("flush", err)
	}

	l.flusher.advanceRecoveryPoint(end)
	now := l.dir.opts.Now()
	l.flusher.lastFlushMs.Store(now.UnixMilli())
	l.dir.work.Flushes.Add(now.Sub(began))
	return journalCursor{segment: active, pos: size}, nil
}

// syncFiles is step 2 of a flush. It ignores segments and snapshots that retention removes concurrently.
func (l *Log) syncFiles(set flushSet) error {
	for _, s := range set.segments {
		if err := s.sync(); err != nil && !s.isRemoved() {
			return err
		}
	}
	if err := l.files.saveEpochs(&l.epochs); err != nil {
		return err
	}
	for _, offset := range set.snapshots {
		if err := l.dir.syncFile(l.snapshots.path(offset)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	if set.metadata {
		if err := l.dir.syncFile(l.file(partitionMetadataFile)); err != nil {
			return err
		}
	}
	return l.files.syncNames()
}

// saveEpochs replaces leader-epoch-checkpoint if it is out of date. The caller holds flusher.mu, and must call
// syncNames afterward.
func (p *partitionFiles) saveEpochs(epochs *epoch.Cache) error {
	contents, version, ok := epochs.Unsaved()
	if !ok {
		return nil
	}
	p.namesDirty.Store(true)
	if err := vfs.ReplaceFile(p.dir.fs, p.file(leaderEpochFile), contents); err != nil {
		return err
	}
	epochs.SetSaved(version)
	return nil
}
