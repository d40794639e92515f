package logstore

import (
	"cmp"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"path"

	"blumfeld/internal/lineage"

	"github.com/twmb/franz-go/pkg/kerr"
)

// A log moves between a broker's log directories by way of a future log (KIP-113): a copy in the target directory,
// named <topic>-<partition>.<id>-future, that follows the current log like a replica. Once it has caught up, it
// replaces the current log:
//
//  1. Appends to both logs stop, and the future log's directory is renamed to <topic>-<partition>.
//  2. The new log is flushed, and the rename is synced.
//  3. The old log is deleted.
//
// If the broker stops before step 1, copying resumes at the next startup. A compacted log is copied from scratch,
// because compaction may have removed tombstones that the copy needs. If it stops between steps 1 and 3, there are two
// logs with the same name, and IsNewerThan selects one. Usually one is a prefix of the other, and the longer one has
// all durable records:
//
//   - Before step 2, the old log has all flushed records, while a crash may shorten the new log.
//   - After step 2, the new log has all flushed records, and the old log cannot be longer.
//
// The exception is a leader change after step 1, which may truncate the new log. If the new log then receives records,
// it wins by its later leader epoch. Otherwise the old log wins, which is safe because the new log is a prefix of it.

const futureDirSuffix = "-future"

// FoundFuture identifies a future log found in a log directory.
type FoundFuture struct {
	FoundLog
	subdir string
}

// parseFutureName parses "<topic>-<partition>.<id>-future".
func parseFutureName(name string) (topicPartition, bool) {
	tp, id, ok := parseSuffixedName(name, futureDirSuffix)
	raw, err := hex.DecodeString(id)
	return tp, ok && err == nil && len(raw) == len(uuid{})
}

// Futures returns the future logs in the directory. If the directory cannot be read, it goes offline, and the result is
// nil.
func (d *Dir) Futures() []FoundFuture {
	if d.Offline() != nil {
		return nil
	}
	found, err := d.futures()
	if err != nil {
		d.fail(err)
		return nil
	}
	return found
}

func (d *Dir) futures() ([]FoundFuture, error) {
	if d.noFutures.Load() {
		return nil, nil
	}
	names, err := listSubdirs(d.fs, d.path)
	if err != nil {
		return nil, err
	}
	var found []FoundFuture
	for _, name := range names {
		tp, ok := parseFutureName(name)
		if !ok {
			continue
		}
		id, err := readPartitionMetadata(d.fs, path.Join(d.path, name, partitionMetadataFile))
		if err != nil {
			return nil, err
		}
		log := FoundLog{Topic: tp.topic, Partition: tp.partition, TopicID: id}
		found = append(found, FoundFuture{FoundLog: log, subdir: name})
	}
	return found, nil
}

// RemoveFuture removes a future log that is no longer needed. The log must not be open.
func (d *Dir) RemoveFuture(f FoundFuture) error {
	if err := d.beginChange(); err != nil {
		return err
	}
	return d.fs.RemoveAll(d.file(f.subdir))
}

// PromoteFuture makes a future log the current log, for a partition whose current log does not exist. The future log
// must not be open.
func (d *Dir) PromoteFuture(f FoundFuture) error {
	if err := d.beginChange(); err != nil {
		return err
	}
	if err := d.dropUnreplayed(topicPartition{f.Topic, f.Partition}); err != nil {
		return err
	}
	if err := d.fs.Rename(d.file(f.subdir), d.file(f.Folder())); err != nil {
		return fmt.Errorf("promote %s: %w: %w", f.subdir, err, kerr.KafkaStorageError)
	}
	d.namesChanged()
	return d.syncNames()
}

// OpenFuture opens or creates the future log of a partition whose current log is in another directory. Dir.Delete
// removes the future log. OpenFuture returns the same errors as Open.
func (d *Dir) OpenFuture(topic string, partition int32, topicID [16]byte, cfg Config) (*Log, error) {
	if err := d.checkOnline(); err != nil {
		return nil, err
	}
	tp := topicPartition{topic, partition}
	found, err := d.futures()
	if err != nil {
		return nil, d.handleError(tp.name(), err)
	}
	d.noFutures.Store(false)
	subdir := d.suffixedName(tp, futureDirSuffix)
	for _, f := range found {
		if f.Topic == topic && f.Partition == partition {
			subdir = f.subdir
		}
	}
	return d.openIn(subdir, tp, topicID, cfg, openAny)
}

// TruncateToPrefixOf truncates a future log to the point where it diverges from other, by the same rules as a follower.
// If the logs have nothing in common, it restarts the future log at other's start offset.
func (l *Log) TruncateToPrefixOf(other *Log) error {
	for {
		offsets := other.Offsets()
		end := l.offsets.end.Load()
		emptyAtWrongOffset := l.Size() == 0 && l.offsets.start.Load() != offsets.LogStart
		if end < offsets.LogStart || emptyAtWrongOffset {
			return l.TruncateFullyAndStartAt(offsets.LogStart)
		}
		// Compare the leadership histories (see lineage.go), and fall back to leader epochs without them.
		if agreed, next := lineage.Compare(l.Lineage(), other.Lineage()); next != lineage.NoTerms && l.Size() > 0 {
			if agreed == end {
				return nil
			}
			if err := l.TruncateTo(agreed); err != nil {
				return err
			}
			continue
		}
		common := min(end, offsets.LogEnd)
		if epoch, ok := l.LatestEpoch(); ok {
			found, otherEnd := other.EndOffsetForEpoch(epoch)
			if found < 0 {
				// This log's latest epoch is newer than all of the other log's, so the divergence point is unknown.
				return l.TruncateFullyAndStartAt(offsets.LogStart)
			}
			common = min(common, otherEnd)
			if found < epoch {
				_, ownEnd := l.EndOffsetForEpoch(found)
				common = min(common, ownEnd)
			}
		}
		if common >= end {
			return nil
		}
		if err := l.TruncateTo(common); err != nil {
			return err
		}
	}
}

// IsNewerThan reports whether l is newer than another log of the same partition. It compares the latest leader epochs,
// then the end offsets, then the start offsets. Epochs are ignored if either log has none because all its records were
// deleted.
func (l *Log) IsNewerThan(other *Log) bool {
	epoch, known := l.LatestEpoch()
	otherEpoch, otherKnown := other.LatestEpoch()
	if !known || !otherKnown {
		epoch = 0
		otherEpoch = 0
	}
	a, b := l.Offsets(), other.Offsets()
	order := cmp.Or(
		cmp.Compare(epoch, otherEpoch),
		cmp.Compare(a.LogEnd, b.LogEnd),
		cmp.Compare(a.LogStart, b.LogStart),
	)
	return order > 0
}

// SkipTo advances a future log's end offset, for a current log that ends with a gap. It durably creates an empty
// segment at offset and saves the recovery point, so that the gap survives a restart; see saveGap.
func (l *Log) SkipTo(offset int64) error {
	if err := l.prepareWrite(0); err != nil {
		return err
	}
	defer l.release()
	err := l.withWriteLock(func() error {
		if offset <= l.offsets.end.Load() {
			return nil
		}
		if _, err := l.roll(offset, l.dir.nowMs()); err != nil {
			return l.handleError("move the log end", err)
		}
		l.offsets.end.Store(offset)
		return nil
	})
	if err != nil {
		return err
	}
	return l.flushFilesTo(offset)
}

// Persist makes the records, the directory's name and the producer snapshot durable, as is necessary after
// ReplaceCurrent or SetProducers. Flush is not enough, because it does nothing if all records are already durable.
func (l *Log) Persist() error {
	if err := l.flush(); err != nil {
		return err
	}
	// Save the recovery point. Recovery would otherwise remove the snapshot for being above the old one.
	return l.dir.save(l)
}

// SyncRecords ensures that recovery will find the current records, which must be true before another copy of the log is
// retired. Unlike Persist, it needs no free space, because it skips the files that recovery rebuilds. It therefore does
// not advance the recovery point.
func (l *Log) SyncRecords() error {
	if err := l.acquire(); err != nil {
		return err
	}
	defer l.release()
	l.flusher.mu.Lock()
	defer l.flusher.mu.Unlock()
	if err := l.checkOnline(); err != nil {
		return err
	}
	for _, s := range l.segments.from(l.flusher.recoveryPoint.Load()) {
		if err := l.dir.syncFile(s.path()); err != nil && !errors.Is(err, fs.ErrNotExist) { // retention may delete it
			return l.handleError("sync the records", err)
		}
	}
	return l.handleError("sync the records", l.files.syncNames())
}

// errBusy is returned by ReplaceCurrent instead of waiting for a flush or compaction pass.
var errBusy = errors.New("log is being flushed or cleaned")

// IsBusy reports whether ReplaceCurrent failed only because the log was being flushed or cleaned.
func IsBusy(err error) bool { return errors.Is(err, errBusy) }

// ReplaceCurrent makes this future log the partition's current log in place of other, which is in a different log
// directory. It takes over other's directory name, leader epochs, producer state, start offset and high watermark, but
// does not modify other's files. The caller must prevent appends to both logs, and deletes other after Persist.
//
// Errors: an error for which IsBusy is true; kerr.KafkaStorageError. After an error nothing has changed, but the
// directory of the future log may be offline.
func (l *Log) ReplaceCurrent(other *Log) error {
	for _, log := range [...]*Log{l, other} {
		if err := log.acquire(); err != nil {
			return err
		}
		defer log.release()
	}
	if !l.compaction.mu.TryLock() {
		return errBusy
	}
	defer l.compaction.mu.Unlock()
	if !l.flusher.mu.TryLock() {
		return errBusy
	}
	defer l.flusher.mu.Unlock()
	l.mu.Lock()
	defer l.mu.Unlock()
	if err := l.checkOnline(); err != nil {
		return err
	}
	if end, want := l.offsets.end.Load(), other.offsets.end.Load(); end != want {
		return fmt.Errorf("%s: the future log ends at offset %d, but the current log ends at offset %d: %w",
			l.tp.name(), end, want, kerr.KafkaStorageError)
	}
	subdir := l.dir.file(l.tp.name())
	if err := l.dir.fs.Rename(l.path, subdir); err != nil {
		return l.handleError("replace the current log", err)
	}
	l.dir.namesChanged()
	// Until the next flush syncs the rename, a power loss reverts to other, so only its records are durable.
	l.flusher.lowerRecoveryPoint(other.flusher.durableEnd())
	l.path = subdir
	for _, s := range l.segments.all() {
		s.mu.Lock()
		_ = s.rename(func(old string) (string, error) { return path.Join(subdir, path.Base(old)), nil })
		s.mu.Unlock()
	}
	l.epochs.CopyFrom(&other.epochs)
	// Continue the old log's leadership term. A new one would reuse the leader epoch and force every replica to sync.
	if t := other.lineage.get(); t.leading && t.Lineage == l.lineage.get().Lineage {
		l.storeTerms(t)
	}
	l.unverifiedEpochsFrom.Store(min(l.unverifiedEpochsFrom.Load(), other.unverifiedEpochsFrom.Load()))
	other.mu.Lock()
	l.producers.MoveFrom(&other.producers)
	// Prevent the old log from snapshotting its now empty producer state, since the next startup may select that log.
	other.snapshots.current = other.producers.End()
	other.mu.Unlock()
	l.publishFirstOpenTxn()
	l.advanceLogStart(other.offsets.start.Load())
	l.SetHighWatermark(other.offsets.highWatermark.Load())
	// A failure is not fatal: the producer state is in memory, and the next roll writes another snapshot.
	if err := l.snapshots.overwrite(&l.producers); err != nil {
		l.logger().Warn("failed to write producer snapshot", "err", err)
	}
	return nil
}
