package logstore

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"slices"

	"blumfeld/logstore/internal/journal"
	"blumfeld/logstore/vfs"
)

// maxJournalFileBytes limits the memory of a replay. It leaves room for the last frame of a full file, and for
// revocations.
const maxJournalFileBytes = 256 << 20

// replayJournal copies the journal's writes into the segment files, syncs those, and removes the journal. It runs after
// the catalog is loaded and before any log is open. It can be interrupted at any point and repeated.
func (d *Dir) replayJournal(entries []vfs.Entry) error {
	err := d.replayJournalFiles(entries)
	if err == nil {
		err = d.retryUnreplayed(entries)
	}
	if errors.Is(err, journal.ErrCorrupt) {
		return fmt.Errorf("replay the journal: %w; to start without the records that only the journal has, "+
			"move the journal-* files and any broker.durable file out of the directory", err)
	}
	if err != nil {
		return fmt.Errorf("replay the journal: %w", err)
	}
	return nil
}

func (d *Dir) replayJournalFiles(entries []vfs.Entry) error {
	var salts []journal.Salt
	for _, e := range entries {
		if salt, ok := journal.ParseFileName(e.Name); ok && !e.IsDir {
			salts = append(salts, salt)
		}
	}
	if len(salts) == 0 {
		return nil
	}

	// After a clean shutdown, journal files can only come from an earlier pass of a copy.
	contents := journal.Contents{Files: salts}
	if !d.cleanShutdown {
		var err error
		contents, err = d.readJournal(salts)
		if err != nil {
			return err
		}
	}
	logs := slices.Sorted(maps.Keys(contents.Writes))
	err := d.inParallel(len(logs), func(i int) error { return d.replayOrKeep(logs[i], contents.Writes[logs[i]]) })
	if err != nil {
		return err
	}
	for _, salt := range contents.Files {
		if err := d.removeJournalFile(salt); err != nil {
			return err
		}
	}
	if len(logs) > 0 {
		d.logger.Info("replayed the journal", "logs", len(logs))
	}
	return nil
}

func (d *Dir) readJournal(salts []journal.Salt) (journal.Contents, error) {
	files := make([]journal.File, len(salts))
	for i, salt := range salts {
		data, err := vfs.ReadFile(d.fs, d.file(salt.FileName()), maxJournalFileBytes)
		if err != nil {
			return journal.Contents{}, err
		}
		files[i] = journal.File{Salt: salt, Data: data}
	}
	return journal.Read(files)
}

func (d *Dir) replayOrKeep(name string, writes []journal.Write) error {
	tp, ok := parseLogName(name)
	if !ok {
		return fmt.Errorf("%w: invalid log name %q", journal.ErrCorrupt, name)
	}
	found, err := d.replayLog(tp, writes)
	if err != nil || found {
		return err
	}
	return d.keepUnreplayed(tp, writes)
}

// replayLog applies the writes of one log, which all have the same topic ID. found is false if the log's files may be
// elsewhere.
func (d *Dir) replayLog(tp topicPartition, writes []journal.Write) (found bool, _ error) {
	subdir := d.file(tp.name())
	topicID, err := readPartitionMetadata(d.fs, path.Join(subdir, partitionMetadataFile))
	if err != nil {
		return false, err
	}
	// A missing ID is not proof of another log, and the loader deals with it.
	identified := topicID != (uuid{})
	if identified && topicID != writes[0].TopicID {
		d.logger.Warn("not replaying the journal into a log of another topic", "log", tp.name())
		return false, nil
	}
	if saved := d.entry(tp); saved.TopicID == writes[0].TopicID {
		writes = slices.DeleteFunc(slices.Clone(writes), func(w journal.Write) bool { return w.End <= saved.Flushed })
	}

	for len(writes) > 0 {
		n := 1
		for n < len(writes) && writes[n].Base == writes[0].Base {
			n++
		}
		d.forgetFingerprint(tp)
		exists, err := d.replaySegment(fileName(subdir, writes[0].Base, logSuffix), writes[:n])
		if err != nil {
			return false, err
		}
		if !exists && !identified { // otherwise retention has deleted the segment
			return false, nil
		}
		writes = writes[n:]
	}
	return true, nil
}

// forgetFingerprint makes Open load a log, even if its files matched the manifest at startup.
func (d *Dir) forgetFingerprint(tp topicPartition) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if s := d.catalog.slots[tp]; s != nil {
		s.Fingerprint = noFingerprint
	}
}

func (d *Dir) replaySegment(name string, writes []journal.Write) (exists bool, _ error) {
	f, err := d.fs.Open(name)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	defer f.Close()
	size, err := f.Size()
	if err != nil {
		return true, err
	}
	for _, w := range writes {
		if w.Position > size {
			return true, fmt.Errorf("%w: it continues %s at position %d, but that file has only %d bytes",
				journal.ErrCorrupt, name, w.Position, size)
		}
		if err := writeIfDifferent(f, w); err != nil {
			return true, err
		}
		size = max(size, w.Position+int64(len(w.Data)))
	}
	return true, syncFile(f)
}

// writeIfDifferent avoids overwriting what has survived, which needs free space on a copy-on-write file system.
func writeIfDifferent(f vfs.File, w journal.Write) error {
	current := make([]byte, len(w.Data))
	if _, err := f.ReadAt(current, w.Position); err == nil && bytes.Equal(current, w.Data) {
		return nil
	}
	_, err := f.WriteAt(w.Data, w.Position)
	return err
}
