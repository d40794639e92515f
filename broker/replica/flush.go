package replica

import (
	"blumfeld/controller/metadata"
	"blumfeld/logstore"
)

// With flush.messages, a replica counts for the high watermark only after the flush that is due. A follower flushes
// before its next fetch; this file applies the rule to the leader. Followers still copy up to the log end, so the
// replicas flush in parallel.

// confirmedEnd returns how far the leader's own log counts for the high watermark. The caller holds hw.
func (p *Partition) confirmedEnd(logEnd int64) int64 {
	flushed, awaits := p.Log().AwaitsFlush(logEnd)
	if !awaits {
		return logEnd
	}
	p.Log().FlushSoon(p.commitFlushed) // not every writer waits for its flush, and a flush can fail temporarily
	return flushed
}

// waitFlushed waits until the batch is on disk, if flush.messages asks for that. It holds no lock, so other appends can
// continue during the flush. One more flush is then enough for the batches of all these appends.
func (p *Partition) waitFlushed(a Appended) error {
	if !a.FlushDue {
		return nil
	}
	if err := p.onLog(func(log *logstore.Log) error { return log.FlushTo(a.LastOffset + 1) }); err != nil {
		return err
	}
	p.commitFlushed()
	return nil
}

// commitFlushed raises a leader's high watermark after a flush.
func (p *Partition) commitFlushed() {
	p.mu.RLock()
	defer p.mu.RUnlock()
	if p.checkLeaderLocked(-1) == nil {
		p.advance(enoughForAll)
	}
}

// flushBeforeLeading lets the only in-sync replica serve all recovered records from its first request on.
func (p *Partition) flushBeforeLeading(s *metadata.PartitionState) {
	log := p.Log()
	if _, awaits := log.AwaitsFlush(log.Offsets().LogEnd); awaits && len(s.ISR) == 1 {
		_ = log.Flush() // confirmedEnd retries
	}
}
