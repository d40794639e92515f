package search

import (
	"encoding/binary"
	"hash/maphash"
	"slices"

	"blumfeld/internal/lineage"
	"blumfeld/internal/tier"
)

// keys gives equal states one key. It numbers the terms in the order in which it meets them. Two of ten million states have the same key by
// chance in about one of 400,000 runs.
type keys struct {
	seed maphash.Seed
	text []byte
	ids  []lineage.ID
}

func (k *keys) of(w *world) uint64 {
	k.text, k.ids = append(k.text[:0], w.written[:]...), append(k.ids[:0], 0)
	k.add(int64(w.left.writes), int64(w.left.changes), int64(w.left.deletions), int64(w.left.uploads), int64(w.left.faults))
	k.add(int64(w.highestEpoch), int64(len(w.owed)))
	for _, p := range w.owed {
		k.add(p.offset, int64(p.epoch), int64(p.value))
	}
	k.flag(w.damaged)
	k.segment(&w.committed)
	k.segment(&w.deleted)
	k.segment(&w.bucket.segment)
	k.pointer(&w.bucket.pointer)
	k.image(w.meta)
	for _, n := range w.nodes[:w.replicas] {
		if k.node(n); k.flag(n.up()) && k.flag(n.view != w.meta) {
			k.image(n.view)
		}
	}
	if b := w.backup; k.flag(b != nil) {
		k.add(int64(b.of))
		if k.log(&b.log); w.has(rollback|recovery) && k.flag(b.meta != w.meta) {
			k.image(b.meta)
		}
	}
	return maphash.Bytes(k.seed, k.text)
}

func (k *keys) add(numbers ...int64) {
	text := k.text
	for _, n := range numbers {
		if n == none {
			n = -9 // shorter
		}
		text = binary.AppendVarint(text, n)
	}
	k.text = text
}

func (k *keys) flag(set bool) bool {
	if k.text = append(k.text, 0); set {
		k.text[len(k.text)-1] = 1
	}
	return set
}

func (k *keys) id(id lineage.ID) int64 {
	if !slices.Contains(k.ids, id) {
		k.ids = append(k.ids, id)
	}
	return int64(slices.Index(k.ids, id))
}

func (k *keys) lineage(l lineage.Lineage) {
	for t := range l.Terms() {
		k.add(k.id(t.ID), int64(t.Epoch), t.Start)
		k.flag(t.Recovered)
	}
	k.add(-1)
}

func (k *keys) segment(s *segment) {
	k.add(s.base, s.end)
	for _, r := range s.records[:s.end] {
		k.add(int64(r.epoch), int64(r.value))
	}
}

func (k *keys) manifest(m *manifest) {
	k.add(m.start, m.flushed, m.highWatermark, m.unproven)
	k.flag(m.terms.Open)
	k.lineage(m.terms.Lineage)
}

func (k *keys) log(l *log) {
	k.segment(&l.segment)
	if k.manifest(&l.manifest); k.flag(l.saved != l.manifest) {
		k.manifest(&l.saved)
	}
	k.flag(l.leading)
	k.flag(l.clean)
	k.flag(l.manifestLost)
	k.add(l.cut, int64(len(l.truncated)))
	for i := range l.truncated {
		k.segment(&l.truncated[i])
	}
	if k.flag(l.epochs != nil) { // the records have the other epochs
		latest, _ := l.LatestEpoch()
		k.add(int64(latest))
	}
}

func (k *keys) node(n *node) {
	k.log(&n.log)
	k.flag(n.emptied)
	k.flag(n.witness)
	k.add(n.joinStart, int64(maphash.Comparable(k.seed, n.progress)))
	for _, f := range n.followers {
		if k.flag(f.seen) {
			k.flag(f.joining)
			k.add(int64(f.offset), int64(f.start))
		}
	}
	if e := n.inFlight; k.flag(e != nil) {
		k.add(e.asked.Offset, int64(e.asked.LastEpoch), e.asked.LogStart, k.id(e.asked.Term))
		k.add(e.HighWatermark, e.LogStart, int64(len(e.Records)), int64(len(e.Producers)))
		k.text = append(append(k.text, e.Records...), e.Producers...)
		if k.flag(e.OutOfRange); k.flag(e.Diverging != nil) {
			k.add(int64(e.Diverging.Epoch), e.Diverging.EndOffset)
		}
		if k.flag(e.Leader != nil) {
			k.add(e.Leader.End)
			k.lineage(e.Leader.Lineage)
		}
	}
}

func (k *keys) pointer(p *tier.Pointer) {
	k.add(p.End, p.Fork)
	k.flag(p.Adopted)
	k.lineage(p.Lineage)
}

func (k *keys) image(m *image) {
	k.add(int64(m.format), int64(m.Leader), int64(m.LeaderEpoch), int64(m.UncleanEpoch), int64(m.ELRMin), int64(len(m.Offers)))
	for _, o := range m.Offers {
		k.add(int64(o.Replica), int64(o.LeaderEpoch), o.Start, o.End)
		k.lineage(o.Lineage)
	}
	for _, ids := range [...][]int32{m.ISR, m.ELR, m.LastKnownELR, m.BeganEmpty, m.Crashed} {
		k.text = append(k.text, byte(len(ids)))
		for _, id := range ids {
			k.text = append(k.text, byte(id))
		}
	}
	k.pointer(m.pointer)
}
