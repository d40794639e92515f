package logstore

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"strings"

	"blumfeld/logstore/vfs"

	"github.com/twmb/franz-go/pkg/kerr"
)

// Retain applies retention and returns the number of deleted segments. It deletes segments that are below the log start
// offset, are older than retention.ms, or can be removed while leaving at least retention.bytes. It never deletes
// records at or above the high watermark, and rolls the active segment before deleting it. now is in Unix ms.
//
// Without cleanup.policy=delete only segments below the log start offset are deleted.
func (l *Log) Retain(now int64) (deletedSegments int, err error) {
	if n, err := l.dueSegments(now); n == 0 && err == nil {
		return 0, l.checkOnline()
	}
	err = l.withWriteLock(func() (err error) {
		n, dueErr := l.dueSegments(now)
		if n > 0 {
			deletedSegments, err = l.deleteOldest(now, n)
		}
		return l.handleError("retention", cmp.Or(err, dueErr))
	})
	return deletedSegments, err
}

// dueSegments returns the number of segments that Retain would delete. It does not load the log.
func (l *Log) dueSegments(now int64) (int, error) {
	rule := l.cfg.Load().retention(l.removalOffsets(), l.Size(), now)
	if !l.acquireIfLoaded() {
		list := l.dir.entry(l.tp).Layout.Unpack().Segments
		return rule.segments(list, func(i int) (int64, error) { return recordedTime(list[i].LargestTime) })
	}
	defer l.release()
	segments := l.segments.all()
	largestTime := func(i int) (int64, error) { return segments[i].largestTime() }
	return rule.segments(describeSegments(segments, math.MaxInt64), largestTime)
}

// deleteOldest deletes n segments. The caller holds mu.
func (l *Log) deleteOldest(now int64, n int) (int, error) {
	segments := l.segments.all()
	if n == len(segments) {
		_, base := l.segments.active().extent()
		if _, err := l.roll(base, now); err != nil {
			return 0, l.handleError("roll", err)
		}
		segments = l.segments.all()
	}
	// First move the log start offset, then remove the segments from the list, then rename their files, so readers of
	// the deleted records get OFFSET_OUT_OF_RANGE and no other error.
	l.advanceLogStart(segments[n].base)
	list := segments[n:len(segments):len(segments)]
	l.segments.set(list)
	return n, l.deleteExpired(segments[:n])
}

// deleteExpired calls deleteFiles, and schedules a retry after a transient error. The caller holds mu.
func (l *Log) deleteExpired(segments []*segment) error {
	err := l.deleteFiles(segments)
	if IsTransient(err) {
		l.dir.scheduleAfter(transientRetryMs, func() {
			_ = l.withWriteLock(func() error { // the first failure was reported
				if segments[len(segments)-1].base >= l.segments.first().base {
					return nil // a truncation may have reused the file names
				}
				return l.deleteExpired(segments)
			})
		})
	}
	return l.handleError("retention", err)
}

// deleteFiles renames the files of segments, and removes them after file.delete.delay.ms, or immediately if the disk is
// full. Readers can still use open files. The caller holds mu.
func (l *Log) deleteFiles(segments []*segment) error {
	var deletedNames []string
	markDeleted := func(name string) error {
		renamed, err := l.dir.renameIfExists(name, name+deletedSuffix)
		if renamed {
			deletedNames = append(deletedNames, name+deletedSuffix)
		}
		return err
	}
	var firstErr error
	for _, s := range segments {
		s.retire()
		l.corruption.forget(s.path(), 0)
		if firstErr != nil {
			continue // keep the files of all later segments, or the next startup would find a gap
		}
		firstErr = markDeleted(s.path())
		if firstErr != nil {
			continue // the segment stays, so keep its indexes
		}
		for x := range s.indexes() {
			if err := markDeleted(x.Path); err != nil && firstErr == nil {
				firstErr = err
			}
		}
		// A compacted replacement has the same base offset, and so keeps the .owner file; see owner.go.
		replaced := l.segments.from(s.base)[0].base == s.base
		if firstErr == nil && !replaced {
			firstErr = l.files.removeOwnerFile(s.base)
		}
		l.logger().Info("deleted segment", "segment", s.path())
	}
	// A snapshot belongs to the segment with the same base offset. Keep the snapshot of the first remaining segment.
	firstBase := l.segments.first().base
	for l.snapshots.hasBelow(firstBase) { // continue past a snapshot that cannot be removed
		if err := l.snapshots.removeBelow(firstBase); err != nil && firstErr == nil {
			firstErr = err
		}
	}
	l.files.namesDirty.Store(true)
	delayMs := l.cfg.Load().FileDeleteDelayMs
	if l.dir.space.exhausted.Load() {
		delayMs = 0
	}
	l.removeDeletedAfter(delayMs, deletedNames)
	return firstErr
}

// removeDeletedAfter schedules removeDeleted, and retries it after transient errors.
func (l *Log) removeDeletedAfter(delayMs int64, names []string) {
	l.acquireIfLoaded() // keep the log loaded, because the files of an unloaded log must not change
	l.dir.scheduleAfter(delayMs, func() {
		defer l.release()
		err := l.removeDeleted(names)
		if err == nil || errors.Is(err, fs.ErrNotExist) { // ErrNotExist means that the whole log was deleted
			return
		}
		l.logger().Warn("failed to remove deleted segment files", "err", l.handleError("retention", err))
		if IsTransient(err) {
			l.removeDeletedAfter(transientRetryMs, names)
		}
	})
}

// removeDeleted removes .deleted files, after syncing the partition directory and saving the manifest entry. Until
// then, recovery needs these files to distinguish deletion from data loss and to find the transaction indexes that it
// must rebuild.
func (l *Log) removeDeleted(names []string) error {
	if l.closed.Load() {
		return nil // the file names may now belong to a new log
	}
	if err := l.syncDir(); err != nil {
		return err
	}
	logs := []*Log{l}
	// Before format 5, every commit rewrites the checkpoint files, so cover the deletions of all logs in one commit.
	if !l.dir.Format5() && l.dir.entry(l.tp).Start < l.offsets.start.Load() {
		logs = append(l.dir.openLogs(), l)
	}
	err := l.dir.save(logs...)
	if isNoSpace(err) {
		l.files.shrinkDeleted(names)
		err = l.dir.save(l)
	}
	if err != nil {
		return err
	}
	for _, name := range names {
		err = errors.Join(err, l.dir.removeIfExists(name))
	}
	return err
}

// shrinkDeleted frees the space of .deleted files, replacing those that recovery needs with empty files. The others are
// removed first, because each replacement needs an inode. Errors are ignored, since the caller retries.
func (p *partitionFiles) shrinkDeleted(names []string) {
	var needed []string
	for _, name := range names {
		if strings.HasSuffix(name, logSuffix+deletedSuffix) || strings.HasSuffix(name, txnIndexSuffix+deletedSuffix) {
			needed = append(needed, name)
			continue
		}
		_ = p.dir.fs.Remove(name)
	}
	for _, name := range needed {
		_ = vfs.ReplaceFile(p.dir.fs, name, nil)
	}
}

// advanceLogStart moves the log start offset. The caller holds mu.
func (l *Log) advanceLogStart(offset int64) {
	if offset <= l.offsets.start.Load() {
		return
	}
	l.offsets.start.Store(offset)
	l.dir.work.StartMoves.Add(1)
	l.epochs.TruncateFromStart(offset)
	if l.flusher.truncation.pendingBelow(offset) {
		// Flush, so that the next checkpoint can save the log start offset.
		l.dir.schedule(func() { _ = l.flushFilesTo(offset) })
	}
	l.logger().Info("advanced log start offset", "offset", offset)
}

// DeleteRecordsBefore advances the log start offset and returns its new value. An offset of -1 selects the high
// watermark. SaveStart makes the change durable, and Retain later deletes the segments.
//
// Errors: kerr.OffsetOutOfRange if the offset is above the high watermark.
func (l *Log) DeleteRecordsBefore(offset int64) (logStart int64, err error) {
	err = l.withWriteLock(func() error {
		hw := l.offsets.highWatermark.Load()
		if offset == -1 {
			offset = hw
		}
		if offset < 0 || offset > hw {
			return fmt.Errorf("%s: cannot delete records before offset %d: the high watermark is %d: %w",
				l.tp.name(), offset, hw, kerr.OffsetOutOfRange)
		}
		l.advanceLogStart(offset)
		logStart = l.offsets.start.Load()
		return nil
	})
	return logStart, err
}
