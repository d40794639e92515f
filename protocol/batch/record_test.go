package batch

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/klauspost/compress/snappy"
	"github.com/klauspost/compress/zstd"
	"github.com/pierrec/lz4/v4"
	"github.com/twmb/franz-go/pkg/kerr"

	"blumfeld/internal/lib/heaptest"
)

var codecs = []Codec{None, Gzip, Snappy, LZ4, Zstd}

// anyTime accepts every timestamp.
var anyTime = RecordRules{Now: 1000, TimestampBeforeMaxMs: math.MaxInt64, TimestampAfterMaxMs: math.MaxInt64}

// withPayload returns a batch with a valid header and any payload.
func withPayload(codec Codec, count int32, payload []byte) Batch {
	b := NewBuilder().Build()
	b = append(b, payload...)
	binary.BigEndian.PutUint32(b[lengthAt:], uint32(len(b)-logOverhead))
	return edit(b, func(b Batch) {
		b[attributesLowByte] = byte(codec)
		put32(countAt, count)(b)
		put32(lastOffsetDeltaAt, count-1)(b)
		put64(baseTimestampAt, 0)(b)
	})
}

// collect returns copies of the batch's records.
func collect(b Batch) (all []Record, err error) {
	for r, err := range b.Records() {
		if err != nil {
			return all, err
		}
		r.Key, r.Value = bytes.Clone(r.Key), bytes.Clone(r.Value)
		r.Headers.raw = bytes.Clone(r.Headers.raw)
		all = append(all, r)
	}
	return all, nil
}

func randomRecords(rnd *rand.Rand, n, maxValue int) []Record {
	data := func(max int) []byte {
		switch rnd.IntN(5) {
		case 0:
			return nil
		case 1:
			return []byte{}
		}
		p := make([]byte, rnd.IntN(max))
		for i := range p {
			p[i] = "abcdefgh"[rnd.IntN(8)]
		}
		return p
	}
	records := make([]Record, n)
	for i := range records {
		r := Record{Offset: int64(i), Timestamp: 1_700_000_000_000 + rnd.Int64N(1<<40) - 1<<39, Key: data(30), Value: data(maxValue)}
		var headers []Header
		for range rnd.IntN(4) {
			headers = append(headers, Header{string(data(10)), data(50)})
		}
		r.Headers = NewHeaders(headers...)
		records[i] = r
	}
	return records
}

func sameRecords(t *testing.T, got, want []Record) {
	t.Helper()
	if len(got) != len(want) {
		t.Fatalf("got %d records, want %d", len(got), len(want))
	}
	null := func(a, b []byte) bool { return (a == nil) == (b == nil) && bytes.Equal(a, b) }
	for i, g := range got {
		w := want[i]
		if g.Offset != w.Offset || g.Timestamp != w.Timestamp || !null(g.Key, w.Key) || !null(g.Value, w.Value) || g.Headers.Len() != w.Headers.Len() || !bytes.Equal(g.Headers.raw, w.Headers.raw) {
			t.Fatalf("record %d is %v, want %v", i, g, w)
		}
	}
}

// TestRoundTrip writes random records to a batch and reads them. They must be unchanged.
// The smallest records have a few bytes. The largest records span many pieces of the
// decompressed payload.
func TestRoundTrip(t *testing.T) {
	rnd := rand.New(rand.NewPCG(1, 2))
	for _, codec := range codecs {
		for _, size := range []struct{ n, value int }{{1, 10}, {100, 100}, {3000, 200}, {20, 200_000}} {
			records := randomRecords(rnd, scaled(size.n), size.value)
			w := NewBuilder()
			w.Codec = codec
			for _, r := range records {
				w.Add(r)
			}
			b := w.Build()
			if err := b.Validate(); err != nil {
				t.Fatalf("%v: Validate: %v", codec, err)
			}
			sum, err := b.ValidateRecords(anyTime)
			if err != nil {
				t.Fatalf("%v: ValidateRecords: %v", codec, err)
			}
			if sum.MaxTimestamp != b.MaxTimestamp() || records[sum.MaxTimestampDelta].Timestamp != sum.MaxTimestamp || sum.ExpandedBytes != int64(w.Size()-HeaderSize) {
				t.Errorf("%v: ValidateRecords returned the wrong summary %+v for a batch of %d bytes", codec, sum, w.Size())
			}
			b.Stamp(500, 1)
			got, err := collect(b)
			if err != nil {
				t.Fatalf("%v: Records: %v", codec, err)
			}
			for i := range records {
				records[i].Offset += 500
			}
			sameRecords(t, got, records)

			// Copy the records to another batch, without decoding their headers.
			w = NewBuilder()
			w.Codec = codec
			for r := range b.Records() {
				w.Add(r)
			}
			w.BaseOffset, w.LeaderEpoch = 500, 1
			if again := w.Build(); !bytes.Equal(again, b) {
				t.Errorf("%v: the copied batch has different bytes", codec)
			}
		}
	}
}

// TestRecompress checks that Recompress changes only the compression, for each pair of
// codecs.
func TestRecompress(t *testing.T) {
	records := randomRecords(rand.New(rand.NewPCG(3, 4)), scaled(300), 2000)
	for _, from := range codecs {
		w := NewBuilder()
		w.Codec, w.Transactional = from, true
		w.ProducerID, w.ProducerEpoch, w.BaseSequence = 7, 8, 9
		for _, r := range records {
			w.Add(r)
		}
		b := w.Build()
		for _, to := range codecs {
			c, err := b.Recompress(Compression{Codec: to}, len(b)*8)
			if err != nil || c.Codec() != to {
				t.Fatalf("%v to %v: the result has codec %v, want the second codec; error %v", from, to, c.Codec(), err)
			}
			if err := c.Validate(); err != nil {
				t.Errorf("%v to %v: Validate: %v", from, to, err)
			}
			if sum, err := c.ValidateRecords(anyTime); err != nil || sum.MaxTimestamp != b.MaxTimestamp() {
				t.Errorf("%v to %v: ValidateRecords failed or found another max timestamp; error: %v", from, to, err)
			}
			got, err := collect(c)
			if err != nil {
				t.Fatalf("%v to %v: Records: %v", from, to, err)
			}
			sameRecords(t, got, records)
			back, err := c.Recompress(Compression{Codec: from}, 0)
			if err != nil || !bytes.Equal(back, b) {
				t.Errorf("%v to %v and back: the bytes differ, or there is an error: %v", from, to, err)
			}
			if from == to {
				continue
			}
			if _, err := b.Recompress(Compression{Codec: to}, len(c)-1); !errors.Is(err, kerr.MessageTooLarge) {
				t.Errorf("%v to %v, with a result that is one byte above the limit: error %v, want MESSAGE_TOO_LARGE", from, to, err)
			}
			if _, err := b.Recompress(Compression{Codec: to}, len(c)); err != nil {
				t.Errorf("%v to %v, with a result that is exactly as large as the limit: %v", from, to, err)
			}
		}
	}
	bad := withPayload(Gzip, 1, []byte("this is not gzip"))
	if _, err := bad.Recompress(Compression{}, 0); !errors.Is(err, kerr.InvalidRecord) {
		t.Errorf("Recompress of a payload that is not gzip: error %v, want INVALID_RECORD", err)
	}
	bomb := withPayload(Zstd, 1, zstdZeros(128<<10, 1, 512))
	var err error
	if used := heaptest.Allocated(func() { _, err = bomb.Recompress(Compression{}, 1<<20) }); !errors.Is(err, kerr.MessageTooLarge) || used > 6<<20 {
		t.Errorf("Recompress of a zstd bomb: error %v, want MESSAGE_TOO_LARGE; it allocated %d bytes, want at most 6 MiB", err, used)
	}
}

func TestHeaders(t *testing.T) {
	h := NewHeaders(Header{"a", []byte("1")}, Header{"", nil}, Header{"c", []byte{}})
	var got []string
	for k, v := range h.All() {
		got = append(got, fmt.Sprintf("%s=%q,%v", k, v, v == nil))
	}
	if want := `a="1",false ="",true c="",false`; strings.Join(got, " ") != want {
		t.Errorf("All yielded the headers %s, want %s", got, want)
	}
	for range h.All() {
		break
	}
}

func TestLogAppendTimeOfRecords(t *testing.T) {
	b := sample(Zstd)
	b.StampLogAppendTime(77)
	for r, err := range b.Records() {
		if err != nil || r.Timestamp != 77 {
			t.Errorf("got the record %v and error %v, want the timestamp 77", r, err)
		}
	}
}

func TestCompactedBatch(t *testing.T) {
	w := NewBuilder()
	w.BaseOffset = 100
	w.AddAt(Record{Offset: 102, Timestamp: 1}).AddAt(Record{Offset: 107, Timestamp: 2})
	b := w.Build()
	records, err := collect(b)
	if err != nil || b.LastOffset() != 107 || len(records) != 2 || records[0].Offset != 102 || records[1].Offset != 107 || b.Validate() != nil {
		t.Errorf("got the records %v and error %v, want records at offsets 102 and 107", records, err)
	}
	if records, err := collect(edit(b, put32(countAt, 0))); len(records) != 0 || err != nil {
		t.Errorf("an empty batch returned the records %v and error %v, want none", records, err)
	}
}

func TestValidateRecords(t *testing.T) {
	good := sample(None)
	idempotent := func(pid int64, epoch int16, seq int32) Batch {
		w := NewBuilder()
		w.ProducerID, w.ProducerEpoch, w.BaseSequence = pid, epoch, seq
		return w.Add(Record{Key: []byte("k")}).Build()
	}
	at := func(times ...int64) Batch {
		w := NewBuilder()
		for _, ms := range times {
			w.Add(Record{Timestamp: ms, Key: []byte("k")})
		}
		return w.Build()
	}
	day := RecordRules{Now: 1000, TimestampBeforeMaxMs: 100, TimestampAfterMaxMs: 10}
	stamped := day
	stamped.LogAppendTime = true
	compacted := anyTime
	compacted.Compacted = true
	internal := anyTime
	internal.Internal = true
	small := anyTime
	small.MaxBytes = len(good) - 1
	exact := anyTime
	exact.MaxBytes = len(good)
	record := anyTime
	record.MaxRecordBytes = 100
	packed := func(codec Codec, bytes int) Batch {
		w := NewBuilder()
		w.Codec = codec
		// A record without key and headers has 6 bytes besides its value. This does not
		// count the length field of the record. If the value has 64 bytes or more, the
		// length field of the value needs one more byte.
		const others = 6
		return w.Add(Record{Value: make([]byte, bytes-others-1)}).Build()
	}
	lat := sample(None)
	lat.StampLogAppendTime(5)
	gap := NewBuilder().AddAt(Record{Offset: 0}).AddAt(Record{Offset: 2})
	late := NewBuilder().AddAt(Record{Offset: 1})
	control := edit(at(1), func(b Batch) { b[attributesLowByte] |= controlBit })

	for _, c := range []struct {
		name    string
		b       Batch
		rules   RecordRules
		want    error
		records string // indexes of the refused records, if the error is a RecordErrors
	}{
		{"good", good, anyTime, nil, ""},
		{"exactly max.message.bytes", good, exact, nil, ""},
		{"more than max.message.bytes", good, small, kerr.MessageTooLarge, ""},
		{"exactly max.decompressed.message.bytes", packed(Gzip, 100), record, nil, ""},
		{"more than max.decompressed.message.bytes", packed(Gzip, 101), record, kerr.InvalidRecord, ""},
		{"more than max.decompressed.message.bytes, not compressed", packed(None, 101), record, nil, ""},
		{"no key in a compacted topic", good, compacted, kerr.InvalidRecord, "1"},
		{"base offset", edit(good, put64(baseOffsetAt, 1)), anyTime, kerr.InvalidRecord, ""},
		{"no records", NewBuilder().Build(), anyTime, kerr.InvalidRecord, ""},
		{"count too low", edit(good, put32(countAt, 2)), anyTime, kerr.InvalidRecord, ""},
		{"count and offsets too low", edit(good, func(b Batch) { put32(countAt, 2)(b); put32(lastOffsetDeltaAt, 1)(b) }), anyTime, kerr.InvalidRecord, ""},
		{"count and offsets too high", edit(good, func(b Batch) { put32(countAt, 4)(b); put32(lastOffsetDeltaAt, 3)(b) }), anyTime, kerr.InvalidRecord, ""},
		{"huge count", edit(good, func(b Batch) { put32(countAt, math.MaxInt32)(b); put32(lastOffsetDeltaAt, math.MaxInt32-1)(b) }), anyTime, kerr.InvalidRecord, ""},
		{"offsets with a gap", gap.Build(), anyTime, kerr.InvalidRecord, ""},
		{"offsets with a gap that the header hides", edit(gap.Build(), put32(lastOffsetDeltaAt, 1)), anyTime, kerr.InvalidRecord, ""},
		{"offsets from 1", edit(late.Build(), put32(lastOffsetDeltaAt, 0)), anyTime, kerr.InvalidRecord, ""},
		{"control records from a client", control, anyTime, kerr.InvalidRecord, ""},
		{"control records from a coordinator", control, internal, nil, ""},
		{"idempotent", idempotent(0, 0, 0), anyTime, nil, ""},
		{"idempotent, last sequence", idempotent(0, 0, math.MaxInt32), anyTime, nil, ""},
		{"idempotent without sequence", idempotent(0, 0, -1), anyTime, kerr.InvalidRecord, ""},
		{"idempotent without epoch", idempotent(0, -1, 0), anyTime, kerr.InvalidRecord, ""},
		{"marker from a coordinator", idempotent(0, 0, -1), internal, nil, ""},
		{"timestamps at the limits", at(900, 1010), day, nil, ""},
		{"no timestamp", at(-1), day, nil, ""},
		{"too old, too new", at(900, 899, 1000, 1011), day, kerr.InvalidTimestamp, "1 3"},
		{"too old, but the broker sets timestamps", at(0, 1<<62), stamped, nil, ""},
		{"log append time set by a producer", lat, stamped, kerr.InvalidTimestamp, "0 1 2"},
	} {
		_, err := c.b.ValidateRecords(c.rules)
		if !errors.Is(err, c.want) {
			t.Errorf("%s: error %v, want %v", c.name, err, c.want)
		}
		var refused *RecordErrors
		var indexes []string
		if errors.As(err, &refused) {
			for _, r := range refused.Records {
				indexes = append(indexes, fmt.Sprint(r.Index))
			}
		}
		if got := strings.Join(indexes, " "); got != c.records {
			t.Errorf("%s: the error lists the records %q, want %q", c.name, got, c.records)
		}
	}
}

// TestBrokenRecords checks malformed records. Each malformed case has one mistake.
// ValidateRecords and Records must both refuse the records, with every codec. They must
// also refuse them if a source returns the records in small pieces.
func TestBrokenRecords(t *testing.T) {
	record := func(body ...byte) []byte { return append(binary.AppendVarint(nil, int64(len(body))), body...) }
	large := func(tail ...byte) []byte {
		// attributes, timestamp, offset, no key, a value of 100,000 bytes
		body := binary.AppendVarint([]byte{0, 0, 0, 1}, 100_000)
		body = append(body, make([]byte, 100_000)...)
		return record(append(body, tail...)...)
	}
	for _, c := range []struct {
		name    string
		records []byte
		ok      bool
	}{
		{"smallest", record(0, 0, 0, 1, 1, 0), true},
		{"large", large(0), true},
		{"large with a header", large(2, 2, 'k', 4, 'v', 'v'), true},
		{"nothing", nil, false},
		{"empty record", record(), false},
		{"negative size", []byte{1}, false},
		{"size beyond the end", record(0, 0, 0, 1, 1, 0)[:6], false},
		{"size of 2 GiB", append(binary.AppendVarint(nil, math.MaxInt32), 0, 0, 0, 1, 1, 0), false},
		{"size without an end", bytes.Repeat([]byte{0x80}, 20), false},
		{"size of 33 bits", []byte{0xff, 0xff, 0xff, 0xff, 0x7f, 0, 0}, false},
		{"timestamp without an end", record(append([]byte{0}, bytes.Repeat([]byte{0xff}, 11)...)...), false},
		{"only attributes", record(0), false},
		{"no offset", record(0, 0), false},
		{"no key", record(0, 0, 0), false},
		{"no value", record(0, 0, 0, 1), false},
		{"no headers", record(0, 0, 0, 1, 1), false},
		{"key beyond the record", record(0, 0, 0, 6, 1, 0), false},
		{"value beyond the record", record(0, 0, 0, 1, 4, 0), false},
		{"negative headers", record(0, 0, 0, 1, 1, 1), false},
		{"more headers than bytes", record(0, 0, 0, 1, 1, 100), false},
		{"header without value", record(0, 0, 0, 1, 1, 2, 0), false},
		{"header with null key", record(0, 0, 0, 1, 1, 2, 1, 1), false},
		{"header key beyond the record", record(0, 0, 0, 1, 1, 2, 8, 1), false},
		{"header value beyond the record", record(0, 0, 0, 1, 1, 2, 0, 8), false},
		{"extra bytes in the record", record(0, 0, 0, 1, 1, 0, 0), false},
		{"extra bytes in the batch", append(record(0, 0, 0, 1, 1, 0), 0), false},
		{"a second record", append(record(0, 0, 0, 1, 1, 0), record(0, 0, 2, 1, 1, 0)...), false},
		{"large, torn", large(0)[:50_000], false},
		{"large without headers", large(), false},
		{"large with extra bytes", large(0, 0), false},
		{"large with negative headers", large(1), false},
		{"large with more headers than bytes", large(100), false},
		{"large with a header cut", large(2, 2, 'k', 4, 'v'), false},
		{"large with a null header key", large(2, 1, 1), false},
		{"large with an endless varint", large(0x80, 0x80, 0x80, 0x80, 0x80, 0x80), false},
	} {
		for _, codec := range codecs {
			b := withPayload(codec, 1, appendCompressed(nil, codec, c.records))
			if err := b.Validate(); err != nil {
				t.Fatal(err)
			}
			_, err := b.ValidateRecords(anyTime)
			_, err2 := collect(b)
			if c.ok && (err != nil || err2 != nil) {
				t.Errorf("%s, %v: ValidateRecords: %v; Records: %v; want no errors", c.name, codec, err, err2)
			}
			if !c.ok && (!errors.Is(err, kerr.InvalidRecord) || !errors.Is(err2, kerr.InvalidRecord)) {
				t.Errorf("%s, %v: ValidateRecords: %v; Records: %v; want INVALID_RECORD", c.name, codec, err, err2)
			}
		}
		checkInPieces(t, c.name, c.records, c.ok)
	}
}

// pieces is a source that returns p in pieces of n bytes.
type pieces struct {
	p []byte
	n int
}

func (s *pieces) next() ([]byte, error) {
	if len(s.p) == 0 {
		return nil, io.EOF
	}
	n := min(s.n, len(s.p))
	piece := bytes.Clone(s.p[:n])
	s.p = s.p[n:]
	return piece, nil
}

func (s *pieces) release() {}

func checkInPieces(t *testing.T, name string, records []byte, ok bool) {
	t.Helper()
	for _, n := range []int{1, 2, 3, 7, 1000} {
		for _, walk := range []func(*scanner, *fields) error{(*scanner).read, (*scanner).check} {
			s := &scanner{src: &pieces{bytes.Clone(records), n}, limit: 1 << 20, record: maxCompressedRecord}
			var f fields
			err := walk(s, &f)
			if err == nil {
				err = s.end()
			}
			if (err == nil) != ok {
				t.Errorf("%s, in pieces of %d bytes: got the error %v; the test expects an error: %v", name, n, err, !ok)
			}
		}
	}
}

// TestCompressedForms checks the formats of compressed records that a producer may
// send, and malformed payloads.
func TestCompressedForms(t *testing.T) {
	records := AppendRecord(nil, 0, 0, Record{Value: bytes.Repeat([]byte("0123456789abcdef"), 20_000)})
	records = AppendRecord(records, 1, 0, Record{Value: []byte("x")})
	frame := func(opts ...lz4.Option) []byte {
		var out bytes.Buffer
		w := lz4.NewWriter(&out)
		if err := w.Apply(opts...); err != nil {
			t.Fatal(err)
		}
		w.Write(records)
		w.Close()
		return out.Bytes()
	}
	zstdFrame := func(p []byte, opts ...zstd.EOption) []byte {
		w, err := zstd.NewWriter(nil, opts...)
		if err != nil {
			t.Fatal(err)
		}
		return w.EncodeAll(p, nil)
	}
	zstdStream := func(opts ...zstd.EOption) []byte {
		var out bytes.Buffer
		w, err := zstd.NewWriter(&out, opts...)
		if err != nil {
			t.Fatal(err)
		}
		for p := range slices.Chunk(records, 1000) {
			w.Write(p)
		}
		w.Close()
		return out.Bytes()
	}
	half := len(records) / 2
	for _, c := range []struct {
		name    string
		codec   Codec
		payload []byte
		ok      bool
	}{
		{"xerial", Snappy, appendCompressed(nil, Snappy, records), true},
		{"raw", Snappy, snappy.Encode(nil, records), true},
		{"xerial, no blocks", Snappy, []byte(xerialHeader), false},
		{"xerial, torn", Snappy, appendCompressed(nil, Snappy, records)[:200], false},
		{"xerial, block size beyond the end", Snappy, []byte(xerialHeader + "\x7f\xff\xff\xff"), false},
		{"xerial, negative block size", Snappy, []byte(xerialHeader + "\xff\xff\xff\xff"), false},
		{"a literal beyond the end", Snappy, []byte{100, 50 << 2}, false},
		{"a copy from before the block", Snappy, []byte{5, 0, 'a', 1, 9}, false},
		{"an S2 copy with offset 0", Snappy, []byte{9, 0, 'a', 1, 1, 1, 0}, false},
		{"a wrong size in the header", Snappy, []byte{0xff, 0xff, 0xff, 0xff, 0x07, 0, 'a'}, false},

		{"blocks of 64 KiB", LZ4, frame(lz4.BlockSizeOption(lz4.Block64Kb)), true},
		{"blocks of 4 MiB", LZ4, frame(lz4.BlockSizeOption(lz4.Block4Mb)), true},
		{"block checksums", LZ4, frame(lz4.BlockChecksumOption(true)), true},
		{"content checksum", LZ4, frame(lz4.ChecksumOption(true)), true},
		{"content size", LZ4, frame(lz4.SizeOption(uint64(len(records)))), true},
		{"high compression", LZ4, frame(lz4.CompressionLevelOption(lz4.Level9)), true},
		{"legacy frame", LZ4, frame(lz4.LegacyOption(true)), false},
		{"no end mark", LZ4, bytes.TrimSuffix(frame(lz4.ChecksumOption(false)), make([]byte, 4)), false},
		{"wrong header checksum", LZ4, flip(frame(), 6), false},
		{"wrong block checksum", LZ4, flip(frame(lz4.BlockChecksumOption(true)), 20), false},
		{"header cut", LZ4, frame()[:6], false},
		{"nothing", LZ4, nil, false},

		{"one member", Gzip, appendCompressed(nil, Gzip, records), true},
		{"two members", Gzip, append(appendCompressed(nil, Gzip, records[:half]), appendCompressed(nil, Gzip, records[half:])...), true},
		{"wrong checksum", Gzip, flip(appendCompressed(nil, Gzip, records), -6), false},
		{"torn", Gzip, appendCompressed(nil, Gzip, records)[:60], false},
		{"nothing", Gzip, nil, false},
		{"not gzip", Gzip, []byte("not a gzip member at all"), false},

		{"default level", Zstd, zstdFrame(records), true},
		{"streamed, size unknown", Zstd, zstdStream(), true},
		{"best", Zstd, zstdFrame(records, zstd.WithEncoderLevel(zstd.SpeedBestCompression)), true},
		{"checksum", Zstd, zstdFrame(records, zstd.WithEncoderCRC(true)), true},
		{"wrong checksum", Zstd, flip(zstdFrame(records, zstd.WithEncoderCRC(true)), -1), false},
		{"window of 128 MiB declared", Zstd, zstdWide(zstdFrame(records, zstd.WithSingleSegment(false), zstd.WithWindowSize(1<<20))), true},
		{"single segment", Zstd, zstdFrame(records, zstd.WithSingleSegment(true)), true},
		{"two frames", Zstd, append(zstdFrame(records[:half]), zstdFrame(records[half:])...), true},
		{"a skippable frame between two frames", Zstd, append(append(zstdFrame(records[:half]), "\x53\x2a\x4d\x18\x03\x00\x00\x00abc"...), zstdFrame(records[half:])...), true},
		{"a skippable frame beyond the end", Zstd, append(zstdFrame(records), "\x53\x2a\x4d\x18\xff\xff\xff\xffabc"...), false},
		{"torn", Zstd, zstdFrame(records)[:30], false},
		{"nothing", Zstd, nil, false},
		{"not zstd", Zstd, []byte("not a zstd frame at all"), false},
		{"dictionary", Zstd, append([]byte("\x28\xb5\x2f\xfd\x21\x07\x01"), 1<<3|1, 0, 0, 'a'), false},
	} {
		b := withPayload(c.codec, 2, c.payload)
		_, err := b.ValidateRecords(anyTime)
		all, err2 := collect(b)
		if c.ok && (err != nil || err2 != nil || len(all) != 2 || len(all[0].Value) != 320_000) {
			t.Errorf("%v, %s: ValidateRecords: %v; Records: %v; want no errors", c.codec, c.name, err, err2)
		}
		if !c.ok && (!errors.Is(err, kerr.InvalidRecord) || !errors.Is(err2, kerr.InvalidRecord)) {
			t.Errorf("%v, %s: ValidateRecords: %v; Records: %v; want INVALID_RECORD", c.codec, c.name, err, err2)
		}
	}
}

func flip(p []byte, at int) []byte {
	if at < 0 {
		at += len(p)
	}
	p[at] ^= 0x55
	return p
}

// zstdWide changes a frame to declare the largest window that Kafka reads.
func zstdWide(p []byte) []byte {
	if p[4]&zstdSingleSegment != 0 {
		panic("no window descriptor")
	}
	p[5] = zstdWindowFor(zstdMaxWindow)
	return p
}

func TestXXHash32(t *testing.T) {
	for in, want := range map[string]uint32{
		"":    0x02CC5D05,
		"a":   0x550d7456,
		"abc": 0x32D153FF,
		"Nobody inspects the spammish repetition": 0xE2293B2F,
	} {
		if got := xxHash32([]byte(in)); got != want {
			t.Errorf("the hash of %q is %08x, want %08x", in, got, want)
		}
	}
}
