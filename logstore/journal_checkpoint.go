package logstore

import (
	"maps"
	"slices"

	"blumfeld/logstore/internal/journal"
)

// A journal checkpoint bounds the journal's size and age. It seals the active file, so that new frames go to another
// one, flushes the logs that the sealed file holds, and then reuses or removes that file. Checkpoints run on the
// directory's worker, one at a time, and commits continue meanwhile.

// journalLimits determine when checkpoints run. Tests lower them.
type journalLimits struct {
	checkpointBytes int64 // size of the frames in a file at which its checkpoint is due
	checkpointMs    int64 // age at which its checkpoint is due
	maxBytes        int64 // size of the frames at which it takes no further writes
}

func defaultJournalLimits() journalLimits {
	return journalLimits{checkpointBytes: 48 << 20, checkpointMs: 30_000, maxBytes: 64 << 20}
}

// checkpointRetryMs is the delay before a checkpoint is retried after a transient error.
const checkpointRetryMs = 1000

// activeFile returns the active file, which it first creates if necessary. The caller holds writeMu.
func (j *dirJournal) activeFile() (*journalFile, error) {
	if j.active != nil {
		return j.active, nil
	}
	j.mu.Lock()
	file := j.spare
	j.spare = nil
	j.mu.Unlock()
	if file == nil {
		var err error
		if file, err = createJournalFile(j.dir); err != nil {
			return nil, err
		}
	}

	j.next.Salt = file.salt
	j.next.Generation++
	j.mu.Lock()
	j.active = file
	j.mu.Unlock()
	j.scheduleCheckpoint(j.limits.checkpointMs, file)
	return file, nil
}

func (j *dirJournal) scheduleCheckpoint(delayMs int64, file *journalFile) {
	j.dir.scheduleAfter(delayMs, func() {
		err := j.dir.handleError("checkpoint the journal", j.checkpoint(file))
		if err != nil && j.dir.Offline() == nil {
			j.scheduleCheckpoint(checkpointRetryMs, file)
		}
	})
}

// checkpoint frees a file, unless that has already happened.
func (j *dirJournal) checkpoint(file *journalFile) error {
	if err := j.freeSealed(); err != nil { // left by a failed checkpoint
		return err
	}
	j.seal(file)
	return j.freeSealed()
}

// seal seals a file if it is the active one.
func (j *dirJournal) seal(file *journalFile) {
	j.writeMu.Lock()
	defer j.writeMu.Unlock()
	if j.active != file {
		return
	}
	j.frame = journal.Frame{} // an idle journal keeps no buffer
	j.mu.Lock()
	defer j.mu.Unlock()
	j.sealed, j.active = file, nil
}

// freeSealed flushes the logs of the sealed file. It then keeps the file for reuse if the journal is busy, and
// otherwise removes it, along with any spare.
func (j *dirJournal) freeSealed() error {
	j.mu.Lock()
	file := j.sealed
	j.mu.Unlock()
	if file == nil {
		return nil
	}
	if err := j.flushHeldLogs(file); err != nil {
		return err
	}

	j.mu.Lock()
	busy := j.active != nil
	j.mu.Unlock()
	var spare *journalFile
	var err error
	if busy && file.f != nil {
		spare, err = file.reuse()
	} else if err = j.removeSpare(); err == nil {
		err = file.remove()
	}
	if err != nil {
		return err
	}

	j.mu.Lock()
	defer j.mu.Unlock()
	j.sealed, j.spare = nil, spare
	return nil
}

// flushHeldLogs makes a sealed file unnecessary. It flushes one log at a time, which leaves the disk to the commits.
func (j *dirJournal) flushHeldLogs(file *journalFile) error {
	j.mu.Lock()
	held := slices.Collect(maps.Values(file.logs))
	j.mu.Unlock()
	slices.SortFunc(held, func(a, b heldLog) int { return a.log.tp.compare(b.log.tp) }) // for deterministic tests

	for _, h := range held {
		err := h.log.FlushTo(h.end)
		isGone := h.log.closed.Load() || h.log.corruption.dataLoss.Load() != nil
		if err != nil && !isGone {
			return err
		}
	}
	return j.dir.checkOnline()
}

func (j *dirJournal) removeSpare() error {
	j.mu.Lock()
	spare := j.spare
	j.spare = nil
	j.mu.Unlock()
	if spare == nil {
		return nil
	}
	return spare.remove() // a leftover has no valid frames, and the next startup removes it
}

// close removes the files if all logs were flushed, and otherwise leaves them for replay. The worker has stopped.
func (j *dirJournal) close(flushed bool) error {
	j.writeMu.Lock()
	defer j.writeMu.Unlock()
	j.mu.Lock()
	oldestFirst := []*journalFile{j.sealed, j.active, j.spare}
	j.mu.Unlock()

	var err error
	for _, file := range oldestFirst {
		file.close()
		if file != nil && flushed && err == nil {
			err = file.remove()
		}
	}
	return err
}
