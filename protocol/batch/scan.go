package batch

import (
	"errors"
	"fmt"
	"io"
	"iter"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
)

// Errors for malformed records. They are fixed values, so that the scanner
// does not format a text for each malformed record.
var (
	errVarint       = errors.New("varint is too long or incomplete")
	errRecordSize   = errors.New("record is longer than the rest of the batch")
	errRecordBound  = errors.New("record is larger than the limit")
	errNegativeSize = errors.New("negative record size")
	errFields       = errors.New("record size does not match its fields")
	errHeaders      = errors.New("invalid number or length of headers")
	errLeftOver     = errors.New("extra bytes after the last record")
)

// fields holds the fields of a record. Offset and timestamp are relative to the batch.
// Key, value and headers alias the buffer that the record was read from. scanner.check
// may leave these three fields empty.
type fields struct {
	timestampDelta int64
	offsetDelta    int32
	hasKey         bool
	key, value     []byte
	headers        Headers
}

// parse decodes the body of a record. The body follows the length field.
func (f *fields) parse(p []byte) error {
	if len(p) == 0 {
		return errFields
	}
	p = p[1:] // attributes; none are defined yet
	var n int32
	var w int
	if f.timestampDelta, w = varint64(p); w == 0 {
		return errVarint
	}
	p = p[w:]
	if f.offsetDelta, w = varint32(p); w == 0 {
		return errVarint
	}
	p = p[w:]

	if n, w = varint32(p); w == 0 {
		return errVarint
	}
	p = p[w:]
	if f.key, f.hasKey = nil, n >= 0; f.hasKey {
		if int(n) > len(p) {
			return errFields
		}
		f.key, p = p[:n:n], p[n:]
	}

	if n, w = varint32(p); w == 0 {
		return errVarint
	}
	p = p[w:]
	if f.value = nil; n >= 0 {
		if int(n) > len(p) {
			return errFields
		}
		f.value, p = p[:n:n], p[n:]
	}

	if n, w = varint32(p); w == 0 {
		return errVarint
	}
	p = p[w:]
	if n == 0 && len(p) == 0 {
		f.headers = Headers{}
		return nil
	}
	f.headers = Headers{n: n, raw: p}
	return checkHeaders(n, p)
}

// skim is the fast path of scanner.check. If p begins with a whole, valid record whose varints are short, it returns the number of its
// bytes, including the length field. Otherwise it returns 0.
func (f *fields) skim(p []byte) int {
	size, at := shortVarint(p, 0)
	end := at + size
	timestamp, at := shortVarint(p, at+1)
	offset, at := shortVarint(p, at)
	key, at := shortVarint(p, at)
	f.timestampDelta, f.offsetDelta, f.hasKey = int64(timestamp), int32(offset), key >= 0
	value, at := shortVarint(p, at+max(key, 0))
	headers, at := shortVarint(p, at+max(value, 0))
	if at > end || end > len(p) || (headers != 0 || at != end) && checkHeaders(int32(headers), p[at:end]) != nil {
		return 0
	}
	return end
}

// shortVarint decodes a zig-zag varint of at most 4 bytes at p[at:], and returns the position after it. If there is none, this position
// is beyond the end of p, so all later calls fail too. It must stay small enough to be inlined.
func shortVarint(p []byte, at int) (v, next int) {
	for shift := uint(0); shift < 28 && uint(at) < uint(len(p)); shift += 7 {
		b := int(p[at])
		at++
		if v |= b & 0x7f << shift; b < 0x80 {
			return v>>1 ^ -(v & 1), at
		}
	}
	return 0, len(p) + 1
}

// checkHeaders checks that p consists of exactly n headers.
func checkHeaders(n int32, p []byte) error {
	if n < 0 || int(n) > len(p) {
		return errHeaders
	}
	for range n {
		size, w := varint32(p)
		if w == 0 || size < 0 || int(size) > len(p)-w {
			return errHeaders
		}
		p = p[w+int(size):]
		size, w = varint32(p)
		if w == 0 || int(size) > len(p)-w {
			return errHeaders
		}
		p = p[w+int(max(size, 0)):]
	}
	if len(p) != 0 {
		return errFields
	}
	return nil
}

// varint32 decodes a zig-zag varint of at most 5 bytes. `width` is its number of bytes,
// or 0 if the varint is longer or p ends inside it.
func varint32(p []byte) (v int32, width int) {
	if len(p) > 0 && p[0] < 0x80 {
		u := uint32(p[0])
		return int32(u>>1) ^ -int32(u&1), 1
	}
	if len(p) > 1 && p[1] < 0x80 {
		u := uint32(p[0]&0x7f) | uint32(p[1])<<7
		return int32(u>>1) ^ -int32(u&1), 2
	}
	var u uint64
	for i, b := range p[:min(len(p), 5)] {
		u |= uint64(b&0x7f) << (7 * i)
		if b < 0x80 {
			if u>>32 != 0 {
				return 0, 0
			}
			return int32(uint32(u)>>1) ^ -int32(u&1), i + 1
		}
	}
	return 0, 0
}

// varint64 decodes a zig-zag varint of at most 10 bytes. `width` has the same meaning as
// in varint32.
func varint64(p []byte) (v int64, width int) {
	if len(p) > 0 && p[0] < 0x80 {
		u := uint64(p[0])
		return int64(u>>1) ^ -int64(u&1), 1
	}
	var u uint64
	for i, b := range p[:min(len(p), 10)] {
		if i == 9 && b > 1 {
			return 0, 0
		}
		u |= uint64(b&0x7f) << (7 * i)
		if b < 0x80 {
			return int64(u>>1) ^ -int64(u&1), i + 1
		}
	}
	return 0, 0
}

// scanner reads the records of one batch. It reads uncompressed records in place, and
// compressed records piece by piece.
type scanner struct {
	unread []byte // unread bytes of the current piece
	src    source // returns the next pieces; nil if the records are not compressed
	total  int64  // bytes of all pieces so far
	limit  int64  // largest allowed total
	record int    // size of the largest allowed record, if the records are compressed
	spill  []byte // buffer for a record that spans several pieces
	// reserved is set if memory for the largest allowed record is accounted for, so a record's length can be trusted.
	reserved bool
}

var scanners = sync.Pool{New: func() any { return new(scanner) }}

func newScanner(b Batch) *scanner { return newPayloadScanner(b.Codec(), b.Payload()) }

func newPayloadScanner(codec Codec, payload []byte) *scanner {
	s := scanners.Get().(*scanner)
	if codec == None {
		s.unread, s.total, s.limit = payload, int64(len(payload)), int64(len(payload))
	} else {
		s.unread, s.total, s.limit, s.record = nil, 0, expandLimit(len(payload)), maxCompressedRecord
		s.src = expand(codec, payload)
	}
	return s
}

func (s *scanner) close() {
	if s.src != nil {
		s.src.release()
	}
	spill := s.spill[:0]
	if cap(spill) > 64<<10 {
		spill = nil
	}
	*s = scanner{spill: spill}
	scanners.Put(s)
}

// fill gets the next piece. The caller must have read all bytes of the current piece.
// After the last piece, the method `fill` returns io.EOF.
func (s *scanner) fill() error {
	if s.src == nil {
		return io.EOF
	}
	for {
		piece, err := s.src.next()
		if err != nil {
			return err
		}
		if len(piece) == 0 {
			continue
		}
		if s.total += int64(len(piece)); s.total > s.limit {
			return errExpanded
		}
		s.unread = piece
		return nil
	}
}

// size reads a record's length.
func (s *scanner) size() (int, error) {
	n, err := s.varint32()
	switch {
	case err != nil:
		return 0, err
	case n < 0:
		return 0, errNegativeSize
	case s.src == nil && int(n) > len(s.unread):
		return 0, errRecordSize
	case s.src != nil && int(n) > s.record:
		return 0, errRecordBound
	}
	return int(n), nil
}

// read reads the next record into f. The slices in f are valid until the next call.
func (s *scanner) read(f *fields) error {
	n, err := s.size()
	if err != nil {
		return err
	}
	if n <= len(s.unread) {
		body := s.unread[:n]
		s.unread = s.unread[n:]
		return f.parse(body)
	}
	// The buffer grows with the bytes that arrive, because the length field may be wrong.
	s.spill = s.spill[:0]
	if s.reserved {
		s.spill = slices.Grow(s.spill, n)
	}
	for len(s.spill) < n {
		if len(s.unread) == 0 {
			if err := s.fill(); err != nil {
				return torn(err)
			}
		}
		m := min(len(s.unread), n-len(s.spill))
		s.spill = append(s.spill, s.unread[:m]...)
		s.unread = s.unread[m:]
	}
	return f.parse(s.spill)
}

// check checks the next record and returns the same errors as the method `read`. It needs
// less memory: it need not set key, value and headers in f, so it does not copy a record
// that spans several pieces.
func (s *scanner) check(f *fields) error {
	if n := f.skim(s.unread); n > 0 && (s.src == nil || n <= s.record) {
		s.unread = s.unread[n:]
		return nil
	}
	n, err := s.size()
	if err != nil {
		return err
	}
	if n <= len(s.unread) {
		body := s.unread[:n]
		s.unread = s.unread[n:]
		return f.parse(body)
	}
	end := s.pos() + int64(n)
	if err := s.discard(1); err != nil { // attributes
		return err
	}
	if f.timestampDelta, err = s.varint64(); err != nil {
		return err
	}
	if f.offsetDelta, err = s.varint32(); err != nil {
		return err
	}
	size, err := s.bytes(end)
	if err != nil {
		return err
	}
	f.hasKey = size >= 0
	if _, err := s.bytes(end); err != nil {
		return err
	}
	count, err := s.varint32()
	if err != nil {
		return err
	}
	if count < 0 || int64(count) > end-s.pos() {
		return errHeaders
	}
	for range count {
		size, err := s.bytes(end)
		if err != nil {
			return err
		}
		if size < 0 {
			return errHeaders
		}
		if _, err := s.bytes(end); err != nil {
			return err
		}
	}
	if s.pos() != end {
		return errFields
	}
	return nil
}

// pos returns the number of bytes that were read.
func (s *scanner) pos() int64 { return s.total - int64(len(s.unread)) }

// bytes reads a length, skips that many bytes and returns the length. It fails if the
// skipped bytes go beyond the given end position.
func (s *scanner) bytes(end int64) (int32, error) {
	n, err := s.varint32()
	if err != nil || n <= 0 {
		return n, err
	}
	if int64(n) > end-s.pos() {
		return n, errFields
	}
	return n, s.discard(int(n))
}

// readFull fills p with the next bytes.
func (s *scanner) readFull(p []byte) error {
	for {
		n := copy(p, s.unread)
		s.unread = s.unread[n:]
		p = p[n:]
		if len(p) == 0 {
			return nil
		}
		if err := s.fill(); err != nil {
			return torn(err)
		}
	}
}

func (s *scanner) discard(n int) error {
	for n > len(s.unread) {
		n -= len(s.unread)
		s.unread = nil
		if err := s.fill(); err != nil {
			return torn(err)
		}
	}
	s.unread = s.unread[n:]
	return nil
}

func (s *scanner) varint32() (int32, error) {
	if v, w := varint32(s.unread); w > 0 {
		s.unread = s.unread[w:]
		return v, nil
	}
	p, err := s.cutVarint(5)
	if err != nil {
		return 0, err
	}
	v, w := varint32(p)
	if w == 0 {
		return 0, errVarint
	}
	return v, nil
}

func (s *scanner) varint64() (int64, error) {
	if v, w := varint64(s.unread); w > 0 {
		s.unread = s.unread[w:]
		return v, nil
	}
	p, err := s.cutVarint(10)
	if err != nil {
		return 0, err
	}
	v, w := varint64(p)
	if w == 0 {
		return 0, errVarint
	}
	return v, nil
}

// cutVarint removes the bytes of a varint from the input and returns them, at most `limit` bytes.
// It is for a varint that spans two pieces or is too long.
func (s *scanner) cutVarint(limit int) ([]byte, error) {
	s.spill = s.spill[:0]
	for len(s.spill) < limit {
		if len(s.unread) == 0 {
			if err := s.fill(); err != nil {
				return nil, torn(err)
			}
		}
		b := s.unread[0]
		s.unread = s.unread[1:]
		s.spill = append(s.spill, b)
		if b < 0x80 {
			break
		}
	}
	return s.spill, nil
}

// end returns an error if any bytes are left.
func (s *scanner) end() error {
	if len(s.unread) == 0 {
		switch err := s.fill(); err {
		case io.EOF:
			return nil
		case nil:
		default:
			return err
		}
	}
	return errLeftOver
}

// Records yields the batch's records in order, with absolute offsets and timestamps. A
// record's slices are valid until the next iteration, because their buffer is reused.
//
// An error is the last element and has no record. It is kerr.InvalidRecord if the payload
// does not decompress or does not have as many records as the header says. A batch that
// passed ValidateRecords gives no error.
//
// The batch must have passed Validate. For a batch from the log, the validation before
// the append is enough.
func (b Batch) Records() iter.Seq2[Record, error] { return b.RecordsUpTo(maxCompressedRecord) }

// RecordsUpTo is like Records, but a compressed record of more than maxBytes is an error. It is for a batch whose records nobody has checked.
func (b Batch) RecordsUpTo(maxBytes int) iter.Seq2[Record, error] {
	return func(yield func(Record, error) bool) {
		if b.Count() == 0 {
			return // like Kafka, ignores the payload
		}
		s := newScanner(b)
		defer s.close()
		s.record = min(s.record, maxBytes)
		s.records(b)(yield)
	}
}

// records yields the records of b, which must be the scanner's batch.
func (s *scanner) records(b Batch) iter.Seq2[Record, error] {
	return func(yield func(Record, error) bool) {
		base, baseTime, logAppend := b.BaseOffset(), b.BaseTimestamp(), b.LogAppendTime()
		appendTime := b.MaxTimestamp()
		var f fields
		for i := range b.Count() {
			if err := s.read(&f); err != nil {
				yield(Record{}, b.recordError(i, err))
				return
			}
			r := Record{Offset: base + int64(f.offsetDelta), Timestamp: baseTime + f.timestampDelta,
				Key: f.key, Value: f.value, Headers: f.headers}
			if logAppend {
				r.Timestamp = appendTime
			}
			if !yield(r, nil) {
				return
			}
		}
		if err := s.end(); err != nil {
			yield(Record{}, b.recordError(b.Count(), err))
		}
	}
}

func (b Batch) recordError(i int32, err error) error {
	return fmt.Errorf("record batch at offset %d: record %d of %d: %w: %w", b.BaseOffset(), i, b.Count(), torn(err), kerr.InvalidRecord)
}
