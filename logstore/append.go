package logstore

import (
	"errors"
	"fmt"
	"math"

	"blumfeld/internal/lineage"
	"blumfeld/logstore/index"
	"blumfeld/logstore/producer"
	"blumfeld/protocol/batch"

	"github.com/twmb/franz-go/pkg/kerr"
)

// AppendAsLeader calls WriteAsLeader without a Verification, and flushes if a flush is due.
func (l *Log) AppendAsLeader(b batch.Batch, leaderEpoch int32) (AppendInfo, error) {
	info, err := l.WriteAsLeader(b, leaderEpoch, Verification{})
	if err == nil && info.FlushDue {
		err = l.FlushTo(info.LastOffset + 1)
	}
	return info, err
}

// WriteAsLeader validates a producer's batch, assigns the next offsets and writes it. It recompresses the batch if
// compression.type requires another codec. Otherwise it writes the new offsets directly into b. The log does not keep a
// reference to b.
//
// If an idempotent producer retries a batch, WriteAsLeader writes nothing, sets Duplicate and returns the original
// offsets. For the first batch of a transaction, the caller must call BeginVerification, verify the transaction with
// its coordinator, and pass the result as v. For other batches v is zero.
//
// The batch is visible to readers on return, but not yet durable. If FlushDue is set, the caller must flush, without
// holding locks, before it responds to the producer. This also applies to duplicates, because the original batch may
// not be durable yet.
//
// Errors: the errors of batch.Validate, batch.ValidateRecords and batch.Recompress; kerr.RecordListTooLarge for a batch
// larger than a segment; kerr.InvalidProducerEpoch, kerr.OutOfOrderSequenceNumber and kerr.InvalidTxnState by the rules
// for idempotent and transactional producers; kerr.KafkaStorageError if the log is closed, its directory is offline or
// the disk is full. After an error no part of the batch is in the log.
func (l *Log) WriteAsLeader(b batch.Batch, leaderEpoch int32, v Verification) (AppendInfo, error) {
	return l.writeAsLeader(&leaderAppend{batch: b, leaderEpoch: leaderEpoch, verification: v})
}

// WriteAsCoordinator is like WriteAsLeader, for a batch from one of the broker's coordinators (Kafka's
// AppendOrigin.COORDINATOR). Sequence numbers are not checked. A transactional batch always needs a Verification, even
// if its transaction is already open.
func (l *Log) WriteAsCoordinator(b batch.Batch, leaderEpoch int32, v Verification) (AppendInfo, error) {
	return l.writeAsLeader(&leaderAppend{batch: b, leaderEpoch: leaderEpoch, verification: v, fromCoordinator: true})
}

// leaderAppend holds the inputs and the result of appending one batch on the leader.
type leaderAppend struct {
	batch           batch.Batch
	leaderEpoch     int32
	verification    Verification
	fromCoordinator bool
	cfg             *Config
	now             int64 // Unix ms

	info AppendInfo
}

func (l *Log) writeAsLeader(a *leaderAppend) (AppendInfo, error) {
	if err := l.prepareWrite(len(a.batch)); err != nil {
		return AppendInfo{}, err
	}
	defer l.release()
	if err := l.prepareTerm(a.leaderEpoch); err != nil {
		return AppendInfo{}, err
	}

	a.cfg = l.cfg.Load()
	a.now = l.dir.nowMs()
	if err := a.prepareBatch(l.tp); err != nil {
		return AppendInfo{}, err
	}
	if err := l.checkProducerAndWrite(a); err != nil {
		return a.info, err
	}
	a.info.FlushDue = l.flushDue(a.cfg, a.info.LastOffset+1)
	if a.info.FlushDue {
		l.queueForJournal()
	}
	return a.info, nil
}

// prepareBatch validates, recompresses and timestamps the batch. None of this depends on the log's contents, so it runs
// outside the writer lock.
func (a *leaderAppend) prepareBatch(tp topicPartition) error {
	cfg := a.cfg
	if err := a.batch.Validate(); err != nil {
		return err
	}
	summary, err := a.batch.ValidateRecords(batch.RecordRules{
		Topic:                tp.topic,
		Partition:            tp.partition,
		MaxBytes:             cfg.MaxMessageBytes,
		MaxRecordBytes:       cfg.MaxDecompressedBytes,
		Internal:             a.fromCoordinator,
		Compacted:            cfg.Compact,
		LogAppendTime:        cfg.LogAppendTime,
		Now:                  a.now,
		TimestampBeforeMaxMs: cfg.TimestampBeforeMaxMs,
		TimestampAfterMaxMs:  cfg.TimestampAfterMaxMs,
	})
	if err != nil {
		return err
	}

	if cfg.Compression != nil {
		a.batch, err = a.batch.Recompress(*cfg.Compression, cfg.MaxMessageBytes)
		if err != nil {
			return err
		}
	}
	if len(a.batch) > cfg.SegmentBytes {
		return fmt.Errorf("record batch of %d bytes is larger than segment.bytes (%d): %w",
			len(a.batch), cfg.SegmentBytes, kerr.RecordListTooLarge)
	}

	if cfg.LogAppendTime {
		a.batch.StampLogAppendTime(a.now)
		a.info.LogAppendTime = a.now
	} else {
		a.batch.StampCreateTime(summary.MaxTimestamp)
		a.info.LogAppendTime = -1
	}
	return nil
}

// checkProducerAndWrite takes the writer lock, checks the batch against the producer state, and writes it unless it is
// a duplicate.
func (l *Log) checkProducerAndWrite(a *leaderAppend) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closed.Load() {
		return errClosed(l.tp.name())
	}
	a.info.LogStart = l.offsets.start.Load()

	if a.fromCoordinator {
		if a.batch.HasProducerID() {
			if err := l.producers.CheckCoordinator(a.batch, a.verification); err != nil {
				return fmt.Errorf("%s: %w", l.tp.name(), err)
			}
		}
		return l.writeAtEnd(a)
	}

	original, isDuplicate, err := l.producers.Check(a.batch, a.verification)
	if err != nil {
		return fmt.Errorf("%s: %w", l.tp.name(), err)
	}
	if isDuplicate {
		a.info.Duplicate = true
		a.info.BaseOffset = original.BaseOffset
		a.info.LastOffset = original.LastOffset
		a.info.LogAppendTime = original.MaxTimestamp
		a.info.MaxTimestamp = original.MaxTimestamp
		return nil
	}
	return l.writeAtEnd(a)
}

// writeAtEnd assigns the next offsets to a validated batch and writes it. The caller holds mu.
func (l *Log) writeAtEnd(a *leaderAppend) error {
	b := a.batch
	base := l.offsets.end.Load()
	if base > math.MaxInt64-1-int64(b.LastOffsetDelta()) {
		return fmt.Errorf("%s: offset overflow at offset %d: only %d offsets are left: %w",
			l.tp.name(), base, math.MaxInt64-base, kerr.InvalidRecord)
	}
	if err := l.beginTerm(a.leaderEpoch); err != nil {
		return err
	}

	b.Stamp(base, a.leaderEpoch)
	a.info.BaseOffset = base
	a.info.LastOffset = b.LastOffset()
	a.info.MaxTimestamp = b.MaxTimestamp()
	return l.write(b, b, b.MaxTimestamp(), a.cfg, a.now)
}

// AppendAsFollower calls WriteAsFollower, and flushes if a flush is due.
func (l *Log) AppendAsFollower(batches []byte) error {
	if _, err := l.WriteAsFollower(batches); err != nil {
		return err
	}
	if end := l.offsets.end.Load(); l.flushDue(l.cfg.Load(), end) {
		return l.FlushTo(end)
	}
	return nil
}

// WriteAsFollower appends batches with the offsets that the leader assigned. All batches that go into the same segment
// are written with one write. WriteAsFollower ignores an incomplete batch at the end, because a fetch response can end
// inside a batch.
//
// Errors: the errors of batch.Validate; kerr.OffsetOutOfRange if offsets do not ascend from the end of the log;
// kerr.FencedLeaderEpoch if a batch has a lower leader epoch than the newest epoch before it; kerr.KafkaStorageError.
// After an error the log can contain the first few batches, but never an incomplete batch.
//
// The first batch may begin below the end of the log if the log is empty; see startsInside.
//
// If flushDue is true, the caller must flush before it acknowledges the batches to the leader. The caller must hold no
// locks during the flush.
func (l *Log) WriteAsFollower(batches []byte) (flushDue bool, err error) {
	return l.writeAsFollower(batches, l.lineage.withUnknown(l.dir, l.offsets.end.Load(), batches))
}

// writeAsFollower sets the log's lineage (its leadership history; see lineage.go) to next, and appends the batches. The
// new lineage must cover them.
func (l *Log) writeAsFollower(batches []byte, next lineage.Lineage) (flushDue bool, err error) {
	if err := l.prepareWrite(len(batches)); err != nil {
		return false, err
	}
	defer l.release()
	if first, ok := l.startsInside(batches); ok {
		if err := l.lowerBaseOffset(first.BaseOffset()); err != nil {
			return false, err
		}
	}
	if err := l.openLineage(next); err != nil {
		return false, err
	}
	cfg := l.cfg.Load()
	now := l.dir.nowMs()
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closed.Load() {
		return false, errClosed(l.tp.name())
	}
	if err := l.appendBatches(batches, cfg, now); err != nil {
		return false, err
	}
	return l.flushDue(cfg, l.offsets.end.Load()), nil
}

// appendBatches validates all batches, and then writes them in chunks that each fit in one segment.
func (l *Log) appendBatches(batches []byte, cfg *Config, now int64) error {
	next := l.offsets.end.Load()
	if _, ok := l.startsInside(batches); ok {
		next = l.segments.active().base
	}
	latest, _ := l.epochs.Latest()
	end := 0
	for {
		b, _, err := batch.Next(batches[end:])
		if errors.Is(err, batch.ErrShort) {
			break
		}
		if err != nil {
			return err
		}
		if err := b.Validate(); err != nil {
			return err
		}
		if b.BaseOffset() < next || b.LastOffset() == math.MaxInt64 {
			return fmt.Errorf("%s: batch has offsets %d to %d, but the next offset is %d: %w",
				l.tp.name(), b.BaseOffset(), b.LastOffset(), next, kerr.OffsetOutOfRange)
		}
		if epoch := b.LeaderEpoch(); epoch >= 0 {
			if epoch < latest {
				// The next recovery would truncate the log at this batch; see checkContinues.
				return fmt.Errorf("%s: batch at offset %d has leader epoch %d, but the log is at epoch %d: %w",
					l.tp.name(), b.BaseOffset(), epoch, latest, kerr.FencedLeaderEpoch)
			}
			latest = epoch
		}
		next = b.LastOffset() + 1
		end += len(b)
	}
	return l.writeInChunks(batches[:end], cfg, now)
}

// writeInChunks writes validated batches in chunks that each fit in one segment. The caller holds mu.
func (l *Log) writeInChunks(batches []byte, cfg *Config, now int64) error {
	for len(batches) > 0 {
		chunkBytes := 0
		timestamp := batch.NoTimestamp
		var first batch.Batch
		for rest := batches; len(rest) > 0; {
			b, r, err := batch.Next(rest)
			if err != nil {
				return err
			}
			if first == nil {
				first = b
			} else if chunkBytes+len(b) > cfg.SegmentBytes || b.LastOffset()-first.BaseOffset() > math.MaxInt32 {
				break
			}
			timestamp = max(timestamp, b.MaxTimestamp())
			chunkBytes += len(b)
			rest = r
		}
		if err := l.write(batches[:chunkBytes], first, timestamp, cfg, now); err != nil {
			return err
		}
		batches = batches[chunkBytes:]
	}
	return nil
}

// prepareWrite checks that n more bytes fit on the disk and calls acquireForWrite. The caller must not hold mu.
func (l *Log) prepareWrite(n int) error {
	if err := l.checkOnline(); err != nil {
		return err
	}
	if err := l.dir.space.check(int64(n)); err != nil {
		return err
	}
	return l.acquireForWrite()
}

// write appends the batches in p to the active segment, rolling it first if necessary, and makes them visible to
// readers. The batches must be valid and have their offsets. first is the first batch in p, and timestamp is the
// largest timestamp in p. The caller holds mu.
func (l *Log) write(p []byte, first batch.Batch, timestamp int64, cfg *Config, now int64) error {
	assertCanAppend(l)
	last := lastOffset(p, first)
	seg := l.segments.active()
	roll, err := seg.shouldRoll(cfg, now, len(p), timestamp, last)
	if err != nil {
		return l.handleError("append", err)
	}
	if roll {
		// Usually the new segment begins at the end offset of the last batch in the log, but if the gap before the new
		// batch is too large for relative offsets, the segment begins at the new batch.
		_, base := seg.extent()
		if last-base > math.MaxInt32 {
			base = first.BaseOffset()
		}
		seg, err = l.roll(base, now)
		if err != nil {
			return l.handleError("roll", err)
		}
	}
	if producer.HasAbort(p) {
		if err := seg.openTxnIndex(); err != nil {
			return l.handleError("append", err)
		}
	}
	if err := seg.append(p, cfg, &l.dir.space); err != nil {
		return l.handleError("append", err)
	}
	for rest := p; len(rest) > 0; {
		b, r, err := batch.Next(rest)
		if err != nil {
			break // cannot happen: appendBatches or Validate has checked the batches
		}
		l.epochs.Assign(b.LeaderEpoch(), b.BaseOffset())
		if t, ended := l.producers.Apply(b); ended {
			if t.Aborted {
				seg.addAbortedTxn(index.AbortedTxn(t.Txn))
			}
			l.offsets.completeTxn(t.FirstOffset, t.LastOffset)
		}
		rest = r
	}
	l.publishFirstOpenTxn() // must follow completeTxn; see logOffsets.get
	assertCanPublish(l, last+1)
	l.offsets.end.Store(last + 1)
	return nil
}

// lastOffset returns the last offset of the batches in p, given its first batch.
func lastOffset(p []byte, first batch.Batch) int64 {
	last := first.LastOffset()
	for rest := p[len(first):]; len(rest) > 0; {
		b, r, err := batch.Next(rest)
		if err != nil {
			break
		}
		last = b.LastOffset()
		rest = r
	}
	return last
}
