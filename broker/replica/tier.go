package replica

import (
	"cmp"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"

	"blumfeld/internal/tier"
	"blumfeld/logstore"
	"blumfeld/protocol/batch"
)

// A tiered partition has two starts. Replication knows only the local one, which is the start of the log. Clients see that of the pointer.

// Tier returns the newest pointer of the partition.
func (p *Partition) Tier() tier.Pointer {
	if p.newest == nil {
		return tier.Pointer{}
	}
	return p.newest().TierIn(p.Edition(), p.id)
}

// Offsets returns the offsets as clients see them.
func (p *Partition) Offsets() logstore.Offsets {
	at := p.Log().Offsets()
	at.LogStart = p.Start(at.LogStart)
	return at
}

// Start returns the first offset for clients, given that of the log.
func (p *Partition) Start(local int64) int64 {
	if t := p.Tier(); t.Live() {
		return min(local, t.Start)
	}
	return local
}

// continuesTier reports whether the leader epochs show that the log has the last uploaded record, or begins after it.
func continuesTier(log *logstore.Log, t tier.Pointer) bool {
	at := log.Offsets()
	if !t.HasRecords() || at.LogStart >= t.End {
		return true
	}
	epoch, _ := log.EpochAt(t.End - 1)
	return at.LogEnd >= t.End && epoch == t.LastEpoch
}

// mustYield reports whether a new leader needs YieldToTier before it serves.
func (p *Partition) mustYield() bool {
	t := p.Tier()
	return t.Adopted || t.Start > p.Log().Offsets().LogStart || !continuesTier(p.Log(), t)
}

// YieldToTier lets the log of a new leader continue what is uploaded: the bucket wins, so that none of its offsets is used twice. Apply has
// tried this already, and the leader does not serve until it has succeeded.
func (p *Partition) YieldToTier() error {
	if !p.yielding.Load() {
		return nil
	}
	p.following.Lock()
	defer p.following.Unlock()
	return p.yield()
}

// yield needs `following`.
func (p *Partition) yield() error {
	if !p.yielding.Load() {
		return nil
	}
	t := p.Tier()
	if p.superseded() { // the pointer can be a later leader's, and an emptied log would follow that one without its producers
		return nil
	}
	if err := p.yieldLog(t); err != nil {
		return fmt.Errorf("partition %s-%d cannot continue its tier: %w", p.topic, p.id, err)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	defer p.wake()
	p.yielding.Store(false)
	err := p.lead(p.state)
	p.advance(0)
	return err
}

// superseded reports whether the newest metadata has a leader epoch that is not applied yet.
func (p *Partition) superseded() bool {
	t, ok := p.newest().TopicByID(p.TopicID())
	return ok && int(p.id) < len(t.Partitions) && t.Partitions[p.id].LeaderEpoch > p.State().LeaderEpoch
}

// Continues reports whether a leader with this pointer would keep its log.
func (p *Partition) Continues(t tier.Pointer) (bool, error) {
	log := p.Log()
	continues := continuesTier(log, t)
	if continues && t.Adopted && t.HasRecords() && log.Offsets().LogStart < t.End {
		s, err := log.Read(t.End-1, t.End, 0, true)
		last, readErr := s.AppendTo(nil)
		if s.Release(); err != nil || readErr != nil {
			return false, cmp.Or(err, readErr)
		}
		continues = len(last) > 0 && batch.Batch(last).CRC() == t.LastCRC
	}
	return continues, nil
}

func (p *Partition) yieldLog(t tier.Pointer) error {
	log := p.Log()
	if continues, err := p.Continues(t); err != nil {
		return err
	} else if continues {
		return raiseStart(log, t.Start)
	}
	if t.Adopted { // this leader may have acknowledged other records before it saw the bucket
		if err := log.KeepAsStray(t.Fork); err != nil {
			return err
		}
	}
	return log.TruncateFullyAndStartAt(t.End)
}

// maxProducersBytes is Kafka's default of replica.fetch.max.bytes, and has room for thousands of producers.
const maxProducersBytes = 1 << 20

// movedToTier answers a follower that is below the local start. In the place of records it gets the producers at this start, so it needs no bucket.
func (p *Partition) movedToTier(f *FetchParams, r FetchResult) (FetchResult, error) {
	snapshot, err := p.Log().ProducersAt(r.Offsets.LogStart)
	if len(snapshot) > maxProducersBytes && !f.AtLeastOne {
		return r, kerr.OffsetOutOfRange // a busy session may never have room, so the follower begins as after retention
	}
	if err == nil && (f.MaxBytes > 0 || f.AtLeastOne) {
		r.Slice = logstore.SliceOf(snapshot, r.Offsets.LogStart)
	}
	return r, kerr.OffsetMovedToTieredStorage
}

// RestartFromTier is Restart for the answer OFFSET_MOVED_TO_TIERED_STORAGE.
func (p *Partition) RestartFromTier(leaderEpoch int32, logStart int64, producers []byte) error {
	return p.restart(leaderEpoch, logStart, producers)
}

// emptyAt empties the log of a follower whose leader starts at an offset. It must go on knowing the producers of the uploaded records.
// A replica that can be elected does not ask its pointer whether there are any, because the leader's can be newer.
func (p *Partition) emptyAt(start int64) error {
	switch t, log := p.Tier(), p.Log(); {
	case log.Offsets().HighWatermark >= start && countedOn(p.State(), p.nodeID) && !p.wasOutside:
		return keepOnlyProducers(log, start)
	case log.Offsets().LogEnd == start && countedOn(p.State(), p.nodeID): // it can be elected before the answer, so its log stays
		p.agreement = asking
		return ErrComparing
	case !t.HasRecords() || t.Start >= start:
		return log.TruncateFullyAndStartAt(start)
	default: // its own can be wrong, and a fetch below the start brings the leader's
		return cmp.Or(log.TruncateFullyAndStartAt(start-1), ErrComparing)
	}
}

func keepOnlyProducers(log *logstore.Log, start int64) error {
	producers, err := log.ProducersAt(start)
	if err != nil {
		return err
	}
	return startWith(log, start, producers)
}

// startWith empties a log. No record can rebuild its producers, so they are flushed.
func startWith(log *logstore.Log, start int64, producers []byte) error {
	if err := log.TruncateFullyAndStartAt(start); err != nil || producers == nil {
		return err
	}
	return cmp.Or(log.SetProducers(producers), log.Flush())
}
