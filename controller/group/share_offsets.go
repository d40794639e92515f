package group

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"

	"blumfeld/controller/group/share"
)

// AlterSharesRequest is an AlterShareGroupOffsets request: for each partition in List, it sets the first record that the share group needs.
type AlterSharesRequest struct {
	Group string
	List  []ShareStart
}

// DeleteSharesRequest is a DeleteShareGroupOffsets request: the share group forgets its progress in some topics.
type DeleteSharesRequest struct {
	Group  string
	Topics []share.TopicID
}

// DeleteSharesResponse is the response to a DeleteSharesRequest. If Err is nil, Deleted has the topics in which the group had any progress.
type DeleteSharesResponse struct {
	Err     error
	Deleted SharePartitions
}

// AlterShares handles AlterShareGroupOffsets. The group must have no members. If it does not exist, the request creates it, unless
// the request has no partitions. The caller checks that the partitions exist.
func (c *Coordinator) AlterShares(r AlterSharesRequest) <-chan error { return send(c, r.Group, &r) }

// DeleteShares handles DeleteShareGroupOffsets. The group must have no members.
func (c *Coordinator) DeleteShares(r DeleteSharesRequest) <-chan DeleteSharesResponse {
	return send(c, r.Group, &r)
}

// InitializedShares returns the partitions that have a state in a share group, for DescribeShareGroupOffsets. A group that does not exist has none.
func (c *Coordinator) InitializedShares(id string) (partitions SharePartitions, err error) {
	c.query(func(s *core, closed error) {
		if err = closed; err != nil {
			return
		}
		var g *group
		if _, g, err = s.lookup(id); err == nil {
			if k, ok := kindOf[*shareKind](g); ok {
				partitions = k.AllInitialized()
			}
		}
	})
	return partitions, err
}

// emptyShares returns a share group without members, for an administrator who changes its progress. If the group does not exist, the group, its kind
// and the error are nil.
func (s *core) emptyShares(id string) (*partition, *group, *shareKind, error) {
	p, g, err := s.lookupLive(id)
	k, ok := kindOf[*shareKind](g)
	switch {
	case err != nil:
	case g != nil && !ok:
		err = notFound("Group %s is not a share group.", id)
	case g != nil && k.hasMembers():
		err = kerr.NonEmptyGroup
	case g != nil && k.busy, s.recovering():
		err = kerr.CoordinatorNotAvailable
	}
	return p, g, k, err
}

func (r *AlterSharesRequest) failed(err error) error { return err }

func (r *AlterSharesRequest) handle(s *core, w *waiter[error]) {
	p, g, k, err := s.emptyShares(r.Group)
	if err != nil {
		w.Fail(err)
		return
	}
	if len(r.List) == 0 {
		w.with(nil).send()
		return
	}
	if g == nil {
		k = &shareKind{Group: share.New(r.Group, s.nextStateEpoch()), id: r.Group, opts: s.opts}
		g = s.setKind(p, nil, r.Group, k, k.changes())
	} else {
		k.Reinitialize()
		k.Claim(r.List)
		s.apply(g, effects{changes: k.changes()})
	}
	s.initialize(g, k, r.List, w.with(nil))
}

func (r *DeleteSharesRequest) failed(err error) DeleteSharesResponse {
	return DeleteSharesResponse{Err: err}
}

func (r *DeleteSharesRequest) handle(s *core, w *waiter[DeleteSharesResponse]) {
	_, g, k, err := s.emptyShares(r.Group)
	if err == nil && g == nil {
		err = notFound("Group %s not found.", r.Group)
	}
	if err != nil {
		w.Fail(err)
		return
	}
	gone := k.Discard(r.Topics)
	answer := w.with(DeleteSharesResponse{Deleted: gone})
	if len(gone) == 0 {
		s.apply(g, effects{replies: []reply{answer}})
		return
	}
	s.callShareStates(g, k, answer, func(ctx context.Context) error {
		return s.opts.ShareStates.Delete(ctx, r.Group, gone)
	}, func() { k.Discarded(gone) })
}

// forgetShares removes deleted topics from all share groups. The share coordinator deletes the states of these topics itself. A group that is being
// loaded, read again or deleted at this time keeps the deleted topics. This only costs a little space: the id of a deleted topic never comes back, so
// no member gets its partitions.
func (s *core) forgetShares(topics []share.TopicID) {
	for _, g := range s.groups {
		if k, ok := kindOf[*shareKind](g); ok && !g.failed && !g.dead {
			k.Discarded(k.Discard(topics))
			s.apply(g, effects{changes: k.changes()})
		}
	}
}
