package batch

import (
	"bytes"
	"compress/gzip"
	"encoding/binary"
	"errors"
	"testing"

	"github.com/pierrec/lz4/v4"
	"github.com/twmb/franz-go/pkg/kerr"

	"blumfeld/internal/lib/heaptest"
)

// scaled returns a size for test data: n, or a sixteenth under the race detector. The detector makes compression twenty
// times slower, and finds nothing in a test with one goroutine.
func scaled(n int) int {
	if underRace {
		return max(1, n/16)
	}
	return n
}

// zeroRecord returns the beginning of a record at offset 0. The caller must append the
// given number of zero bytes. The last of these zero bytes is the number of headers.
// The zero bytes before it are the record's value.
func zeroRecord(zeros int) (head []byte) {
	for body := zeros; ; body++ {
		head = binary.AppendVarint(nil, int64(body))
		size := len(head)
		head = append(head, 0, 0, 0, 1)
		head = binary.AppendVarint(head, int64(zeros-1))
		if len(head)-size+zeros == body {
			return head
		}
	}
}

// zstdZeros returns a zstd frame of records from zeroRecord. The value of each record
// takes `blocks` blocks. Each block has 128 KiB of zeros and takes 4 bytes in the frame.
func zstdZeros(window uint64, records, blocks int) []byte {
	p := []byte{0x28, 0xb5, 0x2f, 0xfd, 0, zstdWindowFor(window)}
	block := func(kind, size int, last bool, content []byte) {
		word := size<<3 | kind<<1
		if last {
			word |= 1
		}
		p = append(p, byte(word), byte(word>>8), byte(word>>16))
		p = append(p, content...)
	}
	for i := range records {
		head := zeroRecord(blocks * zstdMaxBlock)
		block(0, len(head), false, head)
		for j := range blocks {
			block(1, zstdMaxBlock, i == records-1 && j == blocks-1, []byte{0})
		}
	}
	return p
}

func lz4Zeros(t *testing.T, blocks int) []byte {
	p := []byte{4, 0x22, 0x4d, 0x18, 0x60, 7 << 4, 0} // blocks of 4 MiB
	p[6] = byte(xxHash32(p[4:6]) >> 8)
	head := zeroRecord(blocks * 4 << 20)
	p = binary.LittleEndian.AppendUint32(p, lz4Stored|uint32(len(head)))
	p = append(p, head...)
	buf := make([]byte, 1<<20)
	n, err := lz4.CompressBlock(make([]byte, 4<<20), buf, nil)
	if err != nil {
		t.Fatal(err)
	}
	for range blocks {
		p = binary.LittleEndian.AppendUint32(p, uint32(n))
		p = append(p, buf[:n]...)
	}
	return append(p, 0, 0, 0, 0)
}

func gzipZeros(n int) []byte {
	var out bytes.Buffer
	w := gzip.NewWriter(&out)
	w.Write(zeroRecord(n))
	w.Write(make([]byte, n))
	w.Close()
	return out.Bytes()
}

// TestBombs validates small payloads that decompress to a large size, or declare a large
// size. Validation must end, and must use little memory.
func TestBombs(t *testing.T) {
	for _, c := range []struct {
		name    string
		codec   Codec
		count   int32
		payload []byte
		want    error
		memory  uint64
	}{
		{"zstd, 64 MiB of zeros", Zstd, 1, zstdZeros(8<<20, 1, scaled(512)), nil, 10 << 20},
		{"zstd, the same with a small window", Zstd, 1, zstdZeros(128<<10, 1, scaled(512)), nil, 2 << 20},
		{"zstd, a record above the limit", Zstd, 1, zstdZeros(128<<10, 1, 2049), errRecordBound, 2 << 20},
		{"zstd, records above the total limit", Zstd, 20, zstdZeros(128<<10, 20, 1000), errExpanded, 2 << 20},
		{"zstd, a window too large for the input", Zstd, 1, zstdZeros(64<<20, 1, 1000), errZstdWindow, 2 << 20},
		{"zstd, a window of terabytes for 128 KiB", Zstd, 1, zstdZeros(1<<41, 1, 1), nil, 2 << 20},
		{"zstd, a content of 2^63 bytes", Zstd, 1, []byte("\x28\xb5\x2f\xfd\xe0\x00\x00\x00\x00\x00\x00\x00\x80\x09\x00\x00a"), errZstdFrame, 2 << 20},
		{"lz4, 64 MiB of zeros", LZ4, 1, lz4Zeros(t, scaled(16)), nil, 5 << 20},
		{"lz4, blocks of 4 MiB declared", LZ4, 1, lz4Zeros(t, 1)[:40], errTorn, 1 << 20},
		{"snappy, 2 GiB declared", Snappy, 1, []byte("\xff\xff\xff\xff\x07\x00a"), errSnappy, 1 << 20},
		{"gzip, 64 MiB of zeros", Gzip, 1, gzipZeros(scaled(64 << 20)), nil, 1 << 20},
	} {
		b := withPayload(c.codec, c.count, c.payload)
		// All records have offset 0, which ValidateRecords would refuse.
		var err error
		used := heaptest.Allocated(func() { _, err = validateOffsetsAside(b) })
		if !errors.Is(err, c.want) || c.want != nil && !errors.Is(err, kerr.InvalidRecord) {
			t.Errorf("%s: error %v, want %v", c.name, err, c.want)
		}
		if used > c.memory {
			t.Errorf("%s: validation allocated %d bytes for a payload of %d bytes, want at most %d", c.name, used, len(c.payload), c.memory)
		}
	}
}

// validateOffsetsAside reads the records like ValidateRecords, but does not check
// offsets.
func validateOffsetsAside(b Batch) (int64, error) {
	s := newScanner(b)
	defer s.close()
	var f fields
	for i := range b.Count() {
		if err := s.check(&f); err != nil {
			return 0, b.recordError(i, err)
		}
	}
	return s.total, s.end()
}

// TestExpandLimit checks that a scanner stops at the limit, even if all records are
// valid.
func TestExpandLimit(t *testing.T) {
	for n, want := range map[int]int64{0: freeExpansion, 1 << 10: freeExpansion, 1 << 19: 1 << 30, 1 << 30: maxExpanded} {
		if got := expandLimit(n); got != want {
			t.Errorf("the limit for %d bytes is %d, want %d", n, got, want)
		}
	}
	s := &scanner{src: &pieces{make([]byte, 101), 10}, limit: 100, record: maxCompressedRecord}
	if err := s.discard(100); err != nil {
		t.Errorf("read of the bytes up to the limit: %v", err)
	}
	if err := s.discard(1); err != errExpanded {
		t.Errorf("read of a byte after the limit: error %v, want %v", err, errExpanded)
	}
}

// TestRecordErrorsAreBounded checks that the error for a batch with many invalid
// records is not much larger than the batch.
func TestRecordErrorsAreBounded(t *testing.T) {
	w := NewBuilder()
	for range 10_000 {
		w.Add(Record{})
	}
	rules := anyTime
	rules.Compacted = true
	_, err := w.Build().ValidateRecords(rules)
	var refused *RecordErrors
	if !errors.As(err, &refused) || refused.Total != 10_000 || len(refused.Records) != maxRecordErrors || refused.Records[99].Index != 99 {
		t.Fatalf("got the error %v, want a RecordErrors with %d of 10,000 records", err, maxRecordErrors)
	}
	const want = "One or more records have been rejected due to 10000 record errors in total, and only showing the first three errors at most: [RecordError(batchIndex=0, message='Compacted topic cannot accept message without key in topic partition -0')"
	if got := err.Error(); len(got) > 500 || got[:len(want)] != want {
		t.Errorf("the error text is %s, want at most 500 bytes that begin with %s", got, want)
	}
}

func TestSteadyStateAllocations(t *testing.T) {
	for codec, most := range map[Codec]float64{None: 0, Snappy: 0, LZ4: 0, Gzip: 0, Zstd: 4} {
		b := sample(codec)
		validate := func() {
			if b.Validate() != nil {
				t.Fatal()
			}
			if _, err := b.ValidateRecords(anyTime); err != nil {
				t.Fatal(err)
			}
		}
		if underRace {
			most += 4
		}
		if n := testing.AllocsPerRun(100, validate); n > most {
			t.Errorf("%v: validating a batch made %v allocations, want at most %v", codec, n, most)
		}
	}
}
