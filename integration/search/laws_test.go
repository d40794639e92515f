package search

import (
	"cmp"
	"fmt"
	"slices"

	"blumfeld/internal/lineage"
)

// law is one of those in the package doc.
type law string

const (
	terms     law = "terms"
	confirmed law = "confirmed"
	producers law = "producers"
	kept      law = "kept"
	complete  law = "complete"
	uploaded  law = "uploaded"
	cheap     law = "cheap"
	heals     law = "heals"
)

type finding struct {
	law     law
	what    string
	history []string
}

// facts is what the laws know, and no broker does.
type facts struct {
	owed      []placed // acknowledged, and neither deleted, uploaded nor in a stray; sorted
	committed segment  // what each leader must have; its base is the committed log start
	deleted   segment  // by the user; a replaced leader can acknowledge them afterwards
	damaged   bool     // there was a fault other than a kill
}

type placed struct {
	offset int64
	record
}

func (w *world) breaks(l law, format string, args ...any) {
	if w.finding == nil {
		w.finding = &finding{law: l, what: fmt.Sprintf(format, args...)}
	}
}

func (w *world) must(err error) {
	if err != nil {
		w.breaks(heals, "%v", err)
	}
}

func (w *world) costs(what string) {
	if w.left.faults == w.faults && w.left.deletions == w.deletions && !w.has(formatRise) {
		w.breaks(cheap, "an ordinary failover needs %s", what)
	}
}

// commit notes that a leader's high watermark moves.
func (w *world) commit(leader *node, to int64) {
	w.owed = slices.Clone(w.owed)
	for offset := leader.highWatermark; offset < to; offset++ {
		if r := leader.records[offset]; r.epoch == leader.view.LeaderEpoch && r != w.deleted.records[offset] { // no producer waits for an older epoch
			w.owed = append(w.owed, placed{offset, r})
		}
	}
	slices.SortFunc(w.owed, func(a, b placed) int {
		return cmp.Or(cmp.Compare(a.offset, b.offset), cmp.Compare(a.epoch, b.epoch), cmp.Compare(a.value, b.value))
	})
	if c := &w.committed; leader.view.LeaderEpoch >= w.meta.UncleanEpoch && to > c.end {
		copy(c.records[c.end:], leader.records[c.end:to])
		c.end = to
	}
}

func (w *world) commitStart(leader *node) {
	if leader.view.LeaderEpoch >= w.meta.UncleanEpoch {
		w.committed.base = max(w.committed.base, leader.saved.start)
	}
}

// release says that no log has to keep these records.
func (w *world) release(s *segment, from, to int64) {
	w.owed = slices.DeleteFunc(slices.Clone(w.owed), func(p placed) bool { return from <= p.offset && p.offset < to && s.records[p.offset] == p.record })
}

func (w *world) isLost(p placed) bool {
	return !slices.ContainsFunc(w.nodes[:w.replicas], func(n *node) bool { return n.start <= p.offset && n.records[p.offset] == p.record })
}

// forgive ends a fault that can destroy the last copy of a record.
func (w *world) forgive() { w.owed = slices.DeleteFunc(slices.Clone(w.owed), w.isLost) }

// differ reports whether two logs know different records at one of these offsets.
func differ(a, b *segment, from, to int64) bool {
	for offset := from; offset < to; offset++ {
		if x, y := a.records[offset], b.records[offset]; x != y && x.value != 0 && y.value != 0 {
			return true
		}
	}
	return false
}

func (w *world) checkConfirmed(id int32, offset int64) {
	n := w.nodes[id]
	if leader := w.nodes[n.view.Leader]; differ(&n.segment, &leader.segment, max(n.start, leader.start), offset) {
		w.breaks(confirmed, "%d confirms offset %d with other records than its leader", id, offset)
	}
}

// check tests the laws that speak of one state.
func (w *world) check() {
	for _, p := range w.owed {
		if w.isLost(p) {
			w.breaks(kept, "the acknowledged record %v at offset %d is destroyed", p.record, p.offset)
		}
	}
	for id := range w.replicas {
		if w.Active(id) {
			w.checkTerms(id)
			w.checkElectable(id)
		}
	}
}

func (w *world) checkTerms(id int32) {
	n, b := w.nodes[id], w.bucket
	for other, o := range w.nodes[:id] {
		if agreed, _ := lineage.Compare(n.Lineage(), o.Lineage()); differ(&n.segment, &o.segment, 0, agreed) {
			w.breaks(terms, "%d and %d have a term up to offset %d, but other records", other, id, agreed)
		}
	}
	if b.end == 0 {
		return
	}
	if agreed, _ := lineage.Compare(n.Lineage(), lineage.Log{Lineage: b.pointer.Lineage, End: b.end}); differ(&n.segment, &b.segment, 0, agreed) {
		w.breaks(terms, "%d and the bucket have a term up to offset %d, but other records", id, agreed)
	}
}

func (w *world) checkElectable(id int32) {
	n, c := w.nodes[id], &w.committed
	if !w.meta.counts(id) {
		return
	}
	if n.end < c.end || differ(&n.segment, c, n.start, c.end) {
		w.breaks(complete, "%d can lead without the committed records %v", id, c.records[:c.end])
	}
	if n.start < c.base {
		w.breaks(complete, "%d can lead with deleted records", id)
	}
	if w.meta.Leader < 0 || w.nodes[w.meta.Leader].view.LeaderEpoch != w.meta.LeaderEpoch {
		return
	}
	if id == w.meta.Leader && !w.damaged && differ(&n.segment, c, 0, c.end) {
		w.breaks(producers, "%d leads with producers of records that were never committed", id)
	}
	if end := n.view.pointer.End; id == w.meta.Leader && (n.end < end || differ(&n.segment, &w.bucket.segment, n.start, end)) {
		w.breaks(uploaded, "%d leads with other records than the bucket", id)
	}
	// Producers go with deleted records, but not with uploaded ones.
	for offset, want := range w.nodes[w.meta.Leader].records[:n.start] {
		if have := n.records[offset]; have != want && want.value != 0 && (have.value != 0 || w.has(tiered)) {
			w.breaks(producers, "%d can lead without its leader's producer of offset %d", id, offset)
		}
	}
}

// healed reports whether all replicas are in sync and equal, or the partition waits for an unclean election because a log is gone.
func (w *world) healed() bool {
	nodes := w.nodes[:w.replicas]
	if slices.ContainsFunc(nodes, func(n *node) bool { return n.view != w.meta }) {
		return false
	}
	if w.meta.Leader < 0 {
		return len(w.meta.BeganEmpty) > 0
	}
	leader := nodes[w.meta.Leader]
	return len(w.meta.ISR) == len(nodes) && !slices.ContainsFunc(nodes, func(n *node) bool {
		return n.end != leader.end || n.highWatermark != n.end || differ(&n.segment, &leader.segment, n.start, n.end)
	})
}
