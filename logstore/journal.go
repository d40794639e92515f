package logstore

import (
	"math"
	"slices"
	"sync"
	"sync/atomic"

	"blumfeld/logstore/internal/journal"
	"blumfeld/logstore/vfs"
)

// The journal
//
// Flushing a log syncs up to four files, so the cost of flush.messages=1 would grow with the number of partitions.
// SyncAll instead copies the new bytes of all waiting logs into one frame of the directory's journal, and syncs only
// that. Nothing reads the journal while the broker runs. After a crash, replay writes the bytes back into the segment
// files. The result is a state that the crash itself could have left, so recovery needs no knowledge of the journal.
//
// Invariants:
//
//   - The journal continues where a flush ended; see journalCursor. That flush made everything else durable: the
//     segment's name, the earlier segments, and any truncation. Replay therefore never creates a file or a hole.
//   - The journal's copy of a segment's bytes is revoked before they change, that is, before a truncation or a swap,
//     and before another log takes the name of the partition directory.
//   - A journal file is removed or reused only after its logs were flushed, or closed for deletion; see
//     journal_checkpoint.go.
//
// A log that the journal cannot take, for whatever reason, is flushed instead.
//
// Lock order: flusher.mu, dirJournal.commits, dirJournal.writeMu, and then either segment.mu or dirJournal.mu. A commit
// serves many logs, so it takes neither flusher.mu nor Log.mu.

const (
	// maxJournalWrite is the most unsynced bytes of one log that are copied. Beyond it, writing them twice costs more
	// than syncing the log's own files.
	maxJournalWrite = 1 << 20
	// maxFrameBytes is the size at which a frame takes no further logs.
	maxFrameBytes = 16 << 20
)

// dirJournal is the journal of one log directory. It has neither files nor buffers while no log needs it.
type dirJournal struct {
	dir     *Dir
	enabled atomic.Bool
	limits  journalLimits
	commits journalQueue
	running *journalCheckpoint // used only by the worker; nil if there is none

	writeMu sync.Mutex // held while a frame is built, written and synced
	frame   journal.Frame
	next    journal.Stamp // of the next frame

	mu sync.Mutex // guards the fields below and journalFile.logs; never held during I/O
	// At most two of these files exist. Changing active also requires writeMu.
	active *journalFile // receives new frames
	sealed *journalFile // waits for its logs to be flushed
	spare  *journalFile // has no frames, and becomes the next active file

	unreplayed map[topicPartition]unreplayedLog // guarded by mu; see journal_unreplayed.go
}

// journalCursor is the position in a segment up to which a log is durable. A log without a cursor cannot use the
// journal until its next flush.
type journalCursor struct {
	segment *segment
	pos     int64
}

// UseJournal enables the journal, which requires cluster format 7. Older versions would ignore it after a crash.
func (d *Dir) UseJournal() { d.journal.enabled.Store(true) }

// joinJournal sets the cursor to the end of a completed flush. The caller holds flusher.mu.
func (l *Log) joinJournal(flushed journalCursor) {
	syncsWrites := l.cfg.Load().FlushMessages != math.MaxInt64
	if syncsWrites && l.dir.journal.enabled.Load() && l.replayCanFind(flushed.segment) {
		l.cursor.Store(new(flushed))
	}
}

// replayCanFind reports whether a segment's file is certain to be where replay looks for it. That excludes future logs,
// suspended swaps, and symbolic links, whose target may not be mounted yet after a power loss.
func (l *Log) replayCanFind(s *segment) bool {
	if s.path() != fileName(l.dir.file(l.tp.name()), s.base, logSuffix) || l.files.hasSymlink {
		return false
	}
	_, err := vfs.Readlink(l.dir.fs.FS, l.path)
	return err != nil
}

// leaveJournal must be called before existing bytes of a segment change. It makes the log independent of the journal
// until the next flush. The caller holds flusher.mu and a reference, but not Log.mu.
func (l *Log) leaveJournal() error {
	j := &l.dir.journal
	if l.cursor.Swap(nil) != nil {
		j.awaitCommit() // it may have read the cursor
	}
	if l.flusher.recoveryPoint.Load() < l.flusher.journaled.Load() {
		if _, err := l.flushLocked(); err != nil {
			return err
		}
	}
	l.flusher.journaled.Store(0)
	return j.revoke(l.tp)
}

// fitsJournal reports whether a commit can make the whole log durable. The caller holds a reference.
func (l *Log) fitsJournal() bool {
	c := l.cursor.Load()
	if c == nil || c.segment != l.segments.active() {
		return false
	}
	size, _ := c.segment.extent()
	return size-c.pos <= maxJournalWrite
}

// queueForJournal includes the log in the next commit, and reports whether it could.
func (l *Log) queueForJournal() bool {
	if !l.acquireIfLoaded() {
		return false
	}
	defer l.release()
	if !l.fitsJournal() {
		return false
	}
	l.dir.journal.commits.add(l)
	return true
}

// sync tries to complete requests whose logs are queued. Concurrent callers share a frame. The caller must check the
// outcome with SyncRequest.isPending.
func (j *dirJournal) sync(requests []*SyncRequest) {
	j.commits.awaitRunning()
	if slices.ContainsFunc(requests, (*SyncRequest).isPending) {
		j.commits.runOrAwait(j.commitLoaded)
	}
}

// commitLoaded skips logs that were unloaded, and so flushed, while they were queued.
func (j *dirJournal) commitLoaded(queued []*Log) {
	loaded := queued[:0]
	for _, l := range queued {
		if l.acquireIfLoaded() {
			loaded = append(loaded, l)
		}
	}
	// After an error, the waiting callers flush their logs, and so learn whether the directory has failed.
	_ = j.commit(loaded)
	for _, l := range loaded {
		l.release()
	}
}

// journaledLog is the progress that a log makes once a frame is synced.
type journaledLog struct {
	log      *Log
	from, to *journalCursor
	end      int64
}

// commit writes one frame with the unsynced bytes of the logs. The caller holds a reference to each.
func (j *dirJournal) commit(logs []*Log) error {
	j.writeMu.Lock()
	defer j.writeMu.Unlock()
	if j.active != nil && j.active.end >= j.limits.maxBytes {
		return nil // the checkpoint is late
	}

	began := j.dir.opts.Now()
	added := j.buildFrame(logs)
	if len(added) == 0 {
		return nil
	}
	file, err := j.activeFile()
	if err != nil {
		return j.dir.handleError("create the journal", err)
	}
	if err := file.reserve(int64(j.frame.Size())); err != nil {
		return j.dir.handleError("extend the journal", err)
	}
	if !j.hold(file, added) { // before the write, because even a failed one can leave a valid frame
		return nil
	}
	if err := j.writeFrame(file); err != nil {
		return err
	}

	now := j.dir.opts.Now()
	for _, a := range added {
		a.log.flusher.lastFlushMs.Store(now.UnixMilli())
		a.log.cursor.CompareAndSwap(a.from, a.to) // a flush or leaveJournal takes precedence
		a.log.flusher.journaled.Store(a.end)
	}
	j.dir.work.Flushes.Add(now.Sub(began))
	return nil
}

// hold records that a file has writes of these logs. It fails if one of them was closed meanwhile, because another log
// may already have taken its name without a revocation.
func (j *dirJournal) hold(file *journalFile, added []journaledLog) bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	for _, a := range added {
		if a.log.closed.Load() {
			return false
		}
		file.logs[a.log.tp] = heldLog{log: a.log, end: a.end}
	}
	return true
}

// buildFrame fills j.frame. The caller holds writeMu.
func (j *dirJournal) buildFrame(logs []*Log) []journaledLog {
	j.frame.Reset()
	added := make([]journaledLog, 0, len(logs))
	for _, l := range logs {
		if j.frame.Size() >= maxFrameBytes {
			break
		}
		if a, ok := l.copyUnsynced(&j.frame); ok {
			added = append(added, a)
		}
	}
	return added
}

// copyUnsynced adds the bytes after the log's cursor to a frame. It reads them back from the page cache, so that
// appends need not know about the journal. Errors are left to the flush that follows.
func (l *Log) copyUnsynced(frame *journal.Frame) (a journaledLog, ok bool) {
	from := l.cursor.Load()
	if from == nil || l.closed.Load() {
		return a, false
	}
	h, size, end, err := from.segment.acquire()
	if err != nil {
		return a, false
	}
	defer h.release()
	n := size - from.pos
	if n <= 0 || n > maxJournalWrite {
		return a, false
	}

	w := journal.Write{Log: l.tp.name(), TopicID: l.topicID, Base: from.segment.base, End: end, Position: from.pos}
	err = frame.AddWrite(w, int(n), func(p []byte) error {
		_, err := h.f.ReadAt(p, from.pos)
		return err
	})
	return journaledLog{log: l, from: from, to: &journalCursor{from.segment, size}, end: end}, err == nil
}

// writeFrame makes j.frame durable. The caller holds writeMu, so no frame can follow a failed sync.
func (j *dirJournal) writeFrame(file *journalFile) error {
	if err := j.dir.checkOnline(); err != nil {
		return err
	}
	wasDue := file.end >= j.limits.checkpointBytes
	if err := file.append(j.frame.Encode(j.next)); err != nil {
		return j.dir.handleError("write the journal", err)
	}
	j.next.Sequence++
	if !wasDue && file.end >= j.limits.checkpointBytes {
		j.scheduleCheckpoint(0, file)
	}
	return nil
}

// awaitCommit waits for the running commit, if there is one.
func (j *dirJournal) awaitCommit() {
	j.writeMu.Lock()
	defer j.writeMu.Unlock()
}

// holds reports whether replay could write to a partition directory.
func (j *dirJournal) holds(tp topicPartition) bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.active.holds(tp) || j.sealed.holds(tp)
}

// revoke durably withdraws all copies of a partition's bytes. The log must be closed, or flushed and without a cursor.
// A revocation is small and cannot be replaced by a flush, so it ignores the size limit and the reserved disk space.
func (j *dirJournal) revoke(tp topicPartition) error {
	if !j.holds(tp) {
		return nil
	}
	j.writeMu.Lock()
	defer j.writeMu.Unlock()
	file, err := j.activeFile()
	if err != nil {
		return j.dir.handleError("create the journal", err)
	}
	j.frame.Reset()
	j.frame.AddRevoke(tp.name())
	if err := j.writeFrame(file); err != nil {
		return err
	}

	j.mu.Lock()
	defer j.mu.Unlock()
	delete(file.logs, tp)
	if j.sealed != nil {
		delete(j.sealed.logs, tp)
	}
	return nil
}
