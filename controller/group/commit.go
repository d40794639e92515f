package group

import (
	"errors"
	"math"
	"slices"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kerr"

	"blumfeld/controller/group/membership"
)

func (r *CommitRequest) failed(err error) CommitResponse {
	return CommitResponse{slices.Repeat([]error{err}, len(r.Offsets))}
}

func (r *CommitRequest) handle(s *core, w *waiter[CommitResponse]) {
	p, g, err := s.lookupLive(r.Group)
	switch {
	case err != nil:
	case g == nil && r.Generation >= 0:
		err = s.noGroup()
	case g != nil && g.mustStoreBefore(r) && s.waitForChanges(g, w):
		return
	case g != nil:
		err = s.admitCommit(g, r, false)
	}
	if err != nil {
		s.refuseCommit(g, w, err)
		return
	}
	if g != nil {
		s.schedule(g)
	}
	var errs []error
	errs, p.gathered.records = s.checkOffsets(r, p.gathered.records)
	s.replyOnceAppended(p, w.with(CommitResponse{errs}))
}

// errEvicted is the result of admitCommit if a rule has removed the member.
var errEvicted = errors.New("evicted")

// admitCommit returns an error if the request must not commit offsets now.
func (s *core) admitCommit(g *group, r *CommitRequest, transactional bool) error {
	err := g.kind.checkCommit(r, transactional, s.now)
	// An empty group takes each commit without an epoch, and a Java consumer forgets its epoch before its partitions.
	if err == nil && r.Generation < 0 && r.MemberID != "" && g.evicted(r.MemberID) {
		err = kerr.UnknownMemberID
	}
	if err == nil && s.redeliver(g, r) {
		return errEvicted
	}
	s.noteCommit(g, r, err)
	return err
}

// refuseCommit answers a commit with an error. A member learns of its removal only when this is stored: another coordinator would still know it.
func (s *core) refuseCommit(g *group, w *waiter[CommitResponse], err error) {
	if err != errEvicted {
		w.Fail(err)
		return
	}
	s.apply(g, effects{replies: []reply{w.with(w.request.failed(kerr.UnknownMemberID))}})
}

// ofMember returns the part of the request that package membership needs.
func (r *CommitRequest) ofMember(transactional bool) *membership.Commit {
	return &membership.Commit{
		MemberID: r.MemberID, InstanceID: r.InstanceID, Epoch: r.Generation, Transactional: transactional, OldVersion: r.OldVersion,
		Partitions: func(yield func(topic string, partition int32) bool) {
			for _, o := range r.Offsets {
				if !yield(o.Topic, o.Partition) {
					return
				}
			}
		},
	}
}

// mustStoreBefore reports whether a commit has to wait until the group's changes are stored.
func (g *group) mustStoreBefore(r *CommitRequest) bool {
	return r.Generation < 0 || !g.kind.epochsStored()
}

// checkOffsets returns an error or nil for each offset. It appends a record for each valid offset to the slice `records`, and
// returns the new slice.
func (s *core) checkOffsets(r *CommitRequest, records []OffsetRecord) ([]error, []OffsetRecord) {
	limit := s.opts.Config.OffsetMetadataMaxBytes
	errs := make([]error, len(r.Offsets))
	nowMs, expireMs := s.now.UnixMilli(), int64(0)
	if r.RetentionMs != nil {
		expireMs = nowMs + min(max(*r.RetentionMs, 0), math.MaxInt64-nowMs) // in Kafka a very long retention overflows, and the offset expires
	}
	mirrored := s.mirrored()
	for i, o := range r.Offsets {
		switch {
		case len(o.Metadata) > math.MaxInt16, len(o.Metadata) > limit && javaLength(o.Metadata) > limit:
			errs[i] = kerr.OffsetMetadataTooLarge // the metadata in a record has at most MaxInt16 bytes
		case o.Partition < 0:
			errs[i] = kerr.UnknownTopicOrPartition
		default:
			if expireMs != 0 {
				o.TopicID, o.LeaderEpoch = TopicID{}, -1 // the log cannot store them together with ExpireMs
			}
			records = append(records, OffsetRecord{Group: r.Group, OffsetToCommit: o, TimeMs: nowMs, ExpireMs: expireMs})
			if mirrored {
				records[len(records)-1].Claim = s.opts.Mirrors.Copy(o.Topic, o.Partition).Began
			}
		}
	}
	return errs, records
}

// javaLength returns the length of s in UTF-16 units. Kafka compares that length with offset.metadata.max.bytes.
func javaLength(s string) int {
	n := utf8.RuneCountInString(s)
	for _, r := range s {
		if r > 0xffff {
			n++
		}
	}
	return n
}
