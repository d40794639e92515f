package batch

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"io"
	"sync"

	"github.com/klauspost/compress/gzip"
)

const (
	gzipPlain    = "\x1f\x8b\x08\x00" // begins a header without optional fields
	gzipHeader   = 10
	gzipTrailer  = 8 // the checksum and the size of the content
	gzipMaxRatio = 1032
	gzipPiece    = 16 << 10
)

// gzipSource reads any number of gzip members, like Java's GZIPInputStream.
type gzipSource struct {
	payload      []byte
	opened, done bool
	buf          []byte
	inflater     inflater
	in           bytes.Reader
	z            gzip.Reader
}

var gzipSources = sync.Pool{New: func() any { return new(gzipSource) }}

func newGzipSource(payload []byte) *gzipSource {
	s := gzipSources.Get().(*gzipSource)
	s.payload, s.opened, s.done = payload, false, false
	return s
}

func (s *gzipSource) next() ([]byte, error) {
	if s.done {
		return nil, io.EOF
	}
	if !s.opened {
		s.opened = true
		if content, ok := s.whole(); ok {
			s.done = true
			return content, nil
		}
		s.buf = sized(s.buf, gzipPiece)
		s.in.Reset(s.payload)
		if err := s.z.Reset(&s.in); err != nil {
			return nil, torn(err)
		}
	}
	n, err := s.z.Read(s.buf)
	if n > 0 {
		// If Read also returned an error, Read returns it again in the next call.
		return s.buf[:n], nil
	}
	if err == io.EOF {
		return nil, io.EOF
	}
	return nil, torn(err)
}

// whole decodes the usual payload in one step: one valid member with a plain header, whose content fits into a pooled buffer.
func (s *gzipSource) whole() (content []byte, ok bool) {
	p := s.payload
	if len(p) < gzipHeader+gzipTrailer || len(p) > keepBuffer || string(p[:len(gzipPlain)]) != gzipPlain {
		return nil, false
	}
	trailer := p[len(p)-gzipTrailer:]
	sum, size := binary.LittleEndian.Uint32(trailer), binary.LittleEndian.Uint32(trailer[4:])
	if size > uint32(min(keepBuffer-inflateSlack, gzipMaxRatio*len(p))) {
		return nil, false
	}
	s.buf = sized(s.buf, int(size)+inflateSlack)
	content = s.buf[:size]
	return content, s.inflater.inflate(s.buf, p[gzipHeader:]) && crc32.ChecksumIEEE(content) == sum
}

func (s *gzipSource) release() {
	s.payload = nil
	s.in.Reset(nil)
	gzipSources.Put(s)
}
