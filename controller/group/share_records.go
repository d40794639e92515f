package group

import (
	"encoding/binary"

	"blumfeld/controller/group/share"
	"blumfeld/controller/store"
)

// shareVersion is the first byte in the value of the key `head` of a share group; see consumerVersion.
const shareVersion = 3

// changes returns the group's changes since the last call of `changes`, or nil.
func (k *shareKind) changes() *changes {
	from := k.TakeChanges()
	if from == nil {
		return nil
	}
	return newChanges(encodeShareHead(from.Head), shareName, from.Members, encodeShareMember)
}

func encodeShareHead(h share.Head) []byte {
	b := []byte{shareVersion}
	b = binary.AppendVarint(b, int64(h.Epoch))
	b = binary.AppendVarint(b, int64(h.AssignmentEpoch))
	b = binary.AppendUvarint(b, h.Metadata)
	b = binary.AppendVarint(appendPartitions(appendPartitions(b, h.Initialized), h.Unsure), int64(h.StateEpoch))
	if len(h.Copied) > 0 {
		b = appendPartitions(b, h.Copied)
	}
	return b
}

func decodeShareHead(b []byte) (h share.Head, err error) {
	d := decoder{rest: b[1:]}
	h = share.Head{Epoch: d.int32(), AssignmentEpoch: d.int32(), Metadata: d.uvarint(), Initialized: d.partitions(), Unsure: d.partitions()}
	if len(d.rest) > 0 { // older versions did not store the state epoch
		h.StateEpoch = d.int32()
	}
	if len(d.rest) > 0 {
		if copied := d.partitions(); len(copied) > 0 {
			h.Copied = copied
		}
	}
	return h, d.err
}

// encodeShareMember does not include the id, which is in the key.
func encodeShareMember(m *share.Member) pieces {
	b := []byte{recordVersion}
	for _, s := range []string{m.Rack, m.ClientID, m.ClientHost} {
		b = appendBytes(b, s)
	}
	return pieces{b, appendStrings(nil, m.Topics), encodeEpochs(m.Epoch, m.PreviousEpoch), appendPartitions(nil, m.Assigned)}
}

func decodeShareMember(id string, b []byte) (*share.Member, error) {
	d := decoder{rest: b}
	d.version()
	m := &share.Member{ID: id, Rack: d.string(), ClientID: d.string(), ClientHost: d.string(), Topics: d.strings()}
	m.Epoch, m.PreviousEpoch, m.Assigned = d.int32(), d.int32(), d.partitions()
	return m, d.err
}

// loadShares returns the kind of a share group. share.Restore explains why an interrupted write does no harm.
func loadShares(id, prefix string, head store.KV, kvs []store.KV, o *Options) (*shareKind, error) {
	h, err := decodeShareHead(head.Value)
	if err != nil {
		return nil, malformed(head)
	}
	members, err := loadMembers(prefix, shareName, kvs, decodeShareMember)
	if err != nil {
		return nil, err
	}
	if h.StateEpoch == 0 { // an older version has written the group. Its states have epochs up to h.Epoch
		h.StateEpoch = max(h.Epoch+1, firstStateEpoch(o.Now()))
	}
	if interrupted(head, kvs) {
		h.Epoch++
	}
	return &shareKind{Group: share.Restore(id, h, members), id: id, opts: o}, nil
}
