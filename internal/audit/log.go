package audit

import (
	"encoding/json"
	"iter"
	"log/slog"
	"slices"
	"sync"
	"time"

	"blumfeld/internal/lib/background"
	"blumfeld/logstore/vfs"
)

const (
	// maxPending is how many bytes of a stream can wait for the disk. Further events are lost.
	maxPending = 4 << 20
	// maxWait is how long after a write began requests stop waiting for it.
	maxWait = 2 * time.Second
	// retryInterval is the time between attempts to write after an error.
	retryInterval = time.Second
)

// The free space that each stream leaves for the metadata store, which stops the node if it cannot write. Partition logs
// leave 64 MiB. Changes may use some of that, because they include the deletions that free the disk.
const (
	changesReserve    = 32 << 20
	aggregatedReserve = 64 << 20
)

// Options configure a Log.
type Options struct {
	FS     vfs.FS
	Dir    string // created for the first event, if its parent exists
	Bytes  int64  // the disk budget; at least MinBytes
	NodeID int32
	Now    func() time.Time
	Logger *slog.Logger
}

// Log is the audit log of one node. It is safe for concurrent use. A nil Log records nothing.
type Log struct {
	opts    Options
	wake    chan struct{} // tells the writer that there is work
	stop    func()
	reading chan struct{} // has an element during a Read, to bound memory

	mu                        sync.Mutex
	changes, routine, refused stream
	lastTime                  time.Time     // of the latest event
	flushed                   chan struct{} // closed after the next attempt to write the pending lines
	writingSince              time.Time     // zero while the writer is idle
	closed                    bool
}

// stream holds the lines that wait for one stream's files.
type stream struct {
	files      files      // immutable
	aggregator aggregator // unused for changes
	pending    []byte
	lost       int   // events that did not fit in pending
	err        error // of the last attempt to write
}

// Open returns a Log without accessing the disk. The caller must call Close.
func Open(o Options) *Log {
	l := &Log{opts: o, wake: make(chan struct{}, 1), reading: make(chan struct{}, 1), flushed: make(chan struct{})}
	l.changes.files = files{fs: o.FS, dir: o.Dir, name: "changes", budget: o.Bytes / 2, reserve: changesReserve}
	l.routine.files = files{fs: o.FS, dir: o.Dir, name: "routine", budget: o.Bytes / 4, reserve: aggregatedReserve}
	l.refused.files = files{fs: o.FS, dir: o.Dir, name: "refused", budget: o.Bytes / 4, reserve: aggregatedReserve}
	l.stop = background.Go(l.writeLoop)
	return l
}

// Close writes the remaining events. Later ones are ignored.
func (l *Log) Close() {
	if l != nil {
		l.stop()
	}
}

// Record is RecordAll for one event.
func (l *Log) Record(e Event) { l.RecordAll(slices.Values([]Event{e})) }

// RecordAll sets the Time, Node and Count of the events and adds them to the log. If there are changes among them, it
// waits until they are durable, unless the disk is failing.
func (l *Log) RecordAll(events iter.Seq[Event]) {
	if l == nil {
		return
	}
	unflushed := false
	for e := range events {
		e = e.bounded()
		e.Count = 1
		if s := l.streamFor(e); s != &l.changes {
			l.addAggregated(s, e)
			continue
		}
		unflushed = true
		if pending := l.addChange(e); pending > maxPending/4 { // a large request must not outrun the disk
			l.awaitFlush()
		}
	}
	if unflushed {
		l.awaitFlush()
	}
}

func (l *Log) streamFor(e Event) *stream {
	switch {
	case e.Result == Failed, e.Result == Denied:
		return &l.refused
	case e.Routine:
		return &l.routine
	}
	return &l.changes
}

func (l *Log) streams() []*stream { return []*stream{&l.changes, &l.routine, &l.refused} }

func (l *Log) addChange(e Event) (pendingBytes int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.enqueueLocked(&l.changes, e)
	return len(l.changes.pending)
}

func (l *Log) addAggregated(s *stream, e Event) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if first, ok := s.aggregator.add(e, time.Now()); ok {
		first.Count = 1
		l.enqueueLocked(s, first)
		l.wakeWriter()
	}
}

func (l *Log) enqueueLocked(s *stream, e Event) {
	if len(s.pending) >= maxPending {
		s.lost += e.Count
		return
	}
	e.Node = l.opts.NodeID
	e.Time = nextTime(l.lastTime, l.opts.Now().UTC())
	l.lastTime = e.Time
	line, _ := json.Marshal(e) // cannot fail before the year 10000
	s.pending = append(append(s.pending, line...), '\n')
}

// nextTime returns a time after last, unless the clock was set back. The true time then matters more than the order.
func nextTime(last, now time.Time) time.Time {
	if now.After(last) || last.Sub(now) > time.Second {
		return now
	}
	return last.Add(time.Nanosecond)
}

func (l *Log) wakeWriter() {
	select {
	case l.wake <- struct{}{}:
	default: // a signal is already pending
	}
}

// awaitFlush waits for an attempt to write the lines that are pending now. A hung disk delays only the requests that
// arrive within maxWait.
func (l *Log) awaitFlush() {
	l.mu.Lock()
	flushed := l.flushed
	wait := maxWait
	if !l.writingSince.IsZero() {
		wait -= time.Since(l.writingSince)
	}
	unwritable := l.closed || l.changes.err != nil
	l.mu.Unlock()
	if unwritable {
		return
	}

	l.wakeWriter()
	select {
	case <-flushed:
	case <-time.After(wait):
	}
}
