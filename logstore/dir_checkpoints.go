package logstore

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"sync/atomic"

	"blumfeld/logstore/checkpoint"
	"blumfeld/logstore/vfs"

	"github.com/twmb/franz-go/pkg/kerr"
)

// offsetFile is a checkpoint file of the directory. The function `offset` returns a log's entry, or false if the log
// has no entry. If `rare` is true, the file is created only when it gets its first entry.
type offsetFile struct {
	name   string
	offset func(*Log) (offset int64, ok bool)
	rare   bool
}

// The positions of the files in `checkpoints`, and in a slot.
const (
	unprovenOffsets = iota
	recoveryPoints
	logStarts
	highWatermarks
	cleanerOffsets
	offsetFiles
)

// checkpoints returns the checkpoint files in the order in which they are written.
func checkpoints() [offsetFiles]offsetFile {
	return [...]offsetFile{
		// This file has the offsets that Log.Unproven returns. After a crash, recovery can find such an offset again
		// only if it is above the recovery point. So write this file before the file of the recovery points.
		unprovenOffsets: {name: unprovenFile, offset: (*Log).Unproven, rare: true},
		recoveryPoints:  {name: recoveryPointFile, offset: func(l *Log) (int64, bool) { return l.recoveryPoint.Load(), true }},
		logStarts:       {name: logStartFile, offset: func(l *Log) (int64, bool) { return l.cut.limit(l.logStart.Load()), true }},
		highWatermarks:  {name: highWatermarkFile, offset: func(l *Log) (int64, bool) { return l.Offsets().HighWatermark, true }},
		cleanerOffsets:  {name: cleanerOffsetFile, offset: func(l *Log) (int64, bool) { at := l.cleanedTo.Load(); return at, at >= 0 }},
	}
}

// loadCheckpoints reads the checkpoint files.
func (d *Dir) loadCheckpoints() error {
	for file, c := range checkpoints() {
		p, err := vfs.ReadFile(d.fs, d.file(c.name), checkpoint.MaxBytes)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		entries, err := parseEntries(p, 1)
		if err != nil {
			// Without the recovery points, logs are checked from their beginning. Without the start offsets, they start
			// at their first segment.
			d.logger.Warn("unreadable checkpoint", "file", d.file(c.name), "err", err)
			p = nil
		}
		if len(d.slots) == 0 {
			d.slots = make(slots, len(entries))
		}
		for _, e := range entries {
			d.slots.edit(e.tp).setOffset(file, e.numbers[0], true)
		}
		d.writtenCheckpoints[c.name], d.saved[c.name] = digest(p), len(p) > 0
	}
	return d.loadSizes()
}

// digest stands for the contents of a file, which can have megabytes. It is nil for nil.
func digest(contents []byte) []byte {
	if contents == nil {
		return nil
	}
	sum := sha256.Sum256(contents)
	return sum[:]
}

// restore sets the checkpointed offsets of a log that is being opened.
func (l *Log) restore(r *slot) {
	l.recoveryPoint.Store(r.offsets[recoveryPoints])
	l.logStart.Store(r.offsets[logStarts])
	l.highWatermark.Store(r.offsets[highWatermarks])
	if r.has[cleanerOffsets] {
		l.cleanedTo.Store(r.offsets[cleanerOffsets])
	}
	if r.has[unprovenOffsets] {
		l.unproven.Store(r.offsets[unprovenOffsets])
	}
}

// Checkpoint writes recovery points, log start offsets, high watermarks and first dirty offsets to their files, if they
// have changed. The next start uses these files: each log begins at its start offset, and after a crash its recovery
// begins at its recovery point.
func (d *Dir) Checkpoint() error {
	if err := d.usable(); err != nil {
		return err
	}
	d.checkpointMu.Lock()
	defer d.checkpointMu.Unlock()
	err := d.writeCheckpoints()
	if err != nil {
		d.mu.Lock()
		defer d.mu.Unlock()
		clear(d.saved)
	}
	return err
}

func (d *Dir) checkpointFailed(err error) error {
	if !IsTransient(err) {
		d.fail(err)
	}
	return fmt.Errorf("checkpoint: %w: %w", err, kerr.KafkaStorageError)
}

// writeCheckpoints formats only the files that have a new entry. The caller holds checkpointMu.
func (d *Dir) writeCheckpoints() error {
	d.mu.Lock()
	stale := slices.Collect(maps.Keys(d.staleCheckpoints))
	logs := d.slots.open()
	d.mu.Unlock()
	type file struct {
		name     string
		contents []byte
	}
	var changed []file
	// This file comes first: it must shrink before a truncation can begin.
	sizes := d.formatSizes(logs)
	if d.sizesUnsaved = sizes != nil && !bytes.Equal(digest(sizes), d.writtenCheckpoints[sizesFile]); d.sizesUnsaved {
		changed = append(changed, file{sizesFile, sizes})
	}
	for i, c := range checkpoints() {
		if p := d.formatOffsets(i, c, logs); p != nil && !bytes.Equal(digest(p), d.writtenCheckpoints[c.name]) {
			changed = append(changed, file{c.name, p})
		}
	}
	if len(changed) > 0 {
		if err := d.removeCleanShutdownFile(); err != nil {
			return err
		}
	}
	if err := d.saveSummaries(); err != nil {
		return d.checkpointFailed(err)
	}
	for _, f := range changed {
		if err := vfs.WriteFileAtomic(d.fs, d.path, d.file(f.name), f.contents); err != nil {
			return d.checkpointFailed(err)
		}
		d.writtenCheckpoints[f.name], d.sizesUnsaved = digest(f.contents), false
		d.checkpoints.Add(1)
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, tp := range stale {
		delete(d.staleCheckpoints, tp)
	}
	return nil
}

// formatOffsets returns the next contents of a file, or nil if the file is not needed or up to date. The caller holds checkpointMu.
func (d *Dir) formatOffsets(file int, c offsetFile, logs []openSlot) []byte {
	d.mu.Lock()
	defer d.mu.Unlock()
	saved := d.saved[c.name]
	for _, r := range logs {
		if offset, ok := c.offset(r.open); r.log == r.open && r.setOffset(file, offset, ok) {
			saved = false
		}
	}
	if d.saved[c.name] = true; saved {
		return nil
	}
	var lines []string
	for tp, r := range d.slots {
		if r.has[file] {
			lines = append(lines, tp.line(r.offsets[file]))
		}
	}
	if c.rare && len(lines) == 0 && d.writtenCheckpoints[c.name] == nil {
		return nil
	}
	return formatLines(lines)
}

// Checkpoints returns how many checkpoint files were written since the directory was opened. It stays the same while all logs are idle.
func (d *Dir) Checkpoints() int64 { return d.checkpoints.Load() }

// setCheckpointed changes an entry of a log that is not open. The caller holds mu.
func (d *Dir) setCheckpointed(file int, tp topicPartition, offset int64) {
	d.slots.edit(tp).setOffset(file, offset, true)
	d.saved[checkpoints()[file].name] = false
}

// dropCheckpoints removes a log from the checkpoints. The caller holds mu.
func (d *Dir) dropCheckpoints(tp topicPartition) {
	r := d.slots[tp]
	if r == nil {
		return
	}
	if r.isListed() {
		d.staleCheckpoints[tp] = struct{}{}
		clear(d.saved)
	}
	d.summariesStale = d.summariesStale || r.summary != nil
	*r = slot{opening: r.opening, log: r.log}
	d.slots.prune(tp)
}

// clearStaleCheckpoints is called before a log is created. An entry in the checkpoint files may belong to an earlier
// log with the same name. After a crash the new log must not use this entry. Often many logs are deleted together, and
// it would take long to write the checkpoint files for each of them. So the deletion of a log does not write these
// files. When the first of the deleted logs is created again, the checkpoint files are written once for all deleted
// logs. (Kafka's LogManager.asyncDelete writes the checkpoints at each deletion.)
func (d *Dir) clearStaleCheckpoints(tp topicPartition) error {
	d.mu.Lock()
	d.dropCheckpoints(tp)
	_, stale := d.staleCheckpoints[tp]
	d.mu.Unlock()
	if !stale {
		return nil
	}
	return d.Checkpoint()
}

// lowerRecoveryPoint moves the recovery point of a log back, in memory and on disk. The log is being opened.
func (d *Dir) lowerRecoveryPoint(l *Log, offset int64) error {
	return d.lower(l, offset, map[int]*atomic.Int64{recoveryPoints: &l.recoveryPoint})
}

// lowerCheckpoints moves the recovery point and the first dirty offset of a log back to the end of the log, in memory
// and on disk. Without this, recovery would trust the next records without reading them, and the cleaner would treat
// them as clean. The log is being opened.
func (d *Dir) lowerCheckpoints(l *Log, end int64) error {
	return d.lower(l, end, map[int]*atomic.Int64{recoveryPoints: &l.recoveryPoint, cleanerOffsets: &l.cleanedTo})
}

func (d *Dir) lower(l *Log, offset int64, checkpoints map[int]*atomic.Int64) error {
	before := make(map[int]int64)
	d.mu.Lock()
	for file, at := range checkpoints {
		if at.Load() <= offset {
			continue
		}
		at.Store(offset)
		before[file] = d.slots.get(l.tp).offsets[file]
		d.setCheckpointed(file, l.tp, offset)
	}
	d.mu.Unlock()
	if len(before) == 0 {
		return nil
	}
	err := d.Checkpoint()
	if err != nil {
		// The files may still have the old offsets. With the old offsets in memory, the next attempt to open the log
		// writes the files.
		d.mu.Lock()
		defer d.mu.Unlock()
		for file, at := range before {
			d.setCheckpointed(file, l.tp, at)
		}
	}
	return err
}
