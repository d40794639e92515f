package group

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"blumfeld/controller/store"
)

// Before metadata format 2, the store also had the offsets of all groups, and the keys of groups did not contain the partition of
// the OffsetLog. This is the old layout:
//
//	groups/g/<group>/head, groups/g/<group>/m/<member>   the same values as today
//	groups/g/<group>/o/<topic>/<block>                   offsets of partitions 64*block to 64*block+63
//	groups/g/<group>/p/<producer id>/<topic>/<block>     pending offsets of partitions 64*block to 64*block+63, by producer

const (
	oldPrefix      = "groups/g/"
	oldOffsetsName = "o/"
	oldPendingName = "p/"
)

// oldGroup is a group in the old layout.
type oldGroup struct {
	id       string
	metadata []store.KV // head and members; the keys do not have the group's prefix
	offsets  []OffsetRecord
	pending  []oldPending
}

// oldPending is a pending offset in the old layout.
type oldPending struct {
	OffsetRecord
	producerID int64
	epoch      int16
	sequence   int64 // a later commit has a higher number
	outdated   bool  // a later commit for the partition exists, so the transaction's marker has no effect on this offset
}

// MustMigrate reports whether the store has groups in the old layout.
func MustMigrate(ctx context.Context, s store.Store) (bool, error) {
	kvs, _, err := s.Range(ctx, oldPrefix)
	return len(kvs) > 0, err
}

// Migrate moves all groups from the old layout to the new layout. It appends their offsets to the OffsetLog, and writes the other
// values to new keys. It returns the number of groups. `epochs` has the leader epoch of each partition. The function `flush` writes
// a partition to the disk. No Coordinator may run at the same time.
//
// Migrate deletes all old keys in one step at the end, after everything else is on disk. So an interrupted Migrate can be repeated.
// If the log already has an offset for a group and a partition, Migrate keeps it, and skips the offset in the old layout. The log can
// have the offset for two reasons: an interrupted Migrate has already moved it, or an old backup of the store was restored. After
// such a restore, the offset in the log is newer than the offset in the backup.
func Migrate(ctx context.Context, s store.Store, log OffsetLog, epochs map[int32]int32, flush func(partition int32) error) (groups int, err error) {
	kvs, _, err := s.Range(ctx, oldPrefix)
	if err != nil {
		return 0, err
	}
	old, err := readOld(kvs)
	if err != nil {
		return 0, err
	}
	byPartition := make(map[int32][]*oldGroup)
	for _, g := range old {
		p := log.Partition(g.id)
		byPartition[p] = append(byPartition[p], g)
	}
	var ops []store.Op
	for p, list := range byPartition {
		m := migration{ctx, log, p, epochs[p]}
		if err := m.offsets(list); err != nil {
			return 0, err
		}
		if err := flush(p); err != nil {
			return 0, err
		}
		for _, g := range list {
			for _, kv := range g.metadata {
				ops = append(ops, store.Put(groupPrefix(p, g.id)+kv.Key, kv.Value))
			}
		}
	}
	for chunk := range store.ChunkOps(append(ops, store.DeletePrefix(oldPrefix))) {
		if _, _, err := s.Txn(ctx, nil, chunk); err != nil {
			return 0, err
		}
	}
	return len(old), nil
}

// migration moves the offsets of one partition.
type migration struct {
	ctx       context.Context
	log       OffsetLog
	partition int32
	epoch     int32
}

func (m migration) offsets(groups []*oldGroup) error {
	known := newOffsetTable()
	if err := m.log.Load(m.ctx, m.partition, m.epoch, known); err != nil {
		return err
	}
	var records []OffsetRecord
	for _, g := range groups {
		for _, r := range g.offsets {
			if _, ok := known.find(r, -1); !ok {
				records = append(records, r)
			}
		}
	}
	if err := m.append(records, nil); err != nil {
		return err
	}
	for _, g := range groups {
		// In the log, the later of two offsets for a partition wins. Migrate appends all pending offsets after the committed
		// offsets. So it leaves out a pending offset if the old layout has a later commit for the partition.
		pending := slices.DeleteFunc(g.pending, func(o oldPending) bool {
			committed, _ := known.find(o.OffsetRecord, -1)
			_, moved := known.find(o.OffsetRecord, o.producerID)
			return o.outdated || moved || committed.timeMs > o.TimeMs
		})
		slices.SortFunc(pending, func(a, b oldPending) int { return cmp.Compare(a.sequence, b.sequence) })
		for _, o := range pending {
			if err := m.pending(o); err != nil {
				return err
			}
		}
	}
	return nil
}

func (m migration) pending(o oldPending) error {
	guard, _, err := m.log.BeginTxn(m.partition, o.producerID, o.epoch, false)
	if err == nil {
		err = m.append([]OffsetRecord{o.OffsetRecord}, &OffsetTxn{o.producerID, o.epoch, guard})
	}
	if errors.Is(err, kerr.InvalidProducerEpoch) {
		return nil // the log has a newer epoch of the producer, so this transaction is over
	}
	return err
}

// append appends records. It leaves out records that are too long for the log, for example because of a long group id. The old layout
// had a higher limit, and such a record must not prevent the start of the broker.
func (m migration) append(records []OffsetRecord, txn *OffsetTxn) error {
	for len(records) > 0 {
		n, wait, err := m.log.Append(m.partition, m.epoch, records, txn)
		if errors.Is(err, kerr.UnknownServerError) {
			n, err = 1, nil
		}
		if err == nil && wait != nil {
			err = wait(m.ctx)
		}
		if err != nil {
			return err
		}
		records = records[n:]
	}
	return nil
}

// find returns a group's offset for the partition of r: the committed offset if producerID is -1, otherwise the pending offset of
// that producer.
func (t *offsetTable) find(r OffsetRecord, producerID int64) (storedOffset, bool) {
	g := t.groups[r.Group]
	if g == nil {
		return storedOffset{}, false
	}
	list := g.committed
	if producerID >= 0 {
		list = g.pending[producerID]
	}
	return list.at(blockOf(r.Topic, r.Partition))
}

// readOld returns the groups of the old layout. kvs must be sorted by key.
func readOld(kvs []store.KV) (groups []*oldGroup, err error) {
	var g *oldGroup
	for _, kv := range kvs {
		name, rest, ok := strings.Cut(strings.TrimPrefix(kv.Key, oldPrefix), "/")
		if !ok {
			return nil, malformed(kv)
		}
		if id := keyUnescaper.Replace(name); g == nil || g.id != id {
			g = &oldGroup{id: id}
			groups = append(groups, g)
		}
		switch {
		case strings.HasPrefix(rest, oldOffsetsName):
			err = g.readOffsets(rest[len(oldOffsetsName):], kv.Value)
		case strings.HasPrefix(rest, oldPendingName):
			err = g.readPending(rest[len(oldPendingName):], kv.Value)
		default:
			g.metadata = append(g.metadata, store.KV{Key: rest, Value: kv.Value})
		}
		if err != nil {
			return nil, malformed(kv)
		}
	}
	return groups, nil
}

func (g *oldGroup) readOffsets(block string, value []byte) error {
	id, ok := parseOldBlock(block)
	d := decoder{rest: value}
	d.version()
	n := d.uvarint()
	if !ok || n > blockSize {
		return errMalformed
	}
	var last int64
	for range n {
		g.offsets = append(g.offsets, d.oldOffset(g.id, id, &last))
	}
	return d.err
}

func (g *oldGroup) readPending(key string, value []byte) error {
	producer, block, _ := strings.Cut(key, "/")
	producerID, err := strconv.ParseInt(producer, 10, 64)
	id, ok := parseOldBlock(block)
	d := decoder{rest: value}
	d.version()
	epoch, _ := d.int32(), d.int32() // the second is the epoch of the transaction coordinator
	n := d.uvarint()
	if !ok || err != nil || producerID < 0 || n > blockSize || epoch < 0 || epoch > 1<<15-1 {
		return errMalformed
	}
	var last, sequence int64
	for range n {
		o := oldPending{OffsetRecord: d.oldOffset(g.id, id, &last), producerID: producerID, epoch: int16(epoch)}
		sequence += d.varint()
		o.sequence, o.outdated = sequence, d.byte() == 1
		g.pending = append(g.pending, o)
	}
	return d.err
}

func parseOldBlock(s string) (id blockID, ok bool) {
	topic, number, ok := strings.Cut(s, "/")
	n, err := strconv.ParseUint(number, 10, 31)
	return blockID{keyUnescaper.Replace(topic), int32(n)}, ok && err == nil && n <= (1<<31-1)/blockSize
}

// oldOffset reads an offset. The store has its time as the difference to the time of the previous offset. The parameter `last`
// points to the previous time, and oldOffset updates it.
func (d *decoder) oldOffset(group string, id blockID, last *int64) OffsetRecord {
	slot := d.byte()
	if slot >= blockSize {
		d.fail()
	}
	r := OffsetRecord{Group: group, OffsetToCommit: OffsetToCommit{Topic: id.topic, Partition: id.partition(slot), Offset: d.varint(), LeaderEpoch: d.int32()}}
	*last += d.varint()
	r.TimeMs, r.Metadata = *last, d.string()
	return r
}
