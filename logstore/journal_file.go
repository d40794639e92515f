package logstore

import (
	"errors"
	"math/rand/v2"
	"time"

	"blumfeld/logstore/internal/journal"
	"blumfeld/logstore/vfs"
)

// A journal file grows by its own size, within these bounds, so that a rarely used journal stays small.
const (
	minJournalGrowth = 16 << 10
	maxJournalGrowth = 256 << 10
)

// journalFile is one use of a journal file. Its name is durable.
type journalFile struct {
	dir   *Dir
	salt  journal.Salt
	f     vfs.File
	end   int64 // position after the last frame
	size  int64
	since time.Time                  // when it became the active file
	logs  map[topicPartition]heldLog // the logs with writes that were not revoked
}

// heldLog is a log whose records below end may be durable only in the journal.
type heldLog struct {
	log *Log
	end int64
}

func newJournalFile(d *Dir) *journalFile {
	// Clients must not be able to predict the salt, so it does not come from DirOptions.Random.
	return &journalFile{dir: d, salt: journal.Salt(rand.Uint64()), logs: make(map[topicPartition]heldLog)}
}

func createJournalFile(d *Dir) (*journalFile, error) {
	file := newJournalFile(d)
	f, err := d.fs.Create(file.path())
	if err != nil {
		return nil, err
	}
	file.f = f
	if err := d.syncDir(d.path); err != nil {
		file.close()
		return nil, errors.Join(err, d.removeIfExists(file.path()))
	}
	return file, nil
}

func (file *journalFile) path() string { return file.dir.file(file.salt.FileName()) }

// holds reports whether the file has writes of a partition. file may be nil.
func (file *journalFile) holds(tp topicPartition) bool {
	if file == nil {
		return false
	}
	_, ok := file.logs[tp]
	return ok
}

// reserve makes room for n more bytes. It writes zeros ahead of the frames, because syncing an overwrite needs no
// metadata update. Blocks from fallocate would still need one when they are first written.
func (file *journalFile) reserve(n int64) error {
	frameEnd := file.end + n
	if frameEnd <= file.size {
		return nil
	}
	size := frameEnd + min(max(frameEnd, minJournalGrowth), maxJournalGrowth)
	if err := file.dir.space.claimCopy(size - file.size); err != nil {
		return err
	}
	defer file.dir.space.release(size - file.size)
	if _, err := file.f.WriteAt(make([]byte, size-frameEnd), frameEnd); err != nil {
		return err
	}
	file.size = size
	return nil
}

// append writes and syncs a frame. After a failed write, the next frame takes its place.
func (file *journalFile) append(frame []byte) error {
	if _, err := file.f.WriteAt(frame, file.end); err != nil {
		return err
	}
	if err := syncFile(file.f); err != nil {
		return err
	}
	file.end += int64(len(frame))
	file.size = max(file.size, file.end)
	return nil
}

// reuse renames the file, which invalidates its frames atomically, and returns the new use. It can be retried.
func (file *journalFile) reuse() (*journalFile, error) {
	next := newJournalFile(file.dir)
	if err := file.dir.fs.Rename(file.path(), next.path()); err != nil {
		return nil, err
	}
	file.salt = next.salt
	if err := file.dir.syncDir(file.dir.path); err != nil {
		return nil, err
	}
	next.f, next.size = file.f, file.size
	return next, nil
}

// remove closes the file and removes it durably. It can be retried.
func (file *journalFile) remove() error {
	file.close()
	return file.dir.removeJournalFile(file.salt)
}

// close releases the descriptor. file may be nil.
func (file *journalFile) close() {
	if file != nil && file.f != nil {
		_ = file.f.Close() // all frames were synced
		file.f = nil
	}
}

func (d *Dir) removeJournalFile(salt journal.Salt) error {
	if err := d.removeIfExists(d.file(salt.FileName())); err != nil {
		return err
	}
	return d.syncDir(d.path)
}
