package leader

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"blumfeld/internal/queue"
)

// Queues returns the status of all loaded queues that this broker leads, sorted by group, topic and partition.
// It omits those whose leader is isolated: they deliver nothing, and a new leader may have changed their state.
func (l *Leader) Queues() []queue.Status {
	l.mu.Lock()
	partitions := slices.Collect(maps.Values(l.partitions))
	l.mu.Unlock()
	return statuses(partitions)
}

// QueuesOf is like Queues for one group.
func (l *Leader) QueuesOf(group string) []queue.Status {
	l.mu.Lock()
	partitions := l.of(group)
	l.mu.Unlock()
	return statuses(partitions)
}

func statuses(partitions []*Partition) (list []queue.Status) {
	for _, p := range partitions {
		if s, ok := p.status(); ok {
			list = append(list, s)
		}
	}
	slices.SortFunc(list, func(a, b queue.Status) int {
		return cmp.Or(cmp.Compare(a.Group, b.Group), cmp.Compare(a.Topic, b.Topic),
			cmp.Compare(a.Partition, b.Partition))
	})
	return list
}

func (p *Partition) status() (queue.Status, bool) {
	c := p.leader.Config(p.key.Group)
	if !c.Queue.Enabled() || p.replica.CheckLeader(p.epoch) != nil {
		return queue.Status{}, false
	}
	if isolated := p.replica.CheckContact() != nil; isolated {
		return queue.Status{}, false
	}
	end := visibleEnd(p.replica.Offsets(), c.ReadCommitted)
	p.mu.Lock()
	defer p.mu.Unlock()
	q := p.queue
	if q == nil || p.err != nil {
		return queue.Status{}, false
	}
	now := p.leader.Now()
	s := q.Status(now, q.limit, end)
	s.Group, s.Topic, s.Partition = p.key.Group, p.replica.Topic(), p.key.Partition
	s.MaxWindow = q.maxLimit
	s.Deleted, s.DeletedAgoMs = q.deleted.report(now)
	s.InvalidTimes, s.InvalidTimeAgoMs = q.invalidTimes.report(now)
	return s, true
}

// occurrences counts the records that had a problem.
type occurrences struct {
	count int64
	last  time.Time
}

func (o *occurrences) add(count int64, now time.Time) {
	if count > 0 {
		o.count += count
		o.last = now
	}
}

func (o *occurrences) report(now time.Time) (count, agoMs int64) {
	if o.count == 0 {
		return 0, 0
	}
	return o.count, now.Sub(o.last).Milliseconds()
}
