package logstore

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
)

// Logs lists all logs in the directory, open or not, sorted by topic and partition. It does not run recovery. If the
// directory cannot be read, it goes offline and the result is nil.
func (d *Dir) Logs() []FoundLog {
	if d.Offline() != nil {
		return nil
	}
	found, err := listLogNames(d.fs, d.path)
	var unknown []*FoundLog
	for i, f := range found {
		r := d.entry(topicPartition{f.Topic, f.Partition})
		found[i].TopicID = r.TopicID
		if !hasFingerprint(r) { // the files may have changed, so read the ID from the partition directory
			unknown = append(unknown, &found[i])
		}
	}
	if err == nil {
		err = d.inParallel(len(unknown), func(i int) error { return unknown[i].readID(d.fs, d.path) })
	}
	if err != nil {
		d.fail(err)
		return nil
	}
	return found
}

// metadataDirName is Kafka's KRaft metadata log, which this package ignores.
const metadataDirName = "__cluster_metadata-0"

// Open opens a log or creates it. If topicID is zero, the directory may have any topic ID. If the log is already open,
// Open ignores cfg and returns the open log.
//
// Errors: kerr.InconsistentTopicID if the directory belongs to another topic with the same name;
// kerr.InvalidTopicException; kerr.KafkaStorageError.
func (d *Dir) Open(topic string, partition int32, topicID [16]byte, cfg Config) (*Log, error) {
	return d.openLog(topicPartition{topic, partition}, topicID, cfg, openAny)
}

// OpenWhole is like Open, but returns a [*Shortfall] if flushed records are missing, or if the partition directory has
// data but no topic ID. Open accepts both.
func (d *Dir) OpenWhole(topic string, partition int32, topicID [16]byte, cfg Config) (*Log, error) {
	return d.openLog(topicPartition{topic, partition}, topicID, cfg, openComplete)
}

// OpenFound is like OpenWhole, for a log just returned by Logs. It avoids reading the topic ID again.
func (d *Dir) OpenFound(f FoundLog, cfg Config) (*Log, error) {
	return d.openLog(topicPartition{f.Topic, f.Partition}, f.TopicID, cfg, openFound)
}

// openMode distinguishes Open, OpenWhole and OpenFound.
type openMode int8

const (
	openAny openMode = iota
	openComplete
	openFound
)

func (d *Dir) openLog(tp topicPartition, topicID [16]byte, cfg Config, mode openMode) (*Log, error) {
	if err := d.checkOnline(); err != nil {
		return nil, err
	}
	subdir := tp.name()
	reserved := subdir == metadataDirName || (d.ignoresCase && strings.EqualFold(subdir, metadataDirName))
	if !validTopic(tp.topic) || tp.partition < 0 || len(subdir) > d.maxName || reserved {
		return nil, fmt.Errorf("log %q: %w", subdir, kerr.InvalidTopicException)
	}
	return d.openIn(subdir, tp, topicID, cfg, mode)
}

// openIn opens the log in the given directory.
func (d *Dir) openIn(subdir string, tp topicPartition, topicID [16]byte, cfg Config, mode openMode) (*Log, error) {
	now := d.nowMs()
	d.mu.Lock()
	if d.closed {
		d.mu.Unlock()
		return nil, errClosed(d.path)
	}
	r := d.catalog.slot(tp)
	l := r.log
	o := r.opening
	switch {
	case l != nil:
		d.mu.Unlock()
	case o != nil:
		d.mu.Unlock()
		o.done.Wait()
		if o.err != nil {
			return nil, o.err
		}
		l = o.log
	default:
		l = d.newLog(d.file(subdir), tp, topicID, d.internConfig(cfg))
		l.flusher.lastFlushMs.Store(now)
		l.restoreOffsets(r.Log)
		sameTopic := topicID == [16]byte{} || topicID == r.TopicID
		if hasFingerprint(r.Log) && subdir == tp.name() && sameTopic {
			l.openUnloaded(r.Log)
			r.log = l
			d.mu.Unlock()
			break
		}
		r.Fingerprint = noFingerprint
		r.opening = &opening{log: l}
		l.residency = residency{loaded: true, used: true}
		r.opening.done.Add(1)
		d.mu.Unlock()
		if err := d.loadOpening(l, r, subdir, mode); err != nil {
			return nil, err
		}
	}
	if topicID != [16]byte{} && l.topicID != topicID {
		return nil, fmt.Errorf("%s is open with topic ID %s, expected %s: %w",
			tp.name(), uuid(l.topicID), uuid(topicID), kerr.InconsistentTopicID)
	}
	return l, nil
}

// loadOpening loads a log, publishes the result in its slot and wakes concurrent openers.
func (d *Dir) loadOpening(l *Log, r *slot, subdir string, mode openMode) error {
	topicID := l.topicID
	d.mu.Lock()
	_, abandoned := d.abandoned[l.tp]
	d.mu.Unlock()

	loader := newLoader(l, mode)
	err := loader.load(d.cleanShutdown && !abandoned)
	claimsDir := mode == openAny && subdir == l.tp.name() && IsTransient(err) // see isClaimed
	if err != nil {
		l.segments.closeFiles()
		err = l.handleError("open", err)
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	o := r.opening
	o.err = err
	r.opening = nil
	if err == nil {
		r.log = l
		delete(d.claimed, l.tp)
		delete(d.abandoned, l.tp)
	} else if claimsDir {
		d.claimed[l.tp] = topicID
	}
	if *r == (slot{}) {
		delete(d.catalog.slots, l.tp)
	}
	o.done.Done()
	return err
}

// isClaimed reports whether Open was about to assign this topic ID to the partition directory when it failed with a
// transient error.
func (d *Dir) isClaimed(tp topicPartition, topicID [16]byte) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.claimed[tp] == topicID
}

func (d *Dir) newLog(path string, tp topicPartition, topicID [16]byte, cfg *Config) *Log {
	l := &Log{logIdentity: logIdentity{dir: d, tp: tp, topicID: topicID, path: path}}
	l.cfg.Store(cfg)
	l.offsets.reset(0)
	l.flusher.gapEnd.Store(math.MaxInt64)
	return l
}

// awaitOpenLogs is like openLogs, but first waits for the logs that are being opened.
func (d *Dir) awaitOpenLogs() []*Log {
	var pending []*opening
	d.mu.Lock()
	for _, r := range d.catalog.slots {
		if r.opening != nil {
			pending = append(pending, r.opening)
		}
	}
	d.mu.Unlock()
	for _, o := range pending {
		o.done.Wait()
	}
	return d.openLogs()
}

// openLogs returns the open logs in no particular order.
func (d *Dir) openLogs() []*Log {
	d.mu.Lock()
	defer d.mu.Unlock()
	logs := make([]*Log, 0, len(d.catalog.slots))
	for _, r := range d.catalog.slots {
		if r.log != nil {
			logs = append(logs, r.log)
		}
	}
	return logs
}

// Delete closes the logs and renames their partition directories. The files are removed after file.delete.delay.ms.
// Outstanding Slices remain valid.
//
// A sync of the directory can take several milliseconds, and a topic can have thousands of logs, so Delete syncs the
// directory only once, after all renames.
func (d *Dir) Delete(logs ...*Log) error {
	type deleted struct {
		log    *Log
		subdir string
	}
	var renamed []deleted
	var errs []error
	for _, l := range logs {
		subdir := d.suffixedName(l.tp, deleteDirSuffix)
		if err := d.retireLog(l, subdir); err != nil {
			errs = append(errs, err)
			continue
		}
		renamed = append(renamed, deleted{l, subdir})
	}
	if len(renamed) == 0 {
		return errors.Join(errs...)
	}
	if err := d.syncNames(); err != nil {
		errs = append(errs, renamed[0].log.handleError("delete", err)) // removeSubdir retries the sync
	}
	for _, r := range renamed {
		d.scheduleAfter(r.log.cfg.Load().FileDeleteDelayMs, func() { d.removeSubdir(r.subdir) })
	}
	return errors.Join(errs...)
}

// MarkStray renames a log that no replica uses to a stray directory, where it is kept for inspection. The log must not
// be open.
func (d *Dir) MarkStray(topic string, partition int32) error {
	tp := topicPartition{topic, partition}
	d.logger.Warn("marking log as stray", "topic", topic, "partition", partition)
	return d.renameClosed(tp, d.suffixedName(tp, strayDirSuffix))
}

// DeleteFound deletes a log that is not open, provided that its directory has the given topic ID or was about to be
// assigned it. The name is not enough, because on a case-insensitive file system it can resolve to another topic's
// directory.
func (d *Dir) DeleteFound(log FoundLog) error { return d.DeleteAllFound([]FoundLog{log}) }

// DeleteClosed deletes a log that is not open, regardless of its topic ID. See also DeleteFound.
func (d *Dir) DeleteClosed(topic string, partition int32) error {
	tp := topicPartition{topic, partition}
	subdir := d.suffixedName(tp, deleteDirSuffix)
	if err := d.renameClosed(tp, subdir); err != nil {
		return err
	}
	d.schedule(func() { d.removeSubdir(subdir) })
	return nil
}

func (d *Dir) renameClosed(tp topicPartition, subdir string) error {
	if collides, err := d.hasCaseCollision(tp.name()); collides || err != nil {
		cause := cmp.Or(err, fs.ErrNotExist)
		return fmt.Errorf("rename %s to %s: %w: %w", tp.name(), subdir, cause, kerr.KafkaStorageError)
	}
	if err := d.renameUnsynced(tp, subdir); err != nil {
		return err
	}
	return d.syncNames()
}

func (d *Dir) renameUnsynced(tp topicPartition, subdir string) error {
	if err := d.beginChange(); err != nil {
		return err
	}
	d.dropLog(tp)
	if err := d.fs.Rename(d.file(tp.name()), d.file(subdir)); err != nil {
		return fmt.Errorf("rename %s to %s: %w: %w", tp.name(), subdir, err, kerr.KafkaStorageError)
	}
	d.namesChanged()
	return nil
}

// retireLog closes a log and renames its partition directory. The caller must sync the log directory.
func (d *Dir) retireLog(l *Log, subdir string) error {
	if !l.markClosed(true /* deleted */) {
		return errClosed(l.tp.name())
	}
	l.retire()
	err := d.removeCleanShutdownFile()
	if err == nil {
		_, err = d.renameIfExists(l.path, d.file(subdir))
	}
	if err != nil {
		d.mu.Lock()
		r := d.catalog.slot(l.tp)
		r.log = nil
		r.Fingerprint = noFingerprint // forces the next Open to check the files against the manifest entry
		d.abandoned[l.tp] = l.path
		d.mu.Unlock()
		return l.handleError("delete", err)
	}
	d.dropLog(l.tp)
	d.namesChanged()
	return nil
}

// dropLog removes a log from the directory's state.
func (d *Dir) dropLog(tp topicPartition) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if r := d.catalog.slots[tp]; r != nil {
		r.log = nil
	}
	delete(d.claimed, tp)
	delete(d.abandoned, tp)
	d.catalog.drop(tp)
}

// CloseAsStray closes a log, renames its directory and keeps it for inspection.
func (d *Dir) CloseAsStray(l *Log) error {
	d.logger.Warn("marking log as stray", "topic", l.tp.topic, "partition", l.tp.partition, "end", l.offsets.end.Load())
	_ = l.flushFilesTo(l.flusher.journaled.Load()) // replay skips strays; best effort, because the log may be corrupt
	if err := d.retireLog(l, d.suffixedName(l.tp, strayDirSuffix)); err != nil {
		return err
	}
	return l.handleError("delete", d.syncNames())
}
