package logstore

import (
	"errors"
	"sync"

	"blumfeld/internal/invariants"
	"blumfeld/logstore/internal/manifest"

	"github.com/twmb/franz-go/pkg/kerr"
)

// residency tracks whether a log's loaded state is in memory, and counts the references that keep it there. See
// unload.go for the design.
type residency struct {
	loadMu sync.Mutex // held while the files of an unloaded log are read; taken before mu

	mu     sync.Mutex // guards the fields below
	refs   int32
	loaded bool
	used   bool  // the log was used since the last idle check; cancels an unload in progress
	closed bool  // used no longer changes
	size   int64 // size of the log in bytes while it is unloaded
}

// ref takes a reference if the log is loaded, and reports whether it did.
func (r *residency) ref(markUsed bool) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if markUsed && !r.closed {
		r.used = true
	}
	if r.loaded {
		r.refs++
	}
	return r.loaded
}

func (r *residency) unref() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.refs--
	if invariants.Enabled && r.refs < 0 {
		invariants.Failf("log released more often than acquired")
	}
}

func (r *residency) isLoaded() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.loaded
}

func (r *residency) markLoaded() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.loaded = true
}

func (r *residency) unloadedSize() int64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.size
}

func (r *residency) wasUsed() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.used
}

// checkIdle reports whether the log is unreferenced and was not used since the previous call.
func (r *residency) checkIdle() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	idle := !r.used && r.refs == 0
	if !r.closed {
		r.used = false
	}
	return idle
}

// close freezes the used flag, so that a deleted log is never unloaded and nothing cancels the unload at shutdown.
func (r *residency) close(deleted bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.closed = true
	r.used = deleted
}

// tryUnload calls drop under mu and marks the log as unloaded, provided that it is still unused and the caller holds
// the only reference. It reports whether it did.
func (r *residency) tryUnload(size int64, drop func()) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.used || r.refs != 1 {
		return false
	}
	drop()
	r.loaded = false
	r.size = size
	return true
}

// acquire loads the log if necessary, marks it as used and keeps it loaded until release. Every operation that modifies
// files must call it.
func (l *Log) acquire() error {
	if err := l.checkOnline(); err != nil {
		return err
	}
	for !l.residency.ref(true /* markUsed */) {
		if err := l.ensureLoaded(); err != nil {
			return err
		}
	}
	return nil
}

// acquireForWrite is like acquire, and also marks the log as changed.
func (l *Log) acquireForWrite() error {
	if err := l.acquire(); err != nil {
		return err
	}
	if err := l.files.markChanged(); err != nil {
		l.release()
		return err
	}
	return nil
}

// acquireIfLoaded keeps a loaded log in memory until release, and returns false for an unloaded log. It does not mark
// the log as used, so periodic tasks can call it without preventing unloading.
func (l *Log) acquireIfLoaded() bool { return l.residency.ref(false /* markUsed */) }

func (l *Log) release() { l.residency.unref() }

// Asleep reports whether the log is unloaded, in which case its next use has to read its files.
func (l *Log) Asleep() bool { return !l.residency.isLoaded() }

// Load loads an unloaded log, which then remains in memory for at least a minute. Callers use it to do this I/O before
// they take their own locks.
func (l *Log) Load() error {
	if err := l.acquire(); err != nil {
		return err
	}
	l.release()
	return nil
}

// PrepareWrite is like Load, and also performs the sync that precedes the first write to a log directory.
func (l *Log) PrepareWrite() error {
	if err := l.Load(); err != nil {
		return err
	}
	return l.dir.removeCleanShutdownFile()
}

// openUnloaded initializes a new Log from a manifest entry with a matching fingerprint, without reading any file.
func (l *Log) openUnloaded(r manifest.Log) {
	layout := r.Layout.Unpack()
	l.topicID = r.TopicID
	l.residency.size = layout.Bytes()
	l.offsets.end.Store(r.Flushed)
	l.SetHighWatermark(r.HighWatermark)
	for _, e := range layout.Epochs {
		l.epochs.Assign(e.Epoch, e.Start)
	}
}

// ensureLoaded loads the log if it is unloaded. The cluster already relies on the offsets in its manifest entry, so the
// log is marked as lost if its files contain less.
func (l *Log) ensureLoaded() error {
	l.residency.loadMu.Lock()
	defer l.residency.loadMu.Unlock()
	if err := l.checkOnline(); err != nil || l.residency.isLoaded() {
		return err
	}

	loader := newLoader(l, openComplete)
	err := loader.reload(l.dir.entry(l.tp))
	if err == nil {
		l.residency.markLoaded()
		return nil
	}

	l.segments.closeFiles()
	l.loaded = nil
	if isMissingOrCorrupt(err) || errors.Is(err, kerr.InconsistentTopicID) {
		return l.markLost(dataLossErrorf("the log in %s cannot be loaded: %v", l.path, err))
	}
	if loss, ok := errors.AsType[*Shortfall](err); ok {
		return l.markLost(loss)
	}
	return l.handleError("load", err)
}

// markLost reports that the log's files lost records, and makes all later operations fail.
func (l *Log) markLost(loss *Shortfall) error {
	l.logger().Error("idle log lost records and is unavailable", "loss", loss.Reason)
	// Clear the fingerprint, so that the next startup also detects the loss.
	l.editEntry(func(r *manifest.Log) { r.Fingerprint = noFingerprint })
	l.dir.schedule(func() { _ = l.dir.save() })
	l.corruption.dataLoss.Store(loss)
	l.dir.opts.Damaged(l)
	return loss
}
