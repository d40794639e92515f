package group

import (
	"cmp"
	"encoding/binary"
	"slices"
	"time"

	"blumfeld/controller/group/classic"
	"blumfeld/controller/store"
)

// classicVersion is the first byte of a head that has a whole classic group, with its members; see consumerVersion.
const classicVersion = 5

// storeClassic returns the changes that store a snapshot.
func storeClassic(s *classic.Snapshot) *changes { return &changes{classic: s, all: true} }

// classicValues returns the values of a snapshot. If values can have parts, the whole snapshot is one value. Otherwise each member has a key.
func classicValues(s *classic.Snapshot, parted bool) *changes {
	if parted {
		return &changes{head: encodeSnapshot(s), all: true}
	}
	c := &changes{head: pieces{encodeClassicHead(s)}, members: make(map[string]func() pieces, len(s.Members)), all: true}
	for i := range s.Members {
		m := &s.Members[i]
		c.members[memberName+m.ID] = func() pieces { return pieces{encodeClassic(m, s.Generation, i)} }
	}
	return c
}

func encodeSnapshot(s *classic.Snapshot) pieces {
	p := pieces{binary.AppendUvarint(appendBytes([]byte{classicVersion}, encodeClassicHead(s)), uint64(len(s.Members)))}
	for i := range s.Members {
		p = appendClassic(p, appendBytes(nil, s.Members[i].ID), &s.Members[i])
	}
	return p
}

func decodeSnapshot(b []byte) (*classic.Snapshot, error) {
	d := decoder{rest: b[1:]}
	s, err := decodeClassicHead(d.bytes())
	for range d.count(8) {
		s.Members = append(s.Members, d.classic(d.string()))
	}
	return s, cmp.Or(err, d.err)
}

// storedMember is a member with the generation in which it was stored.
type storedMember struct {
	generation int32
	classic.Member
}

func encodeClassicHead(s *classic.Snapshot) []byte {
	b := []byte{recordVersion}
	b = binary.AppendVarint(b, int64(s.Generation))
	b = binary.AppendVarint(b, s.Since.UnixMilli())
	b = appendBytes(b, s.ProtocolType)
	b = appendBytes(b, s.Protocol)
	return appendBytes(b, s.Leader)
}

func decodeClassicHead(b []byte) (*classic.Snapshot, error) {
	d := decoder{rest: b}
	d.version()
	s := &classic.Snapshot{Generation: d.int32(), Since: time.UnixMilli(d.varint()), ProtocolType: d.string(), Protocol: d.string(), Leader: d.string()}
	return s, d.err
}

// encodeClassic does not include the id, which is in the key. `order` is the member's place in the order in which the members joined.
func encodeClassic(m *classic.Member, generation int32, order int) []byte {
	b := binary.AppendVarint([]byte{recordVersion}, int64(generation))
	return appendClassic(nil, binary.AppendVarint(b, int64(order)), m).join()
}

func decodeClassic(id string, b []byte) (m storedMember, order int32, err error) {
	d := decoder{rest: b}
	d.version()
	m.generation, order = d.int32(), d.int32()
	m.Member = d.classic(id)
	return m, order, d.err
}

// appendClassic appends the bytes b, and then a member without its id.
func appendClassic(p pieces, b []byte, m *classic.Member) pieces {
	if m.InstanceID == nil {
		b = append(b, 0)
	} else {
		b = appendBytes(append(b, 1), *m.InstanceID)
	}
	b = appendBytes(b, m.ClientID)
	b = appendBytes(b, m.ClientHost)
	b = binary.AppendVarint(b, int64(m.RebalanceMs))
	b = binary.AppendVarint(b, int64(m.SessionMs))
	return appendProtocols(append(p, b, binary.AppendUvarint(nil, uint64(len(m.Assignment))), m.Assignment), m.Protocols)
}

func (d *decoder) classic(id string) classic.Member {
	m := classic.Member{ID: id}
	if d.uvarint() != 0 {
		m.InstanceID = new(d.string())
	}
	m.ClientID, m.ClientHost = d.string(), d.string()
	m.RebalanceMs, m.SessionMs = d.int32(), d.int32()
	m.Assignment, m.Protocols = d.bytes(), d.protocols()
	return m
}

func appendProtocols(p pieces, list []Protocol) pieces {
	p = append(p, binary.AppendUvarint(nil, uint64(len(list))))
	for _, protocol := range list {
		p = append(p, binary.AppendUvarint(appendBytes(nil, protocol.Name), uint64(len(protocol.Metadata))))
		p = append(p, classic.CutSubscription(protocol.Metadata)...)
	}
	return p
}

func (d *decoder) protocols() (list []Protocol) {
	for range d.count(2) {
		list = append(list, Protocol{Name: d.string(), Metadata: d.bytes()})
	}
	return list
}

// loadSnapshot returns the kind of a classic group whose head has the members.
func loadSnapshot(head store.KV, cfg *Config, now time.Time) (*classicKind, error) {
	s, err := decodeSnapshot(head.Value)
	if err != nil {
		return nil, malformed(head)
	}
	return &classicKind{Group: classic.Restore(&cfg.Config, s, now)}, nil
}

// loadClassic returns the kind of a classic group that has a key for each member.
func loadClassic(prefix string, head store.KV, kvs []store.KV, cfg *Config, now time.Time) (*classicKind, error) {
	s, err := decodeClassicHead(head.Value)
	if err != nil {
		return nil, malformed(head)
	}
	orders := make(map[string]int32)
	members, err := loadMembers(prefix, memberName, kvs, func(id string, value []byte) (m storedMember, err error) {
		m, orders[id], err = decodeClassic(id, value)
		return m, err
	})
	if err != nil {
		return nil, err
	}
	slices.SortFunc(members, func(a, b storedMember) int { return int(orders[a.ID]) - int(orders[b.ID]) })
	s.Members = sameGeneration(s.Generation, members)
	return &classicKind{Group: classic.Restore(&cfg.Config, s, now)}, nil
}

// sameGeneration returns the members that were stored with the given generation, which is the generation in the group's key
// `head`. A large snapshot needs several transactions, and the key `head` is written after the members. If only a part of
// the snapshot was written, some members have a generation that no client has seen. These members have to join again.
func sameGeneration(generation int32, members []storedMember) []classic.Member {
	list := make([]classic.Member, 0, len(members))
	for _, m := range members {
		if m.generation == generation {
			list = append(list, m.Member)
		}
	}
	return slices.Clip(list)
}
