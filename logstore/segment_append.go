package logstore

import (
	"errors"

	"blumfeld/logstore/index"
	"blumfeld/protocol/batch"
)

// append writes whole batches at the end of the segment, in one pwrite. The caller has validated them. Their offsets
// ascend, begin at the segment's end offset or later, and fit into the segment. After an error the segment is
// unchanged. Errors of the file system are returned as they are.
func (s *segment) append(p []byte, cfg *Config, space *diskSpace) error {
	s.mu.Lock()
	h, err := s.open()
	if err == nil {
		err = s.loadMaxTime() // addToIndexes needs maxTime
	}
	pos := s.size
	next := s.endOffset
	allocated := s.allocated
	if err != nil {
		s.mu.Unlock()
		return err
	}
	h.retain()
	s.mu.Unlock()
	defer h.release()

	want := preallocation(pos, int64(len(p)), allocated, cfg)
	if want > allocated && space.claimPreallocation(want-allocated) {
		err := h.f.Preallocate(allocated, want-allocated)
		space.release(want - allocated)
		if err == nil {
			allocated = want
		} else if !isNoSpace(err) { // on a full disk the write itself may still fit
			return err
		}
	}
	if err := space.claimAppend(int64(len(p))); err != nil {
		s.mu.Lock()
		s.allocated = allocated
		s.mu.Unlock()
		return err
	}
	if written, err := h.f.WriteAt(p, pos); err != nil {
		space.release(int64(len(p)))
		// Remove the bytes that were written, so that neither readers nor recovery see them. If this truncation fails
		// too, the state of the file is unknown, and the second error is more important.
		undoErr := h.f.Truncate(pos)
		_, _, parseErr := batch.Next(p[:written])
		wroteWholeBatch := parseErr == nil
		if undoErr == nil && wroteWholeBatch {
			undoErr = syncFile(h.f) // a power loss must not restore that batch; see unsyncedTruncation
		}
		if undoErr != nil {
			return errors.Join(err, undoErr)
		}
		s.mu.Lock()
		s.unsynced = true // otherwise a crash could keep the partial write in the middle of the log
		s.allocated = pos
		s.mu.Unlock()
		return err
	}
	space.wrote(int64(len(p)))

	s.mu.Lock()
	defer s.mu.Unlock()
	s.allocated = max(allocated, pos+int64(len(p)))
	s.unsynced = true
	s.modTime = s.log.dir.nowMs()
	if err := s.addBatches(p, cfg); err != nil {
		// An index write failed permanently, so the directory is about to go offline. Undo the append. Recovery removes
		// any index entries.
		s.size = pos
		s.endOffset = next
		return errors.Join(err, h.f.Truncate(pos))
	}
	s.markWarm(pos, space.written())
	return nil
}

// addBatches adds the batches of p to the state of the segment. They were just written at the end of the file. The
// caller holds mu.
func (s *segment) addBatches(p []byte, cfg *Config) error {
	for len(p) > 0 {
		b, rest, err := batch.Next(p)
		if err != nil {
			return err // cannot happen: the caller has parsed the batches
		}
		if err := s.addToIndexes(b, s.size, int64(len(b)), cfg); err != nil && !IsTransient(err) {
			return err
		}
		s.recent.add(recentBatch{base: b.BaseOffset(), last: b.LastOffset(), pos: s.size})
		s.size = s.size + int64(len(b))
		s.endOffset = b.LastOffset() + 1
		p = rest
	}
	return nil
}

// preallocation returns the allocated size that the file should have before n bytes are written at pos. Small files are
// not preallocated, so that many idle partitions waste no space. Larger files double, by at most 16 MiB at a time.
func preallocation(pos, n, allocated int64, cfg *Config) int64 {
	const minSize, maxStep = 64 << 10, 16 << 20
	end := pos + n
	if end <= allocated {
		return allocated
	}
	if cfg.Preallocate && cfg.SegmentBytes <= maxPreallocation {
		return max(end, int64(cfg.SegmentBytes))
	}
	if end < minSize {
		return allocated
	}
	step := min(end, maxStep)
	// A full segment ends up to one batch below segment.bytes. Blocks allocated beyond that would have to be freed by
	// the roll, while it blocks appends, and freeing them can wait for the disk.
	lastBatch := min(int64(cfg.MaxMessageBytes), maxStep)
	target := min(end+step, int64(cfg.SegmentBytes)-lastBatch)
	if target <= end {
		return allocated
	}
	return target
}

// addToIndexes updates timestamps and indexes for a batch at pos. It runs before size and endOffset are updated, and
// reads only the header of b. If an index file cannot be written, the new entry stays in memory. After a transient
// error, such as a full disk, a later batch writes this entry too. The caller holds mu.
func (s *segment) addToIndexes(b batch.Batch, pos, size int64, cfg *Config) error {
	last := b.LastOffset()
	if pos == 0 {
		s.firstTime = b.MaxTimestamp()
		s.hasFirstTime = true
	}
	if err := s.loadMaxTime(); err != nil {
		return err
	}
	s.raiseMaxTime(b)
	var err error
	if s.sinceIndex > int64(cfg.IndexIntervalBytes) {
		err = s.offsets.Append(s, index.OffsetEntry{Offset: last, Pos: pos})
		s.sinceIndex = 0
		if timeErr := s.times.Raise(s, s.maxTime); err == nil {
			err = timeErr
		}
	}
	s.sinceIndex += size
	return err
}

// raiseMaxTime updates maxTime for a batch. It ignores batches that compaction has emptied, because a timestamp lookup
// would find no record there and Kafka's dump tool reports such index entries as errors. The caller holds mu.
func (s *segment) raiseMaxTime(b batch.Batch) {
	if t := b.MaxTimestamp(); b.Count() > 0 && t > s.maxTime.Timestamp {
		s.maxTime = index.TimeEntry{Timestamp: t, Offset: b.LastOffset()}
	}
}

// loadMaxTime sets maxTime if the segment was opened without reading its batches. It uses the last entry of the time
// index, which seal always writes. The caller holds mu.
func (s *segment) loadMaxTime() error {
	if s.hasMaxTime {
		return nil
	}
	if s.removed {
		return errSegmentChanged
	}
	last, err := s.times.Last(s)
	if err != nil {
		return err
	}
	s.maxTime = last
	s.hasMaxTime = true
	return nil
}

// seal finalizes the segment's files before a roll or unload. It writes the largest timestamp to the time index,
// creates missing index files and frees preallocated blocks.
func (s *segment) seal() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.loadMaxTime(); err != nil {
		return err
	}
	if err := s.times.Raise(s, s.maxTime); err != nil {
		return err
	}
	for _, x := range []*index.File{&s.offsets.File, &s.times.File} {
		if err := x.Create(s); err != nil { // the file is empty, so only its name must be synced
			return err
		}
	}
	if err := s.flushIndexes(); err != nil {
		return err
	}
	if s.allocated > s.size {
		h, err := s.open()
		if err != nil {
			return err
		}
		if err := h.f.Truncate(s.size); err != nil {
			return err
		}
		s.allocated = s.size
	}
	return nil
}

// flushIndexes writes the index entries that are not in the files yet. The caller holds mu.
func (s *segment) flushIndexes() error {
	var err error
	for x := range s.indexes() {
		err = errors.Join(err, x.Flush(s))
	}
	return err
}

// sync makes the files durable. It holds no lock while it waits for the disk. Writes that begin during the sync may be
// missing on disk.
func (s *segment) sync() error {
	s.mu.Lock()
	// First do everything that can fail, before the unsynced flags are cleared. Only a failed sync sets them again.
	if err := s.writeUnsynced(); err != nil {
		s.mu.Unlock()
		return err
	}
	var log *handle
	if s.unsynced {
		s.unsynced = false // before the sync, because a concurrent write sets it again
		log = s.file
		log.retain()
	}
	type indexSync struct {
		x *index.File
		h *index.Handle
	}
	indexes := make([]indexSync, 0, 3)
	for x := range s.indexes() {
		if h := x.BeginSync(); h != nil {
			indexes = append(indexes, indexSync{x, h})
		}
	}
	s.mu.Unlock()
	var err error
	if log != nil {
		if err = syncFile(log.f); err != nil {
			s.mu.Lock()
			s.unsynced = true
			s.mu.Unlock()
		}
		log.release()
	}
	for _, i := range indexes {
		if err == nil {
			err = syncFile(i.h.File)
		}
		if err != nil {
			s.mu.Lock()
			i.x.SetUnsynced(true)
			s.mu.Unlock()
		}
		i.h.Release()
	}
	return err
}

// writeUnsynced opens the files that need a sync and writes their missing index entries. The caller holds mu.
func (s *segment) writeUnsynced() error {
	if s.unsynced {
		if _, err := s.open(); err != nil {
			return err
		}
	}
	for x := range s.indexes() {
		if err := x.PrepareSync(s); err != nil {
			return err
		}
	}
	return nil
}

// sealAndSync completes the indexes of a segment, and then makes it durable.
func (s *segment) sealAndSync() error {
	if err := s.seal(); err != nil {
		return err
	}
	return s.sync()
}
