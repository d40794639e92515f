package replica

import (
	"github.com/twmb/franz-go/pkg/kerr"

	"blumfeld/internal/replication"
	"blumfeld/internal/tier"
	"blumfeld/logstore"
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

// mustYield reports whether a new leader needs YieldToTier before it serves.
func (p *Partition) mustYield() bool {
	t := p.Tier()
	return t.Adopted || t.Start > p.Log().Offsets().LogStart || !replication.MayContinue(followerLog{p.Log()}, t)
}

// YieldToTier lets the log of a new leader continue what is uploaded: the bucket wins, so that none of its offsets is used twice. Apply has
// tried this already, and the leader does not serve until it has succeeded.
func (p *Partition) YieldToTier() error { return p.retryElection() }

// superseded reports whether the newest metadata has a leader epoch that is not applied yet.
func (p *Partition) superseded() bool {
	t, ok := p.newest().TopicByID(p.TopicID())
	return ok && int(p.id) < len(t.Partitions) && t.Partitions[p.id].LeaderEpoch > p.State().LeaderEpoch
}

// Continues reports whether a leader with this pointer would keep its log.
func (p *Partition) Continues(t tier.Pointer) (bool, error) {
	return replication.Continues(followerLog{p.Log()}, t)
}

func (p *Partition) yieldLog(t tier.Pointer) error {
	if continues, err := p.Continues(t); err != nil {
		return err
	} else if continues {
		return raiseStart(p.Log(), t.Start)
	}
	return replication.Yield(followerLog{p.Log()}, t)
}

// maxProducersBytes is Kafka's default of replica.fetch.max.bytes, and has room for thousands of producers.
const maxProducersBytes = 1 << 20

// mayHaveUploads reports whether the bucket can have records below the local start. Metadata that has gone back may know of none.
func (p *Partition) mayHaveUploads() bool { return p.Log().Config().Tiered || p.Tier().HasRecords() }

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
