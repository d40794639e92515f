package logstore

import "sync"

// journalQueue groups logs into journal commits, and runs one commit at a time.
//
// A log is queued when it is written, not only when a caller waits for it. A connection completes its requests in
// order, so each of its pipelined requests would otherwise need a commit of its own. Unlike with groupCommit, the
// running commit may therefore already cover a new caller.
type journalQueue struct {
	mu      sync.Mutex    // leaf lock
	logs    []*Log        // for the next commit; the queue holds no references, so they can be unloaded or closed
	queued  map[*Log]bool // the elements of logs
	running chan struct{} // closed when the running commit ends; nil if there is none
}

func (q *journalQueue) add(l *Log) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.queued[l] {
		return
	}
	if q.queued == nil {
		q.queued = make(map[*Log]bool)
	}
	q.queued[l] = true
	q.logs = append(q.logs, l)
}

// awaitRunning waits for the running commit, if there is one. Each log that was added before the call is then covered
// by the time that runOrAwait returns.
func (q *journalQueue) awaitRunning() {
	q.mu.Lock()
	running := q.running
	q.mu.Unlock()
	if running != nil {
		<-running
	}
}

// runOrAwait passes the queued logs to commit, or waits for the caller that is already doing so.
func (q *journalQueue) runOrAwait(commit func([]*Log)) {
	q.mu.Lock()
	if running := q.running; running != nil {
		q.mu.Unlock()
		<-running
		return
	}
	q.running = make(chan struct{})
	logs := q.logs
	q.logs = nil
	for _, l := range logs {
		delete(q.queued, l)
	}
	q.mu.Unlock()

	defer q.finish()
	commit(logs)
}

func (q *journalQueue) finish() {
	q.mu.Lock()
	defer q.mu.Unlock()
	close(q.running)
	q.running = nil
}
