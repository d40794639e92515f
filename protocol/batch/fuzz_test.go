package batch

import (
	"bytes"
	"errors"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"blumfeld/internal/lib/heaptest"
)

func addSeeds(f *testing.F) {
	for _, p := range realBatches(f) {
		f.Add(p)
	}
	for _, codec := range codecs {
		f.Add([]byte(sample(codec)))
	}
	f.Add([]byte(sample(None)[:HeaderSize]))
	f.Add(bytes.Join([][]byte{sample(None), sample(LZ4)}, nil))
}

// FuzzNext checks that Next loses no bytes of any input, and returns only batches that
// the accessors can read.
func FuzzNext(f *testing.F) {
	addSeeds(f)
	f.Fuzz(func(t *testing.T, p []byte) {
		var joined []byte
		rest := p
		for {
			size, sizeErr := SizeOf(rest)
			b, r, err := Next(rest)
			if err != nil {
				if !errors.Is(err, ErrShort) && !errors.Is(err, kerr.CorruptMessage) && !errors.Is(err, kerr.InvalidRecord) {
					t.Fatalf("the documentation does not list this error: %v", err)
				}
				if b != nil || !bytes.Equal(r, rest) {
					t.Fatal("Next returned an error, but the rest is not the whole input")
				}
				if sizeErr == nil && size <= len(rest) {
					t.Fatalf("SizeOf returned %d for %d bytes, but Next failed: %v", size, len(rest), err)
				}
				break
			}
			if len(b) < HeaderSize || b.Magic() != Magic || sizeErr != nil || size != len(b) {
				t.Fatalf("Next returned a batch of %d bytes with magic %d; SizeOf returned %d and error %v", len(b), b.Magic(), size, sizeErr)
			}
			_ = b.Validate()
			joined = append(joined, b...)
			rest = r
		}
		if joined = append(joined, rest...); !bytes.Equal(joined, p) {
			t.Fatal("the batches and the rest together differ from the input")
		}
		for version := range int16(14) {
			_, _ = FromProduce(p, version)
		}
	})
}

// FuzzValidate checks that no header with a correct checksum causes a panic, and that
// the fields of an accepted header are consistent.
func FuzzValidate(f *testing.F) {
	addSeeds(f)
	f.Fuzz(func(t *testing.T, p []byte) {
		_ = Batch(p).Validate()
		if len(p) < HeaderSize {
			return
		}
		// Set a correct length, magic and checksum, so that Validate also checks the other
		// fields. A hostile producer can do the same.
		b := edit(p, func(b Batch) {
			put32(lengthAt, int32(len(b)-logOverhead))(b)
			b[magicAt] = Magic
		})
		if err := b.Validate(); err != nil {
			return
		}
		if b.LastOffset() < b.BaseOffset() || b.Count() < 0 || !b.Codec().known() {
			t.Fatalf("Validate accepted a batch with offsets %d to %d, %d records and codec %v", b.BaseOffset(), b.LastOffset(), b.Count(), b.Codec())
		}
		_, _ = b.ValidateRecords(anyTime)
		c := Batch(bytes.Clone(b))
		c.StampLogAppendTime(1)
		c.Stamp(5, 5)
		if err := c.Validate(); err != nil && b.LastOffsetDelta() >= 0 {
			t.Fatalf("after Stamp and StampLogAppendTime: %v", err)
		}
	})
}

// FuzzRecords checks any payload with any codec. ValidateRecords and Records must
// accept the same batches and count the same records. A new batch from these records
// must be valid and have the same timestamps.
func FuzzRecords(f *testing.F) {
	for _, p := range realBatches(f) {
		if b, _, err := Next(p); err == nil {
			f.Add(int8(b.Codec()), b.Count(), []byte(b.Payload()))
		}
	}
	for _, codec := range codecs {
		b := sample(codec)
		f.Add(int8(codec), b.Count(), b.Payload())
	}
	f.Add(int8(Zstd), int32(1), zstdZeros(8<<20, 1, 64))
	f.Add(int8(Snappy), int32(1), []byte("\xff\xff\xff\xff\x07\x00a"))
	f.Fuzz(func(t *testing.T, codec int8, count int32, payload []byte) {
		if !Codec(codec).known() || count < 1 || count > 1<<30 {
			return
		}
		b := withPayload(Codec(codec), count, payload)
		if err := b.Validate(); err != nil {
			t.Fatal(err)
		}
		var sum RecordSummary
		var err error
		used := heaptest.Allocated(func() { sum, err = b.ValidateRecords(anyTime) })
		if most := uint64(20<<20 + 2*zstdWindowRatio*len(b)); used > most {
			t.Fatalf("ValidateRecords allocated %d bytes for a batch of %d bytes, want at most %d", used, len(b), most)
		}
		n := int32(0)
		w := NewBuilder()
		var readErr error
		ordered := true
		for r, err := range b.Records() {
			if err != nil {
				readErr = err
				break
			}
			ordered = ordered && r.Offset == int64(n)
			n++
			headers := 0
			for range r.Headers.All() {
				headers++
			}
			if headers != r.Headers.Len() {
				t.Fatalf("All yielded %d headers, Len is %d", headers, r.Headers.Len())
			}
			if w.Size() < 1<<20 {
				w.Add(r)
			}
		}
		if err == nil && (readErr != nil || n != count || !ordered) {
			t.Fatalf("ValidateRecords accepted the batch, but Records stopped at record %d of %d: %v", n, count, readErr)
		}
		if err != nil && readErr == nil && ordered {
			t.Fatalf("Records yielded %d records, but ValidateRecords refused the batch: %v", n, err)
		}
		if err != nil && !errors.Is(err, kerr.InvalidRecord) {
			t.Fatalf("the documentation does not list this error: %v", err)
		}
		if readErr != nil && !errors.Is(readErr, kerr.InvalidRecord) {
			t.Fatalf("the documentation does not list this error: %v", readErr)
		}
		if err != nil || w.Len() != int(count) {
			return
		}
		again := w.Build()
		sum2, err := again.ValidateRecords(anyTime)
		if err != nil || sum2.MaxTimestamp != sum.MaxTimestamp || sum2.MaxTimestampDelta != sum.MaxTimestampDelta {
			t.Fatalf("a new batch from the same records has the summary %+v, want %+v; error: %v", sum2, sum, err)
		}
	})
}

// FuzzFilter checks that AppendFiltered returns an error, or a valid batch with exactly
// the kept records, for any payload with a valid header.
func FuzzFilter(f *testing.F) {
	addSeeds(f)
	f.Fuzz(func(t *testing.T, p []byte) {
		if len(p) < HeaderSize {
			return
		}
		b := edit(p, func(b Batch) {
			put32(lengthAt, int32(len(b)-logOverhead))(b)
			b[magicAt] = Magic
		})
		if b.Validate() != nil {
			return
		}
		var want []Record
		asked := 0
		out, kept, err := b.AppendFiltered(nil, Filter{KeepEmpty: true, DeleteHorizon: 1, Keep: func(r Record) bool {
			asked++
			if asked%2 == 0 && asked < 1000 {
				r.Key, r.Value = bytes.Clone(r.Key), bytes.Clone(r.Value)
				want = append(want, r)
				return true
			}
			return false
		}})
		if err != nil {
			if !errors.Is(err, kerr.InvalidRecord) || len(out) > 0 {
				t.Fatalf("AppendFiltered returned %d bytes and the error %v, want no bytes and INVALID_RECORD", len(out), err)
			}
			return
		}
		c := Batch(out)
		if err := c.Validate(); err != nil || int(kept) != len(want) || c.Count() != kept || c.LastOffset() != b.LastOffset() {
			t.Fatalf("AppendFiltered kept %d of %d records, want %d; error of Validate: %v", kept, asked, len(want), err)
		}
		i := 0
		for r, err := range c.Records() {
			if err != nil || r.Offset != want[i].Offset || !bytes.Equal(r.Key, want[i].Key) || !bytes.Equal(r.Value, want[i].Value) {
				t.Fatalf("record %d is %+v, want %+v; error: %v", i, r, want[i], err)
			}
			i++
		}
	})
}
