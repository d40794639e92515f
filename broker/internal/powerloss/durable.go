package powerloss

import (
	"errors"
	"io/fs"
	"path/filepath"

	"blumfeld/logstore"
	"blumfeld/logstore/vfs"
)

// durableFile exists while every acknowledged record in its log directory is flushed. The current configuration cannot
// tell that about the previous run: an operator may well add --durable because of a power loss.
const durableFile = "broker.durable"

// wasDurable reports whether a power loss during the previous run cannot have lost acknowledged records.
func (s *Start) wasDurable(dir string) bool {
	_, err := vfs.ReadFile(s.o.FS, filepath.Join(dir, durableFile), 0)
	return err == nil
}

func (s *Start) markDurable(dir string) {
	if err := vfs.WriteFileAtomic(s.o.FS, dir, filepath.Join(dir, durableFile), nil); err != nil {
		s.o.Logger.Warn("failed to record that the broker is durable", "dir", dir, "err", err)
	}
}

// unmarkDurable must complete before the broker acknowledges an unflushed record.
func (s *Start) unmarkDurable(dir string) {
	err := s.o.FS.Remove(filepath.Join(dir, durableFile))
	if errors.Is(err, fs.ErrNotExist) {
		return
	}
	if err == nil {
		err = s.o.FS.SyncDir(dir)
	}
	if err != nil {
		s.o.Logger.Error("failed to record that the broker is not durable, so a power loss can go undetected",
			"dir", dir, "err", err)
	}
}

// hadCorruptJournal reports whether the directory may have been started without its journal, which can lose even
// synced records.
func (s *Start) hadCorruptJournal(dir string) bool {
	_, err := s.o.FS.Stat(filepath.Join(dir, logstore.CorruptJournalFile))
	return !errors.Is(err, fs.ErrNotExist)
}

// clearCorruptJournal needs no sync, because a leftover file only makes the next report too cautious.
func (s *Start) clearCorruptJournal(dir string) {
	if err := s.o.FS.Remove(filepath.Join(dir, logstore.CorruptJournalFile)); err != nil {
		s.o.Logger.Warn("failed to remove the marker file of a corrupt journal", "dir", dir, "err", err)
	}
}
