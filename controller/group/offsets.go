package group

import (
	"cmp"
	"math"
	"slices"
)

// offsetTable has the offsets of all groups in one partition of the OffsetLog. Record and EndTxn apply the log's records and
// markers in their order, both while the partition is loaded and in normal operation. So the same log always gives the same
// offsets.
//
// Offsets that are committed in a transaction are pending until the marker of the transaction. As in Kafka, if a group commits
// two offsets for the same partition, the later commit wins. The order of the commits in the log decides. The order of the
// markers does not matter. So the table keeps the position of each commit in the log.
type offsetTable struct {
	groups map[string]*groupOffsets
	txns   map[int64][]string // by producer id: groups with pending offsets; a later tombstone may have deleted these offsets
	end    int64              // number of records that were applied, which is the position of the newest record
	latest latestGroup
	// protocolTypes has the protocol types that the method Group got, by group id. They are needed only while the partition is being
	// loaded.
	protocolTypes map[string]string
	publication   // Load fills it, and the partition takes it
}

// latestGroup is the group of the newest record. The next record is usually for the same group.
type latestGroup struct {
	id      string
	offsets *groupOffsets
}

// groupOffsets has the offsets of one group. A group without offsets is not in the table.
type groupOffsets struct {
	committed blocks
	pending   map[int64]blocks         // by producer id; nil: none; each element has at least one offset
	claims    map[TopicPartition]int64 // OffsetRecord.Claim of the newest records that have one
}

func newOffsetTable() *offsetTable {
	return &offsetTable{groups: make(map[string]*groupOffsets), txns: make(map[int64][]string)}
}

// Record implements [OffsetReplay].
func (t *offsetTable) Record(producerID int64, r *OffsetRecord) {
	t.end++
	g := t.latest.offsets
	if g == nil || t.latest.id != r.Group {
		if g = t.groups[r.Group]; g == nil {
			if r.Deleted {
				return
			}
			g = &groupOffsets{committed: make(blocks)}
			t.groups[r.Group] = g
		}
		t.latest = latestGroup{r.Group, g}
	}
	g.claim(r)
	switch {
	case r.Deleted:
		g.delete(r.Topic, r.Partition)
		if g.empty() {
			delete(t.groups, r.Group)
			t.latest = latestGroup{}
		}
	case producerID < 0:
		g.committed.set(r, t.end)
	default:
		if g.pending == nil {
			g.pending = make(map[int64]blocks)
		}
		list := g.pending[producerID]
		if list == nil {
			list = make(blocks)
			g.pending[producerID] = list
			t.txns[producerID] = append(t.txns[producerID], r.Group)
		}
		list.set(r, t.end)
	}
}

// Group implements [OffsetReplay].
func (t *offsetTable) Group(id, protocolType string) {
	if t.protocolTypes == nil {
		t.protocolTypes = make(map[string]string)
	}
	t.protocolTypes[id] = protocolType
}

// EndTxn implements [OffsetReplay]. It commits or drops the pending offsets of a producer.
func (t *offsetTable) EndTxn(producerID int64, commit bool) {
	for _, id := range t.txns[producerID] {
		g := t.groups[id]
		if g == nil {
			continue
		}
		if commit {
			for block, list := range g.pending[producerID] {
				for _, o := range list {
					if now, ok := g.committed.at(block, o.slot); !ok || now.position < o.position {
						g.committed.put(block, o)
					}
				}
			}
		}
		g.dropPending(producerID)
		if g.empty() {
			delete(t.groups, id)
			t.latest = latestGroup{}
		}
	}
	delete(t.txns, producerID)
}

func (g *groupOffsets) empty() bool { return len(g.committed) == 0 && len(g.pending) == 0 }

// raisedBy reports whether an offset is beyond the committed one, or beyond 0 if there is none. g can be nil.
func (g *groupOffsets) raisedBy(o *OffsetToCommit) bool {
	var old storedOffset
	if g != nil {
		old, _ = g.committed.at(blockOf(o.Topic, o.Partition))
	}
	return o.Offset > old.offset
}

func (g *groupOffsets) dropPending(producerID int64) {
	delete(g.pending, producerID)
	if len(g.pending) == 0 {
		g.pending = nil
	}
}

func (g *groupOffsets) delete(topic string, partition int32) {
	id, slot := blockOf(topic, partition)
	g.committed.delete(id, slot)
	for producerID, list := range g.pending {
		if list.delete(id, slot); len(list) == 0 {
			g.dropPending(producerID)
		}
	}
}

// isPending reports whether an open transaction has an offset for a partition.
func (g *groupOffsets) isPending(id blockID, slot uint8) bool {
	for _, list := range g.pending {
		if _, ok := list.at(id, slot); ok {
			return true
		}
	}
	return false
}

// partitions calls the function `visit` once for each partition with a committed or a pending offset.
func (g *groupOffsets) partitions(visit func(topic string, partition int32)) {
	for id, block := range g.committed {
		for _, o := range block {
			visit(id.topic, id.partition(o.slot))
		}
	}
	if len(g.pending) == 0 {
		return
	}
	seen := make(map[TopicPartition]bool)
	for _, list := range g.pending {
		for id, block := range list {
			for _, o := range block {
				tp := TopicPartition{id.topic, id.partition(o.slot)}
				if _, ok := g.committed.at(id, o.slot); !ok && !seen[tp] {
					seen[tp] = true
					visit(tp.Topic, tp.Partition)
				}
			}
		}
	}
}

// partitionsOf calls the function `visit` for the partitions of the given topics. It calls `visit` once for each partition for
// which the group has a committed or a pending offset. `newest` is the partition's newest commit.
func (g *groupOffsets) partitionsOf(topics map[string]TopicID, visit func(tp TopicPartition, newest *storedOffset)) {
	var pending map[TopicPartition]*storedOffset // the newest pending offsets
	for _, list := range g.pending {
		for id, block := range list {
			if _, ok := topics[id.topic]; !ok {
				continue
			}
			for i := range block {
				if pending == nil {
					pending = make(map[TopicPartition]*storedOffset)
				}
				tp := TopicPartition{id.topic, id.partition(block[i].slot)}
				pending[tp] = newer(pending[tp], &block[i])
			}
		}
	}
	for id, block := range g.committed {
		if _, ok := topics[id.topic]; !ok {
			continue
		}
		for i := range block {
			tp := TopicPartition{id.topic, id.partition(block[i].slot)}
			visit(tp, newer(pending[tp], &block[i]))
			delete(pending, tp)
		}
	}
	for tp, newest := range pending {
		visit(tp, newest)
	}
}

// newer returns the later one of two commits. a can be nil.
func newer(a, b *storedOffset) *storedOffset {
	if a != nil && a.position > b.position {
		return a
	}
	return b
}

// blocks maps each partition to its offset. Groups usually commit neighbouring partitions. So the offsets of up to blockSize
// neighbouring partitions share one slice, a block. This needs much less memory than a map entry for each partition. A block is
// sorted by slot, and it is never empty.
type blocks map[blockID][]storedOffset

// storedOffset is a group's offset for one partition.
type storedOffset struct {
	offset      int64
	leaderEpoch int32  // -1: not known
	slot        uint8  // partition % blockSize
	expires     bool   // the commit has its own retention
	stood       uint16 // for at least so many seconds before this commit, the partition had the same offset
	timeMs      int64  // time of the commit, ms since 1970; with `expires`: the end of the retention
	position    int64  // position of the commit in the log: a later commit has a higher position
	metadata    string
	topicID     TopicID
}

// belongsTo reports whether the offset can belong to the topic with the given id. The result is false if the topic of the offset was deleted, and a new
// topic got its name. If one of the ids is not known, the result is true.
func (o *storedOffset) belongsTo(topic TopicID) bool {
	return o.topicID == topic || o.topicID == TopicID{} || topic == TopicID{}
}

// blockSize is the number of partitions in a block.
const blockSize = 64

// blockID names the partitions number*blockSize to number*blockSize+63 of a topic.
type blockID struct {
	topic  string
	number int32
}

// blockOf returns the block of a partition, and the partition's slot in it.
func blockOf(topic string, partition int32) (blockID, uint8) {
	return blockID{topic, partition / blockSize}, uint8(partition % blockSize)
}

func (b blockID) partition(slot uint8) int32 { return b.number*blockSize + int32(slot) }

func (l blocks) set(r *OffsetRecord, position int64) {
	id, slot := blockOf(r.Topic, r.Partition)
	l.put(id, storedOffset{r.Offset, r.LeaderEpoch, slot, r.ExpireMs != 0, 0, cmp.Or(r.ExpireMs, r.TimeMs), position, r.Metadata, r.TopicID})
}

func (l blocks) put(id blockID, o storedOffset) {
	block := l[id]
	at, found := find(block, o.slot)
	if found {
		if old := &block[at]; old.offset == o.offset && !old.expires && !o.expires {
			o.stood = uint16(min(int64(old.stood)+max(o.timeMs/1000-old.timeMs/1000, 0), math.MaxUint16))
		}
		block[at] = o
		return
	}
	l[id] = slices.Insert(block, at, o)
}

func (l blocks) at(id blockID, slot uint8) (storedOffset, bool) {
	block := l[id]
	if at, found := find(block, slot); found {
		return block[at], true
	}
	return storedOffset{}, false
}

func (l blocks) delete(id blockID, slot uint8) {
	block := l[id]
	at, found := find(block, slot)
	switch {
	case !found:
	case len(block) == 1:
		delete(l, id)
	default:
		l[id] = slices.Delete(block, at, at+1)
	}
}

// find returns the index of a slot in a block. If the block does not have the slot, find returns the index at which to insert it.
func find(block []storedOffset, slot uint8) (at int, found bool) {
	n := len(block)
	if n == 0 || block[n-1].slot < slot {
		return n, false // requests usually name partitions in order
	}
	if at := int(slot) - int(block[0].slot); 0 <= at && at < n && block[at].slot == slot {
		return at, true // a group usually commits all partitions of a topic, and then the block has no gaps
	}
	return slices.BinarySearchFunc(block, slot, func(o storedOffset, slot uint8) int { return int(o.slot) - int(slot) })
}
