package chunk

import (
	"cmp"
	"fmt"
	"slices"
	"time"
	"unsafe"

	"github.com/twmb/franz-go/pkg/kerr"

	"blumfeld/internal/queue"
	"blumfeld/protocol/batch"
)

const (
	// maxBytes limits a Chunk, because a compressed batch can expand to gigabytes.
	maxBytes = 4 << 20
	// maxRecordBytes is the size of the largest record that is copied. A larger one is delivered in its stored batch.
	maxRecordBytes = 1 << 20

	bytesPerRecord = int(unsafe.Sizeof(queue.Record{}) + unsafe.Sizeof(span{}))
	bytesPerChunk  = 256 // the struct, and its place in the Cache
)

// Chunk has the deliverable records at the offsets [First, End). They all belong to one batch. A Chunk is immutable.
type Chunk struct {
	First, End int64
	// BatchStart is the base offset of the batch. Any offsets between First and BatchStart are missing from the log.
	BatchStart int64
	Records    []queue.Record // by offset
	Invisible  bool           // the batch is a transaction marker or has aborted records

	spans []span      // the position of each record in data; empty for a record that was too large to copy
	data  []byte      // encoded records
	batch batch.Batch // only the header, unless a record was too large to copy
}

type span struct{ from, to int32 }

// Invisible returns the Chunk for a batch whose records are not delivered, from the offset first on.
func Invisible(b batch.Batch, first int64) *Chunk {
	return &Chunk{First: first, End: b.LastOffset() + 1, BatchStart: b.BaseOffset(), Invisible: true}
}

// Decode returns a Chunk that begins at the offset first and ends at or before the offset limit. b must be the first
// batch of the log that ends after first, and its checksum must be verified, because responses get a new one.
func Decode(b batch.Batch, first, limit int64, rules queue.Rules, now time.Time) (*Chunk, error) {
	c := &Chunk{First: first, End: min(b.LastOffset()+1, limit), BatchStart: b.BaseOffset()}
	stored := b[:batch.HeaderSize]
	if first <= b.BaseOffset() {
		c.data = make([]byte, 0, min(len(b.Payload()), maxBytes)) // exact for an uncompressed batch
	}
	next := first
	for r, err := range b.Records() {
		if err != nil {
			return nil, fmt.Errorf("%v: %w", err, kerr.CorruptMessage)
		}
		// Some old clients wrote offsets twice. Consumers skip such records too.
		if r.Offset < next {
			continue
		}
		if r.Offset >= c.End || c.usedBytes() >= maxBytes {
			c.End = min(c.End, r.Offset)
			break
		}
		next = r.Offset + 1
		from := len(c.data)
		if size(r) <= maxRecordBytes {
			c.data = batch.AppendRecord(c.data, int32(r.Offset-b.BaseOffset()), r.Timestamp-b.BaseTimestamp(), r)
		} else {
			stored = b
		}
		c.Records = append(c.Records, rules.Describe(r, now))
		c.spans = append(c.spans, span{int32(from), int32(len(c.data))})
	}
	c.batch = slices.Clone(stored)
	return c, nil
}

// size returns an upper bound on the encoded size of a record's key, value and headers.
func size(r batch.Record) int {
	const lengthFields = 10
	n := len(r.Key) + len(r.Value)
	for name, value := range r.Headers.All() {
		n += len(name) + len(value) + lengthFields
	}
	return n
}

// Covers reports whether the offset lies in the Chunk, which may be nil.
func (c *Chunk) Covers(offset int64) bool { return c != nil && c.First <= offset && offset < c.End }

// Find returns the index in Records of the first record at or after the offset.
func (c *Chunk) Find(offset int64) (i int, found bool) {
	return slices.BinarySearchFunc(c.Records, offset, func(r queue.Record, offset int64) int {
		return cmp.Compare(r.Offset, offset)
	})
}

// encoded returns Records[i] as it appears in a batch, or nothing if it was too large to copy.
func (c *Chunk) encoded(i int) []byte { return c.data[c.spans[i].from:c.spans[i].to] }

func (c *Chunk) usedBytes() int { return len(c.data) + len(c.Records)*bytesPerRecord }

// memory returns the bytes that the Chunk keeps allocated.
func (c *Chunk) memory() int64 {
	return int64(bytesPerChunk + cap(c.batch) + cap(c.data) + cap(c.Records)*bytesPerRecord)
}

// retain returns a Chunk with only the needed records, or nil if there are none. It returns c if copying would free less
// than half of the records.
func (c *Chunk) retain(needed func(offset int64) bool) *Chunk {
	var kept []int
	for i, r := range c.Records {
		if needed(r.Offset) {
			kept = append(kept, i)
		}
	}
	if len(kept) == 0 {
		return nil
	}
	if 2*len(kept) > len(c.Records) {
		return c
	}
	smaller := &Chunk{First: c.First, End: c.End, BatchStart: c.BatchStart, batch: c.batch}
	for _, i := range kept {
		from := len(smaller.data)
		smaller.data = append(smaller.data, c.encoded(i)...)
		smaller.Records = append(smaller.Records, c.Records[i])
		smaller.spans = append(smaller.spans, span{int32(from), int32(len(smaller.data))})
	}
	return smaller
}
