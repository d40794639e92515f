package copier

import (
	"math"

	"golang.org/x/sync/errgroup"

	"blumfeld/broker/replica"
	"blumfeld/controller/metadata"
	"blumfeld/internal/mirror"
	"blumfeld/protocol/batch"
)

// maxListed bounds the state of a partition.
const maxListed = 32

// Cut is what a promoter has seen of a partition.
type Cut struct {
	End         int64 // Progress.End
	SourceEnd   int64 // -1: unknown
	SourceEpoch int32
	Forced      bool // otherwise End is SourceEnd
}

// Seal ends the copying of a partition, as the Edit of a controller.CopyChange. Its leader then promotes it, also after a failover.
func Seal(s *metadata.PartitionState, cut Cut) {
	if s.Copy.Foreign() {
		s.LeaderEpoch = mirror.EpochAbove(s.LeaderEpoch+1, cut.SourceEpoch)
		c := s.Copy
		c.Phase, c.Epoch, c.Cut, c.SourceEnd, c.Forced = metadata.Sealing, s.LeaderEpoch, cut.End, cut.SourceEnd, cut.Forced
	}
}

// flushesAtOnce bounds the threads of flushSealed.
const flushesAtOnce = 32

// flushSealed does the flushes of sealStep in parallel, because producers wait for the promotion.
func (c *Copier) flushSealed() {
	var flushes errgroup.Group
	flushes.SetLimit(flushesAtOnce)
	for p := range c.tracks {
		if state := p.State().Copy; state != nil && state.Phase == metadata.Sealing {
			flushes.Go(p.Log().Flush)
		}
	}
	_ = flushes.Wait() // sealStep reports the error
}

// seal takes the next step of a promotion, and returns what must be stored before the one after it.
func (t *track) seal(c *metadata.Copy) edit {
	e, err := t.sealStep(c)
	t.troubled(err)
	return e
}

func (t *track) sealStep(c *metadata.Copy) (edit, error) {
	if err := t.p.CheckLeader(t.epoch); err != nil {
		return nil, err
	}
	log := t.p.Log()
	at := log.Offsets()
	cut := at.LogEnd
	if _, end := log.EndOffsetForEpoch(c.Epoch - 1); end >= 0 {
		cut = end
	}
	// Only the first version with mirrors seals a copy that ends below its source. It has let the groups pass the offsets in between.
	if !c.Forced && c.Cut <= cut && cut < c.SourceEnd {
		if cut = c.SourceEnd; at.LogEnd < cut {
			_, err := t.p.AppendMirrored(batch.Empty(max(at.LogEnd, cut-math.MaxInt32), cut-1, t.epoch), t.epoch)
			return nil, err
		}
	}
	if at.HighWatermark < at.LogEnd {
		return nil, nil
	}
	if at.LastStable < at.LogEnd || at.LogStart == at.LogEnd && at.LogEnd > 0 { // an empty log hides its open transactions
		if e, aborting, err := t.abort(c); aborting {
			return e, err
		}
	}
	if at.LogStart == at.LogEnd && !t.p.StartCommitted(t.epoch) {
		return nil, nil
	}
	if err := log.Flush(); err != nil { // after the promotion, nothing copies what a power loss takes
		return nil, err
	}
	return func(s *metadata.PartitionState) { s.Copy.Phase, s.Copy.Cut = metadata.Promoted, cut }, nil
}

// abort ends the open transactions. Their list is stored first, because the markers destroy it.
func (t *track) abort(c *metadata.Copy) (e edit, aborting bool, err error) {
	log := t.p.Log()
	if err := log.Load(); err != nil {
		return nil, true, err
	}
	var open []metadata.AbortedTxn
	for _, p := range log.Producers() {
		if p.CurrentTxnStartOffset < 0 {
			continue
		}
		open = append(open, metadata.AbortedTxn{ProducerID: p.ProducerID, FirstOffset: p.CurrentTxnStartOffset})
		if c.Aborts > 0 && err == nil {
			_, err = t.p.AbortMirrored(replica.Marker{ProducerID: p.ProducerID, Epoch: p.Epoch, CoordinatorEpoch: p.CoordinatorEpoch}, t.epoch)
		}
	}
	if c.Aborts == 0 {
		e = func(s *metadata.PartitionState) {
			s.Copy.Aborts, s.Copy.Aborted = int32(len(open)), open[:min(len(open), maxListed)]
		}
	}
	at := log.Offsets()
	return e, len(open) > 0 || at.LastStable < at.LogEnd, err
}
