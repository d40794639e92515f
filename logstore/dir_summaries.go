package logstore

import (
	"bytes"
	"errors"
	"io/fs"
	"slices"
	"unique"

	"blumfeld/logstore/vfs"
)

// loadSummaries keeps the summaries that agree with the checkpoints and with the files. All other logs are loaded when they are opened, and
// this finds out what is wrong with them.
func (d *Dir) loadSummaries() error {
	p, err := vfs.ReadFile(d.fs, d.file(summaryFile), maxSummaryBytes)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil && !errors.Is(err, fs.ErrInvalid) {
		return err
	}
	all, ok := splitSummaries(p)
	if !ok {
		d.logger.Warn("unreadable checkpoint", "file", d.file(summaryFile))
	}
	d.summaries = make(map[topicPartition]*storedSummary, len(all))
	_ = d.inParallel(len(all), func(i int) error {
		if s, ok := parseSummary(all[i]); ok && d.holdsTrue(&s) {
			s.tp.topic = unique.Make(s.tp.topic).Value()
			d.mu.Lock()
			defer d.mu.Unlock()
			d.summaries[s.tp] = &storedSummary{all[i], s.size()}
		}
		return nil
	})
	d.summariesStale = !ok || len(d.summaries) < len(all)
	return nil
}

// holdsTrue reports whether a log still is as its summary says. No log is open yet.
func (d *Dir) holdsTrue(s *summary) bool {
	_, unproven := d.checkpointed[unprovenFile][s.tp]
	if unproven || d.checkpointed[recoveryPointFile][s.tp] != s.end || d.checkpointed[logStartFile][s.tp] != s.start ||
		d.checkpointed[cleanerOffsetFile][s.tp] > s.end {
		return false
	}
	if _, sized := d.sizes[s.tp]; !sized && s.end > s.start {
		return false // only a loaded log gets its entry back
	}
	folder := d.file(s.tp.name())
	if files, _, ok := s.fingerprint(d.fs, folder); !ok || files != s.files {
		return false
	}
	if d.cleanShutdown || s.segments[len(s.segments)-1].Base == s.end {
		return true
	}
	// A roll can leave all old files as they are, and some file systems keep no times for folders.
	_, err := d.fs.Stat(fileName(folder, s.end, logSuffix))
	return errors.Is(err, fs.ErrNotExist)
}

// summarizedID returns the topic id of a log that is not open, if its summary holds true.
func (d *Dir) summarizedID(tp topicPartition) (id [16]byte, ok bool) {
	d.mu.Lock()
	stored := d.summaries[tp]
	d.mu.Unlock()
	if stored == nil {
		return id, false
	}
	_, rest, _ := cutCounted(stored.encoded)
	return [16]byte(rest), true
}

// takeSummary passes a summary from the directory to the log that is being opened, and reports whether the log sleeps now.
func (d *Dir) takeSummary(l *Log, folder string) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	stored := d.summaries[l.tp]
	if stored == nil {
		return false
	}
	if delete(d.summaries, l.tp); len(d.summaries) == 0 {
		d.summaries = nil // an empty map keeps its memory
	}
	s := stored.decode()
	if folder != l.tp.name() || l.topicID != [16]byte{} && l.topicID != s.topicID {
		d.summariesStale = true
		return false
	}
	l.sleep(&s, stored)
	return true
}

// setSummary replaces the summary of a log. The next checkpoint saves the change.
func (l *Log) setSummary(s *storedSummary) {
	l.dir.mu.Lock()
	defer l.dir.mu.Unlock()
	if l.summary.Swap(s) != s {
		l.dir.summariesStale = true
	}
}

// saveSummaries brings summaryFile up to date. On a full disk it removes the file instead. The caller holds checkpointMu.
//
// After a power failure, stat may not show that records were truncated and written again. But such a truncation begins with a checkpoint,
// and so the summary is gone by then.
func (d *Dir) saveSummaries() error {
	d.mu.Lock()
	if !d.summariesStale {
		d.mu.Unlock()
		return nil
	}
	d.summariesStale = false
	var all [][]byte
	for _, s := range d.summaries {
		all = append(all, s.encoded)
	}
	for _, o := range d.logs {
		if o.log != nil && o.log.summary.Load() != nil {
			all = append(all, o.log.summary.Load().encoded)
		}
	}
	d.mu.Unlock()
	slices.SortFunc(all, bytes.Compare)
	err := vfs.WriteFileAtomic(d.fs, d.path, d.file(summaryFile), formatSummaries(all))
	if isNoSpace(err) {
		err = errors.Join(d.removeIfExists(d.file(summaryFile+copySuffix)), d.removeSummaries())
	}
	if err != nil {
		d.mu.Lock()
		defer d.mu.Unlock()
		d.summariesStale = true
	}
	return err
}

// removeSummaries makes the next start load all logs. The caller holds checkpointMu.
func (d *Dir) removeSummaries() error {
	if err := d.removeIfExists(d.file(summaryFile)); err != nil {
		return err
	}
	return d.syncFolder(d.path)
}
