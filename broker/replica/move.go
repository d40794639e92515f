package replica

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"math"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"blumfeld/internal/lib/backoff"
	"blumfeld/logstore"
)

// Directory moves
//
// A replica can move to another log directory on the same broker (KIP-113) while it continues to serve requests. Each
// move runs in its own goroutine, in four steps:
//
//  1. Copy the log to a future log in the target directory, throttled and without partition locks (copyLog). Compaction
//     is paused. A follower may truncate at any time, so each chunk first checks that the copy is still a prefix of the
//     log.
//  2. When the copy has nearly caught up, flush it and mark the current log as replaced (prepareSwitch).
//  3. Copy the tail and switch logs (replaceLog). This acquires followMu to stop follower writes, mu to stop leader
//     appends, and hwMu to freeze the high watermark, in that order. Work that needs an fsync happens before mu.
//  4. Make the new log durable, and only then delete the old one (removeOldLog).
//
// Invariants: the two logs have the same end offset at the switch, and a record that was durable before the move
// remains durable in at least one directory. A crash between steps 3 and 4 leaves two logs, which chooseLog compares at
// startup. If the target directory is offline then, the marker from step 2 keeps the old log from being served.
// logstore/future.go describes the state on disk after each step.

// move is a directory move in progress.
type move struct {
	partition *Partition
	future    *logstore.Log
	cancel    context.CancelFunc
	done      chan struct{} // closed once one of the two logs is removed, or on shutdown
	stalled   chan struct{} // closed if the move was canceled but cannot remove either log yet
}

func (m *move) to() *logstore.Dir { return m.future.Dir() }

// stop cancels the move and waits until its files are removed.
func (m *move) stop() {
	m.cancel()
	<-m.done
}

// tryStop is like stop, but returns false instead of waiting for a transient error to clear.
func (m *move) tryStop() bool {
	m.cancel()
	select {
	case <-m.done:
		return true
	case <-m.stalled:
		return false
	}
}

// Move starts moving a replica to the given log directory. A move to that directory that is already in progress
// continues, and a move to any other directory is canceled. Passing the replica's current directory therefore only
// cancels.
//
// In addition to the errors of Get, Move returns KAFKA_STORAGE_ERROR if any directory is offline, because that
// directory may contain the future log of an earlier move. It also does so while it cannot sync the previous move.
func (s *Set) Move(topic string, partition int32, to *logstore.Dir) error {
	s.moveMu.Lock()
	defer s.moveMu.Unlock()
	tp := topicPartition{topic, partition}
	s.preferDir(tp, to)
	p, err := s.Get(topic, partition)
	if err != nil {
		return err
	}
	s.mu.RLock()
	m := s.moves[tp]
	s.mu.RUnlock()
	if m != nil {
		if m.to() == to {
			return nil
		}
		if !m.tryStop() {
			return fmt.Errorf("%w: the previous move is not durable yet", kerr.KafkaStorageError)
		}
	}
	log := p.Log()
	if log.Dir() == to {
		return nil
	}
	for _, d := range s.opts.Dirs {
		if err := d.Offline(); err != nil {
			return fmt.Errorf("%w: %s is offline: %w", kerr.KafkaStorageError, d.Path(), err)
		}
	}

	// The copy can ignore the flush policy, because the current log still has all records.
	cfg := log.Config()
	cfg.FlushMessages = math.MaxInt64
	cfg.FlushMs = math.MaxInt64
	future, err := p.openFuture(to, cfg)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(s.ctx)
	m = &move{partition: p, future: future, cancel: cancel, done: make(chan struct{}), stalled: make(chan struct{})}
	s.mu.Lock()
	hosted := s.isHostedLocked(tp, p) && s.ctx.Err() == nil
	if hosted {
		s.moves[tp] = m
		s.runningMoves.Add(1)
	}
	s.mu.Unlock()
	if !hosted { // the topic was deleted or the Set was stopped after Get
		cancel()
		return errors.Join(kerr.UnknownTopicOrPartition, to.Delete(future))
	}

	s.opts.Logger.Info("moving replica to another log directory",
		"topic", topic, "partition", partition, "from", log.Dir().Path(), "to", to.Path())
	go s.runMove(ctx, tp, m)
	return nil
}

// maxPreferredDirs bounds the memory used for replicas that are never assigned to this broker. Dropping a preference
// only costs a later directory move.
const maxPreferredDirs = 50_000

// preferDir records the directory in which to create a replica that this broker does not host yet. A reassignment
// specifies its directories before it adds the replicas.
func (s *Set) preferDir(tp topicPartition, to *logstore.Dir) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.logDirs[tp] != nil || len(s.opts.Dirs) < 2 {
		return
	}
	if s.preferredDirs == nil || len(s.preferredDirs) >= maxPreferredDirs {
		s.preferredDirs = make(map[topicPartition]*logstore.Dir)
	}
	s.preferredDirs[tp] = to
}

// Moves yields the partitions that are moving to d, with their future logs.
func (s *Set) Moves(d *logstore.Dir) iter.Seq2[*Partition, *logstore.Log] {
	return func(yield func(*Partition, *logstore.Log) bool) {
		var moves []*move
		s.mu.RLock()
		for _, m := range s.moves {
			if m.to() == d && m.partition.Log() != m.future {
				moves = append(moves, m)
			}
		}
		s.mu.RUnlock()
		for _, m := range moves {
			if !yield(m.partition, m.future) {
				return
			}
		}
	}
}

// runMove copies the log and then removes the old log. If copying fails, it removes the copy.
func (s *Set) runMove(ctx context.Context, tp topicPartition, m *move) {
	defer s.runningMoves.Done()
	defer close(m.done)
	defer func() {
		m.cancel()
		s.mu.Lock()
		delete(s.moves, tp)
		s.mu.Unlock()
	}()
	old := m.partition.Log()
	resume := old.PauseCleaning()
	if err := s.copyLog(ctx, m); err != nil {
		resume()
		s.abortMove(ctx, tp, m, err)
		return
	}

	s.setDir(tp, m)
	if err := s.removeOldLog(ctx, tp, m, old); err != nil {
		s.opts.Logger.Error("failed to remove old log after directory move",
			"topic", tp.topic, "partition", tp.partition, "dir", old.Dir().Path(), "err", err)
	}
	s.opts.Logger.Info("moved replica to another log directory",
		"topic", tp.topic, "partition", tp.partition, "to", m.to().Path())
}

// abortMove cleans up after a move that failed or was canceled before the switch.
func (s *Set) abortMove(ctx context.Context, tp topicPartition, m *move, cause error) {
	// Best effort: a stale marker only keeps the partition offline while a directory is offline or missing.
	_ = m.partition.Log().SetReplaced(false)
	if s.ctx.Err() != nil {
		return // shutting down; the move resumes at the next startup
	}
	if ctx.Err() == nil {
		s.opts.Logger.Error("failed to move replica to another log directory",
			"topic", tp.topic, "partition", tp.partition, "to", m.to().Path(), "err", cause)
	}
	if err := m.to().Delete(m.future); err != nil {
		s.opts.Logger.Error("failed to remove future log",
			"topic", tp.topic, "partition", tp.partition, "dir", m.to().Path(), "err", err)
	}
}

// flushRetryInterval is the delay between attempts to flush a moved log.
const flushRetryInterval = time.Second

// removeOldLog flushes the new log and then removes the old one, which until then is the only protection against power
// loss.
//
// If the disk is full, the flush is retried. Both logs exist in the meantime, and chooseLog picks one after a restart.
//
// If the new directory fails, the old log becomes a stray, which stays on disk but is not served. Otherwise, a restart
// without the new directory would serve the old log and lose every record acknowledged after the move. The old log also
// becomes a stray if another move starts before the flush succeeds, once the new log's records are synced.
func (s *Set) removeOldLog(ctx context.Context, tp topicPartition, m *move, old *logstore.Log) error {
	reportStall := sync.OnceFunc(func() { close(m.stalled) })
	for {
		err := m.future.Persist()
		if err == nil {
			m.partition.logStart.moveUnflushed.Store(false)
			return deleteMoved(ctx, old)
		}
		if m.to().Offline() == nil {
			s.opts.Logger.Warn("failed to flush moved log; retrying",
				"topic", old.Topic(), "partition", old.Partition(), "to", m.to().Path(), "err", err)
			if backoff.Sleep(ctx, flushRetryInterval) {
				continue
			}
			if s.ctx.Err() != nil {
				return nil
			}
		}
		if !s.isHosted(tp, m.partition) {
			return old.Dir().Delete(old)
		}
		syncErr := m.future.SyncRecords()
		if !logstore.IsTransient(syncErr) {
			err = errors.Join(err, syncErr)
			return errors.Join(err, old.Dir().CloseAsStray(old))
		}
		// The old log may have the only durable copy, so it outlasts the cancellation of the move.
		reportStall()
		if !backoff.Sleep(s.ctx, flushRetryInterval) {
			return nil
		}
	}
}

// deleteMoved deletes the old log after a move, retrying on transient errors.
func deleteMoved(ctx context.Context, old *logstore.Log) error {
	found := foundLogOf(old)
	err := old.Dir().Delete(old)
	for logstore.IsTransient(err) && backoff.Sleep(ctx, reopenInterval) {
		err = old.Dir().DeleteFound(found)
	}
	if err != nil {
		return err
	}
	// Commit the directory's manifest, so that the log does not inherit a stale entry if it is moved back.
	return old.Dir().ExportStarts()
}

// isHosted reports whether p is still registered. It returns false if the topic was deleted.
func (s *Set) isHosted(tp topicPartition, p *Partition) bool {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.isHostedLocked(tp, p)
}

func (s *Set) isHostedLocked(tp topicPartition, p *Partition) bool {
	h := s.topics[tp.topic]
	return h != nil && int(tp.partition) < len(h.partitions) && h.partitions[tp.partition] == p
}

// setDir registers the new directory of the partition.
func (s *Set) setDir(tp topicPartition, m *move) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.isHostedLocked(tp, m.partition) {
		return // the topic was deleted, and the log with it
	}
	h := s.topics[tp.topic]
	s.partitionCount[h.dirs[tp.partition]]--
	h.dirs[tp.partition] = m.to()
	s.changes.unsettled.Store(true) // if the old directory failed, ISR checks have been skipping this partition
	s.logDirs[tp] = m.to()
	s.partitionCount[m.to()]++
}

// resumeMoves resumes the moves that were interrupted by a shutdown or by takeOffline.
func (s *Set) resumeMoves() {
	for tp, to := range s.interruptedMoves {
		if err := s.Move(tp.topic, tp.partition, to); err != nil {
			s.opts.Logger.Error("failed to resume directory move",
				"topic", tp.topic, "partition", tp.partition, "to", to.Path(), "err", err)
		}
	}
	clear(s.interruptedMoves)
}
