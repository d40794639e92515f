package batch

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
)

// UpConversion holds the topic settings that UpConvert depends on.
type UpConversion struct {
	// MaxBytes limits each message and the resulting batch (max.message.bytes). 0 means no limit.
	MaxBytes int
	// Compression is the compression of the result. If it is nil, the result keeps the producer's codec.
	Compression *Compression
	// LogAppendTime is set if the broker assigns the timestamps.
	LogAppendTime bool
}

// IsMessageSet reports whether records begin with a message of format v0 or v1.
func IsMessageSet(records []byte) bool { return len(records) > magicAt && records[magicAt] < Magic }

// UpConvert converts a producer's message set of format v0 or v1 to a single batch, which still has to pass
// ValidateRecords. As in Kafka 3.9, the set consists of either uncompressed messages or one compressed wrapper message,
// and the producer's offsets are ignored. Records from format v0 have NoTimestamp.
//
// Messages are streamed from the decompressor to the compressor, so only the result is in memory as a whole.
//
// The error wraps kerr.CorruptMessage, kerr.InvalidRecord, kerr.InvalidTimestamp, kerr.MessageTooLarge or
// kerr.UnsupportedCompressionType.
//
// Deviation: a truncated last message is an error. Kafka drops it and acknowledges the request.
func UpConvert(set []byte, topic UpConversion) (Batch, error) {
	first, err := checkMessageSet(set, topic)
	if err != nil {
		return nil, err
	}

	payload := set
	if first.codec() != None {
		payload = first.payload()
	}
	to := Compression{Codec: first.codec()}
	if topic.Compression != nil {
		to = *topic.Compression
	}

	out := &sink{p: make([]byte, HeaderSize, HeaderSize+len(set)), limit: topic.MaxBytes}
	c := upConverter{
		in:       newPayloadScanner(first.codec(), payload),
		out:      newCompressor(to, out),
		header:   NewBuilder(),
		magic:    first.magic,
		override: NoTimestamp,
		pending:  make([]byte, 0, min(4*len(set), 2*flushBytes)),
	}
	defer c.in.close()
	defer c.out.release()
	c.header.Codec = to.Codec
	if first.codec() != None && first.hasLogAppendTime() {
		c.override = first.Timestamp
	}

	if err := c.run(); err != nil {
		if _, classified := errors.AsType[*kerr.Error](err); !classified {
			err = fmt.Errorf("%w: %w", torn(err), kerr.InvalidRecord)
		}
		return nil, fmt.Errorf("message set of format v%d: %w", first.magic, err)
	}
	return c.header.seal(out.p), nil
}

func (m message) hasLogAppendTime() bool { return m.magic == 1 && m.attributes&logAppendTimeBit != 0 }

// checkMessageSet validates the outer messages of a set, and returns the first.
func checkMessageSet(set []byte, topic UpConversion) (first message, err error) {
	for rest := set; ; {
		m, after, err := nextMessage(rest)
		isFirst := len(rest) == len(set)
		size := len(rest) - len(after)
		switch {
		case !isFirst && len(rest) > magicAt && rest[magicAt] != first.magic && rest[magicAt] <= Magic:
			return message{}, fmt.Errorf("message set mixes formats v%d and v%d: %w",
				first.magic, rest[magicAt], kerr.InvalidRecord)
		case err != nil:
			return message{}, corrupt("message at byte %d of the message set: %v", len(set)-len(rest), err)
		case topic.MaxBytes > 0 && size > topic.MaxBytes:
			return message{}, fmt.Errorf("message of %d bytes exceeds the limit of %d: %w",
				size, topic.MaxBytes, kerr.MessageTooLarge)
		case m.codec() == Zstd:
			return message{}, fmt.Errorf("format v%d does not allow zstd: %w", m.magic, kerr.InvalidRecord)
		case !m.codec().known():
			return message{}, fmt.Errorf("unknown compression codec %d: %w", m.codec(), kerr.UnsupportedCompressionType)
		case m.codec() != None && size != len(set):
			return message{}, fmt.Errorf("a compressed message must be alone in its set: %w", kerr.InvalidRecord)
		case topic.LogAppendTime && m.hasLogAppendTime():
			return message{}, fmt.Errorf("a producer must not set LogAppendTime: %w", kerr.InvalidTimestamp)
		}

		if isFirst {
			first = m
		}
		if len(after) == 0 {
			return first, nil
		}
		rest = after
	}
}

// flushBytes is how many bytes a conversion collects before it passes them to the compressor.
const flushBytes = 32 << 10

// upConverter rewrites a stream of uncompressed messages as records.
type upConverter struct {
	in       *scanner
	out      compressor
	header   *Builder // tracks the header fields; the records bypass it
	magic    byte
	override int64 // the timestamp of all records, or NoTimestamp

	pending []byte   // output that is not compressed yet
	crc     uint32   // of the bytes of the current message so far
	field   [32]byte // buffer for the fixed-size fields
}

func (c *upConverter) run() error {
	for {
		if len(c.in.unread) == 0 {
			err := c.in.fill()
			if err == io.EOF {
				break
			}
			if err != nil {
				return err
			}
		}
		if err := c.convertMessage(); err != nil {
			return fmt.Errorf("message %d: %w", c.header.count, torn(err))
		}
	}

	if c.header.count == 0 {
		return errors.New("the compressed message is empty")
	}
	if err := c.flush(); err != nil {
		return err
	}
	return c.out.Close()
}

// messageHeader holds the fields of a message that precede its key. Sizes are in bytes.
type messageHeader struct {
	crc       uint32
	timestamp int64
	keySize   int64 // -1 for null
	valueSize int64 // derived from the size of the message, so 0 for null
}

func (c *upConverter) readHeader() (messageHeader, error) {
	p := c.field[:keyAt(c.magic)]
	if err := c.in.readFull(p); err != nil {
		return messageHeader{}, err
	}
	if p[magicAt] != c.magic || Codec(p[magicAt+1]&codecMask) != None {
		return messageHeader{}, errors.New("an inner message has a different format or is compressed")
	}

	be := binary.BigEndian
	h := messageHeader{crc: be.Uint32(p[logOverhead:]), timestamp: c.override}
	if c.magic == 1 && c.override == NoTimestamp {
		h.timestamp = int64(be.Uint64(p[magicAt+2:]))
	}
	size := logOverhead + int64(int32(be.Uint32(p[lengthAt:])))
	h.keySize = max(int64(int32(be.Uint32(p[len(p)-4:]))), -1)
	h.valueSize = size - int64(len(p)) - max(h.keySize, 0) - 4
	switch {
	case h.valueSize < 0:
		return messageHeader{}, corrupt("%v", errFields)
	case c.in.src != nil && size > int64(c.in.record):
		return messageHeader{}, errRecordBound
	}
	c.crc = crc32.ChecksumIEEE(p[magicAt:])
	return h, nil
}

// convertMessage copies one message to the output. The checksum can be verified only afterwards, which is safe because
// an error discards the whole output.
func (c *upConverter) convertMessage() error {
	h, err := c.readHeader()
	if err != nil {
		return err
	}
	offsetDelta := int64(c.header.count)
	c.header.track(c.header.count, h.timestamp)
	timestampDelta := h.timestamp - c.header.baseTime

	// The lengths of a null and an empty value have the same size, so the record size is known before the value.
	const attributesAndHeaderCount = 2
	size := attributesAndHeaderCount + varintSize(timestampDelta) + varintSize(offsetDelta) +
		varintSize(h.keySize) + varintSize(h.valueSize)
	c.pending = binary.AppendVarint(c.pending, int64(size)+max(h.keySize, 0)+h.valueSize)
	c.pending = append(c.pending, 0)
	c.pending = binary.AppendVarint(c.pending, timestampDelta)
	c.pending = binary.AppendVarint(c.pending, offsetDelta)
	if err := c.copyField(h.keySize); err != nil {
		return err
	}

	length := c.field[:4]
	if err := c.in.readFull(length); err != nil {
		return err
	}
	c.crc = crc32.Update(c.crc, crc32.IEEETable, length)
	valueSize := max(int64(int32(binary.BigEndian.Uint32(length))), -1)
	if max(valueSize, 0) != h.valueSize {
		return corrupt("%v", errFields)
	}
	if err := c.copyField(valueSize); err != nil {
		return err
	}
	c.pending = append(c.pending, 0)

	if c.crc != h.crc {
		return corrupt("checksum mismatch")
	}
	return nil
}

// copyField copies a key or value, preceded by its size.
func (c *upConverter) copyField(size int64) error {
	c.pending = binary.AppendVarint(c.pending, size)
	for {
		if len(c.pending) >= flushBytes {
			if err := c.flush(); err != nil {
				return err
			}
		}
		if size <= 0 {
			return nil
		}

		at := len(c.pending)
		n := int(min(size, flushBytes))
		c.pending = slices.Grow(c.pending, n)[:at+n]
		if err := c.in.readFull(c.pending[at:]); err != nil {
			return err
		}
		c.crc = crc32.Update(c.crc, crc32.IEEETable, c.pending[at:])
		size -= int64(n)
	}
}

func (c *upConverter) flush() error {
	_, err := c.out.Write(c.pending)
	c.pending = c.pending[:0]
	return err
}
