package logstore

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"maps"
	"slices"
	"strings"

	"blumfeld/logstore/internal/journal"
	"blumfeld/logstore/vfs"
)

// A partition directory can be missing during replay because an operator has moved it, or because it is not mounted.
// The journal may have the only copy of its last records, so they are kept in a file of their own, as a single frame.
// That file is removed when the log is found, when another log takes its name, or when the manifest no longer has it.

const unreplayedSuffix = ".unreplayed"

// unreplayedFile returns the path and salt of a log's file. The log's name can be too long for a suffix.
func (d *Dir) unreplayedFile(tp topicPartition) (string, journal.Salt) {
	sum := sha256.Sum256([]byte(tp.name()))
	salt := journal.Salt(binary.BigEndian.Uint64(sum[:]))
	return d.file(salt.FileName() + unreplayedSuffix), salt
}

// keepUnreplayed durably saves the writes of a missing log, unless the log was deleted.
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
	d.journal.rememberUnreplayed(tp)
	return vfs.WriteFileAtomic(d.fs, d.path, name, frame.Encode(journal.Stamp{Salt: salt}))
}

// expects reports whether the manifest has a log. After a crash, it can still have a deleted one.
func (d *Dir) expects(tp topicPartition, topicID [16]byte) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	r := d.catalog.get(tp)
	return r.ExpectedTopicID == topicID || describes(r.Log, FoundLog{TopicID: topicID})
}

// retryUnreplayed replays the kept writes of the logs that are back, and remembers the others.
func (d *Dir) retryUnreplayed(entries []vfs.Entry) error {
	for _, e := range entries {
		base, hasSuffix := strings.CutSuffix(e.Name, unreplayedSuffix)
		salt, ok := journal.ParseFileName(base)
		if !hasSuffix || !ok {
			continue
		}
		tp, writes, err := d.readUnreplayed(d.file(e.Name), salt)
		if err != nil {
			return err
		}
		d.journal.rememberUnreplayed(tp)
		if d.expects(tp, writes[0].TopicID) {
			err = d.replayKept(d, tp, writes)
		} else {
			err = d.dropUnreplayed(tp)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// adoptUnreplayed replays what another directory has kept for a log that is now in d.
func (d *Dir) adoptUnreplayed(from *Dir, tp topicPartition) error {
	if !from.hasUnreplayed(tp) {
		return nil
	}
	_, writes, err := from.readUnreplayed(from.unreplayedFile(tp))
	if err != nil {
		return err
	}
	return d.replayKept(from, tp, writes)
}

// replayKept applies writes from a file of the directory from, and removes that file if the log is in d.
func (d *Dir) replayKept(from *Dir, tp topicPartition, writes []journal.Write) error {
	found, err := d.replayLog(tp, writes)
	if err != nil || !found {
		return err
	}
	// The log was not recovered after its crash, even if the directory has been closed cleanly since.
	d.cleanShutdown = false
	if err := d.removeCleanShutdownFile(); err != nil {
		return err
	}
	return from.dropUnreplayed(tp)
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

func (d *Dir) hasUnreplayed(tp topicPartition) bool {
	d.journal.mu.Lock()
	defer d.journal.mu.Unlock()
	return d.journal.unreplayed[tp]
}

// dropUnreplayed durably removes the kept writes of a log, if it has any.
func (d *Dir) dropUnreplayed(tp topicPartition) error {
	if !d.hasUnreplayed(tp) {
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

// rememberUnreplayed records that a log has a file of kept writes.
func (j *dirJournal) rememberUnreplayed(tp topicPartition) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.unreplayed == nil {
		j.unreplayed = make(map[topicPartition]bool)
	}
	j.unreplayed[tp] = true
}

// warnOfUnreplayed names the logs that are still missing.
func (d *Dir) warnOfUnreplayed() {
	d.journal.mu.Lock()
	logs := slices.SortedFunc(maps.Keys(d.journal.unreplayed), topicPartition.compare)
	d.journal.mu.Unlock()
	for _, tp := range logs {
		name, _ := d.unreplayedFile(tp)
		d.logger.Warn("keeping the last records of a missing partition directory; remove the file if the partition "+
			"was deleted", "log", tp.name(), "file", name)
	}
}
