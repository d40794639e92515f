package leader

import "blumfeld/internal/queue"

// logView identifies the conditions under which a queue has read its records. If it changes, they must be read again.
type logView struct {
	rules         queue.Rules
	readCommitted bool
	compactedTo   int64
}

// configure applies the group's current settings. q is nil if the group has no queue settings, or if an error or the
// loading of the state prevents deliveries. The caller holds `reading`.
//
// The request's settings only spare an ordinary group the lookup. They never replace a queue, because requests from
// before and after a change can alternate.
func (p *Partition) configure(request *Config) (q *queueState, isQueue bool, _ error) {
	if p.queue == nil && !request.Queue.Enabled() {
		return nil, false, nil
	}
	c := p.leader.Config(p.key.Group)
	view := logView{rules: c.Queue, readCommitted: c.ReadCommitted, compactedTo: p.replica.Log().CleanedTo()}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.err != nil || p.window == nil {
		return nil, true, p.err
	}
	if !c.Queue.Enabled() {
		p.removeQueue()
		return nil, false, nil
	}
	if p.queue == nil || !p.queue.view.rules.DescribesLike(c.Queue) {
		p.replaceQueue(view)
	}
	q = p.queue
	compactedInWindow := view.compactedTo != q.view.compactedTo && view.compactedTo > p.window.Start()
	if compactedInWindow || view.readCommitted != q.view.readCommitted {
		q.chunks.Close()
		q.chunks = p.leader.cache.NewPartition()
		q.Recheck()
	}
	q.view = view
	q.limit, q.maxLimit = p.leader.windowLimit(c.MaxRecords), c.MaxRecords
	return q, true, nil
}

// replaceQueue starts a queue that has read nothing. The caller holds `reading` and mu.
func (p *Partition) replaceQueue(view logView) {
	p.queue.close()
	p.queue = p.leader.newQueueState(view)
	p.window.SetQueue(p.queue.Index)
	p.wake()
}

// removeQueue returns to delivery by offset. The caller holds `reading` and mu.
func (p *Partition) removeQueue() {
	p.queue.close()
	p.queue = nil
	p.window.SetQueue(nil)
	p.wake()
}
