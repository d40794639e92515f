package logstore

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"slices"
	"strings"

	"blumfeld/logstore/checkpoint"
	"blumfeld/logstore/epoch"
	"blumfeld/logstore/internal/manifest"
	"blumfeld/logstore/vfs"

	"github.com/twmb/franz-go/pkg/kerr"
)

// loader builds the loaded state of a Log from its files, and recovers them if necessary; see recover.go. It has
// exclusive access to that state and does not take Log.mu.
type loader struct {
	*Log
	strict          bool  // fail with a *Shortfall if flushed records are missing
	topicIDVerified bool  // the caller has just read the topic ID from partition.metadata
	requiredEnd     int64 // reject the log instead of truncating it below this offset
	endRecovered    bool  // the last segment needed recovery despite a clean shutdown
}

// newLoader gives the log an empty loaded state, so that the caller can close its files wherever loading fails.
func newLoader(l *Log, mode openMode) loader {
	l.loaded = newLoaded(&l.logIdentity)
	return loader{Log: l, strict: mode != openAny, topicIDVerified: mode == openFound}
}

// load opens or creates the partition directory. Unless the last shutdown was clean, it checks everything from the
// recovery point on.
//
// After a clean shutdown it reads only the file sizes, the last batch headers, the transaction indexes, the newest
// producer snapshot and the small text files, and syncs nothing.
func (l *loader) load(clean bool) error {
	if err := l.dir.journal.revoke(l.tp); err != nil { // an earlier log may have had this name
		return err
	}
	f, err := l.scanDir(l.dir.entry(l.tp), clean)
	if errors.Is(err, errNoPartitionDir) {
		if err := l.dir.dropUnreplayed(l.tp); err != nil {
			return err
		}
		return l.create()
	}
	if err != nil {
		return err
	}
	if err := l.checkUnreplayed(); err != nil {
		return err
	}
	if err := l.loadSegments(f); err != nil {
		return err
	}
	if err := l.recoverLineage(&f); err != nil {
		return err
	}
	assertConsistent(l.Log)

	// The manifest must not list segments above the recovery point, because truncating them does not update it.
	recoveryPoint := l.flusher.recoveryPoint.Load()
	listsUnflushed := slices.ContainsFunc(f.layout.Segments, func(s manifest.Segment) bool {
		return s.Base >= recoveryPoint && s.Bytes > 0
	})
	recoveredFormat4 := f.layout.Coarse && !f.clean && l.files.changed.Load() // only format 4 has coarse layouts
	if listsUnflushed || recoveryPoint < f.Flushed || recoveredFormat4 {
		if err := l.dir.save(l.Log); err != nil {
			return err
		}
	}
	return l.removeDeletedSegments(&f)
}

// removeDeletedSegments removes the .log.deleted files that the previous process left behind.
func (l *loader) removeDeletedSegments(f *dirListing) (err error) {
	var deleted []string
	for _, s := range f.files {
		if s.deleted && f.clean {
			err = errors.Join(err, l.dir.removeIfExists(l.file(s.name)))
		} else if s.deleted {
			deleted = append(deleted, l.file(s.name))
		}
	}
	if len(deleted) > 0 {
		if err = l.removeDeleted(deleted); isNoSpace(err) {
			return nil
		}
	}
	return err
}

// loadSegments loads or recovers the segments, and derives the offsets, leader epochs and producer state from them.
func (l *loader) loadSegments(f dirListing) error {
	clean := f.clean
	expectsRecords := l.strict && f.Flushed > f.Start
	if expectsRecords && (clean || !endWasDeleted(f.files)) {
		l.requiredEnd = f.Flushed
	}
	segments, needTxnIndex, err := l.listSegments(&f)
	if err != nil {
		return err
	}
	if len(segments) == 0 {
		// Either a crash interrupted the creation of the log, or the segments were deleted externally.
		return l.loadEmpty(l.offsets.start.Load())
	}
	l.segments.set(segments)
	if err := l.loadEpochs(&f); err != nil {
		return err
	}
	recoveredFrom := int64(math.MaxInt64) // recovery reads the batches from this offset on
	if !clean {
		recoveredFrom = max(l.flusher.recoveryPoint.Load(), segments[0].base)
		if err := l.recover(); err != nil {
			return err
		}
	}
	last := l.segments.active()
	if clean {
		if err := l.loadEnd(last); err != nil {
			return err
		}
		if l.endRecovered {
			recoveredFrom = last.base
		}
	}
	if err := l.checkEnd(&f); err != nil {
		return err
	}
	if err := l.loadIndexes(); err != nil {
		return err
	}
	last = l.segments.active()
	_, end := last.extent()
	start := max(l.offsets.start.Load(), segments[0].base)
	if start > end {
		// The segments from the start offset on are missing. The remaining segments have only deleted records.
		l.logger().Warn("log ends before its start offset; truncating it fully", "start", start, "end", end)
		return l.loadEmpty(start)
	}
	l.offsets.start.Store(start)
	l.offsets.end.Store(end)
	highWatermark := min(l.offsets.highWatermark.Load(), end)
	l.offsets.forceHighWatermark(max(start, highWatermark))
	if clean && !l.endRecovered {
		l.flusher.recoveryPoint.Store(max(l.flusher.recoveryPoint.Load(), end)) // lowerToEnd handles a higher value
	}
	if err := l.lowerToEnd(end); err != nil {
		return err
	}
	if !clean {
		// Recovery or the previous process may have truncated the log without syncing.
		l.flusher.truncation.record(max(start, l.flusher.recoveryPoint.Load()))
	}
	// Truncate the start first, so that a checkpoint from before the last deletion yields the same epochs.
	l.epochs.TruncateFromStart(start)
	l.epochs.TruncateFromEnd(end)

	// A follower must verify the leader epochs of recovered batches, and any that an earlier recovery left unverified.
	firstRecovered := max(start, recoveredFrom)
	lastVerified := l.unverifiedEpochsFrom.Load() - 1
	l.Prove(min(lastVerified, firstRecovered))
	return l.loadProducers(f, recoveredFrom, needTxnIndex)
}

// loadIndexes rebuilds the missing indexes. A small active segment may remain bare, that is, without index files.
func (l *loader) loadIndexes() error {
	for _, s := range l.segments.all() {
		if s.size == 0 || (s.offsets.Exists() && s.times.Exists()) {
			continue
		}
		if s == l.segments.active() && s.isBare() {
			continue
		}
		if err := l.rebuildIndexes(s); err != nil {
			return err
		}
	}
	return nil
}

// loadProducers restores the producer state, repairs the transaction indexes and closes the segment files.
func (l *loader) loadProducers(f dirListing, recoveredFrom int64, needTxnIndex []*segment) error {
	l.segments.active().jitterMs = l.jitter()
	if err := l.reloadProducers(recoveredFrom); err != nil {
		return err
	}
	if err := l.checkTxnIndexes(); err != nil {
		return err
	}
	for _, s := range needTxnIndex {
		if err := l.restoreTxnIndex(s, f.clean); err != nil {
			return err
		}
	}
	for _, s := range l.segments.all() {
		// A missing index would expose aborted records, and one that predates compaction would hide committed ones.
		want, listed := f.listed(s.base, s.size)
		contradictsManifest := listed && want.TxnIndex != s.hasTxnIndex()
		if contradictsManifest && s.endOffset <= recoveredFrom {
			if err := l.restoreTxnIndex(s, false /* clean */); err != nil {
				return err
			}
		}
		s.mu.Lock()
		err := s.flushIndexes()
		s.mu.Unlock()
		if err != nil {
			return err
		}
		s.closeFiles()
	}
	return nil
}

// create creates an empty log without syncing. A crash before the first flush can lose the partition directory, but it
// then contains only unflushed records.
func (l *loader) create() error {
	if err := l.dir.space.checkNewLog(); err != nil {
		return err
	}
	if err := l.files.markChanged(); err != nil {
		return err
	}
	if err := l.dir.clearName(l.tp); err != nil {
		return err
	}
	err := l.dir.fs.Mkdir(l.path)
	if errors.Is(err, fs.ErrExist) { // a dangling symlink, or a concurrently created name that differs only in case
		if err := l.checkCaseCollision(); err != nil {
			return err
		}
		if err := l.dir.fs.Rename(l.path, l.dir.file(l.dir.suffixedName(l.tp, strayDirSuffix))); err != nil {
			return err
		}
		err = l.dir.fs.Mkdir(l.path)
	}
	if err != nil {
		return err
	}
	l.dir.namesChanged()
	if err := l.files.writeTopicID(); err != nil {
		return err
	}
	l.restoreOffsets(manifest.Log{})
	return l.resetTo(0, 0)
}

// loadEmpty resets the log to an empty one at start. It lowers the recovery point, so that recovery does not trust new,
// unflushed records.
func (l *loader) loadEmpty(start int64) error {
	if err := l.files.markChanged(); err != nil {
		return err
	}
	// An interrupted creation may have left partition.metadata and the directory entry unsynced.
	l.files.metaDirty = l.topicID != [16]byte{}
	l.dir.namesChanged()
	if err := l.loadEmptyLineage(start); err != nil {
		return err
	}
	if err := l.lowerToEnd(start); err != nil {
		return err
	}
	if err := l.exportStart(); err != nil {
		return err
	}
	return l.discardContents(start, start)
}

// loadTopicID checks the expected topic ID against partition.metadata, and fills in whichever is missing.
func (l *loader) loadTopicID(entries []vfs.Entry) error {
	l.files.recordIDFileVersion()
	if l.topicIDVerified {
		return nil
	}
	have, err := readPartitionMetadata(l.dir.fs, l.file(partitionMetadataFile))
	if err != nil {
		return err
	}
	switch {
	case have == l.topicID:
		return nil
	case l.topicID == [16]byte{}:
		l.topicID = have
		return nil
	}
	if err := l.checkCaseCollision(); err != nil {
		return err
	}
	if have == (uuid{}) {
		if l.strict && !l.dir.isClaimed(l.tp, l.topicID) {
			if err := l.checkUnidentifiedDir(entries); err != nil {
				return err
			}
		}
		if err := l.files.markChanged(); err != nil {
			return err
		}
		return l.files.writeTopicID()
	}
	return fmt.Errorf("%s has topic ID %s, expected %s: %w", l.path, have, uuid(l.topicID), kerr.InconsistentTopicID)
}

// listSegments returns a segment for each .log file. It removes files that an interrupted deletion or copy left.
//
// A .txnindex.deleted file means that its segment was deleted or replaced. If the segment exists, a crash may have
// brought it back without its transaction index. The result needTxnIndex lists these segments.
func (l *loader) listSegments(f *dirListing) (segments, needTxnIndex []*segment, err error) {
	for _, e := range f.entries {
		name, deleted := strings.CutSuffix(e.Name, deletedSuffix)
		_, isLog := parseFileName(name, logSuffix) // see removeDeleted
		temporary := strings.HasSuffix(name, cleanedSuffix) || strings.HasSuffix(name, copySuffix)
		remove := temporary || (deleted && !isLog)
		if base, ok := parseFileName(name, txnIndexSuffix); ok {
			remove = !f.has(base, logSuffix) // a new segment must not inherit an orphaned transaction index
		}
		if remove && !e.IsDir {
			if err := l.dir.removeIfExists(l.file(e.Name)); err != nil {
				return nil, nil, err
			}
		}
	}
	for _, file := range f.files {
		if file.deleted {
			continue
		}
		s := l.foundSegment(f, file)
		if n := len(segments); n > 0 {
			segments[n-1].endOffset = s.base
		}
		segments = append(segments, s)
		if f.has(s.base, txnIndexSuffix+deletedSuffix) {
			needTxnIndex = append(needTxnIndex, s)
		}
	}
	return segments, needTxnIndex, nil
}

// maxBlockBytes is the largest expected file system block size (ZFS's default record size). With larger blocks,
// recovery mistakes a bare segment for a preallocated one and merely creates its index files.
const maxBlockBytes = 128 << 10

// foundSegment returns the segment for an existing .log file, without reading it.
func (l *loader) foundSegment(f *dirListing, file segmentFile) *segment {
	s := newSegment(l.Log, l.path, file.base)
	s.size = min(file.Size, math.MaxInt32)
	s.modTime = file.ModTime.UnixMilli()
	s.created = s.modTime
	s.allocated = s.size
	s.verifiedFrom = s.size
	if !f.clean && s.size <= maxBareBytes && file.Allocated > s.size+maxBlockBytes {
		s.allocated = file.Allocated // preallocated: recovery must free the blocks, so the segment is not bare
	}
	if f.has(s.base, indexSuffix) {
		s.offsets.Found()
	}
	if f.has(s.base, timeIndexSuffix) {
		s.times.Found()
	}
	if f.has(s.base, txnIndexSuffix) {
		s.ensureTxnIndex().Found()
	}
	return s
}

func (l *loader) loadEpochs(f *dirListing) error {
	if !f.hasName(leaderEpochFile) {
		return l.rebuildEpochs(f.clean)
	}
	p, err := vfs.ReadFile(l.dir.fs, l.file(leaderEpochFile), checkpoint.MaxBytes)
	if errors.Is(err, fs.ErrNotExist) { // dangling symlink
		return l.rebuildEpochs(f.clean)
	}
	if err != nil {
		return err
	}
	if err := l.epochs.Load(p); err != nil {
		l.logger().Warn("rebuilding unreadable leader epoch checkpoint", "file", l.file(leaderEpochFile), "err", err)
		return l.rebuildEpochs(f.clean)
	}
	return nil
}

// rebuildEpochs reads the leader epochs below the recovery point from the batch headers; recovery adds the rest. This
// is routine for a log with a single bare segment, which has no checkpoint file. Epochs before a corrupt header are
// dropped, because the end of the last one is unknown.
func (l *loader) rebuildEpochs(clean bool) error {
	var runs []EpochRun
	recoveryPoint := l.flusher.recoveryPoint.Load()
	if clean {
		recoveryPoint = math.MaxInt64 // the checkpoint may be lost too
	}
	for _, s := range l.segments.all() {
		if s.base >= recoveryPoint || s.size == 0 {
			continue
		}
		s.mu.Lock()
		err := s.eachHeader(0, func(h header) error {
			runs = AppendEpochRun(runs, h.batch)
			if h.batch.LastOffset()+1 >= recoveryPoint {
				return io.EOF
			}
			return nil
		})
		s.mu.Unlock()
		if errors.Is(err, kerr.CorruptMessage) {
			runs = nil
		} else if err != nil {
			return err
		}
	}
	for _, e := range runs {
		l.epochs.Assign(e.Epoch, e.First)
	}
	// Match what the checkpoint would contain, so that epochs whose records are all deleted are dropped.
	l.epochs.TruncateFromStart(l.offsets.start.Load())
	l.epochsRebuilt = len(runs) > 0
	if !l.epochsRebuilt || l.segments.isSingleBare() {
		return nil
	}
	return l.files.markChanged() // so that Close saves them
}

// loadEnd finds the end of the last segment after a clean shutdown. It reads from the last index entry on. If the files
// are corrupt or incomplete, it recovers the segment.
func (l *loader) loadEnd(s *segment) error {
	err := s.loadEnd()
	if err == nil {
		return nil
	}
	var code *kerr.Error
	if !errors.As(err, &code) && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	l.logger().Warn("recovering corrupt segment after a clean shutdown", "segment", s.path(), "err", err)
	if err := l.files.markChanged(); err != nil {
		return err
	}
	// After a clean shutdown everything below this segment is durable, even if the checkpoint was lost. Raise the
	// recovery point first, so that lowerRecoveryPoint sets it to exactly the segment's base offset.
	l.flusher.recoveryPoint.Store(math.MaxInt64)
	if err := l.lowerRecoveryPoint(s.base); err != nil {
		return err
	}
	l.endRecovered = true
	_, err = l.recoverSegment(s, s.base, false /* callerSyncs */)
	return err
}

// rebuildIndexes rebuilds both indexes of a segment, because an index file is missing. It trusts the batches, and
// readers check their checksums later. If a batch header is invalid, the indexes end before this batch.
func (l *loader) rebuildIndexes(s *segment) error {
	l.logger().Warn("rebuilding indexes", "segment", s.path())
	if err := l.files.markChanged(); err != nil {
		return err
	}
	s.mu.Lock()
	err := s.rebuildIndexes(l.cfg.Load())
	s.mu.Unlock()
	if err != nil {
		return err
	}
	// Sync now: the next startup trusts the indexes without reading them.
	return s.sealAndSync()
}

// reload loads a log that is already open. Unlike load, it never changes offsets or epochs, although it repairs
// indexes.
func (l *loader) reload(r manifest.Log) error {
	f, err := l.scanDir(r, true /* clean */)
	if err != nil {
		return err
	}
	segments, _, err := l.listSegments(&f)
	if err != nil {
		return err
	}
	if len(segments) == 0 {
		return fs.ErrNotExist
	}
	l.segments.set(segments)
	last := l.segments.active()
	err = last.loadEnd()
	if isMissingOrCorrupt(err) {
		if err := l.rebuildIndexes(last); err != nil {
			// Remove the partial indexes, or the next attempt would trust them.
			err = errors.Join(err, l.dir.removeIfExists(last.offsets.Path))
			return errors.Join(err, l.dir.removeIfExists(last.times.Path))
		}
		err = last.loadEnd()
	}
	if err != nil {
		return err
	}
	if _, end := last.extent(); end != r.Flushed {
		return dataLossErrorf("the log in %s ends at offset %d, expected %d", l.path, end, r.Flushed)
	}

	// Avoid rewriting the leader epoch checkpoint if it is up to date.
	var saved epoch.Cache
	_, version, _ := l.epochs.Unsaved()
	p, err := vfs.ReadFile(l.dir.fs, l.file(leaderEpochFile), checkpoint.MaxBytes)
	if err == nil && saved.Load(p) == nil && slices.Equal(saved.Entries(), l.epochs.Entries()) {
		l.epochs.SetSaved(version)
	}

	defer l.offsets.dropCompletedTxns(0) // all markers were below the high watermark when the log was unloaded
	if err := l.loadIndexes(); err != nil {
		return err
	}
	return l.loadProducers(f, math.MaxInt64, nil)
}
