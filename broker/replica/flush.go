package replica

import (
	"slices"
	"time"

	"blumfeld/controller/metadata"
	"blumfeld/logstore"
)

// When flush.messages requires a flush, a replica's records advance the high watermark only after that flush. Followers
// still fetch up to the leader's log end offset, so all replicas flush in parallel.

// fallbackFlushDelay is the delay before the fallback flush. By then, the writer has usually flushed the log itself.
const fallbackFlushDelay = 100 * time.Millisecond

// leaderAckedEnd returns the leader's own bound on the high watermark: logEnd, or the flushed offset while a flush is
// due. The caller must hold hwMu.
func (p *Partition) leaderAckedEnd(logEnd int64) int64 {
	flushed, awaits := p.Log().AwaitsFlush(logEnd)
	if !awaits {
		return logEnd
	}
	// Schedule a fallback, because not every writer flushes and a flush can fail transiently.
	p.Log().FlushSoon(fallbackFlushDelay, p.commitFlushed)
	return flushed
}

// mustFlushBeforeFetch reports whether the follower's next fetch would acknowledge records that must be on disk first.
// For a new replica, that includes its entire backlog: once it joins the ISR, the reassignment deletes the old
// replicas, which may hold the only flushed copies. The caller must hold followMu.
func (p *Partition) mustFlushBeforeFetch() bool {
	log := p.Log()
	end := log.Offsets().LogEnd
	if _, awaits := log.AwaitsFlush(end); awaits {
		return true
	}
	if !p.isNew() {
		return false
	}
	if p.catchUp == nil { // the leader's high watermark is unknown, so any fetch might reach it
		return !log.IsFlushed(end)
	}
	return end >= p.catchUp.offset && !log.IsFlushed(p.catchUp.offset)
}

// isNew reports whether the replica started with an empty log and has not joined the ISR since.
func (p *Partition) isNew() bool { return slices.Contains(p.State().BeganEmpty, p.nodeID) }

// catchUpTarget is a recent high watermark of the leader. A replica cannot join the ISR below it.
type catchUpTarget struct {
	offset int64
	at     time.Time
}

// catchUpLifetime is how long a catchUpTarget is kept, and so bounds the age of a new replica's unflushed records when
// it joins the ISR. If the target advanced with every response, a replica under steady load would flush before every
// fetch and might never catch up.
const catchUpLifetime = 30 * time.Second

// renewCatchUp replaces a missing or expired catch-up target with the high watermark from a fetch response. The caller
// must hold followMu.
func (p *Partition) renewCatchUp(highWatermark int64) {
	if highWatermark <= 0 || !p.isNew() {
		return
	}
	now := p.now()
	if p.catchUp == nil || now.Sub(p.catchUp.at) >= catchUpLifetime {
		p.catchUp = &catchUpTarget{offset: highWatermark, at: now}
	}
}

// waitFlushed waits until the batch is on disk, if flush.messages requires it.
func (p *Partition) waitFlushed(a Appended) error {
	batch := [1]Pending[struct{}]{{Partition: p, Appended: a}}
	flushDueBatches(batch[:])
	return batch[0].Err
}

// flushDueBatches makes the batches durable if flush.messages requires it, and sets each Err. They share a sync. It
// holds no partition lock, so appends continue meanwhile and share the next one (group commit).
func flushDueBatches[R any](batches []Pending[R]) {
	var due []*Pending[R]
	var requests []logstore.SyncRequest
	for i := range batches {
		b := &batches[i]
		b.Err = nil
		if b.Appended.FlushDue {
			due = append(due, b)
			requests = append(requests, logstore.SyncRequest{Log: b.Partition.Log(), End: b.Appended.LastOffset + 1})
		}
	}
	if len(due) == 0 {
		return
	}

	logstore.SyncAll(requests)
	for i, b := range due {
		b.Err = b.Partition.finishFlush(requests[i])
	}
}

// finishFlush advances the high watermark after a sync. If a directory move has replaced the log, it flushes the new
// one first.
func (p *Partition) finishFlush(r logstore.SyncRequest) error {
	err := r.Err
	if err != nil && p.Log() != r.Log {
		err = p.withLog(func(log *logstore.Log) error { return log.FlushTo(r.End) })
	}
	if err != nil {
		return err
	}
	p.commitFlushed()
	return nil
}

// commitFlushed advances the leader's high watermark after a flush.
func (p *Partition) commitFlushed() {
	p.mu.RLock()
	defer p.mu.RUnlock()
	if p.checkLeaderLocked(anyEpoch) == nil {
		p.advance(wakeAllBytes)
	}
}

// flushBeforeLeading runs a due flush if this is the only in-sync replica, so that all recovered records are visible as
// soon as it becomes leader.
func (p *Partition) flushBeforeLeading(s *metadata.PartitionState) {
	log := p.Log()
	_, flushDue := log.AwaitsFlush(log.Offsets().LogEnd)
	if flushDue && len(s.ISR) == 1 {
		_ = log.Flush() // on failure, leaderAckedEnd schedules a retry
	}
}
