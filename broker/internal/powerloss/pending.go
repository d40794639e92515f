package powerloss

import (
	"encoding/json"
	"errors"
	"io/fs"
	"path/filepath"

	"blumfeld/logstore/vfs"
)

// A single node lists its losses in this file until it has rewound all offsets. Any content other than that JSON list
// stands for a loss whose leader epochs are unknown.
const (
	pendingFile     = "broker.rewind"
	maxPendingBytes = 256 << 20
)

// loadPending adds the losses of a directory for which a rewind is due. `lost` says that there is a new one.
func (s *Start) loadPending(dir string, lost bool) {
	var losses []loss
	data, err := vfs.ReadFile(s.o.FS, filepath.Join(dir, pendingFile), maxPendingBytes)
	if err == nil {
		if err := json.Unmarshal(data, &losses); err != nil {
			losses, lost, s.inexact = nil, true, true
		}
	} else if !errors.Is(err, fs.ErrNotExist) {
		s.o.Logger.Error("failed to check for a pending rewind of committed offsets", "dir", dir, "err", err)
		s.inexact = true
		if lost {
			s.losses = append(s.losses, s.newLoss())
		}
		return // the file can have an earlier loss, so it must be neither replaced nor removed
	}
	if lost {
		losses = append(losses, s.newLoss())
		s.savePending(dir, losses)
	}
	if len(losses) > 0 {
		s.losses = append(s.losses, losses...)
		s.pending = append(s.pending, dir)
	}
}

func (s *Start) savePending(dir string, losses []loss) {
	name := filepath.Join(dir, pendingFile)
	data, _ := json.Marshal(losses) // maps of integers cannot fail
	err := vfs.WriteFileAtomic(s.o.FS, dir, name, data)
	if err == nil {
		s.saveBootID(dir) // otherwise each failed start would add the loss again
		return
	}
	s.o.Logger.Warn("failed to save the leader epochs affected by the power loss", "dir", dir, "err", err)
	// A rename needs neither a data block nor a file descriptor.
	err = s.o.FS.Rename(filepath.Join(dir, bootFile), name)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		s.o.Logger.Error("failed to record the pending rewind of committed offsets", "dir", dir, "err", err)
	}
}

// clearPending needs no sync, because a repeated rewind changes nothing.
func (s *Start) clearPending() {
	for _, dir := range s.pending {
		err := s.o.FS.Remove(filepath.Join(dir, pendingFile))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			s.o.Logger.Warn("failed to remove the marker file of a completed rewind", "dir", dir, "err", err)
		}
	}
}
