package decision

import (
	"encoding/binary"
	"errors"
	"math"
	"slices"
)

// The encoding is the same in the metadata store and between brokers. All numbers are unsigned varints.
//
//	list  = group* 0
//	group = number of ranges, producer id, topic id (16 bytes), range*
//	range = partition, producer epoch, leader epoch * 2 + commit, end offset, end offset - first offset

// ErrMalformed is the error of Decode.
var ErrMalformed = errors.New("malformed list of transaction decisions")

// Append appends the encoding of the list to b.
func (l List) Append(b []byte) []byte {
	const typicalRangeBytes = 12
	b = slices.Grow(b, len(l)*typicalRangeBytes)
	for rest := l; len(rest) > 0; {
		group := rest.firstGroup()
		rest = rest[len(group):]
		b = binary.AppendUvarint(b, uint64(len(group)))
		b = binary.AppendUvarint(b, uint64(group[0].ProducerID))
		b = append(b, group[0].TopicID[:]...)
		for i := range group {
			b = group[i].append(b)
		}
	}
	return append(b, 0)
}

// firstGroup returns the leading ranges that have the same producer and topic.
func (l List) firstGroup() List {
	n := 1
	for n < len(l) && l[n].ProducerID == l[0].ProducerID && l[n].TopicID == l[0].TopicID {
		n++
	}
	return l[:n]
}

func (r *Range) append(b []byte) []byte {
	epochAndCommit := uint64(r.End.LeaderEpoch) << 1
	if r.Commit {
		epochAndCommit |= 1
	}
	b = binary.AppendUvarint(b, uint64(r.Partition))
	b = binary.AppendUvarint(b, uint64(r.Epoch))
	b = binary.AppendUvarint(b, epochAndCommit)
	b = binary.AppendUvarint(b, uint64(r.End.Offset))
	return binary.AppendUvarint(b, uint64(r.End.Offset-r.First))
}

// Size returns the length of the encoding.
func (l List) Size() int { return len(l.Append(nil)) }

// MaxBytes is the longest input of Decode. It bounds the memory that a request can make a broker allocate.
const MaxBytes = 8 << 20

// Decode reads a list from the beginning of b, and ignores what follows it. Empty input is an empty list.
func Decode(b []byte) (List, error) {
	if len(b) == 0 {
		return nil, nil
	}
	if len(b) > MaxBytes {
		return nil, ErrMalformed
	}
	d := decoder{rest: b}
	var list List
	for {
		n := d.uvarint(uint64(len(d.rest)))
		if n == 0 {
			break
		}
		list = d.appendGroup(list, int(n))
	}
	if d.failed || !slices.IsSortedFunc(list, compare) {
		return nil, ErrMalformed
	}
	return list, nil
}

// decoder returns only zeros after its first failure.
type decoder struct {
	rest   []byte
	failed bool
}

func (d *decoder) appendGroup(list List, n int) List {
	var r Range
	r.ProducerID = int64(d.uvarint(math.MaxInt64))
	copied := copy(r.TopicID[:], d.rest) // after a short copy, the next read fails
	d.rest = d.rest[copied:]
	for i := 0; i < n && !d.failed; i++ {
		r.Partition = int32(d.uvarint(math.MaxInt32))
		r.Epoch = int16(d.uvarint(math.MaxInt16))
		epochAndCommit := d.uvarint(math.MaxUint32)
		r.End.LeaderEpoch = int32(epochAndCommit >> 1)
		r.Commit = epochAndCommit&1 == 1
		r.End.Offset = int64(d.uvarint(math.MaxInt64))
		r.First = r.End.Offset - int64(d.uvarint(uint64(r.End.Offset)))
		list = append(list, r)
	}
	return list
}

func (d *decoder) uvarint(limit uint64) uint64 {
	v, n := binary.Uvarint(d.rest)
	if n <= 0 || v > limit {
		d.rest, d.failed = nil, true
		return 0
	}
	d.rest = d.rest[n:]
	return v
}
