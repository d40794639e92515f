package logstore

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"

	"blumfeld/logstore/internal/journal"
	"blumfeld/logstore/vfs"
	"blumfeld/protocol/batch"
)

// maxJournalFileBytes limits the memory of a replay. It leaves room for the last frame of a full file, and for
// revocations.
const maxJournalFileBytes = 256 << 20

// CorruptJournalFile is created in a log directory whose journal cannot be read. It outlasts the journal's removal,
// and means that a power loss may have lost even synced records. Whoever reports that loss removes the file.
const CorruptJournalFile = "journal.corrupt"

// replayJournal copies the journal's writes into the segment files, syncs those, and removes the journal. It runs after
// the catalog is loaded and before any log is open. It can be interrupted at any point and repeated.
func (d *Dir) replayJournal(entries []vfs.Entry) error {
	if err := d.replayAll(entries); err != nil {
		return fmt.Errorf("replay the journal: %w", err)
	}
	return nil
}

// unreadableJournal creates CorruptJournalFile and adds the remedy to err, unless the files may well be intact.
func (d *Dir) unreadableJournal(err error, files ...string) error {
	if IsTransient(err) || errors.Is(err, fs.ErrPermission) {
		return err
	}
	err = fmt.Errorf("%w; to start without the records that only the journal has, move %s out of the directory",
		err, strings.Join(files, " and "))
	return errors.Join(err, vfs.WriteFileAtomic(d.fs, d.path, d.file(CorruptJournalFile), nil))
}

func (d *Dir) replayAll(entries []vfs.Entry) error {
	if err := d.findUnreplayed(entries); err != nil {
		return err
	}
	if err := d.replayJournalFiles(entries); err != nil {
		return err
	}
	return d.retryUnreplayed()
}

func (d *Dir) replayJournalFiles(entries []vfs.Entry) error {
	var salts []journal.Salt
	var files []string
	for _, e := range entries {
		if salt, ok := journal.ParseFileName(e.Name); ok && !e.IsDir {
			salts = append(salts, salt)
			files = append(files, d.file(e.Name))
		}
	}
	if len(salts) == 0 {
		return nil
	}

	if d.cleanShutdown {
		// Either the journal or the clean-shutdown file comes from an earlier pass of a copy.
		return d.renameJournalAsStray(files...)
	}

	contents, err := d.readJournal(salts)
	if err != nil {
		return d.unreadableJournal(err, files...)
	}
	logs := slices.Sorted(maps.Keys(contents.Writes))
	err = d.inParallel(len(logs), func(i int) error {
		return d.replayOrKeep(logs[i], contents.Writes[logs[i]], entries)
	})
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
	contents, err := journal.Read(files)
	if err != nil {
		return journal.Contents{}, err
	}
	for name := range contents.Writes {
		if _, ok := parseLogName(name); !ok {
			return journal.Contents{}, fmt.Errorf("%w: invalid log name %q", journal.ErrCorrupt, name)
		}
	}
	return contents, nil
}

// renameJournalAsStray excludes files from replay, but keeps them because they may have the only copy of a record.
func (d *Dir) renameJournalAsStray(files ...string) error {
	for _, name := range files {
		stray := fmt.Sprintf("%s.%d%s", name, d.nowMs(), straySuffix) // a log's kept writes always have the same name
		if _, err := d.renameIfExists(name, stray); err != nil {
			return err
		}
		d.logger.Warn("not replaying a journal file; remove it unless records are missing", "file", stray)
	}
	return d.syncDir(d.path)
}

func (d *Dir) replayOrKeep(name string, writes []journal.Write, entries []vfs.Entry) error {
	tp, _ := parseLogName(name) // validated by readJournal
	if _, ok := d.journal.unreplayedLog(tp); ok {
		return nil // an interrupted replay has kept these writes, and those of any file that it has removed
	}
	complete, err := d.replayLog(tp, writes)
	if err != nil || complete || d.wasDeleted(tp, writes[0].TopicID, entries) {
		return err
	}
	return d.keepUnreplayed(tp, writes)
}

// replayLog applies the writes of one log, which all have the same topic ID. complete reports whether each of them is
// now in its segment, or was deleted on purpose.
func (d *Dir) replayLog(tp topicPartition, writes []journal.Write) (complete bool, _ error) {
	subdir := d.file(tp.name())
	topicID, err := readPartitionMetadata(d.fs, path.Join(subdir, partitionMetadataFile))
	if err != nil {
		return false, err
	}
	// A missing ID is not proof of another log, and the loader deals with it.
	if topicID != (uuid{}) && topicID != writes[0].TopicID {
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
		if complete, err := d.replaySegment(subdir, writes[:n]); err != nil || !complete {
			return false, err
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

// replaySegment applies writes that all have the same base offset.
func (d *Dir) replaySegment(subdir string, writes []journal.Write) (complete bool, _ error) {
	f, err := d.fs.Open(fileName(subdir, writes[0].Base, logSuffix))
	if errors.Is(err, fs.ErrNotExist) {
		if deleted, err := d.segmentWasDeleted(subdir, writes[0].Base); err != nil || !deleted {
			return false, err
		}
		return true, d.syncDir(subdir) // a killed broker may not have synced the deletion
	}
	if err != nil {
		return false, err
	}
	defer f.Close()
	size, err := f.Size()
	if err != nil {
		return false, err
	}
	for _, w := range writes {
		if w.Position > size {
			return false, nil
		}
		if applied, err := applyWrite(f, size, w); err != nil || !applied {
			return false, err
		}
		size = max(size, w.Position+int64(len(w.Data)))
	}
	return true, syncFile(f)
}

// segmentWasDeleted looks for what retention leaves behind: the renamed file, or only later segments.
func (d *Dir) segmentWasDeleted(subdir string, base int64) (bool, error) {
	entries, err := d.fs.ReadDir(subdir)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	hasEarlier, hasLater := false, false
	for _, e := range entries {
		name, deleted := strings.CutSuffix(e.Name, deletedSuffix)
		other, isSegment := parseFileName(name, logSuffix)
		if !isSegment {
			continue
		}
		if deleted && other >= base {
			return true, nil
		}
		hasEarlier = hasEarlier || (!deleted && other < base)
		hasLater = hasLater || other > base
	}
	return hasLater && !hasEarlier, nil
}

// applyWrite writes to a segment file of the given size, unless that would destroy later records.
func applyWrite(f vfs.File, size int64, w journal.Write) (applied bool, _ error) {
	current := make([]byte, len(w.Data))
	n, err := f.ReadAt(current, w.Position)
	if err != nil && !errors.Is(err, io.EOF) {
		n = 0 // overwriting can repair an unreadable sector
	}
	if wasReplaced(f, size, w, current[:n]) {
		return false, nil
	}
	// Write even if the bytes are equal. After a failed fsync, they may be in clean pages that never reached the disk.
	_, err = f.WriteAt(w.Data, w.Position)
	if isNoSpace(err) && bytes.Equal(current[:n], w.Data) {
		return true, nil // a copy-on-write file system needs free space to overwrite
	}
	return true, err
}

// wasReplaced reports whether a valid batch of a later leader epoch has taken the place of one of the write's batches.
// That happens only if the log was used without replay: in another directory, or by a version that has no journal.
func wasReplaced(f vfs.File, size int64, w journal.Write, current []byte) bool {
	position, rest := w.Position, w.Data
	for {
		ours, after, err := batch.Next(rest)
		if err != nil {
			return false
		}
		if !bytes.HasPrefix(current, ours) {
			theirs, ok := validBatchAt(f, size, position)
			return ok && theirs.BaseOffset() == ours.BaseOffset() && theirs.LeaderEpoch() > ours.LeaderEpoch()
		}
		position += int64(len(ours))
		current, rest = current[len(ours):], after
	}
}

func validBatchAt(f vfs.File, size, position int64) (batch.Batch, bool) {
	header := make([]byte, batch.HeaderSize)
	if _, err := f.ReadAt(header, position); err != nil {
		return nil, false
	}
	n, err := batch.SizeOf(header)
	if err != nil || int64(n) > size-position {
		return nil, false
	}
	b := make(batch.Batch, n)
	if _, err := f.ReadAt(b, position); err != nil {
		return nil, false
	}
	return b, b.Validate() == nil
}
