package logstore

import (
	"errors"
	"fmt"
	"slices"

	"blumfeld/logstore/compact"
)

// A log sleeps if it was opened from its summary. It has its offsets, its size and its leader epochs, but no segments and no producers. That is
// enough to lead or to follow an idle partition. The first operation that needs more wakes the log: Log.usable does it, and Log.online
// does not.

// errAsleep means that the summary cannot answer a question.
var errAsleep = errors.New("the log sleeps")

// sleep replaces `load`. No other goroutine uses the log yet.
func (l *Log) sleep(s *summary, stored *storedSummary) {
	l.topicID = s.topicID
	l.logEnd.Store(s.end)
	l.highWatermark.Store(max(s.start, min(l.highWatermark.Load(), s.end)))
	for _, e := range s.epochStarts {
		l.epochs.Assign(e.Epoch, e.Start)
	}
	l.summary.Store(stored)
	l.asleep.Store(stored)
}

// wake loads a sleeping log.
//
// The start has found the files unchanged, and the cluster counts on them. If they have less than the summary says, the disk has changed them
// silently, or someone has changed them since the start. That is a failure of the directory: it goes offline, so that other replicas take
// over, and the next start loads each log and reports the loss.
func (l *Log) wake() error {
	if l.asleep.Load() == nil {
		return nil
	}
	l.wakeMu.Lock()
	defer l.wakeMu.Unlock()
	stored := l.asleep.Load()
	if err := l.online(); err != nil || stored == nil {
		return err
	}
	err := l.loadSummarized(stored.decode())
	if err == nil {
		l.asleep.Store(nil)
		return nil
	}
	if IsTransient(err) {
		return l.failed("load", err)
	}
	l.setSummary(nil)
	l.dir.checkpointMu.Lock()
	defer l.dir.checkpointMu.Unlock()
	l.dir.fail(errors.Join(fmt.Errorf("%s: load: %w", l.tp.name(), err), l.dir.removeSummaries()))
	return l.dir.usable()
}

// loadSummarized loads the files into a second Log, and takes over the result. Meanwhile others use the offsets and epochs of this one.
func (l *Log) loadSummarized(s summary) error {
	second := l.dir.newLog(l.path, l.tp, l.topicID, l.cfg.Load())
	second.waking = true
	second.logStart.Store(s.start)
	second.recoveryPoint.Store(s.end)
	second.highWatermark.Store(s.end)
	err := second.load(true, true) // the files are as they were at a clean shutdown, even if a crash has followed
	if err == nil && (second.logStart.Load() != s.start || second.logEnd.Load() != s.end || second.Size() != s.size()) {
		err = fmt.Errorf("the log has %d bytes with the offsets %d to %d, and had %d bytes with the offsets %d to %d",
			second.Size(), second.logStart.Load(), second.logEnd.Load()-1, s.size(), s.start, s.end-1)
	}
	if err == nil && second.changed.Load() {
		err = l.markChanged()
	}
	if err != nil {
		second.closeFiles()
		return err
	}
	for _, seg := range *second.segments.Load() {
		seg.mu.Lock()
		seg.log = l
		seg.mu.Unlock()
	}
	l.segments.Store(second.segments.Load())
	l.loaded = second.loaded
	l.namesDirty.Store(second.namesDirty.Load())
	l.firstUndecided.Store(l.producers.FirstUndecided())
	_, version, _ := l.epochs.Unsaved()
	if _, _, unsaved := second.epochs.Unsaved(); !unsaved && slices.Equal(l.epochs.Entries(), second.epochs.Entries()) {
		l.epochs.SetSaved(version)
	}
	return nil
}

// sleepsThroughRetention reports whether the log sleeps, and Retain would delete nothing.
func (l *Log) sleepsThroughRetention(now int64) bool {
	stored := l.asleep.Load()
	if stored == nil {
		return false
	}
	s, cfg := stored.decode(), l.cfg.Load()
	oldest := s.segments[0]
	if len(s.segments) == 1 && oldest.Bytes == 0 {
		return true
	}
	if len(s.segments) > 1 && s.segments[1].Base <= s.start {
		return false
	}
	tooLarge := cfg.RetentionBytes >= 0 && stored.size-cfg.RetentionBytes >= oldest.Bytes
	tooOld := cfg.RetentionMs >= 0 && now-s.oldestTime > cfg.RetentionMs
	return !cfg.Delete || !tooLarge && !tooOld
}

// sleepsThroughCleaning reports whether the log sleeps, and no cleaning is due.
func (l *Log) sleepsThroughCleaning() bool {
	stored := l.asleep.Load()
	if stored == nil {
		return false
	}
	o, unknown := l.Offsets(), func(int) (int64, error) { return 0, errAsleep }
	plan, err := compact.State{
		LogStart: o.LogStart, LastStable: o.LastStable, LogEnd: o.LogEnd, CleanedTo: l.cleanedTo.Load(),
		Segments: stored.decode().segments, FirstTime: unknown, LargestTime: unknown,
	}.Plan(l.cfg.Load().compaction(), l.dir.nowMs())
	return err == nil && !plan.Due
}
