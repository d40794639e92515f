package logstore

import (
	"errors"
	"slices"
	"strings"
)

// Segment swaps
//
// Compaction and Trim replace a range of inactive segments with one new segment while appends and reads continue.
//
// Invariant: after a crash at any point, the log has either all the old segments or the complete new one. The protocol
// is that of Kafka's LocalLog.replaceSegments and LogLoader:
//
//  1. The files of the new segment are written with the suffix .cleaned. The files and their names are synced. If the
//     next startup finds only .cleaned files, it removes them. If the compaction pass has purged (removed) tombstones
//     or transaction markers, this step also writes the new [Purge].
//  2. The files are renamed to .swap. If the next startup finds both .cleaned and .swap files, it removes both. The old
//     segments still exist.
//  3. The new segment replaces the old segments in the log, and the old files are renamed to .deleted. If the next
//     startup finds .swap files and no .cleaned files, it removes the old segments in the offset range of the new
//     segment. Then it continues with step 4.
//  4. The .swap files get their final names.
//
// The partition directory is synced after each step, so that a crash cannot reorder them. Step 3 is the commit point:
// an earlier failure aborts the swap, and a later one suspends it until it can be completed.
//
// Lock order: compaction.mu is held throughout, and flusher.mu from the end of step 1, which excludes flushes and
// truncations. Log.mu and then purge.mu are taken briefly to replace the segments. Retention can still delete a source
// segment, so the sources are revalidated under Log.mu.
//
// A suspended swap resumes without compaction.mu. Until it completes, the log is marked uncleanable, which prevents
// other swaps and unloading.

// withSwaps calls run, which may swap segments. During the call the manifest entry lists no segments, which tells the
// loader that .swap files are valid. The caller holds compaction.mu.
func (l *Log) withSwaps(run func() error) error {
	if err := l.files.removeAbortedSwaps(); err != nil {
		return err
	}
	err := func() error {
		l.swapping.Store(true)
		defer l.swapping.Store(false)
		if err := l.files.markChanged(); err != nil {
			return err
		}
		// Compaction removes aborted records based on markers that may be far above the compacted range. Flush the
		// whole log, so that a crash cannot lose those markers and recovery starts from a snapshot above the range.
		if err := l.flushFilesTo(l.offsets.end.Load()); err != nil {
			return err
		}
		if err := l.dir.save(l); err != nil {
			return err
		}
		return run()
	}()
	if err != nil {
		return err
	}
	return l.dir.save(l)
}

// removeAbortedSwaps removes files that segmentSwap.abort failed to remove. During recovery, a stale .cleaned file
// would roll back a later swap whose sources are already gone, and a stale .swap file would replace newer segments. The
// caller holds compaction.mu and has checked that no swap is suspended.
func (p *partitionFiles) removeAbortedSwaps() error {
	entries, err := p.dir.fs.ReadDir(p.path)
	if err != nil {
		return err
	}
	for _, e := range entries {
		name, suffix := cutTemporary(e.Name)
		if suffix == "" || e.IsDir || !isSegmentFile(name) {
			continue
		}
		if err := p.dir.removeIfExists(p.file(e.Name)); err != nil {
			return err
		}
		if err := p.syncDir(); err != nil {
			return err
		}
	}
	return nil
}

// segmentSwap is one replacement of consecutive segments.
type segmentSwap struct {
	log         *Log
	sources     []source // nil once their files are renamed to .deleted
	replacement *segment
}

// beginSwap creates an empty replacement segment with .cleaned files. The caller fills and syncs it and calls commit.
// If either fails, the caller must call abort.
func beginSwap(l *Log, sources []source) (*segmentSwap, error) {
	assertCanSwap(l)
	if err := l.files.markChanged(); err != nil {
		return nil, err
	}
	s := newSegment(l, l.path, sources[0].base)
	err := s.rename(func(old string) (string, error) {
		name := old + cleanedSuffix
		return name, l.dir.removeIfExists(name)
	})
	if err != nil {
		return nil, err
	}
	// A .txnindex.cleaned file from an earlier attempt would make recovery treat this swap as incomplete.
	if err := l.dir.removeIfExists(s.siblingPath(txnIndexSuffix)); err != nil {
		return nil, err
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	s.hasMaxTime = true
	s.unsynced = true
	s.file, err = s.openFile(s.path(), true /* create */)
	if err != nil {
		return nil, err
	}
	return &segmentSwap{log: l, sources: sources, replacement: s}, nil
}

// abort removes the replacement's files, unless the swap has passed its commit point.
func (w *segmentSwap) abort() error {
	dir := w.log.dir
	if dir.Offline() != nil || slices.Contains(w.log.segments.all(), w.replacement) {
		return nil
	}
	w.replacement.retire()
	// Remove the .log last. A .log without indexes is valid, but an orphaned index would be picked up by a later
	// segment with the same base offset.
	var err error
	for x := range w.replacement.indexes() {
		err = errors.Join(err, dir.removeIfExists(x.Path))
	}
	if err != nil {
		return err
	}
	return dir.removeIfExists(w.replacement.path())
}

// commit completes step 1 and performs the remaining steps. purgedTo is the offset after the last purged record, or 0.
// It returns errSegmentChanged if a source was removed or truncated.
func (w *segmentSwap) commit(purgedTo int64) error {
	l := w.log
	l.flusher.mu.Lock()
	defer l.flusher.mu.Unlock()
	if err := l.checkOnline(); err != nil {
		return err
	}
	l.mu.Lock()
	_, err := l.segments.findSources(w.sources)
	l.mu.Unlock()
	if err != nil {
		return err
	}

	if err := l.leaveJournal(); err != nil { // the replacement takes the name of the first source
		return err
	}

	purge, err := l.Purged()
	if err != nil {
		return err
	}
	if purgedTo > 0 {
		purge = purge.next(max(purge.End, purgedTo), l.dir.random)
		if err := l.files.writePurge(purge); err != nil {
			return err
		}
	}
	if err := l.syncDir(); err != nil {
		return err
	}

	if err := w.changeSuffix(cleanedSuffix, swapSuffix); err != nil {
		return err
	}
	if err := l.syncDir(); err != nil {
		return err
	}

	if err := w.replaceSegments(purge); err != nil {
		return err
	}
	return w.finish()
}

// finish performs step 4, and suspends the swap if that fails. The caller holds flusher.mu.
func (w *segmentSwap) finish() error {
	if err := w.removeSwapSuffix(); err != nil {
		w.suspend(err)
		return err
	}
	s := w.replacement
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.file != nil && !s.file.shared() {
		s.releaseIdle() // the file was open only for writing
	}
	return nil
}

func (w *segmentSwap) removeSwapSuffix() error {
	if err := w.log.syncDir(); err != nil {
		return err
	}
	var err error
	w.log.mu.Lock()
	if !w.replacement.isRemoved() {
		err = w.changeSuffix(swapSuffix, "")
	}
	w.log.mu.Unlock()
	if err != nil {
		return err
	}
	return w.log.syncDir()
}

// suspend disables compaction after a failure in step 3 or 4. A transient failure is retried as long as the replacement
// is unchanged. Otherwise the next startup completes the swap. The caller holds flusher.mu.
func (w *segmentSwap) suspend(cause error) {
	l := w.log
	l.compaction.uncleanable.Store(true)
	if !IsTransient(cause) {
		return
	}
	subdir := l.path
	size, _ := w.replacement.extent()
	l.dir.scheduleAfter(transientRetryMs, func() {
		if err := w.resume(subdir, size); !errors.Is(err, errSegmentChanged) {
			_ = l.handleError("clean", err) // the first failure was already reported
		}
	})
}

// resume retries a suspended swap, provided that the log is still in subdir and the replacement still has this size.
func (w *segmentSwap) resume(subdir string, size int64) error {
	l := w.log
	l.flusher.mu.Lock()
	defer l.flusher.mu.Unlock()
	err := l.withWriteLock(func() error {
		_, err := l.segments.findSources([]source{{segment: w.replacement, size: size}})
		if err != nil || l.path != subdir {
			return errSegmentChanged // the old file names may have been reused
		}
		return w.deleteSources()
	})
	if err != nil {
		return err
	}
	if err := w.finish(); err != nil {
		return err
	}
	l.compaction.uncleanable.Store(false)
	return nil
}

// findSources returns the index of old[0] in the list, or errSegmentChanged unless all of old is present, unchanged and
// inactive. The caller holds Log.mu.
func (sl *segmentList) findSources(old []source) (int, error) {
	segments := sl.all()
	at := slices.Index(segments, old[0].segment)
	if at < 0 || at+len(old) >= len(segments) {
		return 0, errSegmentChanged // after a truncation an old segment can be the active segment
	}
	for i, o := range old {
		s := segments[at+i]
		s.mu.Lock()
		same := s == o.segment && !s.removed && s.truncations == o.truncations && s.size == o.size
		s.mu.Unlock()
		if !same {
			return 0, errSegmentChanged
		}
	}
	return at, nil
}

// replaceSegments performs step 3.
func (w *segmentSwap) replaceSegments(purge Purge) error {
	l := w.log
	l.mu.Lock()
	defer l.mu.Unlock()
	at, err := l.segments.findSources(w.sources)
	if err != nil {
		return err
	}
	segments := l.segments.all()
	before, after := segments[:at], segments[at+len(w.sources):]

	s := w.replacement
	s.mu.Lock()
	s.endOffset = max(s.endOffset, after[0].base)
	s.mu.Unlock()

	list := slices.Concat(before, []*segment{s}, after)
	l.purge.setWith(purge, func() { l.segments.set(list) })
	return w.deleteSources()
}

// deleteSources renames the source files to .deleted, and suspends the swap if that fails. The caller holds flusher.mu
// and Log.mu.
func (w *segmentSwap) deleteSources() error {
	if len(w.sources) == 0 {
		return nil
	}
	removed := make([]*segment, len(w.sources))
	for i, s := range w.sources {
		removed[i] = s.segment
	}
	err := w.log.deleteFiles(removed)
	// Replay starts at segment boundaries, so snapshots inside the replacement are no longer needed.
	for _, s := range w.sources[1:] {
		if w.log.snapshots.has(s.base) {
			err = errors.Join(err, w.log.snapshots.remove(s.base))
		}
	}
	if err != nil {
		w.suspend(err)
		return err
	}
	w.sources = nil
	return nil
}

// changeSuffix renames the replacement's files. The segment must be sealed, so that its index files exist.
func (w *segmentSwap) changeSuffix(from, to string) error {
	s := w.replacement
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.rename(func(old string) (string, error) {
		stem, ok := strings.CutSuffix(old, from)
		if !ok {
			return old, nil // already renamed by an earlier attempt
		}
		name := stem + to
		return name, w.log.files.rename(old, name)
	})
}
