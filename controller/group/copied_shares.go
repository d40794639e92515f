package group

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"blumfeld/controller/group/share"
)

// copyShares handles a CopyRequest for a share group. g can be nil.
func (r *CopyRequest) copyShares(s *core, w *waiter[CopyResponse], p *partition, g *group) {
	k, shares := kindOf[*shareKind](g)
	outcomes := make([]CopyOutcome, len(r.Offsets))
	var list []ShareStart
	for i, o := range r.Offsets {
		switch current, late := s.admitCopy(o, r.Final); {
		case !current:
			outcomes[i] = NotNow
		case g != nil && !shares, shares && k.Owns(o.Topic, o.TopicID, o.Partition):
			outcomes[i] = ReadHere
		case late, shares && k.busy, s.recovering():
			outcomes[i] = NotNow
		default:
			outcomes[i], list = Copied, append(list, ShareStart{Topic: o.TopicID, Partition: o.Partition, Offset: o.Offset})
		}
	}
	answer := w.with(CopyResponse{Outcomes: outcomes})
	switch {
	case len(list) == 0, r.Delete && g == nil:
		answer.send()
	case r.Delete:
		s.discardCopies(g, k, list, answer)
	default:
		if g == nil {
			k = &shareKind{Group: share.New(r.Group, s.nextStateEpoch()), id: r.Group, opts: s.opts}
			g = s.setKind(p, nil, r.Group, k, k.changes())
		}
		k.Copy(list)
		s.initialize(g, k, list, answer)
	}
}

// discardCopies deletes copied states, and the group if nothing else is left of it.
func (s *core) discardCopies(g *group, k *shareKind, list []ShareStart, r reply) {
	gone := k.DiscardCopies(list)
	removeIfUnused := callback{failed: r.Fail, done: func() {
		switch {
		case s.groups[g.id] != g || g.failed || g.dead:
			r.Fail(kerr.CoordinatorNotAvailable)
		case k.hasMembers() || k.busy || len(k.States()) > 0:
			r.send()
		default:
			s.stateEpoch = max(s.stateEpoch, k.StateEpoch())
			s.removeAll(g, r)
		}
	}}
	s.callShareStates(g, k, removeIfUnused, func(ctx context.Context) error {
		return s.opts.ShareStates.Delete(ctx, g.id, gone)
	}, func() { k.Discarded(gone) })
}

// SharePartition is a partition in which a share group has a state.
type SharePartition struct {
	Group string
	TopicPartition
	Copied bool // a mirror may replace the state
}

// SharesOf is OffsetsOf for share groups. The share coordinator has their offsets.
func (c *Coordinator) SharesOf(partitions []int32, topics map[string]TopicID) (list []SharePartition, err error) {
	names := make(map[TopicID]string, len(topics))
	for name, id := range topics {
		names[id] = name
	}
	c.query(func(s *core, closed error) {
		if closed != nil {
			err = kerr.CoordinatorNotAvailable
			return
		}
		for _, g := range s.groups {
			k, ok := kindOf[*shareKind](g)
			if !ok || !slices.Contains(partitions, g.partition.id) {
				continue
			}
			for id, numbers := range k.States() {
				for _, n := range numbers {
					if name, wanted := names[id]; wanted {
						list = append(list, SharePartition{g.id, TopicPartition{name, n}, !k.Owns(name, id, n)})
					}
				}
			}
		}
	})
	return list, err
}
