package batch

import (
	"encoding/binary"
	"errors"
	"io"
	"strings"
	"sync"

	"github.com/golang/snappy"
)

// xerialHeader begins the format of snappy-java, which Java clients write and every
// client reads. It has a magic, the version and the oldest compatible version, both 1.
// Then frames follow: a big-endian size and a block of raw snappy.
const (
	xerialMagic     = "\x82SNAPPY\x00"
	xerialHeader    = xerialMagic + "\x00\x00\x00\x01\x00\x00\x00\x01"
	xerialBlockSize = 32 << 10 // bytes before compression, as in snappy-java
)

var errSnappy = errors.New("snappy: corrupt block")

// snappySource reads the format of snappy-java. If the input does not begin with the
// magic of this format, it is one raw block, as librdkafka writes it.
type snappySource struct {
	in     []byte
	framed bool
	buf    []byte
	most   uint64 // bytes of a block after decompression
}

var snappySources = sync.Pool{New: func() any { return new(snappySource) }}

func newSnappySource(payload []byte) *snappySource {
	s := snappySources.Get().(*snappySource)
	s.in, s.framed, s.most = payload, false, maxExpanded
	if len(payload) >= len(xerialHeader) && strings.HasPrefix(string(payload[:len(xerialHeader)]), xerialMagic) {
		s.in, s.framed = payload[len(xerialHeader):], true
	}
	return s
}

func (s *snappySource) next() ([]byte, error) {
	if len(s.in) == 0 {
		return nil, io.EOF
	}
	block := s.in
	if s.framed {
		if len(s.in) < 4 {
			return nil, errTorn
		}
		n := binary.BigEndian.Uint32(s.in)
		if uint64(n) > uint64(len(s.in)-4) {
			return nil, errTorn
		}
		block = s.in[4 : 4+n]
	}
	s.in = s.in[len(block):]
	if s.framed {
		s.in = s.in[4:]
	}
	// The best element turns 3 bytes into 64. So a wrong size allocates no more than a valid block of this length can.
	size, w := binary.Uvarint(block)
	if w <= 0 || w > binary.MaxVarintLen32 || size > min(maxExpanded, uint64(len(block))*64/3) {
		return nil, errSnappy
	}
	if size > s.most {
		return nil, errExpanded
	}
	s.buf = sized(s.buf, int(size))
	// The fast decoder of klauspost/compress would accept a copy with offset 0, an extension of S2 that consumers cannot read.
	content, err := snappy.Decode(s.buf, block)
	if err != nil {
		return nil, errSnappy
	}
	return content, nil
}

func (s *snappySource) release() {
	s.in = nil
	if cap(s.buf) > keepBuffer {
		s.buf = nil // too large for the pool; only raw blocks need it, because they can expand 21 times
	}
	snappySources.Put(s)
}
