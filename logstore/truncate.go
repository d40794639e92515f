package logstore

import (
	"errors"
	"fmt"
	"math"
	"slices"

	"blumfeld/protocol/batch"

	"github.com/twmb/franz-go/pkg/kerr"
)

// Truncation
//
// Truncation is the only operation after which offsets are reused. It must ensure that neither recovery nor a
// concurrent reader confuses the removed records with their replacements.
//
// Invariants:
//
//   - The recovery point, cleaner offset and high watermark are lowered in the manifest before any file changes; see
//     beforeTruncation.
//   - The journal's copies of the records are revoked before that, so that replay cannot restore them.
//   - Segments are removed newest first, so that an interruption leaves a prefix of the log.
//   - A file that readers still reference is replaced by a copy instead of being truncated in place.
//   - A power loss can undo the truncation until the next flush. See unsyncedTruncation, checkContinues and
//     Log.Unproven for how that is handled.
//
// A failure before the log end offset moves leaves the records intact, and the caller can retry. A later failure takes
// the log directory offline.
//
// Lock order: flusher.mu is held throughout, and Log.mu is taken after the manifest commit. Retention can run in
// between, so the segments are revalidated under Log.mu.

// TruncateTo removes all records from an offset on. A batch that contains the offset is removed completely. The high
// watermark moves back if necessary. If the offset is at or after the log end offset, TruncateTo removes only the
// leader epochs that have no records.
//
// Slices of removed batches stay valid: if readers use the file, it is replaced by a copy and not truncated.
func (l *Log) TruncateTo(offset int64) error {
	if offset < 0 {
		return fmt.Errorf("%s: truncation to %d: %w", l.tp.name(), offset, kerr.OffsetOutOfRange)
	}
	if offset <= l.offsets.start.Load() && offset < l.offsets.end.Load() {
		return l.TruncateFullyAndStartAt(offset)
	}
	// If retention or DeleteRecords has emptied the log, make that durable. A crash could otherwise restore the deleted
	// batches, and recovery would then discard new batches with a lower leader epoch; see checkContinues.
	if l.offsets.start.Load() == l.offsets.end.Load() {
		if err := l.SaveStart(); err != nil {
			return err
		}
	}
	l.flusher.mu.Lock()
	defer l.flusher.mu.Unlock()
	if offset >= l.offsets.end.Load() {
		return l.removeEmptyEpochs()
	}
	if err := l.acquire(); err != nil {
		return err
	}
	defer l.release()
	segments := l.segments.all()
	keep := segmentAt(segments, offset)
	seg := segments[keep]
	pos, end, err := seg.truncationPoint(offset)
	if errors.Is(err, errSegmentChanged) {
		return l.errTruncationRaced(offset)
	}
	if err != nil {
		return l.handleError("truncate", err)
	}
	committed := l.offsets.highWatermark.Load() // beforeTruncation lowers it to the end of the last retained batch
	if err := l.beforeTruncation(end); err != nil {
		return err
	}

	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closed.Load() {
		return errClosed(l.tp.name())
	}
	current := l.segments.all()
	lostSegments := len(current) < len(segments)
	endsBeforeTarget := current[len(current)-1].base < seg.base
	if lostSegments || endsBeforeTarget || seg.isRemoved() {
		return l.errTruncationRaced(offset)
	}
	if offset < l.offsets.start.Load() {
		return l.errTruncationRaced(offset) // a retry truncates fully
	}
	segments = current
	keep = segmentAt(segments, offset)
	// Make the copy first, so that a full disk leaves the log unchanged and the caller can retry.
	copied, err := seg.copyIfShared(pos)
	if err != nil {
		return l.handleError("truncate", err)
	}

	l.logger().Info("truncating log", "offset", offset, "end", l.offsets.end.Load())
	// As in Kafka the log ends at the requested offset, even if a removed batch contained it.
	l.offsets.end.Store(offset)
	l.flusher.truncation.record(offset)
	if l.unverifiedEpochsFrom.Load() >= offset {
		l.unverifiedEpochsFrom.Store(math.MaxInt64) // no unverified leader epoch remains; see Log.Unproven
	}
	// Restore the high watermark that beforeTruncation lowered, unless it has advanced further in the meantime.
	committed = max(committed, l.offsets.highWatermark.Load())
	l.SetHighWatermark(min(committed, offset))
	list := segments[: keep+1 : keep+1]
	l.segments.set(list)
	if err := discardAll(segments[keep+1:]); err != nil {
		if copied != nil {
			copied.release()
		}
		return l.handleFatalError("truncate", err)
	}
	if err := seg.truncate(pos, offset, copied); err != nil {
		return l.handleFatalError("truncate", err)
	}
	l.epochs.TruncateFromEnd(offset)
	if err := l.reloadProducers(math.MaxInt64); err != nil {
		return l.handleFatalError("truncate", err)
	}
	assertConsistent(l)
	return nil
}

// removeEmptyEpochs removes the leader epochs that begin at the log end offset. Such an epoch has no records: this
// broker was leader, but appended nothing. If another leader has records of a lower epoch at this offset, the entry of
// the empty epoch is wrong (Kafka's UnifiedLog.truncateTo).
func (l *Log) removeEmptyEpochs() error {
	if err := l.checkOnline(); err != nil {
		return err
	}
	l.epochs.TruncateFromEnd(l.offsets.end.Load()) // no need to rewrite the checkpoint: loading drops them too
	return nil
}

func (l *Log) errTruncationRaced(offset int64) error {
	return fmt.Errorf("%s: truncation to %d conflicts with retention: %w", l.tp.name(), offset, kerr.KafkaStorageError)
}

// TruncateFullyAndStartAt removes all records. The log then starts and ends at the given offset.
func (l *Log) TruncateFullyAndStartAt(offset int64) error {
	if err := l.acquire(); err != nil {
		return err
	}
	defer l.release()
	if offset < 0 {
		return fmt.Errorf("%s: truncation to %d: %w", l.tp.name(), offset, kerr.OffsetOutOfRange)
	}
	l.flusher.mu.Lock()
	defer l.flusher.mu.Unlock()
	// The manifest cannot store a log start offset above an unsynced truncation.
	if l.flusher.truncation.pendingBelow(offset) && l.checkOnline() == nil {
		if _, err := l.flushLocked(); err != nil {
			return err
		}
	}
	start := l.offsets.start.Load()
	committed := l.offsets.highWatermark.Load()
	if err := l.beforeTruncation(min(offset, start)); err != nil {
		return err
	}
	// Save the new log start offset first. After a crash, the old one could be above the new log end offset, and the
	// loader would discard the records appended since the truncation.
	undoLineage := l.lineage.reset(l.dir, l.offsets.end.Load(), offset) // the leadership history; see lineage.go
	l.offsets.start.Store(offset)
	l.offsets.forceHighWatermark(min(committed, offset))
	err := l.dir.save(l)
	if err == nil {
		err = l.exportStart()
	}
	if err != nil {
		l.offsets.start.Store(start)
		undoLineage()
		l.offsets.forceHighWatermark(committed)
		return err
	}
	return l.withWriteLock(func() error {
		if err := l.discardContents(offset, offset); err != nil {
			return l.handleFatalError("truncate", err)
		}
		assertConsistent(l)
		return nil
	})
}

// startsInside reports whether the log is empty and starts inside the first of the batches. A client can delete records
// up to an offset inside a batch. The log of a new follower then starts at this offset, but the leader sends the whole
// batch.
func (l *Log) startsInside(batches []byte) (first batch.Batch, ok bool) {
	start := l.offsets.start.Load()
	if l.offsets.end.Load() != start || l.Size() > 0 {
		return nil, false
	}
	first, _, err := batch.Next(batches)
	if err != nil {
		return nil, false
	}
	containsStart := first.BaseOffset() < start && start <= first.LastOffset()
	return first, containsStart && first.Validate() == nil
}

// lowerBaseOffset recreates the segment of an empty log at a lower base offset, without changing the log's offsets.
func (l *Log) lowerBaseOffset(base int64) error {
	l.flusher.mu.Lock()
	defer l.flusher.mu.Unlock()
	if err := l.beforeTruncation(base); err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closed.Load() {
		return errClosed(l.tp.name())
	}
	if l.Size() > 0 {
		return nil // another goroutine has appended batches
	}
	return l.handleFatalError("move the first segment", l.discardContents(base, l.offsets.start.Load()))
}

// discardContents removes the leader epoch checkpoint and then calls resetTo. New records may have lower leader epochs
// than the old ones, and recovery would discard them if the old checkpoint remained.
//
// The checkpoint is removed first because recovery can rebuild it from any remaining batches. The next flush writes a
// new one.
func (l *Log) discardContents(base, offset int64) error {
	if err := l.dir.removeIfExists(l.file(leaderEpochFile)); err != nil {
		return err
	}
	l.flusher.truncation.record(offset)
	return l.resetTo(base, offset)
}

// resetTo replaces all segments with an empty one at base. The log then starts and ends at offset, which must be at
// least base. The caller holds mu or is loading the log.
func (l *Log) resetTo(base, offset int64) error {
	if err := discardAll(l.segments.all()); err != nil {
		return err
	}
	seg, err := l.createSegment(base, l.dir.nowMs())
	if err != nil {
		return err
	}
	l.segments.set([]*segment{seg})
	l.offsets.reset(offset)
	l.unverifiedEpochsFrom.Store(math.MaxInt64)
	l.flusher.lowerRecoveryPoint(base)
	l.epochs.Clear()
	l.producers.Reset(base)
	return l.snapshots.reset(base)
}

// beforeTruncation caps the recovery point, cleaner offset and high watermark at offset, in memory and in the manifest.
// Otherwise a restart would treat records appended after the truncation as flushed, compacted or committed. The caller
// holds flusher.mu.
func (l *Log) beforeTruncation(offset int64) error {
	if err := l.checkOnline(); err != nil {
		return err
	}
	if err := l.files.markChanged(); err != nil {
		return err
	}
	if err := l.leaveJournal(); err != nil {
		return err
	}
	// Replicas assume that no offset is written twice in one period of leadership, or term; see lineage.go.
	l.lineage.endTerm()
	// A running compaction pass sets cleanedTo when it finishes, and must not raise it above this offset.
	l.truncatedTo = min(l.truncatedTo, offset)
	recoveryPoint := l.flusher.recoveryPoint.Load()
	cleaned := l.compaction.cleanedTo.Load()
	committed := l.offsets.highWatermark.Load()
	saved := l.dir.entry(l.tp) // after ReplaceCurrent, its recovery point can be the higher one
	if max(recoveryPoint, cleaned, saved.Flushed, saved.HighWatermark) <= offset {
		return nil
	}

	maxHighWatermark := max(offset, l.offsets.start.Load())
	l.offsets.forceHighWatermark(min(committed, maxHighWatermark))
	l.flusher.lowerRecoveryPoint(offset)
	l.compaction.markDirtyFrom(offset)
	if err := l.dir.save(l); err != nil {
		// The old values may still be on disk. Restore them in memory, so that a retry saves again.
		l.flusher.recoveryPoint.Store(recoveryPoint)
		l.compaction.cleanedTo.Store(cleaned)
		l.offsets.forceHighWatermark(committed)
		return err
	}
	return nil
}

// discardAll discards segments, the newest first, so a crash leaves the beginning of the log and no gap. The caller
// holds Log.mu.
func discardAll(segments []*segment) error {
	for _, s := range slices.Backward(segments) {
		if err := s.discard(); err != nil {
			return err
		}
	}
	return nil
}

// discard removes the segment's batches, indexes and owner file (see owner.go) immediately, because new segments may
// need the file names. The caller holds Log.mu.
func (s *segment) discard() error {
	l := s.log
	l.files.namesDirty.Store(true)
	s.retire()
	l.corruption.forget(s.path(), 0)
	if err := l.dir.removeIfExists(s.path()); err != nil {
		return err // the segment still exists, so keep its transaction index
	}
	var err error
	for x := range s.indexes() {
		err = errors.Join(err, l.dir.removeIfExists(x.Path))
	}
	return errors.Join(err, l.files.removeOwnerFile(s.base))
}
