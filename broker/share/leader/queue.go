package leader

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"blumfeld/broker/share"
	"blumfeld/broker/share/internal/chunk"
	"blumfeld/internal/queue"
)

// queueState is the additional state of a share partition whose group has queue settings. Partition.mu guards it.
type queueState struct {
	*share.Queue
	leader *Leader
	view   logView
	chunks *chunk.Partition

	lastDelivery map[string]time.Time // of each member that reads the partition
	limit        int                  // of the window, as of the last read
	maxLimit     int                  // share.partition.max.record.locks, as of the last read
	accounted    int                  // this queue's part of Leader.queued

	deleted, invalidTimes occurrences // see queue.Status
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

// logView identifies the conditions under which a queue has read its records. If it changes, they must be read again.
type logView struct {
	rules         queue.Rules
	readCommitted bool
	compactedTo   int64
}

// configure applies the group's current settings. q is nil if the group has no queue settings, or if an error or the
// loading of the state prevents deliveries. The settings of a request are not used, because they can be outdated after a
// long poll. The caller holds `reading`.
func (p *Partition) configure() (q *queueState, isQueue bool, _ error) {
	c := p.leader.Config(p.key.Group)
	if p.queue == nil && !c.Queue.Enabled() {
		return nil, false, nil
	}
	view := logView{rules: c.Queue, readCommitted: c.ReadCommitted, compactedTo: p.replica.Log().CleanedTo()}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.err != nil || p.window == nil {
		return nil, true, p.err
	}
	if index := p.window.SetRules(c.Queue); p.queue == nil || p.queue.Queue != index {
		p.queue.close()
		p.queue = p.leader.newQueueState(index, view)
		p.wake()
	}
	q = p.queue
	if q == nil {
		return nil, false, nil
	}
	compactedInWindow := view.compactedTo != q.view.compactedTo && view.compactedTo > p.window.Start()
	if compactedInWindow || view.readCommitted != q.view.readCommitted {
		q.chunks.Close()
		q.chunks = p.leader.cache.NewPartition()
		q.Recheck()
	}
	q.view = view
	free := p.leader.QueueMemoryBytes/2 - p.leader.queued.Load()*queue.RecordBytes
	q.limit, q.maxLimit = queue.Window(c.MaxRecords, free), c.MaxRecords
	return q, true, nil
}

func (l *Leader) newQueueState(index *share.Queue, view logView) *queueState {
	if index == nil {
		return nil
	}
	return &queueState{
		Queue:        index,
		leader:       l,
		view:         view,
		chunks:       l.cache.NewPartition(),
		lastDelivery: make(map[string]time.Time),
	}
}

// account updates the Leader's total after the window has grown or shrunk.
func (q *queueState) account() {
	q.leader.queued.Add(int64(q.Len() - q.accounted))
	q.accounted = q.Len()
}

// close returns the memory of q, which may be nil.
func (q *queueState) close() {
	if q != nil {
		q.chunks.Close()
		q.leader.queued.Add(-int64(q.accounted))
	}
}

// removeMember stops reserving keys for a member. q may be nil.
func (q *queueState) removeMember(member string) {
	if q != nil {
		delete(q.lastDelivery, member)
	}
}

// nextDue returns the next due time on the monotonic clock, or the zero time.
func (q *queueState) nextDue(now time.Time) time.Time {
	due, ok := q.NextDue()
	if !ok {
		return time.Time{}
	}
	return now.Add(due.Sub(now))
}

// offerQueue is offer for a queue. A freed key can also uncover a record that is not due yet. The caller holds mu.
func (p *Partition) offerQueue() {
	q := p.queue
	p.armAt(q.nextDue(p.leader.Now()))
	if q.Ready() > 0 || (p.full && !q.Full(q.limit)) {
		p.wake()
	}
}

// forgottenBy handles a member that no longer reads the partition. Clients stop when the partition has moved or is
// deleted, and neither the group's other sessions nor a backoff must then keep its window in memory.
func (p *Partition) forgottenBy(member string) {
	p.mu.Lock()
	p.queue.removeMember(member)
	p.mu.Unlock()
	p.endIfDeposed()
}

// endIfDeposed ends a queue whose leader epoch is over.
func (p *Partition) endIfDeposed() {
	p.mu.Lock()
	isQueue := p.queue != nil
	p.mu.Unlock()
	if isQueue && p.replica.CheckLeader(p.epoch) != nil {
		p.end(errReplaced)
	}
}

// QueueMemory returns the bytes that count toward Options.QueueMemoryBytes.
func (l *Leader) QueueMemory() int64 { return l.queued.Load()*queue.RecordBytes + l.cache.Bytes() }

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
		return cmp.Or(cmp.Compare(a.Group, b.Group), cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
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
