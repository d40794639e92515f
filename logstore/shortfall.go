package logstore

import (
	"errors"
	"fmt"
	"io/fs"
	"strings"

	"blumfeld/logstore/vfs"

	"github.com/twmb/franz-go/pkg/kerr"
)

// Shortfall is the error of [Dir.OpenWhole] for a log that has less than its directory knows that it had. A crash cannot cause it: only
// flushed records count.
type Shortfall struct {
	Reason string
	// Prefix is true if only the end of the log is missing. Then a follower can continue the log.
	Prefix bool
}

func (s *Shortfall) Error() string { return s.Reason }

func (s *Shortfall) Unwrap() error { return kerr.KafkaStorageError }

// Flushed returns the offsets that a log had on disk at the last checkpoint, also if its folder is gone. The checkpoint knows only the
// names of topics.
func (d *Dir) Flushed(topic string, partition int32) (start, end int64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	r := d.slots.get(topicPartition{topic, partition})
	return r.offsets[logStarts], r.offsets[recoveryPoints]
}

// Forget removes a log that is not in this directory from the next checkpoint.
func (d *Dir) Forget(topic string, partition int32) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.dropCheckpoints(topicPartition{topic, partition})
}

// checkOwner returns a Shortfall if a folder without a topic id has data. It may belong to another topic.
func (l *Log) checkOwner(entries []vfs.Entry) error {
	for _, e := range entries {
		if e.Name == partitionMetadataFile {
			continue
		}
		info, err := l.dir.fs.Stat(l.file(e.Name))
		if err != nil {
			return err
		}
		if info.IsDir || info.Size > 0 {
			return &Shortfall{Reason: fmt.Sprintf("%s has no topic id", l.file(partitionMetadataFile))}
		}
	}
	return nil
}

// checkFiles compares the .log files with the checkpoints, before anything in the folder changes. So a user can put a missing file back.
// After a crash the checkpoints may be older than a deletion, so deleted files count.
func (l *Log) checkFiles(files []segmentFile, clean bool) *Shortfall {
	if len(files) == 0 && l.recoveryPoint.Load() > l.logStart.Load() {
		return &Shortfall{Prefix: true, Reason: fmt.Sprintf("%s has no segments, and had the offsets %d to %d", l.path, l.logStart.Load(), l.recoveryPoint.Load()-1)}
	}
	want, ok := l.dir.sizesOf(l.tp)
	if !ok {
		return nil
	}
	var before, last int64
	later := false
	for _, f := range files {
		switch {
		case f.base < want.first || f.deleted && clean:
		case f.base < want.last:
			before += f.Size
		case f.base == want.last:
			last += f.Size
		default:
			later = true
		}
	}
	switch {
	case before < want.before:
		return &Shortfall{Reason: fmt.Sprintf("the segments in %s with the offsets %d to %d have %d bytes, and had %d", l.path, want.first, want.last-1, before, want.before)}
	case last < want.lastSize:
		return &Shortfall{Prefix: !later, Reason: fmt.Sprintf("%s has %d bytes, and had %d, up to offset %d",
			fileName(l.path, want.last, logSuffix), last, want.lastSize, l.recoveryPoint.Load()-1)}
	}
	return nil
}

// checkEnd returns a Shortfall if the recovered log ends below `flushed`, its recovery point from the checkpoint. Recovery may have
// lowered the checkpoint. checkEnd raises it again, so that the next attempt has the same result.
func (l *Log) checkEnd(flushed int64) error {
	_, end := l.active().extent()
	if flushed <= max(end, l.logStart.Load()) {
		return nil
	}
	if l.recoveryPoint.Load() < flushed {
		if err := errors.Join(l.active().seal(), l.active().sync()); err != nil {
			return err
		}
		l.dir.mu.Lock()
		l.dir.setCheckpointed(recoveryPoints, l.tp, flushed)
		l.dir.mu.Unlock()
		if err := l.dir.Checkpoint(); err != nil {
			return err
		}
	}
	return &Shortfall{Prefix: true, Reason: fmt.Sprintf("the log in %s lacks the offsets %d to %d", l.path, end, flushed-1)}
}

// segmentFile is a .log file, or a .log.deleted file that waits for its removal.
type segmentFile struct {
	vfs.Info
	name    string
	base    int64
	deleted bool
}

// statSegments returns the files with batches, in order of their names. A link that leads nowhere is left out.
func (l *Log) statSegments(entries []vfs.Entry) (files []segmentFile, err error) {
	for _, e := range entries {
		name, deleted := strings.CutSuffix(e.Name, deletedSuffix)
		base, ok := parseFileName(name, logSuffix)
		if !ok || e.IsDir {
			continue
		}
		info, err := l.dir.fs.Stat(l.file(e.Name))
		if err == nil {
			files = append(files, segmentFile{info, e.Name, base, deleted})
		} else if !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
	}
	return files, nil
}

// endWasDeleted reports whether retention has deleted the newest segment in the folder. Then a crash has lost the empty segment after
// it, and the log ends earlier although no record is missing.
func endWasDeleted(files []segmentFile) bool {
	live, deleted := int64(-1), int64(-1)
	for _, f := range files {
		if f.deleted {
			deleted = f.base
		} else {
			live = f.base
		}
	}
	return deleted > live
}
