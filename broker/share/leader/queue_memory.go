package leader

import "blumfeld/internal/queue"

// QueueMemory returns the bytes that count toward Options.QueueMemoryBytes.
func (l *Leader) QueueMemory() int64 { return l.windowBytes() + l.cache.Bytes() }

func (l *Leader) windowBytes() int64 { return l.queued.Load() * queue.RecordBytes }

// windowLimit reduces the configured limit of a window while memory is scarce.
func (l *Leader) windowLimit(configured int) int {
	return queue.Window(configured, l.QueueMemoryBytes/2-l.windowBytes())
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
