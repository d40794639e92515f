package logstore

import (
	"cmp"
	"errors"
	"io/fs"
	"slices"

	"blumfeld/logstore/internal/manifest"
	"blumfeld/logstore/vfs"
)

// Unloading idle logs
//
// Memory use and startup time should depend on the number of active partitions, not on the total. An idle log is
// therefore unloaded: it drops Log.loaded (segments, indexes, producer state) and keeps only its offsets, leader
// epochs, lineage and manifest entry. That is enough to lead or follow a partition without traffic. The next use loads
// it again. Shutdown takes the same path, which lets the next startup open logs without reading their files.
//
// Invariants:
//
//   - Log.loaded is accessed only while holding a reference; see Log.acquire.
//   - An unloaded log is fully flushed and has no open or unreplicated transactions.
//   - Its manifest entry describes the whole log and includes a fingerprint, a hash of the files' stat results.
//
// Unloading is optimistic, so that requests do not wait for it. A request only sets residency.used, which cancels the
// remaining steps and leaves a valid loaded log. The steps are:
//
//  1. completeFiles writes the indexes and a producer snapshot, and flushes.
//  2. buildFinalEntry computes the manifest entry and the fingerprint.
//  3. finish publishes the entry and drops the loaded state, atomically with a last check for users.
//
// With many changed logs, syncing each file is too slow. Step 1 then skips its syncs, and the whole volume is synced
// before step 3.
//
// Lock order: each step holds flusher.mu and briefly takes Log.mu. Step 3 publishes under residency.mu and then Dir.mu.

// volumeSyncThreshold is the number of changed logs at which syncing the whole volume pays off, even though that also
// waits for the writes of other processes.
const volumeSyncThreshold = 256

// unloader holds the state of one attempt to unload a log.
type unloader struct {
	*Log
	final    manifest.Log // has a fingerprint if the log can be unloaded
	canceled bool

	// The remaining fields apply only if the log relies on a volume sync.
	usesVolumeSync   bool
	end              int64 // the recovery point after the sync
	hasTempEpochFile bool  // the new leader epoch checkpoint must still be renamed into place
}

// SleepIdle flushes and unloads the logs that were not used since the previous call. It runs automatically unless
// DirOptions.Manual is set.
func (d *Dir) SleepIdle() {
	var idle []*Log
	for _, l := range d.openLogs() {
		if l.acquireIfIdle() {
			idle = append(idle, l)
		}
	}
	if len(idle) == 0 {
		return
	}
	if err := d.unload(idle); err != nil {
		d.logger.Warn("failed to unload idle logs", "err", err)
	}

	unloaded := 0
	for _, l := range idle {
		if !l.residency.isLoaded() {
			unloaded++
		}
	}
	if unloaded >= volumeSyncThreshold {
		_ = d.Checkpoint() // a later checkpoint would reallocate much of the memory that is about to be released
	}
	d.opts.Slept(unloaded)
}

// acquireIfIdle takes a reference if the log is loaded, idle and eligible for unloading.
func (l *Log) acquireIfIdle() bool {
	if !l.residency.checkIdle() {
		return false
	}
	if !l.acquireIfLoaded() {
		return false
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	s := l.segments.active()
	s.mu.Lock()
	ageOnlyInMemory := s.hasFirstTime && s.firstTime < 0 // without timestamps, unloading would lose the segment's age
	s.mu.Unlock()

	if l.checkOnline() != nil || !l.canUnload() || ageOnlyInMemory || l.dir.space.exhausted.Load() {
		l.release()
		return false
	}
	return true
}

// canUnload reports whether a manifest entry can fully describe the log after a flush. The caller holds mu.
func (l *Log) canUnload() bool {
	active := l.segments.active()
	_, end := active.extent()
	isFuture := l.path != l.dir.file(l.tp.name())
	hasGap := end != l.offsets.end.Load() || l.flusher.hasUnsavedGap()
	_, hasUnverifiedEpochs := l.Unproven()
	if l.topicID == [16]byte{} || isFuture || hasGap || hasUnverifiedEpochs {
		return false
	}
	if l.compaction.uncleanable.Load() || l.offsets.hasUnstableTxns() {
		return false
	}
	// Reloading must not require replaying a large segment. A changed log gets a snapshot in completeFiles, and a bare
	// segment (one without index files) is small.
	return l.files.changed.Load() || l.snapshots.current == end || active.isBare()
}

// unload tries to unload the logs, and releases the caller's reference to each.
func (d *Dir) unload(logs []*Log) error {
	slices.SortFunc(logs, func(a, b *Log) int { return a.tp.compare(b.tp) }) // keeps simulations deterministic
	unloaders := make([]unloader, len(logs))
	changed := 0
	for i, l := range logs {
		unloaders[i].Log = l
		if l.files.changed.Load() {
			changed++
		}
	}
	var volume vfs.Volume
	if changed >= d.volumeSyncThreshold {
		volume = d.volume
	}
	forEach := func(step func(*unloader) error) error {
		return d.inParallel(len(unloaders), func(i int) error { return unloaders[i].runStep(step) })
	}

	// An error such as a full disk cancels only the affected log. The others must still be flushed.
	completeErr := forEach(func(u *unloader) error { return u.completeFiles(volume) })
	var renameErr error
	if volume != nil && d.Offline() == nil {
		// Compute the fingerprints during the sync, which does not affect the results of stat.
		syncErr := d.inParallel(2, func(i int) error {
			if i == 0 {
				return volume.Sync()
			}
			return forEach((*unloader).buildFinalEntry)
		})
		if syncErr == nil && slices.ContainsFunc(unloaders, func(u unloader) bool { return u.hasTempEpochFile }) {
			renameErr = forEach((*unloader).renameEpochFile)
			syncErr = volume.Sync()
		}
		if syncErr != nil {
			d.fail(syncErr)
		}
	}
	finishErr := forEach((*unloader).finish)
	offlineErr := d.checkOnline()

	for _, l := range logs {
		l.release()
	}
	return cmp.Or(completeErr, renameErr, finishErr, offlineErr)
}

// runStep runs step under flusher.mu, unless the log was used in the meantime or an earlier step failed.
func (u *unloader) runStep(step func(*unloader) error) error {
	u.flusher.mu.Lock()
	defer u.flusher.mu.Unlock()
	if u.canceled || u.residency.wasUsed() || u.dir.Offline() != nil {
		u.canceled = true
		return nil
	}
	err := step(u)
	if err == nil {
		return nil
	}

	u.canceled = true
	if errors.Is(err, fs.ErrNotExist) && !u.closed.Load() {
		return u.markLost(dataLossErrorf("the log in %s is missing a file: %v", u.path, err))
	}
	return u.handleError("close", err)
}

// completeFiles seals the active segment and flushes the log. If all its files are on volume, it leaves syncing to the
// caller.
func (u *unloader) completeFiles(volume vfs.Volume) error {
	if !u.files.changed.Load() {
		return nil
	}
	if volume != nil && !u.files.hasSymlink {
		info, err := u.dir.fs.Stat(u.path)
		u.usesVolumeSync = err == nil && volume.Holds(info)
	}
	if err := u.sealActive(); err != nil {
		return err
	}
	if u.usesVolumeSync {
		return u.writeUnsynced()
	}
	_, err := u.flushLocked()
	return err
}

// sealActive writes the active segment's indexes and a producer snapshot.
func (u *unloader) sealActive() error {
	u.mu.Lock()
	defer u.mu.Unlock()
	s := u.segments.active()
	// Creating these three files dominates the cost for a small log, so skip them where possible. Versions before
	// format 4 would consider a bare segment corrupt.
	leaveBare := u.usesVolumeSync && u.dir.format4.Load() && s.isBare() && u.snapshots.current >= s.base
	if !leaveBare {
		if err := s.seal(); err != nil {
			return err
		}
		if err := u.snapshots.write(&u.producers); err != nil {
			return err
		}
	}
	return u.snapshots.prune(s.base)
}

// writeUnsynced performs the writes of a flush, but not the syncs.
func (u *unloader) writeUnsynced() error {
	for _, s := range u.segments.all() {
		s.mu.Lock()
		err := s.flushIndexes()
		u.end = s.endOffset
		s.mu.Unlock()
		if err != nil {
			return err
		}
	}

	contents, _, unsaved := u.epochs.Unsaved()
	if !unsaved || u.offsets.end.Load() == 0 {
		return nil // the loader discards the epochs of a log that never had records
	}
	name := u.file(leaderEpochFile)
	if u.dir.format4.Load() && u.segments.isSingleBare() {
		if _, err := u.dir.fs.Stat(name); errors.Is(err, fs.ErrNotExist) {
			return nil // see rebuildEpochs
		}
	}
	// With a recovery point of 0, recovery rebuilds all epochs from the batches, so a torn write is harmless. Otherwise
	// the file must be replaced atomically.
	if u.flusher.recoveryPoint.Load() > 0 {
		u.hasTempEpochFile = true
		name += copySuffix
	}
	return u.dir.writeFile(name, contents)
}

func (u *unloader) renameEpochFile() error {
	if !u.hasTempEpochFile {
		return nil
	}
	u.hasTempEpochFile = false
	return u.dir.fs.Rename(u.file(leaderEpochFile+copySuffix), u.file(leaderEpochFile))
}

// buildFinalEntry computes u.final, once the files no longer change. They need not be durable yet.
func (u *unloader) buildFinalEntry() error {
	u.mu.Lock()
	active := u.segments.active()
	canUnload := u.canUnload()
	u.mu.Unlock()
	if u.hasTempEpochFile || u.final.Exists || !canUnload {
		return nil
	}

	_, _ = u.segments.first().largestTime() // cache it in the entry, or the next retention check would load the log
	entry, layout := u.buildEntry(u.offsets.end.Load())
	if previous := u.dir.entry(u.tp); !u.files.changed.Load() && hasFingerprint(previous) {
		copyKnownTimes(layout.Segments, previous.Layout.Unpack().Segments)
	}
	layout.NoIndexFiles = active.isBare()
	entry.Layout = layout.Pack()

	sum, idFile := fingerprint(u.dir.fs, u.path, layout)
	if u.files.hasTopicID(idFile) {
		entry.Fingerprint = sum
	}
	u.final = entry
	return nil
}

// copyKnownTimes carries segment timestamps over from an earlier manifest entry of the same files.
func copyKnownTimes(dst, src []manifest.Segment) {
	for i, s := range src {
		if i < len(dst) && dst[i].Base == s.Base {
			dst[i].FirstTime = max(dst[i].FirstTime, s.FirstTime)
			dst[i].LargestTime = max(dst[i].LargestTime, s.LargestTime)
		}
	}
}

// finish drops the loaded state if the log is still idle. All files must be durable.
func (u *unloader) finish() error {
	if u.usesVolumeSync {
		u.flusher.advanceRecoveryPoint(u.end)
	}
	if err := u.buildFinalEntry(); err != nil {
		return err
	}
	if !hasFingerprint(u.final) || u.final.Flushed != u.flusher.recoveryPoint.Load() {
		return nil
	}
	if !u.closed.Load() && u.segments.hasReaders() {
		return nil // a later truncation needs the file handles to detect these readers
	}

	segments := u.segments.all()
	unloaded := u.residency.tryUnload(u.segments.size(), func() {
		assertCanUnload(u.Log)
		u.final.Start = u.offsets.start.Load()
		u.editEntry(func(r *manifest.Log) { *r = u.final })
		u.loaded = nil
	})
	if unloaded {
		retireAll(segments)
	}
	return nil
}
