package logstore

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"blumfeld/logstore/internal/journal"
	"blumfeld/logstore/vfs"
)

// Replay cannot apply a log's writes if its files were moved, are not mounted, have lost synced bytes, or have later
// records in their place. The journal may have the only copy, so the writes are kept in a file of their own, as a
// single frame. While that file exists, the log has a Shortfall. It is removed once a later startup has replayed it,
// another log has taken the name, or the manifest no longer has the log. If the log is opened without the writes, the
// file becomes a stray.

const unreplayedSuffix = ".unreplayed"

// unreplayedLog describes the file of one log.
type unreplayedLog struct {
	topicID [16]byte
	end     int64 // offset after the last record
}

// unreplayedFile returns the path and salt of a log's file. The log's name can be too long for a suffix.
func (d *Dir) unreplayedFile(tp topicPartition) (string, journal.Salt) {
	sum := sha256.Sum256([]byte(tp.name()))
	salt := journal.Salt(binary.BigEndian.Uint64(sum[:]))
	return d.file(salt.FileName() + unreplayedSuffix), salt
}

// keepUnreplayed durably saves the writes of a log, unless the log was deleted.
func (d *Dir) keepUnreplayed(tp topicPartition, writes []journal.Write) error {
	if !d.expects(tp, writes[0].TopicID) {
		return nil
	}
	var frame journal.Frame
	for _, w := range writes {
		_ = frame.AddWrite(w, len(w.Data), func(p []byte) error { // fails only if the callback does
			copy(p, w.Data)
			return nil
		})
	}
	name, salt := d.unreplayedFile(tp)
	d.journal.setUnreplayed(tp, writes)
	return vfs.WriteFileAtomic(d.fs, d.path, name, frame.Encode(journal.Stamp{Salt: salt}))
}

// expects reports whether a log may belong in this directory. After a crash, the manifest can still have a deleted one.
func (d *Dir) expects(tp topicPartition, topicID [16]byte) bool {
	if d.Rebuilt() {
		return true
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	r := d.catalog.get(tp)
	return r.ExpectedTopicID == topicID || describes(r.Log, FoundLog{TopicID: topicID})
}

// wasDeleted reports whether the entries of the log directory show that a missing log was deleted.
func (d *Dir) wasDeleted(tp topicPartition, topicID [16]byte, entries []vfs.Entry) bool {
	if slices.ContainsFunc(entries, func(e vfs.Entry) bool { return e.Name == tp.name() }) {
		return false // any deleted directory belongs to an earlier log
	}
	return slices.ContainsFunc(entries, func(e vfs.Entry) bool {
		if !strings.HasSuffix(e.Name, deleteDirSuffix) || !strings.HasPrefix(e.Name, tp.name()+".") {
			return false
		}
		id, err := readPartitionMetadata(d.fs, path.Join(d.file(e.Name), partitionMetadataFile))
		return err == nil && id == topicID
	})
}

// findUnreplayed loads the list of files that earlier startups have kept.
func (d *Dir) findUnreplayed(entries []vfs.Entry) error {
	for _, e := range entries {
		base, hasSuffix := strings.CutSuffix(e.Name, unreplayedSuffix)
		salt, ok := journal.ParseFileName(base)
		if !hasSuffix || !ok {
			continue
		}
		tp, writes, err := d.readUnreplayed(d.file(e.Name), salt)
		if err != nil {
			return d.unreadableJournal(err, d.file(e.Name))
		}
		d.journal.setUnreplayed(tp, writes)
	}
	return nil
}

func (d *Dir) readUnreplayed(name string, salt journal.Salt) (topicPartition, []journal.Write, error) {
	data, err := vfs.ReadFile(d.fs, name, maxJournalFileBytes)
	if err != nil {
		return topicPartition{}, nil, err
	}
	contents, err := journal.Read([]journal.File{{Salt: salt, Data: data}})
	if err != nil {
		return topicPartition{}, nil, err
	}
	for log, writes := range contents.Writes {
		tp, ok := parseLogName(log)
		if expected, _ := d.unreplayedFile(tp); ok && expected == name {
			return tp, writes, nil
		}
	}
	return topicPartition{}, nil, fmt.Errorf("%w: %s has no valid frame", journal.ErrCorrupt, name)
}

// retryUnreplayed replays the kept writes of the logs that are back.
func (d *Dir) retryUnreplayed() error {
	for _, tp := range d.journal.unreplayedLogs() {
		kept, _ := d.journal.unreplayedLog(tp)
		if d.expects(tp, kept.topicID) {
			left, err := d.replayUnreplayed(d, tp)
			if err != nil {
				return err
			}
			if len(left) > 0 {
				continue
			}
		}
		if err := d.dropUnreplayed(tp); err != nil {
			return err
		}
	}
	return nil
}

// adoptUnreplayed replays or keeps the writes that another directory has kept for a log that is now in d.
func (d *Dir) adoptUnreplayed(from *Dir, tp topicPartition) error {
	if _, ok := from.journal.unreplayedLog(tp); !ok {
		return nil
	}
	left, err := d.replayUnreplayed(from, tp)
	if err != nil || len(left) == 0 {
		return err
	}
	return d.keepUnreplayed(tp, left)
}

// replayUnreplayed applies the writes that the directory from has kept to the log in d. It returns them if they still
// do not fit.
func (d *Dir) replayUnreplayed(from *Dir, tp topicPartition) (left []journal.Write, _ error) {
	_, writes, err := from.readUnreplayed(from.unreplayedFile(tp))
	if err != nil {
		return nil, err
	}
	complete, err := d.replayLog(tp, writes)
	if err != nil || !complete {
		return writes, err
	}
	// The log was not recovered after its crash, even if the directory has been closed cleanly since.
	d.cleanShutdown = false
	return nil, d.removeCleanShutdownFile()
}

// checkUnreplayed returns a Shortfall for a strict load of a log with kept writes. Any other load makes them a stray.
func (l *loader) checkUnreplayed() error {
	kept, ok := l.dir.journal.unreplayedLog(l.tp)
	if !ok || kept.topicID != l.topicID {
		return l.dir.dropUnreplayed(l.tp)
	}
	if !l.strict { // the recovery commands load a log before the operator has accepted its loss
		name, _ := l.dir.unreplayedFile(l.tp)
		if err := l.dir.renameJournalAsStray(name); err != nil {
			return err
		}
		return l.dir.dropUnreplayed(l.tp)
	}
	return &Shortfall{
		Prefix: true,
		Reason: fmt.Sprintf("the log in %s is missing synced records before offset %d", l.path, kept.end),
	}
}

// dropUnreplayed durably removes the kept writes of a log, if it has any.
func (d *Dir) dropUnreplayed(tp topicPartition) error {
	if _, ok := d.journal.unreplayedLog(tp); !ok {
		return nil
	}
	name, _ := d.unreplayedFile(tp)
	if err := d.removeIfExists(name); err != nil {
		return err
	}
	if err := d.syncDir(d.path); err != nil {
		return err
	}
	d.journal.mu.Lock()
	defer d.journal.mu.Unlock()
	delete(d.journal.unreplayed, tp)
	return nil
}

func (d *Dir) warnOfUnreplayed() {
	for _, tp := range d.journal.unreplayedLogs() {
		name, _ := d.unreplayedFile(tp)
		d.logger.Warn("keeping the last records of a missing or incomplete log; remove the file if the partition "+
			"was deleted", "log", tp.name(), "file", name)
	}
}

func (j *dirJournal) setUnreplayed(tp topicPartition, writes []journal.Write) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.unreplayed == nil {
		j.unreplayed = make(map[topicPartition]unreplayedLog)
	}
	last := writes[len(writes)-1]
	j.unreplayed[tp] = unreplayedLog{topicID: last.TopicID, end: last.End}
}

func (j *dirJournal) unreplayedLog(tp topicPartition) (unreplayedLog, bool) {
	j.mu.Lock()
	defer j.mu.Unlock()
	kept, ok := j.unreplayed[tp]
	return kept, ok
}

func (j *dirJournal) unreplayedLogs() []topicPartition {
	j.mu.Lock()
	defer j.mu.Unlock()
	return slices.SortedFunc(maps.Keys(j.unreplayed), topicPartition.compare)
}
