package group

import (
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
)

// deletion is the deletion of several groups in one request. It collects the results.
type deletion struct {
	mu   sync.Mutex
	left int // number of groups whose result is not known yet
	errs map[string]error
	ch   chan map[string]error
}

// deleteCall deletes one group of a deletion. It is also the reply: its methods `send` and Fail record the result of this group.
type deleteCall struct {
	*deletion
	group string
}

func (c *deleteCall) send() { c.Fail(nil) }
func (c *deleteCall) Fail(err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.errs[c.group] = err
	if c.left--; c.left == 0 {
		c.ch <- c.errs
	}
}

func (c *deleteCall) handle(s *core) {
	_, g, err := s.lookup(c.group)
	switch {
	case err != nil:
	case g == nil || g.dead:
		err = kerr.GroupIDNotFound
	case s.recovering():
		err = kerr.CoordinatorNotAvailable
	case g.kind.hasMembers():
		err = kerr.NonEmptyGroup
	}
	if err != nil {
		c.Fail(err)
		return
	}
	if k, ok := kindOf[*shareKind](g); ok {
		s.stateEpoch = max(s.stateEpoch, k.StateEpoch()) // the clock of an earlier coordinator was perhaps ahead
	}
	changes, cleanup := g.kind.cleanup()
	if cleanup == nil {
		s.removeAll(g, c)
		return
	}
	g.dead = true
	s.callOutside(g, changes, cleanup, func(err error) {
		if err != nil {
			g.dead = false
			c.Fail(err)
			return
		}
		s.removeAll(g, c)
	})
}

// removeAll deletes a group without members and all its offsets.
func (s *core) removeAll(g *group, r reply) {
	s.appendGathered()
	s.remove(g, r, s.tombstones(g.partition, g.id, func(string, int32) bool { return true }))
}

// remove deletes a group without members: first its offsets, then its keys in the store. If the second step fails, the group has no
// offsets, and it expires later. The argument `tombstones` must have a tombstone for each offset of the group.
func (s *core) remove(g *group, r reply, tombstones []OffsetRecord) {
	g.dead = true
	s.gather(g.partition, callback{
		done: func() {
			switch {
			case g.failed || s.groups[g.id] != g: // the group was read again during the append, or has to be read again
				r.Fail(kerr.CoordinatorNotAvailable)
			case !g.stored && !g.work.queued && !s.batch.has(g):
				s.drop(g)
				s.publishDeleted(g)
				r.send()
			default:
				g.work = work{queued: g.work.queued, remove: true, replies: g.work.replies}
				s.enqueue(g, r)
			}
		},
		failed: func(err error) {
			g.dead = false
			r.Fail(err)
		},
	}, tombstones)
}

func (r *DeleteOffsetsRequest) failed(err error) DeleteOffsetsResponse {
	return DeleteOffsetsResponse{Err: err}
}

func (r *DeleteOffsetsRequest) handle(s *core, w *waiter[DeleteOffsetsResponse]) {
	p, g, err := s.lookup(r.Group)
	switch {
	case err != nil:
	case g == nil || g.dead:
		err = kerr.GroupIDNotFound
	default:
		err = g.kind.checkDeleteOffsets()
	}
	if err != nil {
		w.Fail(err)
		return
	}
	errs := make([]error, len(r.Partitions))
	named := make(map[TopicPartition]bool, len(r.Partitions))
	for i, tp := range r.Partitions {
		if g.kind.subscribed(tp.Topic) {
			errs[i] = kerr.GroupSubscribedToTopic
		} else {
			named[tp] = true
		}
	}
	s.appendGathered()
	tombstones := s.tombstones(g.partition, g.id, func(topic string, partition int32) bool { return named[TopicPartition{topic, partition}] })
	s.gather(p, w.with(DeleteOffsetsResponse{Errs: errs}), tombstones)
}

// tombstones returns a tombstone for each partition for which the group has a committed or pending offset and the function
// `matches` returns true. It also finds offsets in flight, and then a partition may get two tombstones. It does not find offsets
// that this turn has gathered, so the caller must call appendGathered first.
func (s *core) tombstones(p *partition, group string, matches func(topic string, partition int32) bool) (list []OffsetRecord) {
	add := func(topic string, partition int32) {
		if matches(topic, partition) {
			r := s.tombstone(group, topic, partition)
			r.Flush = true
			list = append(list, r)
		}
	}
	if t := p.offsets.groups[group]; t != nil {
		t.partitions(add)
	}
	for tp := range p.commitsInFlight(group) {
		add(tp.Topic, tp.Partition)
	}
	return list
}

func (s *core) tombstone(group, topic string, partition int32) OffsetRecord {
	return OffsetRecord{Group: group, OffsetToCommit: OffsetToCommit{Topic: topic, Partition: partition}, TimeMs: s.now.UnixMilli(), Deleted: true}
}
