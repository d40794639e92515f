package protocol

import (
	"encoding/binary"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// AppendFetch encodes the complete response for a Fetch request and appends it to dst,
// like AppendResponse. It ignores RecordBatches in m and gets the records from two
// callbacks. Their argument `topic` is the index of a topic in m. Their argument `part`
// is the index of a partition in this topic.
//
// The callback `size` returns the number of bytes of the partition's records. Then
// AppendFetch calls the callback `records`. At this moment dst ends where the records
// belong. This callback has two choices:
//
//   - It appends all records to dst.
//   - It appends nothing and remembers len(dst). Later the caller inserts the
//     records at this position with a vectored write, for example from mapped files.
//
// The length of the frame includes the records in both cases.
//
// A partition without records gets an empty byte array and not null, as in
// Kafka: older clients treat null as a broken response.
//
// AppendFetch panics if the callback `records` appends some bytes, but not as many as
// `size` returned.
func (r *Request) AppendFetch(dst []byte, m *kmsg.FetchResponse, size func(topic, part int) int, records func(dst []byte, topic, part int) []byte) []byte {
	v := r.Version
	start := len(dst)
	dst = r.appendResponseHeader(dst, m)
	e := encoder{dst, m.IsFlexible()}
	if v >= 1 {
		e.int32(m.ThrottleMillis)
	}
	if v >= 7 {
		e.int16(m.ErrorCode)
		e.int32(m.SessionID)
	}
	elsewhere := 0 // bytes of records that the caller will insert
	e.arrayLen(len(m.Topics))
	for i := range m.Topics {
		t := &m.Topics[i]
		if v >= 13 {
			e.dst = append(e.dst, t.TopicID[:]...)
		} else {
			e.string(t.Topic)
		}
		e.arrayLen(len(t.Partitions))
		for j := range t.Partitions {
			p := &t.Partitions[j]
			e.fetchPartition(p, v)
			elsewhere += e.records(size(i, j), func(dst []byte) []byte { return records(dst, i, j) })
			if e.flexible {
				e.fetchPartitionTags(p)
			}
		}
		e.tags(&t.UnknownTags)
	}
	e.fetchTags(m)
	return putFrameSize(e.dst, start, len(e.dst)-start+elsewhere)
}

// records appends the length n of some records, and calls `add` to append the records themselves. If `add`
// appends nothing, the caller inserts the records later, and the result is n. Otherwise the result is 0.
func (e *encoder) records(n int, add func(dst []byte) []byte) (elsewhere int) {
	e.bytesLen(n)
	before := len(e.dst)
	e.dst = add(e.dst)
	switch len(e.dst) - before {
	case n:
		return 0
	case 0:
		return n
	}
	panic(fmt.Sprintf("protocol: the callback `records` appended %d bytes, want %d or none", len(e.dst)-before, n))
}

// fetchPartition appends the fields of a partition that come before its records.
func (e *encoder) fetchPartition(p *kmsg.FetchResponseTopicPartition, v int16) {
	e.int32(p.Partition)
	e.int16(p.ErrorCode)
	e.int64(p.HighWatermark)
	if v < 4 {
		return
	}
	e.int64(p.LastStableOffset)
	if v >= 5 {
		e.int64(p.LogStartOffset)
	}
	if p.AbortedTransactions == nil {
		e.nullArray()
	} else {
		e.arrayLen(len(p.AbortedTransactions))
	}
	for i := range p.AbortedTransactions {
		a := &p.AbortedTransactions[i]
		e.int64(a.ProducerID)
		e.int64(a.FirstOffset)
		e.tags(&a.UnknownTags)
	}
	if v >= 11 {
		e.int32(p.PreferredReadReplica)
	}
}

// fetchPartitionTags appends the tagged fields of a partition, which follow the
// records. It leaves out fields with their default value. Each field is a
// structure of 12 or 8 bytes with its own list of tagged fields.
func (e *encoder) fetchPartitionTags(p *kmsg.FetchResponseTopicPartition) {
	d, l, s := &p.DivergingEpoch, &p.CurrentLeader, &p.SnapshotID
	diverging := d.Epoch != -1 || d.EndOffset != -1 || d.UnknownTags.Len() > 0
	leader := l.LeaderID != -1 || l.LeaderEpoch != -1 || l.UnknownTags.Len() > 0
	snapshot := s.EndOffset != -1 || s.Epoch != -1 || s.UnknownTags.Len() > 0
	n := 0
	for _, present := range [...]bool{diverging, leader, snapshot} {
		if present {
			n++
		}
	}
	e.uvarint(n + p.UnknownTags.Len())
	if diverging {
		at := e.beginTag(0)
		e.int32(d.Epoch)
		e.int64(d.EndOffset)
		e.tags(&d.UnknownTags)
		e.endTag(at)
	}
	if leader {
		at := e.beginTag(1)
		e.int32(l.LeaderID)
		e.int32(l.LeaderEpoch)
		e.tags(&l.UnknownTags)
		e.endTag(at)
	}
	if snapshot {
		at := e.beginTag(2)
		e.int64(s.EndOffset)
		e.int32(s.Epoch)
		e.tags(&s.UnknownTags)
		e.endTag(at)
	}
	e.dst = p.UnknownTags.AppendEach(e.dst)
}

// fetchTags appends the tagged fields of the response. The field Brokers has the
// addresses of the leaders that the partitions name in CurrentLeader (KIP-951).
func (e *encoder) fetchTags(m *kmsg.FetchResponse) {
	if !e.flexible {
		return
	}
	if len(m.Brokers) == 0 {
		e.tags(&m.UnknownTags)
		return
	}
	e.uvarint(1 + m.UnknownTags.Len())
	at := e.beginTag(0)
	e.arrayLen(len(m.Brokers))
	for i := range m.Brokers {
		b := &m.Brokers[i]
		e.int32(b.NodeID)
		e.string(b.Host)
		e.int32(b.Port)
		e.nullableString(b.Rack)
		e.tags(&b.UnknownTags)
	}
	e.endTag(at)
	e.dst = m.UnknownTags.AppendEach(e.dst)
}

// encoder appends fields to dst. It uses the flexible encoding (KIP-482) or the older
// encoding.
type encoder struct {
	dst      []byte
	flexible bool
}

func (e *encoder) int16(v int16) { e.dst = binary.BigEndian.AppendUint16(e.dst, uint16(v)) }
func (e *encoder) int32(v int32) { e.dst = binary.BigEndian.AppendUint32(e.dst, uint32(v)) }
func (e *encoder) int64(v int64) { e.dst = binary.BigEndian.AppendUint64(e.dst, uint64(v)) }
func (e *encoder) uvarint(n int) { e.dst = binary.AppendUvarint(e.dst, uint64(n)) }

// arrayLen and bytesLen append the length n. The length -1 means null. The flexible
// encoding writes n+1.
func (e *encoder) arrayLen(n int) { e.bytesLen(n) }

func (e *encoder) bytesLen(n int) {
	if e.flexible {
		e.uvarint(n + 1)
	} else {
		e.int32(int32(n))
	}
}

func (e *encoder) nullArray() { e.bytesLen(-1) }

func (e *encoder) string(s string) {
	if e.flexible {
		e.uvarint(len(s) + 1)
	} else {
		e.int16(int16(len(s)))
	}
	e.dst = append(e.dst, s...)
}

func (e *encoder) nullableString(s *string) {
	switch {
	case s != nil:
		e.string(*s)
	case e.flexible:
		e.uvarint(0)
	default:
		e.int16(-1)
	}
}

// tags appends the list of tagged fields, which is at the end of every structure in the
// flexible encoding. The list has only the fields that kmsg does not know. If a structure
// also has known tagged fields to send, the caller writes the list itself.
func (e *encoder) tags(unknown *kmsg.Tags) {
	if e.flexible {
		e.uvarint(unknown.Len())
		e.dst = unknown.AppendEach(e.dst)
	}
}

// beginTag begins a tagged field. It leaves one byte for the field's length, which
// is not known yet.
func (e *encoder) beginTag(tag int) (at int) {
	e.uvarint(tag)
	e.dst = append(e.dst, 0)
	return len(e.dst)
}

// endTag ends a tagged field and sets its length. `at` is the result of beginTag. If the
// length needs more than one byte, endTag moves the field's content to make room.
func (e *encoder) endTag(at int) {
	n := len(e.dst) - at
	if n < 0x80 {
		e.dst[at-1] = byte(n)
		return
	}
	var size [binary.MaxVarintLen32]byte
	w := binary.PutUvarint(size[:], uint64(n))
	e.dst = append(e.dst, size[:w-1]...)
	copy(e.dst[at-1+w:], e.dst[at:at+n])
	copy(e.dst[at-1:], size[:w])
}
