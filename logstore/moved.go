package logstore

import (
	"errors"
	"io/fs"
	"slices"

	"blumfeld/logstore/internal/manifest"
)

// AdoptMoved finds logs that an operator moved between these directories and transfers their manifest entries. Without
// its entry, a log would lose its start offset, high watermark, cleaner offset and lineage, and missing segments would
// go undetected. It also replays their journaled writes. It must be called before any log is opened.
// A directory that cannot be read goes offline.
func AdoptMoved(dirs []*Dir) {
	for _, from := range dirs {
		if len(dirs) > 1 {
			from.offerOrphans(dirs)
		}
		from.warnOfUnreplayed()
	}
}

func (d *Dir) offerOrphans(dirs []*Dir) {
	orphans := d.orphans()
	for _, to := range dirs {
		if to != d && len(orphans) > 0 {
			to.adopt(d, orphans)
		}
	}
}

// orphans returns the logs that have a manifest entry but no partition directory.
func (d *Dir) orphans() []topicPartition {
	var changed []topicPartition
	d.mu.Lock()
	for tp, s := range d.catalog.slots {
		if s.Exists && !hasFingerprint(s.Log) {
			changed = append(changed, tp)
		}
	}
	d.mu.Unlock()
	futures := d.futureSet()
	return slices.DeleteFunc(changed, func(tp topicPartition) bool {
		if futures[tp] || d.Offline() != nil {
			return true
		}
		_, err := d.fs.Stat(d.file(tp.name()))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			d.fail(err)
		}
		return !errors.Is(err, fs.ErrNotExist)
	})
}

// futureSet returns the partitions that have a future log in this directory.
func (d *Dir) futureSet() map[topicPartition]bool {
	set := make(map[topicPartition]bool)
	for _, f := range d.Futures() {
		set[topicPartition{f.Topic, f.Partition}] = true
	}
	return set
}

// adopt takes over the manifest entries of the orphans that are now in d, and replays their writes from the source's
// journal. It saves the entries in d before removing them from the source.
func (d *Dir) adopt(from *Dir, orphans []topicPartition) {
	var moved []topicPartition
	futures := d.futureSet()
	if d.Offline() != nil {
		return
	}
	for _, tp := range orphans {
		subdir := FoundLog{Topic: tp.topic, Partition: tp.partition}
		if err := subdir.readID(d.fs, d.path); err != nil {
			d.fail(err)
			return
		}
		hasOwnEntry := describes(d.entry(tp), subdir) && !futures[tp]
		if !hasOwnEntry && describes(from.entry(tp), subdir) {
			d.copyEntry(from, tp)
			moved = append(moved, tp)
		}
	}
	for _, tp := range moved {
		if err := d.adoptUnreplayed(from, tp); err != nil {
			d.fail(err)
			return
		}
	}
	if len(moved) == 0 {
		return
	}
	d.logger.Info("logs were moved here from another log directory", "from", from.path, "logs", len(moved))
	d.cleanShutdown = d.cleanShutdown && from.cleanShutdown // the logs may need recovery
	if err := d.Checkpoint(); err != nil {
		d.logger.Warn("failed to save the state of moved logs", "err", err)
		return
	}
	for _, tp := range moved {
		from.Forget(tp.topic, tp.partition)
		_ = from.dropUnreplayed(tp) // otherwise the next startup does, because the log is forgotten
	}
	if err := from.Checkpoint(); err != nil {
		from.logger.Warn("failed to remove the state of moved logs", "err", err)
	}
}

// describes reports whether a manifest entry can belong to a partition directory. An entry built from the checkpoint
// files has no topic ID and matches any.
func describes(r manifest.Log, subdir FoundLog) bool {
	var none [16]byte
	return r.Exists && subdir.TopicID != none && (r.TopicID == subdir.TopicID || r.TopicID == none)
}

func (d *Dir) copyEntry(from *Dir, tp topicPartition) {
	from.mu.Lock()
	record := from.catalog.get(tp).Record
	from.mu.Unlock()
	if from.Format5() {
		d.UseFormat5() // otherwise a new directory would ignore a recorded loss
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.catalog.set(tp, func(r *manifest.Record) { *r = record })
}
