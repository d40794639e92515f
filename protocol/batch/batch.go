package batch

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"math"

	"github.com/twmb/franz-go/pkg/kerr"
)

// Positions of the header's fields. The CRC covers all bytes from the attributes on.
// It does not cover base offset, length, leader epoch and magic. So a leader can set
// base offset and leader epoch without a new checksum (KIP-98, KIP-101).
const (
	baseOffsetAt      = 0
	lengthAt          = 8
	leaderEpochAt     = 12
	magicAt           = 16
	crcAt             = 17
	attributesAt      = 21
	lastOffsetDeltaAt = 23
	baseTimestampAt   = 27
	maxTimestampAt    = 35
	producerIDAt      = 43
	producerEpochAt   = 51
	baseSequenceAt    = 53
	countAt           = 57

	// HeaderSize is the size in bytes of a batch without records.
	HeaderSize = 61

	// logOverhead is the size of the fields that the length field does not count:
	// the base offset and the length itself.
	logOverhead = 12

	// Magic is the only record format that this broker stores (KIP-98).
	Magic = 2

	// minLegacyLength is the smallest valid length in any record format. An empty
	// message v0 has this length. With a smaller length the bytes are not a batch.
	minLegacyLength = 14
)

// Attribute bits, in the low byte of the attributes field.
const (
	codecMask         = 0x07
	logAppendTimeBit  = 0x08
	transactionalBit  = 0x10
	controlBit        = 0x20
	deleteHorizonBit  = 0x40
	attributesLowByte = attributesAt + 1
)

// Values of header fields that are not set.
const (
	NoTimestamp     int64 = -1
	NoProducerID    int64 = -1
	NoProducerEpoch int16 = -1
	NoSequence      int32 = -1
	NoLeaderEpoch   int32 = -1
)

// ErrShort means that the bytes end inside a batch. Either a read stopped at a size limit
// and more bytes follow, or a write was interrupted by a kill or a crash.
var ErrShort = errors.New("truncated record batch")

// castagnoli is built once, so that no checksum allocates.
var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Batch holds the bytes of exactly one record batch of format v2, as on the wire and
// on disk. Its accessors read the header in place. They need a batch from Next: it has
// at least HeaderSize bytes, as many bytes as its length field says, and magic 2. To
// check the content, call Validate.
type Batch []byte

// Next returns the first batch in p. The result `rest` holds the bytes after this batch.
// Both results share memory with p.
//
// Next returns ErrShort if p is empty or ends inside the batch. It returns
// kerr.CorruptMessage if the length or the magic is invalid. It returns
// kerr.InvalidRecord for a message of format v0 or v1: Kafka removed these formats in
// 4.0 (KIP-724).
func Next(p []byte) (b Batch, rest []byte, err error) {
	if len(p) < logOverhead {
		return nil, p, ErrShort
	}
	length := int32(binary.BigEndian.Uint32(p[lengthAt:]))
	if length < minLegacyLength || length > math.MaxInt32-logOverhead {
		return nil, p, corrupt("Record size %d is less than the minimum record overhead (%d)", length, minLegacyLength)
	}
	if len(p) <= magicAt {
		return nil, p, ErrShort
	}
	switch magic := int8(p[magicAt]); {
	case magic < 0 || magic > Magic:
		return nil, p, corrupt("Invalid magic found in record: %d", magic)
	case magic < Magic:
		return nil, p, fmt.Errorf("message has magic %d, but only %d is supported: %w", magic, Magic, kerr.InvalidRecord)
	}
	size := logOverhead + int(length)
	if size < HeaderSize {
		return nil, p, fmt.Errorf("record batch of %d bytes is smaller than its header: %w", size, kerr.CorruptMessage)
	}
	if len(p) < size {
		return nil, p, ErrShort
	}
	return Batch(p[:size:size]), p[size:], nil
}

// corrupt returns kerr.CorruptMessage with the same error text as Kafka, because
// producers see this text.
func corrupt(format string, args ...any) error {
	return fmt.Errorf("%s: %w", fmt.Sprintf(format, args...), kerr.CorruptMessage)
}

// SizeOf returns the size in bytes of the first batch in p. The first 17 bytes of the
// batch, up to the magic, are enough: SizeOf returns ErrShort only if p has fewer bytes.
// Its other errors are the same as those of Next.
func SizeOf(p []byte) (int, error) {
	_, _, err := Next(p)
	if err != nil && !(errors.Is(err, ErrShort) && len(p) > magicAt) {
		return 0, err
	}
	return logOverhead + int(binary.BigEndian.Uint32(p[lengthAt:])), nil
}

// FromProduce returns the batch that a producer sends to one partition. `records` is the
// field with this name in the Produce request, and `version` is the request's version.
// FromProduce checks the rules of Kafka's ProduceRequest: there is exactly one complete
// batch of magic 2, and versions 3 to 6 do not allow zstd (KIP-110). Like Kafka, it silently
// drops an incomplete second batch. For the formats of older versions, see UpConvert.
//
// The error is kerr.InvalidRecord, kerr.UnsupportedCompressionType or
// kerr.CorruptMessage.
func FromProduce(records []byte, version int16) (Batch, error) {
	b, rest, err := Next(records)
	switch {
	case errors.Is(err, ErrShort):
		return nil, fmt.Errorf("no complete record batch in %d bytes of partition data: %w", len(records), kerr.InvalidRecord)
	case err != nil:
		return nil, err
	case 3 <= version && version < 7 && b.Codec() == Zstd:
		return nil, fmt.Errorf("zstd is not allowed in Produce version %d: %w", version, kerr.UnsupportedCompressionType)
	}
	switch _, _, err := Next(rest); {
	case err == nil:
		return nil, fmt.Errorf("more than one record batch for a partition: %w", kerr.InvalidRecord)
	case !errors.Is(err, ErrShort):
		return nil, err
	}
	return b, nil
}

// BaseOffset returns the offset that the first record got when the batch was appended.
// Compaction may remove this record, but it does not change the base offset. Producers
// send batches with the base offset 0.
func (b Batch) BaseOffset() int64 { return b.int64(baseOffsetAt) }

// LastOffset returns the offset that the last record got when the batch was appended.
func (b Batch) LastOffset() int64 { return b.BaseOffset() + int64(b.LastOffsetDelta()) }

// LastOffsetDelta returns LastOffset relative to BaseOffset.
func (b Batch) LastOffsetDelta() int32 { return b.int32(lastOffsetDeltaAt) }

// LeaderEpoch returns the epoch of the leader that appended the batch (KIP-101).
func (b Batch) LeaderEpoch() int32 { return b.int32(leaderEpochAt) }

// Magic returns the record format, which is 2.
func (b Batch) Magic() int8 { return int8(b[magicAt]) }

// CRC returns the checksum in the header.
func (b Batch) CRC() uint32 { return binary.BigEndian.Uint32(b[crcAt:]) }

// BaseTimestamp returns the batch's base timestamp in ms since the Unix epoch, or
// NoTimestamp. The records' timestamps are relative to it. If HasDeleteHorizon returns
// true, the base timestamp is also the time from which compaction may delete the batch's
// tombstones.
func (b Batch) BaseTimestamp() int64 { return b.int64(baseTimestampAt) }

// MaxTimestamp returns the largest timestamp of the batch's records in ms. If
// LogAppendTime returns true, this is the time of the append.
func (b Batch) MaxTimestamp() int64 { return b.int64(maxTimestampAt) }

// ProducerID returns the id of an idempotent producer, or NoProducerID.
func (b Batch) ProducerID() int64 { return b.int64(producerIDAt) }

// HasProducerID reports whether an idempotent producer wrote the batch.
func (b Batch) HasProducerID() bool { return b.ProducerID() > NoProducerID }

// ProducerEpoch returns the producer's epoch. The broker refuses a batch if a producer
// with the same id already has a higher epoch.
func (b Batch) ProducerEpoch() int16 { return int16(binary.BigEndian.Uint16(b[producerEpochAt:])) }

// BaseSequence returns the producer's sequence number of the first record, or NoSequence.
func (b Batch) BaseSequence() int32 { return b.int32(baseSequenceAt) }

// LastSequence returns the sequence number of the last record, or NoSequence.
func (b Batch) LastSequence() int32 {
	if b.BaseSequence() == NoSequence {
		return NoSequence
	}
	return AddSequence(b.BaseSequence(), b.LastOffsetDelta())
}

// AddSequence returns the sequence number n steps after seq. After math.MaxInt32 the
// sequence continues with 0. The arguments must not be negative.
func AddSequence(seq, n int32) int32 {
	return int32((int64(seq) + int64(n)) & math.MaxInt32)
}

// Count returns the number of records in the batch. After compaction it can be smaller
// than the range of offsets, or 0.
func (b Batch) Count() int32 { return b.int32(countAt) }

// Codec returns the compression codec of the records.
func (b Batch) Codec() Codec { return Codec(b[attributesLowByte] & codecMask) }

// LogAppendTime reports whether the broker has set the timestamps. Then the timestamp
// of every record is MaxTimestamp.
func (b Batch) LogAppendTime() bool { return b.has(logAppendTimeBit) }

// IsTransactional reports whether the batch belongs to a transaction.
func (b Batch) IsTransactional() bool { return b.has(transactionalBit) }

// IsControl reports whether the batch holds control records: commit and abort markers,
// or leader changes. Consumers do not return them to the application.
func (b Batch) IsControl() bool { return b.has(controlBit) }

// HasDeleteHorizon reports whether BaseTimestamp is a delete horizon (KIP-534).
func (b Batch) HasDeleteHorizon() bool { return b.has(deleteHorizonBit) }

// Payload returns the bytes of the records, compressed with Codec.
func (b Batch) Payload() []byte { return b[HeaderSize:] }

// Validate checks the header: magic, length, CRC-32C, counts, offsets and codec. Its
// rules hold for every batch, from a producer, a leader or a disk. ValidateRecords has
// the additional rules for producers. Validate does not read the records and allocates
// nothing.
//
// Validate returns kerr.CorruptMessage if the bytes changed after the batch was built.
// Then a client can send the batch again. It returns kerr.InvalidRecord if the checksum
// is right but other fields are invalid, and kerr.UnsupportedCompressionType for an
// unknown codec.
func (b Batch) Validate() error {
	if len(b) < HeaderSize {
		return fmt.Errorf("record batch of %d bytes is smaller than its header: %w", len(b), kerr.CorruptMessage)
	}
	if length := b.int32(lengthAt); int64(length)+logOverhead != int64(len(b)) {
		return fmt.Errorf("record batch of %d bytes has mismatched length field %d: %w", len(b), length, kerr.CorruptMessage)
	}
	if b.Magic() != Magic {
		return fmt.Errorf("record batch has invalid magic %d: %w", b.Magic(), kerr.CorruptMessage)
	}
	if crc := b.computeCRC(); crc != b.CRC() {
		return fmt.Errorf("record batch at offset %d has checksum %08x, expected %08x: %w", b.BaseOffset(), b.CRC(), crc, kerr.CorruptMessage)
	}
	// The checksum is right, so an invalid value below comes from the program that built
	// the batch.
	base, delta, count := b.BaseOffset(), b.LastOffsetDelta(), b.Count()
	if base < 0 || delta < 0 || base > math.MaxInt64-int64(delta) {
		return fmt.Errorf("record batch has an invalid offset range (base offset %d, last offset delta %d): %w", base, delta, kerr.InvalidRecord)
	}
	if count < 0 || int64(count) > int64(delta)+1 {
		return fmt.Errorf("record batch at offset %d has %d records, but spans %d offsets: %w", base, count, int64(delta)+1, kerr.InvalidRecord)
	}
	if !b.Codec().known() {
		return fmt.Errorf("record batch at offset %d: unknown compression codec %d: %w", base, b.Codec(), kerr.UnsupportedCompressionType)
	}
	return nil
}

// Stamp sets the two fields that a leader assigns. The CRC does not cover them.
func (b Batch) Stamp(baseOffset int64, leaderEpoch int32) {
	binary.BigEndian.PutUint64(b[baseOffsetAt:], uint64(baseOffset))
	binary.BigEndian.PutUint32(b[leaderEpochAt:], uint32(leaderEpoch))
}

// StampLogAppendTime sets the timestamp of all records to the time `ms`, for topics
// with message.timestamp.type=LogAppendTime. It also updates the CRC.
func (b Batch) StampLogAppendTime(ms int64) {
	b[attributesLowByte] |= logAppendTimeBit
	b.putMaxTimestamp(ms)
}

// StampCreateTime sets MaxTimestamp to `ms`, and LogAppendTime to false. The caller
// passes the largest timestamp of the records. Like Kafka, the leader corrects these
// fields before it appends a batch, because a producer can set wrong values. If
// StampCreateTime changes a field, it also updates the CRC.
func (b Batch) StampCreateTime(ms int64) {
	if b.MaxTimestamp() != ms || b.LogAppendTime() {
		b[attributesLowByte] &^= logAppendTimeBit
		b.putMaxTimestamp(ms)
	}
}

func (b Batch) putMaxTimestamp(ms int64) {
	binary.BigEndian.PutUint64(b[maxTimestampAt:], uint64(ms))
	b.putCRC()
}

func (b Batch) putCRC()            { binary.BigEndian.PutUint32(b[crcAt:], b.computeCRC()) }
func (b Batch) computeCRC() uint32 { return crc32.Checksum(b[attributesAt:], castagnoli) }

func (b Batch) has(bit byte) bool  { return b[attributesLowByte]&bit != 0 }
func (b Batch) int32(at int) int32 { return int32(binary.BigEndian.Uint32(b[at:])) }
func (b Batch) int64(at int) int64 { return int64(binary.BigEndian.Uint64(b[at:])) }
