package offsetlog

import (
	"encoding/binary"
	"fmt"
	"math"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/controller/group"
	"blumfeld/protocol/batch"
)

// Versions of the keys and values that this package writes. Kafka writes the same versions.
const (
	keyVersion      = 1
	valueVersion    = 4
	expiringVersion = 1 // the only version of the value that has the end of the retention
)

var errMalformed = fmt.Errorf("malformed committed offset: %w", kerr.CorruptMessage)

// fits reports whether the strings of a record are short enough. The format has 16 bits for the length of a string. Requests can
// have longer strings.
func fits(r *group.OffsetRecord) bool {
	return max(len(r.Group), len(r.Topic), len(r.Metadata)) <= math.MaxInt16
}

// appendKey appends the key of a record.
func appendKey(dst []byte, r *group.OffsetRecord) []byte {
	key := kmsg.OffsetCommitKey{Version: keyVersion, Group: r.Group, Topic: r.Topic, Partition: r.Partition}
	return key.AppendTo(dst)
}

// appendValue appends the value of a record. The record must not be a tombstone.
func appendValue(dst []byte, r *group.OffsetRecord) []byte {
	value := kmsg.OffsetCommitValue{Version: valueVersion, Offset: r.Offset, LeaderEpoch: r.LeaderEpoch, Metadata: r.Metadata, CommitTimestamp: r.TimeMs, TopicID: r.TopicID}
	if r.ExpireMs != 0 {
		value.Version, value.ExpireTimestamp = expiringVersion, r.ExpireMs
	}
	return value.AppendTo(dst)
}

// claimHeader has OffsetRecord.Claim. Not every version of the value has tagged fields, and other readers ignore a header.
const claimHeader = "mirror"

func headersOf(r *group.OffsetRecord) (h batch.Headers, size int) {
	if r.Claim == 0 {
		return h, 0
	}
	return batch.NewHeaders(batch.Header{Key: claimHeader, Value: binary.BigEndian.AppendUint64(nil, uint64(r.Claim))}), 1 + len(claimHeader) + 1 + 8
}

func claimOf(h batch.Headers) int64 {
	for key, value := range h.All() {
		if string(key) == claimHeader && len(value) == 8 {
			return int64(binary.BigEndian.Uint64(value))
		}
	}
	return 0
}

// decode reads a committed offset from a record. ok is false if the record has something else. The key begins with a version: 0 and 1
// are committed offsets, higher versions are groups and their members. The strings of r share the memory of the record.
func decode(rec batch.Record) (r group.OffsetRecord, ok bool, err error) {
	if len(rec.Key) < 2 {
		return r, false, errMalformed
	}
	if binary.BigEndian.Uint16(rec.Key) > keyVersion {
		return r, false, nil
	}
	var key kmsg.OffsetCommitKey
	if err := key.UnsafeReadFrom(rec.Key); err != nil {
		return r, false, fmt.Errorf("%w: key: %w", errMalformed, err)
	}
	r.Group, r.Topic, r.Partition, r.TimeMs = key.Group, key.Topic, key.Partition, rec.Timestamp
	if r.Partition < 0 {
		return r, false, nil
	}
	if rec.Value == nil {
		r.Deleted = true
		return r, true, nil
	}
	var value kmsg.OffsetCommitValue
	if err := value.UnsafeReadFrom(rec.Value); err != nil {
		return r, false, fmt.Errorf("%w: value: %w", errMalformed, err)
	}
	if rec.Headers.Len() > 0 {
		r.Claim = claimOf(rec.Headers)
	}
	if value.Version < 3 {
		value.LeaderEpoch = -1
	}
	if value.Version == expiringVersion && value.ExpireTimestamp > 0 {
		r.ExpireMs = value.ExpireTimestamp
	}
	r.Offset, r.LeaderEpoch, r.Metadata, r.TimeMs, r.TopicID = value.Offset, value.LeaderEpoch, value.Metadata, value.CommitTimestamp, value.TopicID
	return r, true, nil
}
