package group

import (
	"maps"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
)

// A mirror copies a group's offset for a partition until the group reads this partition here. A client's commit says so with a claim in its
// record. So the claim lasts exactly as long as the offset, and the group's other topics can move later. A claim names one copy of the
// partition: after a resync or on the way back, older commits belong to a log that was set aside.

// Mirrors tells what comes from other clusters.
type Mirrors interface {
	// Ever reports whether the cluster has or had a mirror.
	Ever() bool
	Copy(topic string, partition int32) Copy
}

// Copy is the state of a partition in a mirror.
type Copy struct {
	Began    int64 // in Unix milliseconds; it identifies a copy that is not promoted. 0: there is none
	Promoted time.Time
}

// CopyRequest has offsets that a group has at the source of a mirror.
type CopyRequest struct {
	Group   string
	Offsets []CopiedOffset
	// Final is set by a promotion. For finalFor, other requests change nothing in its partitions: they can have read the source earlier.
	// Nothing copies its offsets again after a power loss, so even unchanged ones are written and flushed.
	Final bool
	// AtEnd has the partitions whose offset is the end of the copy. With Final, it also limits the group's own offset.
	AtEnd map[TopicPartition]bool
	// Share says that the offsets are the start offsets of a share group. With -1, share.auto.offset.reset decides.
	Share bool
	// Delete says that the source has no offsets for these partitions. Only copied offsets are deleted, and with the last one the group. A group
	// that has committed anything here keeps all: many clients do not commit the partitions in which they have read nothing.
	Delete bool
}

const (
	finalFor = 30 * time.Second
	byMirror = -1 // the claim of a copied offset
)

// CopiedOffset is an offset for the copy with this Copy.Began.
type CopiedOffset struct {
	OffsetToCommit
	Began int64
}

// CopyOutcome says what has become of a CopiedOffset.
type CopyOutcome string

// Brokers send these values to each other.
const (
	Copied   CopyOutcome = "copied"
	ReadHere CopyOutcome = "read_here" // the group reads the partition here, or has committed it
	NotNow   CopyOutcome = "not_now"   // another write or a promotion is under way, or this is another copy
)

// CopyResponse has an outcome for each offset, unless Err is set.
type CopyResponse struct {
	Err      error
	Outcomes []CopyOutcome
}

// CopyOffsets stores those offsets that have changed, and that do not belong to clients of this cluster.
func (c *Coordinator) CopyOffsets(r CopyRequest) <-chan CopyResponse {
	w := newWaiter(&r)
	c.core.Send(w) // the empty group id can have offsets
	return w.ch
}

func (r *CopyRequest) failed(err error) CopyResponse { return CopyResponse{Err: err} }

func (r *CopyRequest) handle(s *core, w *waiter[CopyResponse]) {
	s.appendGathered() // so that each earlier commit is applied or in flight
	p, g, err := s.lookupLive(r.Group)
	if err != nil {
		w.Fail(err)
		return
	}
	if r.Share {
		r.copyShares(s, w, p, g)
		return
	}
	var stored groupOffsets
	if t := p.offsets.groups[r.Group]; t != nil {
		stored = *t
	}
	_, shares := kindOf[*shareKind](g)
	inFlight, outcomes := p.commitsInFlight(r.Group), make([]CopyOutcome, len(r.Offsets))
	var records []OffsetRecord
	var usedAt int64
	if r.Delete {
		usedAt = stored.lastOwnCommit()
	}
	for i, o := range r.Offsets {
		tp := TopicPartition{o.Topic, o.Partition}
		old, has := stored.committed.at(blockOf(o.Topic, o.Partition))
		// A commit after the promotion has no claim, and restored metadata can have forgotten the promotion.
		own := stored.claims[tp] >= o.Began || stored.claims[tp] == 0 && old.timeMs > o.Began
		own = own || r.Delete && has && (stored.claims[tp] != byMirror || usedAt >= o.Began)
		same := has && old.offset == o.Offset && old.leaderEpoch == o.LeaderEpoch &&
			old.metadata == o.Metadata && old.topicID == o.TopicID
		switch current, late := s.admitCopy(o, r.Final); {
		case !current:
			outcomes[i] = NotNow
		case own, shares, g != nil && g.kind.hasMembers() && g.kind.subscribed(o.Topic):
			outcomes[i] = ReadHere
			if r.Final && !r.Delete && !inFlight[tp] {
				records = append(records, r.finalizeKept(&stored, o, s.now)...)
			}
		case inFlight[tp], r.Delete && len(stored.pending) > 0: // a tombstone would delete the offset of a transaction too
			outcomes[i] = NotNow
		case r.Delete && !has, !r.Delete && same && !r.Final:
			outcomes[i] = Copied
		case late:
			outcomes[i] = NotNow
		case r.Delete:
			outcomes[i], records = Copied, append(records, s.tombstone(r.Group, o.Topic, o.Partition))
		default:
			outcomes[i], records = Copied, append(records, OffsetRecord{Group: r.Group, OffsetToCommit: o.OffsetToCommit, TimeMs: s.now.UnixMilli(), Claim: byMirror})
		}
	}
	for i := range records {
		records[i].Flush = r.Final
	}
	answer := w.with(CopyResponse{Outcomes: outcomes})
	if r.Delete && len(records) > 0 && len(inFlight) == 0 && g != nil && g.kind.mayExpire() && stored.hasOnly(records) {
		s.remove(g, answer, records)
	} else {
		s.gather(p, answer, records)
	}
}

// finalizeKept returns what a promotion writes for a partition that the group reads here. The stored offset can be an
// unflushed copy, or beyond the end because a power loss has shortened the log.
func (r *CopyRequest) finalizeKept(stored *groupOffsets, o CopiedOffset, now time.Time) []OffsetRecord {
	tp := TopicPartition{o.Topic, o.Partition}
	commits := stored.commitsOf(r.Group, tp)
	if len(commits) != 1 || commits[0].ProducerID >= 0 { // a later record would override the offset of a transaction
		return nil
	}
	kept := commits[0].OffsetRecord
	if r.AtEnd[tp] && kept.Offset > o.Offset {
		kept.Offset, kept.LeaderEpoch = o.Offset, o.LeaderEpoch
	} else if kept.Claim != byMirror {
		return nil
	}
	kept.TimeMs = now.UnixMilli()
	return []OffsetRecord{kept}
}

// lastOwnCommit returns when a client of this cluster has last committed, in Unix milliseconds, or 0.
func (g *groupOffsets) lastOwnCommit() (last int64) {
	g.partitions(func(topic string, partition int32) {
		if claim := g.claims[TopicPartition{topic, partition}]; claim != byMirror {
			o, _ := g.committed.at(blockOf(topic, partition))
			last = max(last, claim, o.timeMs)
		}
	})
	return last
}

// hasOnly reports whether the records name all partitions of a group.
func (g *groupOffsets) hasOnly(records []OffsetRecord) bool {
	named, all := make(map[TopicPartition]bool, len(records)), true
	for _, r := range records {
		named[TopicPartition{r.Topic, r.Partition}] = true
	}
	g.partitions(func(topic string, partition int32) { all = all && named[TopicPartition{topic, partition}] })
	return all
}

// admitCopy reports whether an offset is for the partition's present copy, and whether a promotion has overtaken it.
func (s *core) admitCopy(o CopiedOffset, final bool) (current, late bool) {
	current = o.Began != 0 && s.mirrored() && s.opts.Mirrors.Copy(o.Topic, o.Partition).Began == o.Began
	if current && final {
		s.noteFinal(o)
	}
	last := s.finals[TopicPartition{o.Topic, o.Partition}]
	return current, !final && last.began == o.Began && s.now.Before(last.until)
}

// finalCopy is what a partition keeps of CopyRequest.Final.
type finalCopy struct {
	began int64
	until time.Time
}

func (s *core) noteFinal(o CopiedOffset) {
	if s.finals == nil {
		s.finals = make(map[TopicPartition]finalCopy)
	}
	s.finals[TopicPartition{o.Topic, o.Partition}] = finalCopy{o.Began, s.now.Add(finalFor)}
}

func (s *core) expireFinals() {
	maps.DeleteFunc(s.finals, func(_ TopicPartition, f finalCopy) bool { return s.now.After(f.until) })
}

func (g *groupOffsets) claim(r *OffsetRecord) {
	switch tp := (TopicPartition{r.Topic, r.Partition}); {
	case r.Claim == 0:
		delete(g.claims, tp)
	case g.claims == nil:
		g.claims = map[TopicPartition]int64{tp: r.Claim}
	default:
		g.claims[tp] = r.Claim
	}
}

func (s *core) mirrored() bool { return s.opts.Mirrors != nil && s.opts.Mirrors.Ever() }

// keptByMirror reports whether an offset must not expire. Its group can be alive at the source, so the retention begins with the promotion.
func (s *core) keptByMirror(topic string, partition int32, retention time.Duration) bool {
	if !s.mirrored() {
		return false
	}
	c := s.opts.Mirrors.Copy(topic, partition)
	return c.Began != 0 || s.now.Sub(c.Promoted) < retention
}

// crossesOver reports whether a heartbeat can come from a member that has joined at a source. g can be nil.
//
// Deviation: such a member gets UNKNOWN_MEMBER_ID, and joins again. Kafka's GROUP_ID_NOT_FOUND would stop its client.
func (s *core) crossesOver(g *group, epoch int32) bool {
	_, classic := kindOf[*classicKind](g)
	return epoch > 0 && (g == nil || classic) && s.mirrored()
}

// noGroup is the error for the commit of a member whose group does not exist.
func (s *core) noGroup() error {
	if s.mirrored() {
		return kerr.UnknownMemberID
	}
	return kerr.GroupIDNotFound
}
