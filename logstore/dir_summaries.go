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
	type checked struct {
		tp     topicPartition
		stored *storedSummary // nil if it does not hold true
	}
	results := make([]checked, len(all))
	_ = d.inParallel(len(all), func(i int) error {
		if s, ok := parseSummary(all[i]); ok && d.holdsTrue(&s) {
			results[i] = checked{topicPartition{unique.Make(s.tp.topic).Value(), s.tp.partition}, &storedSummary{all[i], s.size()}}
		}
		return nil
	})
	d.summariesStale = !ok
	for _, c := range results {
		if c.stored == nil {
			d.summariesStale = true
		} else {
			d.slots.edit(c.tp).summary = c.stored
		}
	}
	return nil
}

// holdsTrue reports whether a log still is as its summary says. No log is open yet.
func (d *Dir) holdsTrue(s *summary) bool {
	r := d.slots.get(s.tp)
	if r.has[unprovenOffsets] || r.offsets[recoveryPoints] != s.end || r.offsets[logStarts] != s.start || r.offsets[cleanerOffsets] > s.end {
		return false
	}
	if !r.sized && s.end > s.start {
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
	stored := d.slots.get(tp).summary
	d.mu.Unlock()
	if stored == nil {
		return id, false
	}
	_, rest, _ := cutCounted(stored.encoded)
	return [16]byte(rest), true
}

// restoreOrSleep gives a log that is being opened what its slot has, and reports whether the log sleeps now. The caller holds mu.
func (d *Dir) restoreOrSleep(l *Log, r *slot, folder string) bool {
	l.restore(r)
	stored := r.summary
	if r.summary = nil; stored == nil {
		return false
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
	for _, r := range d.slots {
		s := r.summary
		if r.log != nil {
			s = r.log.summary.Load()
		}
		if s != nil {
			all = append(all, s.encoded)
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
