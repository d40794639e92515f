package logstore

import (
	"errors"
	"fmt"
	"math"
	"sync"
	"sync/atomic"

	"blumfeld/logstore/epoch"
	"blumfeld/logstore/producer"

	"github.com/twmb/franz-go/pkg/kerr"
)

// Log is the log of one partition. All methods are safe for concurrent use.
//
// Its state is divided among components, each documented with its type. Log coordinates the operations that span
// several of them, such as appends, flushes and truncations. The package documentation lists the lock order.
type Log struct {
	logIdentity
	cfg       atomic.Pointer[Config]
	removable atomic.Pointer[Removable] // nil means no limit

	// This state remains in memory while the log is unloaded. A broker can have very many idle logs, so keep it small.
	offsets              logOffsets
	epochs               epoch.Cache
	unverifiedEpochsFrom atomic.Int64 // see Unproven; MaxInt64 if all leader epochs are verified
	lineage              lineageState // leadership history
	flusher              flushState
	compaction           compactionState
	purge                purgeState // removed tombstones and transaction markers
	corruption           corruptionReports
	residency            residency // whether the log is loaded

	mu             sync.Mutex  // the writer lock
	closed         atomic.Bool // set under mu
	flushScheduled atomic.Bool // a FlushSoon job is pending; placed here to fill the padding after closed
	*loaded                    // nil while the log is unloaded; access it only between acquire and release
}

// loaded is the state that a Log reads from its files and drops when it is unloaded.
type loaded struct {
	segments  segmentList
	files     partitionFiles
	producers producer.State // guarded by Log.mu
	snapshots snapshotStore
	flushes   groupCommit                   // batches concurrent flush requests
	cursor    atomic.Pointer[journalCursor] // nil if the log cannot use the journal; see journal.go

	truncatedTo   int64       // lowest truncation offset since compaction last began; guarded by flusher.mu
	swapping      atomic.Bool // see withSwaps
	epochsRebuilt bool        // the loader rebuilt the leader epochs from the batches
}

func newLoaded(id *logIdentity) *loaded {
	state := &loaded{producers: producer.NewState(&id.dir.producers)}
	state.files.logIdentity = id
	state.snapshots.files = &state.files
	return state
}

// Topic returns the name of the log's topic.
func (l *Log) Topic() string { return l.tp.topic }

// Partition returns the partition number of the log.
func (l *Log) Partition() int32 { return l.tp.partition }

// TopicID returns the ID of the log's topic, or zero if it has none.
func (l *Log) TopicID() [16]byte { return l.topicID }

// Dir returns the log directory of the log.
func (l *Log) Dir() *Dir { return l.dir }

// Config returns the current configuration.
func (l *Log) Config() Config { return *l.cfg.Load() }

// SetConfig replaces the configuration. The next operation uses it.
func (l *Log) SetConfig(c Config) { l.cfg.Store(l.dir.internConfig(c)) }

// Size returns the size of all batches in bytes.
func (l *Log) Size() int64 {
	if !l.acquireIfLoaded() {
		return l.residency.unloadedSize()
	}
	defer l.release()
	return l.segments.size()
}

// LatestEpoch returns the newest leader epoch in the log.
func (l *Log) LatestEpoch() (epoch int32, ok bool) { return l.epochs.Latest() }

// EndOffsetForEpoch returns the largest leader epoch that is not above the requested one, and its end offset. It
// returns -1, -1 if the requested epoch is newer than all epochs of the log (Kafka's LeaderEpochFileCache.endOffsetFor;
// KIP-101, KIP-279).
func (l *Log) EndOffsetForEpoch(epoch int32) (foundEpoch int32, end int64) {
	return l.epochs.EndOffset(epoch, l.offsets.end.Load())
}

// Unproven returns the first offset at which a follower must verify its leader epochs against the leader's. ok is false
// if no verification is needed.
//
// Normally the latest epoch is enough to find where two logs diverge (KIP-101). A power loss, however, can undo a
// truncation while keeping records that were written after it. The epochs of the resulting log still ascend, so
// recovery cannot detect this. It can happen only above the recovery point, at the start of a leader epoch. The offset
// is stored in the manifest so that it survives further restarts.
func (l *Log) Unproven() (offset int64, ok bool) {
	offset = l.unverifiedEpochsFrom.Load()
	return offset, offset != math.MaxInt64
}

// Prove marks the records below offset as verified against the leader's log; see Unproven. A new leader calls it with
// its log end offset.
func (l *Log) Prove(offset int64) { l.unverifiedEpochsFrom.Store(l.epochs.NextStart(offset)) }

// EpochAt returns the leader epoch of the record at an offset.
func (l *Log) EpochAt(offset int64) (epoch int32, ok bool) { return l.epochs.At(offset) }

// AssignEpochStart records the first offset of a leader epoch. A new leader calls it with the log end offset before its
// first append.
func (l *Log) AssignEpochStart(epoch int32, offset int64) error {
	if err := l.checkOnline(); err != nil {
		return err
	}
	latest, ok := l.LatestEpoch()
	if ok && latest == epoch {
		return nil
	}
	// An epoch without records is discarded at startup anyway, so an election need not load or modify an idle log.
	if epoch < latest || offset < l.offsets.end.Load() {
		if err := l.acquireForWrite(); err != nil {
			return err
		}
		defer l.release()
	}
	l.epochs.Assign(epoch, offset)
	return nil
}

// Producers returns the producers in the log, sorted by ID. It returns nil if Load fails.
func (l *Log) Producers() []ProducerState {
	if l.acquire() != nil {
		return nil
	}
	defer l.release()
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.producers.Describe()
}

// ExpireProducers removes producers that have been inactive for producer.id.expiration.ms. now is in Unix ms.
func (l *Log) ExpireProducers(now int64) {
	if !l.acquireIfLoaded() {
		return // expired producers are dropped when the log is loaded
	}
	defer l.release()
	l.mu.Lock()
	defer l.mu.Unlock()
	l.producers.Expire(now)
}

// checkOnline returns an error if the log is closed, its files lost records, or its log directory is offline.
func (l *Log) checkOnline() error {
	if l.closed.Load() {
		return errClosed(l.tp.name())
	}
	if loss := l.corruption.dataLoss.Load(); loss != nil {
		return loss
	}
	return l.dir.checkOnline()
}

// withWriteLock loads the log if necessary and calls change with mu held. It fails if the log is closed.
func (l *Log) withWriteLock(change func() error) error {
	if err := l.acquireForWrite(); err != nil {
		return err
	}
	defer l.release()
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closed.Load() {
		return errClosed(l.tp.name())
	}
	return change()
}

// markClosed waits for running operations that modify files and makes all later operations fail. It reports whether the
// log was open.
func (l *Log) markClosed(deleted bool) bool {
	l.compaction.blockAndLock()
	defer l.compaction.mu.Unlock()
	for _, mu := range [...]*sync.Mutex{&l.flusher.mu, &l.mu, &l.residency.loadMu} {
		mu.Lock()
		defer mu.Unlock()
	}
	if l.closed.Load() {
		return false
	}
	l.residency.close(deleted)
	l.closed.Store(true)
	return true
}

// retire releases the files of a closed log.
func (l *Log) retire() {
	if l.acquireIfLoaded() {
		defer l.release()
		retireAll(l.segments.all())
	}
}

// handleError classifies the error of an operation and converts it for the caller. It reports corruption, and takes the
// log directory offline after any file system error that is not transient. An error that already wraps a kerr.Error is
// returned unchanged.
func (l *Log) handleError(operation string, err error) error {
	if d, ok := errors.AsType[*corruptionError](err); ok {
		l.reportCorruption(d)
	}
	var code *kerr.Error
	if err == nil || errors.As(err, &code) {
		return err // the error does not come from the file system, or it was already converted
	}
	switch {
	case isNoSpace(err):
		l.dir.space.exhausted.Store(true)
		return fmt.Errorf("%s: %s: %w: %w: %w", l.tp.name(), operation, ErrNoSpace, err, kerr.KafkaStorageError)
	case !IsTransient(err):
		l.dir.fail(fmt.Errorf("%s: %s: %w", l.tp.name(), operation, err))
	}
	return fmt.Errorf("%s: %s: %w: %w", l.tp.name(), operation, err, kerr.KafkaStorageError)
}

// handleFatalError is like handleError, for a failure that leaves memory and files inconsistent. It takes the log
// directory offline even if the cause is transient. The next startup recovers from the files.
func (l *Log) handleFatalError(operation string, err error) error {
	if err != nil {
		l.dir.fail(fmt.Errorf("%s: %s: %w", l.tp.name(), operation, err))
	}
	return l.handleError(operation, err)
}
