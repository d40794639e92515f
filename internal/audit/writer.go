package audit

import (
	"context"
	"errors"
	"slices"
	"time"
)

// writeLoop is the goroutine that writes the files. It has no timer while there is nothing to count or retry.
func (l *Log) writeLoop(ctx context.Context) {
	var due <-chan time.Time
	for {
		select {
		case <-l.wake:
		case <-due:
		case <-ctx.Done():
			l.flushAndClose()
			return
		}
		l.flush()
		due = l.nextFlush()
	}
}

func (l *Log) nextFlush() <-chan time.Time {
	l.mu.Lock()
	defer l.mu.Unlock()
	var waits []time.Duration
	for _, s := range l.streams() {
		if s.err != nil || s.lost > 0 {
			waits = append(waits, retryInterval)
		}
		if !s.aggregator.ends.IsZero() {
			waits = append(waits, time.Until(s.aggregator.ends))
		}
	}
	if len(waits) == 0 {
		return nil
	}
	return time.After(slices.Min(waits))
}

// flush makes one attempt to write the pending lines of all streams.
func (l *Log) flush() {
	l.mu.Lock()
	now := time.Now()
	for _, s := range l.streams() {
		if l.closed || !now.Before(s.aggregator.ends) {
			for _, summary := range s.aggregator.endWindow(now) {
				l.enqueueLocked(s, summary)
			}
		}
	}
	flushed := l.flushed
	l.flushed = make(chan struct{})
	l.writingSince = now
	l.mu.Unlock()

	for _, s := range l.streams() {
		l.flushStream(s)
	}

	l.mu.Lock()
	l.writingSince = time.Time{}
	l.mu.Unlock()
	close(flushed)
}

func (l *Log) flushStream(s *stream) {
	l.mu.Lock()
	l.reportLossLocked(s)
	lines := s.pending // others only append, so these bytes do not change
	l.mu.Unlock()
	if len(lines) == 0 {
		return
	}

	rest, err := s.files.append(lines)

	l.mu.Lock()
	s.pending = s.pending[len(lines)-len(rest):]
	if len(s.pending) == 0 {
		s.pending = nil
	}
	wasFailing := s.err != nil
	s.err = err
	l.mu.Unlock()
	if err != nil && !wasFailing {
		l.opts.Logger.Error("cannot write the audit log; events are kept in memory and may be lost", "err", err)
	}
}

// reportLossLocked adds an event that counts the lost ones, once there is room for it.
func (l *Log) reportLossLocked(s *stream) {
	if s.lost == 0 || len(s.pending) >= maxPending {
		return
	}
	l.enqueueLocked(s, Event{
		Action:       "write",
		ResourceType: "audit-log",
		Resource:     s.files.name,
		Result:       Failed,
		Error:        "events were lost, because the node could not write them",
		Count:        s.lost,
	})
	s.lost = 0
}

func (l *Log) flushAndClose() {
	l.mu.Lock()
	l.closed = true
	l.mu.Unlock()
	l.flush()
	l.flush() // the first may have made room for the report of a loss

	if err := l.Failure(); err != nil {
		l.opts.Logger.Error("audit events were lost at shutdown", "err", err)
	}
}

// Failure returns the reason why the files lack some events, or nil. It does not access the disk.
func (l *Log) Failure() error {
	if l == nil {
		return nil
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, s := range l.streams() {
		if s.err != nil {
			return s.err
		}
	}
	if !l.writingSince.IsZero() && time.Since(l.writingSince) >= maxWait {
		return errors.New("the disk is not responding")
	}
	return nil
}
