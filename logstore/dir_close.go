package logstore

import (
	"errors"
	"maps"
	"slices"

	"blumfeld/logstore/vfs"
)

// HadCleanShutdown reports whether the previous process closed the directory. If not, acknowledged records may be lost,
// and new records may get the offsets of lost records.
func (d *Dir) HadCleanShutdown() bool { return d.cleanShutdown }

// MarkRunning removes the clean-shutdown file without waiting for the first change.
func (d *Dir) MarkRunning() error {
	if err := d.checkOnline(); err != nil {
		return err
	}
	return d.removeCleanShutdownFile()
}

// beginChange prepares the directory for a change, unless it is offline.
func (d *Dir) beginChange() error {
	if err := d.checkOnline(); err != nil {
		return err
	}
	return d.removeCleanShutdownFile()
}

// removeCleanShutdownFile must be called before the first change in the directory, so that an unclean shutdown triggers
// recovery. Deferring it until then saves a sync if the directory is only read.
func (d *Dir) removeCleanShutdownFile() error {
	if d.cleanFileRemoved.Load() {
		return nil
	}
	d.cleanFileMu.Lock()
	defer d.cleanFileMu.Unlock()
	if d.cleanFileRemoved.Load() {
		return nil
	}
	if err := d.removeIfExists(d.file(cleanShutdownFile)); err != nil {
		return d.handleError(d.path, err)
	}
	if err := d.syncDir(d.path); err != nil {
		return d.handleError(d.path, err)
	}
	d.cleanFileRemoved.Store(true)
	return nil
}

// Close flushes and closes all logs, and then writes the manifest and the checkpoint files. Unless a log still needs
// recovery, it finally writes the clean-shutdown file, which lets the next startup skip recovery. For an offline
// directory, Close only releases the open files and the file lock.
func (d *Dir) Close() error {
	d.mu.Lock()
	if d.closed {
		d.mu.Unlock()
		return nil
	}
	d.closed = true
	d.mu.Unlock()
	d.worker.stop()
	wasOffline := d.Offline() != nil
	err := d.close()
	if wasOffline {
		err = nil // already logged when the directory went offline
	}
	if d.volume != nil {
		err = errors.Join(err, d.volume.Close())
	}
	if d.lock == nil {
		return err
	}
	return errors.Join(err, d.lock.Close())
}

func (d *Dir) close() error {
	err := d.closeLogs()
	if err := errors.Join(err, d.journal.close(err == nil)); err != nil {
		return err
	}
	d.closeLineages()
	if err := d.Checkpoint(); err != nil {
		return err
	}
	if !d.cleanFileRemoved.Load() {
		return nil // nothing was changed, and the clean-shutdown file exists
	}
	if err := d.syncNames(); err != nil {
		return err
	}
	if left, err := d.firstUnrecovered(); err != nil || left != "" {
		d.logger.Info("not writing the clean-shutdown file because a log still needs recovery", "folder", left)
		return err
	}
	return vfs.WriteFileAtomic(d.fs, d.path, d.file(cleanShutdownFile), []byte(cleanShutdownContents))
}

// firstUnrecovered returns the directory of a log that still needs recovery, or "". A log needs recovery if the last
// shutdown was not clean and this process has not opened the log.
func (d *Dir) firstUnrecovered() (subdir string, err error) {
	for _, l := range d.openLogs() {
		if l.corruption.dataLoss.Load() != nil && l.residency.isLoaded() { // the log could not be flushed
			l.retire()
			return l.path, nil
		}
	}
	d.mu.Lock()
	abandoned := slices.Sorted(maps.Values(d.abandoned))
	d.mu.Unlock()
	if len(abandoned) > 0 {
		return abandoned[0], nil
	}
	if d.cleanShutdown {
		return "", nil
	}
	names, err := listSubdirs(d.fs, d.path)
	if err != nil {
		return "", err
	}
	opened := make(map[string]bool)
	for _, l := range d.openLogs() {
		opened[l.path] = true
	}
	for _, name := range names {
		_, log := parseLogName(name)
		_, future := parseFutureName(name)
		if (log || future) && name != metadataDirName && !opened[d.file(name)] {
			return name, nil
		}
	}
	return "", nil
}

// closeLogs closes all open logs. Slices that readers hold stay valid.
func (d *Dir) closeLogs() error {
	var loadedLogs []*Log
	for _, l := range d.awaitOpenLogs() {
		wasOpen := l.markClosed(false /* deleted */)
		if !wasOpen || l.corruption.dataLoss.Load() != nil {
			continue
		}
		if l.acquireIfLoaded() {
			loadedLogs = append(loadedLogs, l)
		}
	}
	err := d.unload(loadedLogs)
	for _, l := range loadedLogs {
		l.retire()
	}
	return err
}
