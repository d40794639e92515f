package batch

import (
	"encoding/binary"
	"errors"
	"io"
	"math/bits"
	"sync"

	"github.com/pierrec/lz4/v4"
)

// These constants describe the part of the LZ4 frame format that Kafka's
// Lz4BlockInputStream reads: one frame of independent blocks. Like Kafka, we refuse
// linked blocks, legacy frames and skippable frames, because Java consumers could not
// read them. Like Kafka, we ignore the content size, the content checksum and bytes
// after the end mark.
const (
	lz4Magic        = 0x184D2204
	lz4Stored       = 1 << 31 // flag in a block's size: the block is not compressed
	lz4Version      = 1 << 6
	lz4VersionMask  = 3 << 6
	lz4Independent  = 1 << 5
	lz4BlockSum     = 1 << 4
	lz4ContentSize  = 1 << 3
	lz4FlagReserved = 3
)

// lz4FirstTry is the size of the first output buffer, as a multiple of the size of the
// compressed block.
const lz4FirstTry = 8

var (
	errLZ4Header   = errors.New("lz4: corrupt or unsupported frame header")
	errLZ4Block    = errors.New("lz4: block larger than the frame allows")
	errLZ4Checksum = errors.New("lz4: block checksum mismatch")
)

type lz4Source struct {
	in       []byte
	buf      []byte
	maxBlock int // 0 before the frame's header is read
	blockSum bool
	most     int // limit on the size of a decompressed block; see limitBlocks
}

var lz4Sources = sync.Pool{New: func() any { return new(lz4Source) }}

func newLZ4Source(payload []byte) *lz4Source {
	s := lz4Sources.Get().(*lz4Source)
	s.in, s.maxBlock, s.most = payload, 0, maxExpanded
	return s
}

func (s *lz4Source) next() ([]byte, error) {
	if s.maxBlock == 0 {
		if err := s.header(); err != nil {
			return nil, err
		}
	}
	if len(s.in) < 4 {
		return nil, errTorn
	}
	word := binary.LittleEndian.Uint32(s.in)
	if word&^lz4Stored == 0 {
		return nil, io.EOF // the end mark stays in s.in, so further calls return io.EOF too
	}
	n := int(word &^ lz4Stored)
	if n > s.maxBlock {
		return nil, errLZ4Block
	}
	rest := s.in[4:]
	if len(rest) < n {
		return nil, errTorn
	}
	block := rest[:n]
	rest = rest[n:]
	if s.blockSum {
		if len(rest) < 4 {
			return nil, errTorn
		}
		if binary.LittleEndian.Uint32(rest) != xxHash32(block) {
			return nil, errLZ4Checksum
		}
		rest = rest[4:]
	}
	s.in = rest
	if word&lz4Stored != 0 {
		return block, nil
	}
	return s.expand(block)
}

// expand decompresses a block. The first buffer is large enough for most blocks. If it
// is too small, expand tries again with `limit` bytes. This is the largest possible size
// of the decompressed block: one compressed byte gives at most 255 bytes. The first
// buffer does not have the maximum block size of the frame's header, because this size
// is usually far too large. franz-go and other clients declare the format's default of 4
// MiB, even for small blocks.
func (s *lz4Source) expand(block []byte) ([]byte, error) {
	possible := min(s.maxBlock, 255*len(block)+16)
	limit := min(possible, s.most)
	first := lz4FirstTry * len(block)
	if len(block) < keepBuffer {
		first = min(first, keepBuffer) // a larger buffer would be allocated for each batch
	}
	for room := min(limit, max(cap(s.buf), first)); ; room = limit {
		s.buf = sized(s.buf, room)
		n, err := lz4.UncompressBlock(block, s.buf)
		// The library returns the same error for a small buffer and for corrupt data. So an
		// error is final only if the buffer had the largest possible size.
		if err != nil && room == limit && limit < possible {
			return nil, errExpanded
		}
		if err == nil || room == limit {
			return s.buf[:max(n, 0)], err
		}
	}
}

// header reads the frame's header: magic, flags, block size and header checksum.
func (s *lz4Source) header() error {
	if len(s.in) < 7 {
		return errTorn
	}
	flags, size := s.in[4], s.in[5]
	end := lz4HeaderChecksumAt(s.in)
	switch {
	case binary.LittleEndian.Uint32(s.in) != lz4Magic,
		flags&lz4VersionMask != lz4Version,
		flags&lz4Independent == 0,
		flags&lz4FlagReserved != 0,
		size&^(7<<4) != 0 || size>>4 < 4:
		return errLZ4Header
	case len(s.in) <= end:
		return errTorn
	case byte(xxHash32(s.in[4:end])>>8) != s.in[end]:
		return errLZ4Header
	}
	s.blockSum = flags&lz4BlockSum != 0
	s.maxBlock = 1 << (8 + 2*(size>>4)) // 4: 64 KiB, 5: 256 KiB, 6: 1 MiB, 7: 4 MiB
	s.in = s.in[end+1:]
	return nil
}

// lz4HeaderChecksumAt returns the position of the last byte of a frame's header.
func lz4HeaderChecksumAt(frame []byte) int {
	if frame[4]&lz4ContentSize != 0 {
		return 14
	}
	return 6
}

func (s *lz4Source) release() {
	s.in = nil
	if cap(s.buf) > keepBuffer {
		s.buf = nil
	}
	lz4Sources.Put(s)
}

// xxHash32 returns the checksum of the LZ4 frame format: 32-bit xxHash with seed 0.
func xxHash32(p []byte) uint32 {
	const (
		prime1 uint32 = 2654435761
		prime2 uint32 = 2246822519
		prime3 uint32 = 3266489917
		prime4 uint32 = 668265263
		prime5 uint32 = 374761393
	)
	n := uint32(len(p))
	h := prime5
	if len(p) >= 16 {
		// The sums below overflow. Go allows this for variables, but not for constants.
		one, two := prime1, prime2
		lane := [4]uint32{one + two, two, 0, -one}
		for ; len(p) >= 16; p = p[16:] {
			for i := range lane {
				word := binary.LittleEndian.Uint32(p[4*i:])
				lane[i] = bits.RotateLeft32(lane[i]+word*prime2, 13) * prime1
			}
		}
		h = bits.RotateLeft32(lane[0], 1) + bits.RotateLeft32(lane[1], 7) +
			bits.RotateLeft32(lane[2], 12) + bits.RotateLeft32(lane[3], 18)
	}
	h += n
	for ; len(p) >= 4; p = p[4:] {
		h = bits.RotateLeft32(h+binary.LittleEndian.Uint32(p)*prime3, 17) * prime4
	}
	for _, b := range p {
		h = bits.RotateLeft32(h+uint32(b)*prime5, 11) * prime1
	}
	h = (h ^ h>>15) * prime2
	h = (h ^ h>>13) * prime3
	return h ^ h>>16
}
