package logstore

import (
	"errors"
	"fmt"

	"blumfeld/internal/invariants"
	"blumfeld/logstore/index"
	"blumfeld/logstore/vfs"

	"github.com/twmb/franz-go/pkg/kerr"
)

// shouldRoll reports whether n bytes of batches need a new segment. timestamp and last are the largest timestamp and
// the last offset of the batches (Kafka's LogSegment.shouldRoll).
func (s *segment) shouldRoll(cfg *Config, now int64, n int, timestamp, last int64) (bool, error) {
	s.mu.Lock()
	size := s.size
	err := s.offsets.Load(s)
	if err == nil {
		err = s.times.Load(s)
	}
	if err != nil {
		s.mu.Unlock()
		return false, err
	}
	full := s.offsets.Full(cfg.SegmentIndexBytes) || s.times.Full(cfg.SegmentIndexBytes)
	s.mu.Unlock()
	if size > int64(cfg.SegmentBytes-n) || full || !s.fits(last) {
		return true, nil
	}
	if size == 0 {
		return false, nil
	}
	waited, err := s.timeWaitedForRoll(now, timestamp)
	return waited > cfg.maxSegmentMs()-s.jitterMs, err
}

// timeWaitedForRoll returns the segment's age in ms: timestamp minus the largest timestamp of the first batch, or the
// time since the segment was created if that batch has no timestamp.
func (s *segment) timeWaitedForRoll(now, timestamp int64) (int64, error) {
	first, ok, err := s.firstBatchTime()
	if err != nil {
		return 0, err
	}
	if ok && first >= 0 {
		return timestamp - first, nil
	}
	return now - s.created, nil
}

// firstBatchTime returns the largest timestamp of the first batch, and false for an empty segment. It may have to read
// the file.
func (s *segment) firstBatchTime() (int64, bool, error) {
	s.mu.Lock()
	if s.hasFirstTime || s.size == 0 {
		defer s.mu.Unlock()
		return s.firstTime, s.hasFirstTime, nil
	}
	s.mu.Unlock()
	h, size, _, err := s.acquire()
	if err != nil {
		return 0, false, err
	}
	defer h.release()
	c := newCursor(h.f, s.path(), 0, size)
	defer c.close()
	first, err := c.next()
	if err != nil {
		return 0, false, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.firstTime = first.batch.MaxTimestamp()
	s.hasFirstTime = true
	return s.firstTime, true, nil
}

// largestTime returns the largest timestamp of the records in ms. If no record has one, it returns the modification
// time of the file.
func (s *segment) largestTime() (int64, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.loadMaxTime(); err != nil {
		return 0, err
	}
	return s.knownLargestTime(), nil
}

func (s *segment) knownLargestTime() int64 {
	if s.maxTime.Timestamp >= 0 {
		return s.maxTime.Timestamp
	}
	return s.modTime
}

// maxTimestamp returns the largest timestamp and its offset. The timestamp is NoTimestamp if no record has one.
func (s *segment) maxTimestamp() (index.TimeEntry, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	err := s.loadMaxTime()
	return s.maxTime, err
}

func (l *Log) jitter() int64 {
	cfg := l.cfg.Load()
	if j := min(cfg.SegmentJitterMs, cfg.SegmentMs); j > 0 {
		return l.dir.random(j)
	}
	return 0
}

// roll creates a new active segment at base. Because recovery treats a gap between segments as data loss, base is
// normally the end offset of the last batch, even if the next batch starts higher. If there is a gap, a flush becomes
// due; see saveGap. The caller holds mu.
//
// A background job then flushes the old segment and moves the recovery point. No caller waits for this flush.
func (l *Log) roll(base, now int64) (*segment, error) {
	invariants.AssertLocked(&l.mu, "Log.mu")
	segments := l.segments.all()
	old := segments[len(segments)-1]
	if base <= old.base {
		if size, _ := old.extent(); size == 0 && base == old.base {
			// An empty segment is due to roll if a batch exceeds segment.bytes, or if segment.index.bytes is too small
			// for one entry. Reuse the segment.
			return old, old.resetEmpty(now)
		}
		return nil, fmt.Errorf("%s: cannot roll at offset %d: the active segment begins at offset %d: %w",
			l.tp.name(), base, old.base, kerr.KafkaStorageError)
	}
	if err := old.seal(); err != nil {
		return nil, err
	}
	// Replaying a segment requires a producer snapshot at its base offset. A gap contains no batches, so the current
	// producer state is also valid at base.
	l.producers.SkipTo(base)
	if err := l.snapshots.write(&l.producers); err != nil {
		return nil, err
	}
	// Create the segment last. After a failed roll, appends continue past base in the old segment, and a leftover
	// segment file would make the log appear to end at base after a restart.
	seg, err := l.createSegment(base, now)
	if err != nil {
		return nil, err
	}
	l.files.writeLineageBackup(base, l.Lineage())
	if _, end := old.extent(); base > end {
		l.flusher.gapEnd.Store(base)
	}
	list := append(segments[:len(segments):len(segments)], seg)
	l.segments.set(list)
	l.dir.schedule(func() { _ = l.flushFilesTo(base) })
	return seg, nil
}

// resetEmpty resets the age and the indexes of an empty segment.
func (s *segment) resetEmpty(now int64) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.created = now
	if err := s.offsets.Truncate(s, 0); err != nil {
		return err
	}
	return s.times.Truncate(s, 0)
}

// createSegment creates an empty segment. A failure leaves at most the .owner file behind; see owner.go.
func (l *Log) createSegment(base, now int64) (*segment, error) {
	if err := l.files.createOwnerFile(base); err != nil {
		return nil, err
	}
	s := newSegment(l, l.path, base)
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, x := range []*index.File{&s.offsets.File, &s.times.File} {
		if err := l.dir.removeIfExists(x.Path); err != nil {
			return nil, err
		}
	}
	var err error
	s.file, err = s.openFile(s.path(), true /* create */)
	if err != nil {
		return nil, err
	}
	if err := truncateLeftover(s.file.f); err != nil {
		s.releaseFiles()
		return nil, errors.Join(err, l.dir.removeIfExists(s.path()))
	}
	s.created = now
	s.modTime = now
	s.hasMaxTime = true
	s.unsynced = true
	s.jitterMs = l.jitter()
	l.files.namesDirty.Store(true)
	return s, nil
}

// truncateLeftover empties a new segment file in case a crash left an old file with the same name. It skips files that
// are already empty, because ext4 (auto_da_alloc) starts writeback when a file that was truncated to zero is closed.
// Deleting a topic would then write all its files to disk.
func truncateLeftover(f vfs.File) error {
	size, err := f.Size()
	if err != nil || size == 0 {
		return err
	}
	return f.Truncate(0)
}

// RollIfDue rolls the active segment if it is older than segment.ms. now is in Unix ms. Kafka checks the age only on
// append; RollIfDue also covers logs without traffic.
func (l *Log) RollIfDue(now int64) (rolled bool, err error) { return l.rollNow(now, true /* ifOld */) }

// Roll starts a new segment if the active segment is not empty. now is in Unix ms.
func (l *Log) Roll(now int64) (rolled bool, err error) { return l.rollNow(now, false /* ifOld */) }

func (l *Log) rollNow(now int64, ifOld bool) (rolled bool, err error) {
	err = l.withWriteLock(func() (err error) {
		s := l.segments.active()
		size, base := s.extent()
		if ifOld {
			age, err := s.timeWaitedForRoll(now, now)
			if err != nil {
				return err
			}
			if age <= l.cfg.Load().maxSegmentMs()-s.jitterMs {
				return nil
			}
		}
		if size == 0 {
			return nil
		}
		_, err = l.roll(base, now)
		rolled = err == nil
		return err
	})
	return rolled, l.handleError("roll", err)
}
