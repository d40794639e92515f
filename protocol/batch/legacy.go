package batch

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"math"

	"github.com/twmb/franz-go/pkg/kerr"
)

// maxWrapped limits the messages inside a compressed message, which are in memory together.
const maxWrapped = 64 << 20

// message has the format v0 or v1. If it has a codec, it is a wrapper: its value has further messages, and its offset is that of the last.
type message struct {
	Record
	magic, attributes byte
}

// keyAt returns the position of the key in a message. It follows the offset, length, checksum, magic, attributes, a
// timestamp in format v1, and the length of the key.
func keyAt(magic byte) int { return magicAt + 2 + 8*int(magic) + 4 }

// NextConverted is like Next, but turns a message of format v0 or v1 into a new batch with the same offsets, timestamps and codec, and without
// a leader epoch. It never joins messages, so the batches do not depend on where p begins or ends.
func NextConverted(p []byte) (b Batch, rest []byte, err error) {
	if len(p) <= magicAt || p[magicAt] >= Magic {
		return Next(p)
	}
	m, rest, err := nextMessage(p)
	if err == ErrShort {
		return nil, nil, err
	} else if err == nil {
		b, err = m.convert()
	}
	if err != nil {
		return nil, nil, fmt.Errorf("message of format v%d at offset %d: %v: %w", p[magicAt], Batch(p).BaseOffset(), err, kerr.CorruptMessage)
	}
	return b, rest, nil
}

func nextMessage(p []byte) (m message, rest []byte, _ error) {
	if len(p) <= magicAt {
		return m, nil, ErrShort
	}
	be := binary.BigEndian
	m.Offset, m.Timestamp, m.magic = int64(be.Uint64(p)), NoTimestamp, p[magicAt]
	switch length := int(int32(be.Uint32(p[lengthAt:]))); {
	case m.magic >= Magic || length < minLegacyLength+8*int(m.magic):
		return m, nil, errors.New("invalid header")
	case length > len(p)-logOverhead:
		return m, nil, ErrShort
	default:
		p, rest = p[:logOverhead+length], p[logOverhead+length:]
	}
	if crc32.ChecksumIEEE(p[magicAt:]) != be.Uint32(p[logOverhead:]) {
		return m, nil, errors.New("checksum mismatch")
	}
	if m.attributes, p = p[magicAt+1], p[magicAt+2:]; m.magic == 1 {
		m.Timestamp, p = int64(be.Uint64(p)), p[8:]
	}
	for _, field := range []*[]byte{&m.Key, &m.Value} {
		if len(p) < 4 {
			return m, nil, errFields
		}
		n := int(int32(be.Uint32(p)))
		if p = p[4:]; n > len(p) {
			return m, nil, errFields
		} else if n >= 0 {
			*field, p = p[:n], p[n:]
		}
	}
	if len(p) > 0 {
		return m, nil, errFields
	}
	return m, rest, nil
}

func (m message) convert() (Batch, error) {
	if m.Offset < 0 {
		return nil, errors.New("negative offset")
	}
	w := NewBuilder()
	w.BaseOffset, w.Codec = m.Offset, m.codec()
	if m.attributes&logAppendTimeBit != 0 {
		w.LogAppendTime = m.Timestamp
	}
	if w.Codec == None {
		return w.Add(m.Record).Build(), nil
	}
	p, err := m.unwrap(w.Codec)
	last := int64(-1)
	for err == nil && len(p) > 0 {
		var inner message
		if inner, p, err = nextMessage(p); w.Len() == 0 {
			w.BaseOffset = inner.Offset
		}
		switch {
		case err != nil:
		case inner.magic != m.magic || inner.attributes&codecMask != 0:
			err = errors.New("an inner message has a different format or is compressed")
		case inner.Offset <= last || inner.Offset-w.BaseOffset > math.MaxInt32:
			err = errors.New("the inner offsets are out of order")
		default:
			w.AddAt(inner.Record)
			last = inner.Offset
		}
	}
	if err != nil {
		return nil, err
	}
	// Inner offsets are absolute in v0, and relative in v1 (KIP-31).
	if last < 0 || last > m.Offset || m.magic == 0 && last != m.Offset {
		return nil, errors.New("the last inner offset does not match the wrapper message's offset")
	}
	w.BaseOffset += m.Offset - last
	return w.Build(), nil
}

func (m message) codec() Codec { return Codec(m.attributes & codecMask) }

// payload returns the compressed messages of a wrapper. In format v0, the checksum of an LZ4 frame header is unreliable
// (KIP-57), so payload corrects it in a copy.
func (m message) payload() []byte {
	if m.codec() != LZ4 || m.magic != 0 || len(m.Value) <= 14 {
		return m.Value
	}
	frame := bytes.Clone(m.Value)
	at := lz4HeaderChecksumAt(frame)
	frame[at] = byte(xxHash32(frame[4:at]) >> 8)
	return frame
}

func (m message) unwrap(codec Codec) (all []byte, _ error) {
	if codec > LZ4 {
		return nil, fmt.Errorf("unsupported compression codec %d", codec)
	}
	src := expand(codec, m.payload())
	defer src.release()
	limitBlocks(src, maxWrapped)
	for {
		switch piece, err := src.next(); {
		case err == io.EOF:
			return all, nil
		case err != nil:
			return nil, err
		case len(all)+len(piece) > maxWrapped:
			return nil, errExpanded
		default:
			all = append(all, piece...)
		}
	}
}
