package replica

import (
	"cmp"
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"

	"blumfeld/controller/metadata"
	"blumfeld/protocol/batch"
)

// Older metadata can have given one leader epoch to two leaders, and both can have acknowledged records. So a follower whose log is from before
// the jump of the epochs compares its last batch with the leader's, and keeps what it cuts off. The callers hold `following`.

// probing replaces the log start in the fetches of this comparison. They confirm no records, so they cannot bring the follower into the ISR.
// A leader of an earlier version counts them like other fetches.
const probing = -2

// forkCheck is the state of this comparison in one leader epoch.
type forkCheck struct {
	epoch int32
	step  forkStep
}

type forkStep uint8

const (
	askLast      forkStep = iota // fetch the last batch
	askEnd                       // none came, so fetch at the log end: a leader with a shorter log then says where it diverges
	askLastAgain                 // the leader has the batch, and sends it when a response has room
	unforked
)

func (c forkCheck) in(leaderEpoch int32) forkStep {
	if c.epoch != leaderEpoch {
		return askLast
	}
	return c.step
}

// mayHaveForked reports whether equal epochs do not prove that the leader continues this log.
func (p *Partition) mayHaveForked() bool {
	s, log := p.State(), p.Log()
	if s.LeaderEpoch < metadata.EpochGap || p.fork.in(s.LeaderEpoch) == unforked || countedOn(s, p.nodeID) {
		return false
	}
	latest, ok := log.LatestEpoch()
	at := log.Offsets()
	return ok && at.LogEnd > at.LogStart && s.LeaderEpoch-latest > metadata.EpochGap/2
}

// compareLast takes the answer to a step. If two batches of one epoch differ, it cuts off this whole epoch.
func (p *Partition) compareLast(leaderEpoch int32, records []byte) error {
	defer p.waiters.notify(0)
	log := p.Log()
	at := log.Offsets()
	theirs, _, err := batch.Next(records)
	if step := p.fork.in(leaderEpoch); step == askEnd || step == askLast && err != nil {
		p.fork = forkCheck{leaderEpoch, step + 1}
		return ErrComparing
	} else if err != nil {
		return nil // the response had no room
	}
	s, err := log.Read(at.LogEnd-1, at.LogEnd, 0, true)
	if err != nil && !errors.Is(err, kerr.CorruptMessage) {
		return err
	}
	var own batch.Batch
	if err == nil {
		own, err = s.AppendTo(nil)
		if s.Release(); err != nil {
			return err
		}
	}
	if len(own) == 0 || own.BaseOffset() == theirs.BaseOffset() && own.CRC() == theirs.CRC() {
		p.fork = forkCheck{leaderEpoch, unforked}
		return ErrComparing
	}
	if own.LeaderEpoch() != theirs.LeaderEpoch() { // the usual uncommitted end of a former leader
		return cmp.Or(p.cut(own.BaseOffset()), ErrComparing)
	}
	_, start := log.EndOffsetForEpoch(own.LeaderEpoch() - 1)
	return cmp.Or(p.cut(max(min(start, own.BaseOffset()), at.LogStart)), ErrComparing)
}

// cut truncates the log of a follower.
func (p *Partition) cut(to int64) error {
	log := p.Log()
	purged, err := log.Purged()
	if err != nil {
		return err
	}
	if p.mayHaveForked() { // the leader's epoch can end inside a batch of this log, and compareLast needs a batch at the log end
		if to, err = log.EndOfBatches(to); err != nil {
			return err
		}
	}
	// After an unclean election, the leader can lack records that have made compaction remove older records from this log.
	anew := to < log.Offsets().LogEnd && to < max(log.CleanedTo(), purged.End) && !countedOn(p.State(), p.nodeID)
	if anew {
		to = 0
	}
	if p.mayHaveForked() {
		if err := log.KeepAsStray(to); err != nil {
			return err
		}
	}
	if anew {
		return p.beginAgain(0, Purge{Stamp: purged.Stamp ^ 1}) // another stamp, so that a future log begins again too
	}
	if at := log.Offsets(); to == at.LogStart && to < at.LogEnd && p.Tier().HasRecords() {
		return keepOnlyProducers(log, to)
	}
	return log.TruncateTo(to)
}
