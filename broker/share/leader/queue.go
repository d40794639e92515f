package leader

import (
	"time"

	"blumfeld/broker/share/internal/chunk"
	"blumfeld/internal/queue"
)

// queueState is the additional state of a share partition whose group has queue settings. Partition.mu guards it.
type queueState struct {
	*queue.Index
	leader *Leader
	view   logView
	chunks *chunk.Partition

	lastDelivery map[string]time.Time // of each member that reads the partition
	limit        int                  // of the window, as of the last read
	maxLimit     int                  // share.partition.max.record.locks, as of the last read
	accounted    int                  // this queue's part of Leader.queued

	deleted, invalidTimes occurrences // see queue.Status
}

func (l *Leader) newQueueState(view logView) *queueState {
	return &queueState{
		Index:        queue.NewIndex(view.rules),
		leader:       l,
		view:         view,
		chunks:       l.cache.NewPartition(),
		lastDelivery: make(map[string]time.Time),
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
	p.endIfEpochIsStale()
}

// endIfEpochIsStale ends a queue if this broker no longer leads the partition in its leader epoch.
func (p *Partition) endIfEpochIsStale() {
	p.mu.Lock()
	isQueue := p.queue != nil
	p.mu.Unlock()
	if isQueue && p.replica.CheckLeader(p.epoch) != nil {
		p.end(errReplaced)
	}
}
