package main

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"

	"github.com/twmb/franz-go/pkg/kbin"

	"blumfeld/protocol/batch"
)

// readMessages decodes the whole messages of a message set, and reports whether a partial message follows them.
func readMessages(set []byte) (all []message, partial bool, err error) {
	for len(set) >= messageCRCAt {
		end := messageCRCAt + int64(binary.BigEndian.Uint32(set[messageSizeAt:]))
		if end > int64(len(set)) {
			break
		}
		m, err := readMessage(set[:end])
		if err != nil {
			return all, false, err
		}
		all, set = append(all, m), set[end:]
	}
	return all, len(set) > 0, nil
}

func readMessage(p []byte) (message, error) {
	r := kbin.Reader{Src: p}
	m := message{offset: r.Int64(), timestamp: -1}
	r.Int32() // the size
	crc := r.Uint32()
	m.magic, m.attributes = byte(r.Int8()), byte(r.Int8())
	if m.magic > 1 {
		return m, fmt.Errorf("magic %d", m.magic)
	}
	if m.magic == 1 {
		m.timestamp = r.Int64()
	}
	m.key, m.value = r.NullableBytes(), r.NullableBytes()
	if !r.Ok() || len(r.Src) > 0 {
		return m, errors.New("the fields do not match the size")
	}
	if crc != crc32.ChecksumIEEE(p[messageMagicAt:]) {
		return m, errors.New("checksum mismatch")
	}
	return m, nil
}

func (m message) codec() batch.Codec { return batch.Codec(m.attributes & messageCodecMask) }

// unwrap returns the messages in a wrapper as a client sees them: with absolute offsets, and with the wrapper's timestamp
// type and, for LogAppendTime, its timestamp. An uncompressed message contains only itself.
func (m message) unwrap() (inner []message, framing string, err error) {
	if m.codec() == batch.None {
		return []message{m}, "", nil
	}
	content, framing, err := decompress(m.codec(), m.value)
	if err != nil {
		return nil, framing, err
	}
	inner, partial, err := readMessages(content)
	if err != nil {
		return nil, framing, err
	}
	if partial || len(inner) == 0 {
		return nil, framing, errors.New("the wrapper is empty or ends with a partial message")
	}
	if m.magic == 0 {
		return inner, framing, nil
	}
	base := m.offset - inner[len(inner)-1].offset
	for i := range inner {
		inner[i].offset += base
		inner[i].attributes = inner[i].attributes&^logAppendTimeBit | m.attributes&logAppendTimeBit
		if m.attributes&logAppendTimeBit != 0 {
			inner[i].timestamp = m.timestamp
		}
	}
	return inner, framing, nil
}

// records converts the records that a consumer at offset `from` takes from a message to fields, and returns the consumer's
// next offset. A record from a wrapper has the wrapper's codec and framing, but not its compressed bytes, which depend on the
// compressor.
func (m message) records(from int64, s *symbols) (all []*field, next int64) {
	inner, framing, err := m.unwrap()
	if err != nil {
		return []*field{leaf("Invalid", err.Error())}, max(from, m.offset+1)
	}
	latest := slices.MaxFunc(inner, func(a, b message) int { return cmp.Compare(a.timestamp, b.timestamp) })
	for _, one := range inner {
		if one.offset < from {
			continue
		}
		from = one.offset + 1
		o := &field{kind: objectField}
		o.add(leaf("Offset", fmt.Sprint(one.offset)))
		o.add(leaf("Magic", fmt.Sprint(one.magic)))
		o.add(leaf("Attributes", fmt.Sprint(one.attributes)))
		o.add(leaf("Timestamp", s.time(one.timestamp)))
		o.add(leaf("Key", bytesField("", one.key, s).text))
		o.add(leaf("Value", bytesField("", one.value, s).text))
		if m.codec() != batch.None {
			o.add(leaf("Wrapper", fmt.Sprintf("v%d %s %s", m.magic, m.codec(), framing)))
			o.add(leaf("WrapperMatches", fmt.Sprint(m.timestamp == latest.timestamp && m.offset == inner[len(inner)-1].offset)))
		}
		all = append(all, o)
	}
	return all, from
}
