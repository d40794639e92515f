package logstore

import (
	"errors"
	"io/fs"

	"blumfeld/logstore/vfs"
)

// closing is a log on its way through Dir.closeLogs.
type closing struct {
	*Log
	summary  *summary // nil: the log gets no new summary
	examined bool     // the summary has its fingerprint
	// The fields below are for a log that leaves its syncs to one sync of the volume.
	unsynced  bool
	end       int64 // the next recovery point
	newEpochs bool  // the temporary file of the leader epochs must get its name
}

// close closes the log. If the log was changed since it was opened, `close` first completes the indexes of the active segment, writes a
// producer snapshot and flushes the log. With a volume it may leave the syncs to the caller. Slices that readers hold stay valid.
func (c *closing) close(volume vfs.Volume) error {
	l := c.Log
	l.stopCleaning()
	defer l.cleanMu.Unlock()
	l.flushMu.Lock()
	defer l.flushMu.Unlock()
	l.mu.Lock()
	err := l.online()
	if wasOpen, awake := l.shut(); !wasOpen || !awake {
		l.mu.Unlock()
		return nil
	}
	changed := l.changed.Load()
	c.unsynced = err == nil && changed && l.isOn(volume)
	if err == nil && changed && !(c.unsynced && l.mayStayBare()) {
		if err = l.active().seal(); err == nil {
			err = l.writeSnapshot()
		}
	}
	l.mu.Unlock()
	switch {
	case err != nil:
	case c.unsynced:
		err = c.writeUnsynced()
	case changed:
		err = l.flushLocked()
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if err == nil && l.summary.Load() == nil {
		c.summary = l.summarize()
	}
	for _, s := range *l.segments.Load() {
		s.retire()
	}
	return l.failed("close", err)
}

// shut makes all further operations fail. The caller holds mu.
func (l *Log) shut() (wasOpen, awake bool) {
	l.wakeMu.Lock()
	defer l.wakeMu.Unlock()
	return !l.closed.Swap(true), l.asleep.Load() == nil
}

// isOn reports whether a sync of the volume covers all files of the log.
func (l *Log) isOn(volume vfs.Volume) bool {
	if volume == nil || l.linked {
		return false
	}
	info, err := l.dir.fs.Stat(l.path)
	return err == nil && volume.Holds(info)
}

// maxBareBytes limits a bare segment: a last segment without index files. `load` reads its batch headers instead. That is about as much
// as it reads after the last entry of an index.
const maxBareBytes = 4096

func (s *segment) isBare() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	for x := range s.indexes() {
		if x.Exists() || x.Size() > 0 {
			return false
		}
	}
	return s.size <= maxBareBytes && s.allocated == s.size
}

func (l *Log) isOneBareSegment() bool {
	segments := *l.segments.Load()
	return len(segments) == 1 && segments[0].isBare()
}

// mayStayBare reports whether the log can be closed without new indexes and without a snapshot. To create these three files is most of the
// work of closing a small log. An older version would take a bare segment for damaged. The caller holds mu.
func (l *Log) mayStayBare() bool {
	s := l.active()
	return l.dir.recordSizes.Load() && s.isBare() && l.lastSnapshot >= s.base
}

// writeUnsynced is flushLocked without the syncs.
func (c *closing) writeUnsynced() error {
	for _, s := range *c.segments.Load() {
		s.mu.Lock()
		err := s.flushIndexes()
		c.end = s.next
		s.mu.Unlock()
		if err != nil {
			return err
		}
	}
	contents, _, unsaved := c.epochs.Unsaved()
	if !unsaved || c.logEnd.Load() == 0 {
		return nil // `load` forgets the epochs of a log that never had records
	}
	name := c.file(leaderEpochFile)
	if c.dir.recordSizes.Load() && c.isOneBareSegment() {
		if _, err := c.dir.fs.Stat(name); errors.Is(err, fs.ErrNotExist) {
			return nil // see learnEpochs
		}
	}
	// At the recovery point 0, recovery would learn all epochs from the batches. So a crash may tear the file.
	if c.newEpochs = c.recoveryPoint.Load() > 0; c.newEpochs {
		name += copySuffix
	}
	f, err := c.dir.fs.Create(name)
	if err != nil {
		return err
	}
	if err = truncateLeftover(f); err == nil {
		_, err = f.WriteAt(contents, 0)
	}
	return errors.Join(err, f.Close())
}

// examine completes the summary. The files no longer change, but need not be durable yet.
func (c *closing) examine() {
	if c.summary == nil || c.examined {
		return
	}
	files, idFile, ok := c.summary.fingerprint(c.dir.fs, c.path)
	if c.summary.files, c.examined = files, true; !ok || !c.hasTopicID(idFile) {
		c.summary = nil
	}
}

// saveSummary is the last step. All files are durable.
func (c *closing) saveSummary() {
	if c.examine(); c.summary != nil && c.recoveryPoint.Load() == c.summary.end {
		c.setSummary(c.summary.store())
	}
}

// hasTopicID reports whether partition.metadata, which has this version now, still has the id of the log.
func (l *Log) hasTopicID(now fileVersion) bool {
	if now == l.idFile && now.changed != 0 {
		return true
	}
	id, err := readPartitionMetadata(l.dir.fs, l.file(partitionMetadataFile))
	return err == nil && id == l.topicID
}
