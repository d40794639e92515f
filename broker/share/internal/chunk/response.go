package chunk

import "blumfeld/protocol/batch"

// Response assembles the batches for one partition of a ShareFetch response. Add the records in ascending order.
type Response struct {
	MaxBytes int // the first record is added even if it is larger

	batches []byte // complete batches
	current *Chunk // the source of the incomplete batch
	records []byte // of the incomplete batch
	count   int32
	full    bool
}

// Fits reports whether c.Records[i] can be added.
func (r *Response) Fits(c *Chunk, i int) bool {
	if r.current == nil {
		return true
	}
	record := c.encoded(i)
	// Clients skip a batch whose offsets overlap the previous one, and would then report its records as gaps.
	repeatsBatch := c != r.current && c.BatchStart == r.current.BatchStart
	if r.full || len(record) == 0 || repeatsBatch {
		return false
	}
	size := len(r.batches) + batch.HeaderSize + len(r.records) + len(record)
	if c != r.current {
		size += batch.HeaderSize
	}
	return size <= r.MaxBytes
}

// Add adds c.Records[i], which must fit.
func (r *Response) Add(c *Chunk, i int) {
	if c != r.current {
		r.finishBatch()
		r.current = c
	}
	record := c.encoded(i)
	if len(record) == 0 {
		r.batches, r.full = c.batch, true
		return
	}
	r.records = append(r.records, record...)
	r.count++
}

// Batches returns the result and an offset above all of its batches. The caller must not modify the bytes.
func (r *Response) Batches() (batches []byte, end int64) {
	if r.current == nil {
		return nil, 0
	}
	r.finishBatch()
	return r.batches, r.current.batch.LastOffset() + 1
}

func (r *Response) finishBatch() {
	if r.count > 0 {
		r.batches = r.current.batch.AppendSubset(r.batches, r.records, r.count)
		r.records, r.count = r.records[:0], 0
	}
}
