package logstore

import (
	"iter"
	"maps"
	"slices"
	"sync"

	"blumfeld/logstore/internal/manifest"
)

// catalog is the in-memory copy of the manifest. It holds an entry for each log and tracks which changes are not yet on
// disk. It does no I/O and is guarded by Dir.mu.
type catalog struct {
	slots     map[topicPartition]*slot
	changes   int64                     // sequence number of the latest change
	unsaved   map[topicPartition]change // entries that differ from the manifest
	dropped   map[topicPartition]int64  // removed logs that a file may still list, with the change's sequence number
	toRefresh []*Log                    // logs whose entries the next commit refreshes
	exports   [len(exports)]exportState
}

// exportState tracks whether a checkpoint file must be written; see dir_exports.go.
type exportState struct {
	stale         bool // the file differs from the entries
	due           bool // the next commit must write the file if it is stale
	dueBestEffort bool // like due, but a full disk does not fail the commit
}

func newCatalog() catalog {
	return catalog{
		slots:   make(map[topicPartition]*slot),
		unsaved: make(map[topicPartition]change),
		dropped: make(map[topicPartition]int64),
	}
}

// change describes the unsaved modifications of one entry.
type change struct {
	number int64 // sequence number of the latest one
	layout bool  // Layout or Terms changed; they are large, and otherwise omitted from the edit
}

// slot holds a log's manifest entry, and the Log itself if it is open.
type slot struct {
	manifest.Record
	opening *opening // set while the log is being opened
	log     *Log     // set once it is open
}

// opening lets other callers wait for a log that is being opened.
type opening struct {
	done sync.WaitGroup
	log  *Log
	err  error
}

// slot returns the slot for tp, creating it if necessary.
func (c *catalog) slot(tp topicPartition) *slot {
	s := c.slots[tp]
	if s == nil {
		s = new(slot)
		c.slots[tp] = s
	}
	return s
}

func (c *catalog) get(tp topicPartition) slot {
	if s := c.slots[tp]; s != nil {
		return *s
	}
	return slot{}
}

// set modifies an entry, and removes its slot if that leaves it empty.
func (c *catalog) set(tp topicPartition, edit func(*manifest.Record)) {
	s := c.slot(tp)
	old := s.Record
	edit(&s.Record)
	if *s == (slot{}) {
		delete(c.slots, tp)
	}
	if s.Record != old {
		c.trackChange(tp, old.Log, &s.Log)
	}
}

func (c *catalog) trackChange(tp topicPartition, old manifest.Log, s *manifest.Log) {
	c.changes++
	layoutChanged := s.Layout != old.Layout || s.Terms != old.Terms
	c.unsaved[tp] = change{number: c.changes, layout: c.unsaved[tp].layout || layoutChanged}
	if old.Exists && !s.Exists {
		c.dropped[tp] = c.changes
	}
	for i, e := range exports {
		before, after := *e.offset(&old), *e.offset(s)
		lineAddedOrRemoved := s.Exists != old.Exists && !e.omitZero
		if after != before || lineAddedOrRemoved {
			c.exports[i].stale = true
		}
		if after < before && s.Exists && e.writeOnDecrease {
			c.exports[i].due = true
		}
	}
}

// drop clears the part of an entry that describes the log's files. What SetListed stored is kept.
func (c *catalog) drop(tp topicPartition) {
	c.set(tp, func(r *manifest.Record) { r.Log = manifest.Log{} })
}

// edits encodes the unsaved entries, or all entries.
func (c *catalog) edits(all bool) (p []byte) {
	keys := maps.Keys(c.unsaved)
	n := len(c.unsaved)
	if all {
		keys = maps.Keys(c.slots)
		n = len(c.slots)
	}
	logs := slices.AppendSeq(make([]topicPartition, 0, n), keys)
	p = make([]byte, 0, 128*n)
	slices.SortFunc(logs, topicPartition.compare)
	for _, tp := range logs {
		p = manifest.AppendEdit(p, tp.topic, tp.partition, c.get(tp).Record, all || c.unsaved[tp].layout)
	}
	return p
}

// markSaved records that the changes up to a sequence number are durable.
func (c *catalog) markSaved(upTo int64) {
	maps.DeleteFunc(c.unsaved, func(_ topicPartition, e change) bool { return e.number <= upTo })
	if len(c.unsaved) == 0 {
		c.unsaved = make(map[topicPartition]change) // a map never shrinks
	}
}

// entry returns a copy of a log's manifest entry, or the zero value.
func (d *Dir) entry(tp topicPartition) manifest.Log {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.catalog.get(tp).Log
}

// Flushed returns the offset range that the manifest or the journal lists as durable for a log, even if its partition
// directory is missing. The range may belong to an earlier topic with the same name.
func (d *Dir) Flushed(topic string, partition int32) (start, end int64) {
	tp := topicPartition{topic, partition}
	r := d.entry(tp)
	kept, _ := d.journal.unreplayedLog(tp)
	return r.Start, max(r.Flushed, kept.end)
}

// Forget drops the state of a log that is no longer in this directory. The next checkpoint persists the change.
func (d *Dir) Forget(topic string, partition int32) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.catalog.drop(topicPartition{topic, partition})
}

// Listed yields the logs and loss descriptions stored by SetListed. The loop body must not call methods of d.
func (d *Dir) Listed() iter.Seq2[FoundLog, string] {
	return func(yield func(FoundLog, string) bool) {
		d.mu.Lock()
		defer d.mu.Unlock()
		for tp, s := range d.catalog.slots {
			if s.ExpectedTopicID == [16]byte{} {
				continue
			}
			if !yield(FoundLog{Topic: tp.topic, Partition: tp.partition, TopicID: s.ExpectedTopicID}, s.Loss) {
				return
			}
		}
	}
}

// SetListed durably records logs that the broker expects in this directory. Each maps to a description of its data
// loss, or "". There is one listing per topic name and partition, and it outlives the partition directory. If
// replaceAll is true, all other listings are removed. SetListed implies UseFormat5.
func (d *Dir) SetListed(logs map[FoundLog]string, replaceAll bool) error {
	d.mu.Lock()
	for f, loss := range logs {
		tp := topicPartition{f.Topic, f.Partition}
		d.catalog.set(tp, func(r *manifest.Record) { r.ExpectedTopicID, r.Loss = f.TopicID, loss })
		// Save a new log's state too, or AdoptMoved could assign it the entry of an earlier log.
		if s := d.catalog.get(tp); s.log != nil && !s.Exists {
			d.catalog.toRefresh = append(d.catalog.toRefresh, s.log)
		}
	}
	if replaceAll {
		for tp, s := range d.catalog.slots {
			listed := FoundLog{Topic: tp.topic, Partition: tp.partition, TopicID: s.ExpectedTopicID}
			if _, keep := logs[listed]; !keep {
				// Clear ExpectedTopicID and Loss.
				d.catalog.set(tp, func(r *manifest.Record) { *r = manifest.Record{Log: r.Log} })
			}
		}
	}
	d.UseFormat5()
	d.mu.Unlock()
	return d.save()
}
