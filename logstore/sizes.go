package logstore

import (
	"errors"
	"io/fs"

	"blumfeld/logstore/checkpoint"
	"blumfeld/logstore/vfs"
)

// sizesFile has the sizes of the flushed segments of each log. The recovery point shows only that the end of a log is missing; this file
// also shows a missing segment in the middle or at the start. It has the format of Kafka's checkpoints, with the entries
// "topic partition first last before lastSize". Kafka has no such file.
//
// An entry on disk is never more than the folder has. The entry shrinks before a truncation, is left out during a cleaning or a Trim, and counts
// .log.deleted files until releaseSizes has run.
const sizesFile = "segment-size-checkpoint"

// segmentSizes describes the segments whose base offsets are between `first` and `last`.
type segmentSizes struct {
	first, last      int64
	before, lastSize int64 // bytes of the segments before the last one, and of the last one
}

// RecordSizes makes the checkpoints include the sizes of the segments, for [Dir.OpenWhole]. It also lets Close write summaries and leave
// small segments without indexes. Call it only if no older version of this package can open the directory again: it would delete segments
// without updating the files.
func (d *Dir) RecordSizes() { d.recordSizes.Store(true) }

// flushedSizes returns the log's entry of sizesFile, or false if it has none.
func (l *Log) flushedSizes() (sizes segmentSizes, ok bool) {
	if l.cancelClean.Load() != nil || l.uncleanable.Load() {
		return sizes, false
	}
	start, point := l.logStart.Load(), l.recoveryPoint.Load()
	for _, s := range *l.segments.Load() {
		size, next := s.extent()
		if next > point {
			break
		}
		if next <= start || size == 0 {
			continue
		}
		if !ok {
			sizes.first, ok = s.base, true
		}
		sizes.last, sizes.before, sizes.lastSize = s.base, sizes.before+sizes.lastSize, size
	}
	return sizes, ok
}

func (d *Dir) sizesOf(tp topicPartition) (segmentSizes, bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	r := d.slots.get(tp)
	return r.sizes, r.sized
}

// formatSizes returns the next contents of sizesFile, or nil if the file is not needed or up to date. The caller holds checkpointMu.
func (d *Dir) formatSizes(logs []openSlot) []byte {
	if !d.recordSizes.Load() && d.writtenCheckpoints[sizesFile] == nil {
		return nil
	}
	for _, r := range logs {
		if r.open.asleep.Load() != nil {
			continue // its entry is as old as its summary
		}
		sizes, ok := r.open.flushedSizes()
		d.mu.Lock()
		if r.log == r.open && r.setSizes(sizes, ok) {
			d.saved[sizesFile] = false
		}
		d.mu.Unlock()
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.saved[sizesFile] {
		return nil
	}
	var lines []string
	for tp, r := range d.slots {
		if s := r.sizes; r.sized {
			lines = append(lines, tp.line(s.first, s.last, s.before, s.lastSize))
		}
	}
	if len(lines) == 0 && d.writtenCheckpoints[sizesFile] == nil {
		return nil
	}
	d.saved[sizesFile] = true
	return formatLines(lines)
}

func (d *Dir) loadSizes() error {
	p, err := vfs.ReadFile(d.fs, d.file(sizesFile), checkpoint.MaxBytes)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	d.writtenCheckpoints[sizesFile] = digest(p)
	entries, err := parseEntries(p, 4)
	if err != nil {
		d.logger.Warn("unreadable checkpoint", "file", d.file(sizesFile), "err", err)
		return nil
	}
	for _, e := range entries {
		d.slots.edit(e.tp).setSizes(segmentSizes{e.numbers[0], e.numbers[1], e.numbers[2], e.numbers[3]}, true)
	}
	d.saved[sizesFile] = true
	return nil
}

// releaseSizes is called before the files of deleted segments are removed. Afterwards
// sizesFile does not count them, and a crash cannot lose the segment that follows them.
func (l *Log) releaseSizes() error {
	d := l.dir
	if d.recordSizes.Load() {
		if err := d.syncFolder(l.path); err != nil {
			return err
		}
	}
	d.checkpointMu.Lock() // waits for a checkpoint that has the new entry only in memory
	sizes, ok := d.sizesOf(l.tp)
	behind := d.sizesUnsaved
	d.checkpointMu.Unlock()
	if !behind && (!ok || sizes.first >= (*l.segments.Load())[0].base) {
		return nil
	}
	return d.saveSizes()
}

// dropSizes removes the entry of a log that is being opened, in memory and on disk.
func (d *Dir) dropSizes(tp topicPartition) error {
	d.checkpointMu.Lock()
	d.mu.Lock()
	had := d.slots.edit(tp).setSizes(segmentSizes{}, false)
	d.saved[sizesFile] = d.saved[sizesFile] && !had
	d.mu.Unlock()
	d.sizesUnsaved = d.sizesUnsaved || had
	behind := d.sizesUnsaved
	d.checkpointMu.Unlock()
	if !behind {
		return nil
	}
	return d.saveSizes()
}

// saveSizes brings sizesFile up to date. On a full disk it removes the file instead, because the caller may be about to free space.
func (d *Dir) saveSizes() error {
	if err := d.Checkpoint(); !isNoSpace(err) {
		return err
	}
	d.checkpointMu.Lock()
	defer d.checkpointMu.Unlock()
	if err := d.removeIfExists(d.file(sizesFile)); err != nil {
		return err
	}
	delete(d.writtenCheckpoints, sizesFile)
	d.mu.Lock()
	d.saved[sizesFile] = false
	d.mu.Unlock()
	return d.syncFolder(d.path)
}
