package logstore

import (
	"maps"
	"slices"
	"time"

	"blumfeld/logstore/internal/journal"
)

// A journal checkpoint bounds the journal's size and age. It seals the active file, so that new frames go to another
// one, flushes the logs that the sealed file holds, and then reuses or removes that file.
//
// Flushing many logs in a row would delay the commits, which share the disk. As in PostgreSQL, a checkpoint is
// therefore spread out: it takes half as long as the file was active, and so normally ends before the next one is due.
// Each flush is a separate job of the directory's worker.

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
		file, err = createJournalFile(j.dir)
		if err != nil {
			return nil, err
		}
	}

	file.since = j.dir.opts.Now()
	j.next.Salt = file.salt
	j.next.Generation++
	j.mu.Lock()
	j.active = file
	j.mu.Unlock()
	j.scheduleCheckpoint(j.limits.checkpointMs, file)
	return file, nil
}

// journalCheckpoint is the progress of one checkpoint. Only the worker uses it.
type journalCheckpoint struct {
	file     *journalFile
	logs     []heldLog // not flushed yet
	next     time.Time // when logs[0] is due
	interval time.Duration
}

// scheduleCheckpoint begins a checkpoint after a delay, if the file is still active then.
func (j *dirJournal) scheduleCheckpoint(delayMs int64, file *journalFile) {
	j.dir.scheduleAfter(delayMs, func() {
		j.mu.Lock()
		isActive := j.active == file
		j.mu.Unlock()
		if isActive {
			j.beginCheckpoint(file)
		}
	})
}

func (j *dirJournal) beginCheckpoint(file *journalFile) {
	if j.running != nil {
		j.hurryCheckpoint(func() { j.scheduleCheckpoint(0, file) })
		return
	}

	logs := j.seal(file)
	slices.SortFunc(logs, func(a, b heldLog) int { return a.log.tp.compare(b.log.tp) }) // for deterministic tests
	now := j.dir.opts.Now()
	duration := min(now.Sub(file.since), time.Duration(j.limits.checkpointMs)*time.Millisecond) / 2
	interval := duration / time.Duration(max(len(logs), 1))
	j.running = &journalCheckpoint{file: file, logs: logs, next: now, interval: interval}
	j.continueCheckpoint(j.running)
}

// hurryCheckpoint takes a step of the running checkpoint ahead of its schedule, because the load has grown and the next
// one is due. It then calls again.
func (j *dirJournal) hurryCheckpoint(again func()) {
	if err := j.advanceCheckpoint(j.running); err != nil {
		j.retry(err, again)
		return
	}
	again()
}

// continueCheckpoint takes one step and schedules the next.
func (j *dirJournal) continueCheckpoint(c *journalCheckpoint) {
	if j.running != c {
		return
	}
	again := func() { j.continueCheckpoint(c) }
	if err := j.advanceCheckpoint(c); err != nil {
		j.retry(err, again)
		return
	}
	if j.running == c {
		delay := min(c.next.Sub(j.dir.opts.Now()), c.interval)
		j.dir.worker.add(max(delay, 0), again) // a late step must not overtake the worker's other jobs
	}
}

// retry schedules a job if err is transient, and otherwise takes the directory offline.
func (j *dirJournal) retry(err error, job func()) {
	_ = j.dir.handleError("checkpoint the journal", err)
	if j.dir.Offline() == nil {
		j.dir.scheduleAfter(checkpointRetryMs, job)
	}
}

// seal seals the active file and returns its logs.
func (j *dirJournal) seal(file *journalFile) []heldLog {
	j.writeMu.Lock()
	defer j.writeMu.Unlock()
	j.frame = journal.Frame{} // an idle journal keeps no buffer
	j.mu.Lock()
	defer j.mu.Unlock()
	j.sealed, j.active = file, nil
	return slices.Collect(maps.Values(file.logs))
}

// advanceCheckpoint flushes the next log. After the last one, it frees the file and ends the checkpoint.
func (j *dirJournal) advanceCheckpoint(c *journalCheckpoint) error {
	if len(c.logs) > 0 {
		if err := c.logs[0].flush(); err != nil {
			return err
		}
		c.logs = c.logs[1:]
		c.next = c.next.Add(c.interval)
	}
	if len(c.logs) > 0 {
		return nil
	}
	if err := j.free(c.file); err != nil {
		return err
	}
	j.running = nil
	return nil
}

// flush makes the journal's copy of the records unnecessary. A log that was deleted or lost needs none.
func (h heldLog) flush() error {
	err := h.log.flushFilesTo(h.end)
	if h.log.closed.Load() || h.log.corruption.dataLoss.Load() != nil {
		return nil
	}
	return err
}

// free keeps the sealed file for reuse if the journal is busy, and otherwise removes it, along with any spare.
func (j *dirJournal) free(file *journalFile) error {
	if err := j.dir.checkOnline(); err != nil {
		return err
	}
	j.mu.Lock()
	busy := j.active != nil
	j.mu.Unlock()
	var spare *journalFile
	var err error
	if busy && file.f != nil {
		spare, err = file.reuse()
	} else {
		err = j.removeWithSpare(file)
	}
	if err != nil {
		return err
	}

	j.mu.Lock()
	defer j.mu.Unlock()
	j.sealed, j.spare = nil, spare
	return nil
}

func (j *dirJournal) removeWithSpare(sealed *journalFile) error {
	j.mu.Lock()
	spare := j.spare
	j.spare = nil
	j.mu.Unlock()
	if spare != nil {
		if err := spare.remove(); err != nil {
			return err // a leftover has no valid frames, and the next startup removes it
		}
	}
	return sealed.remove()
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
