package search

import (
	"context"
	"errors"
	"math"

	"github.com/twmb/franz-go/pkg/kerr"

	"blumfeld/broker/replica"
	"blumfeld/protocol/batch"
)

const (
	// chunkBytes is the usual size of a chunk in the log. A chunk takes a worker a few milliseconds, so results and
	// progress arrive often.
	chunkBytes = 2 << 20
	// firstChunk is the number of offsets in the first chunk of a partition. It is small, so that the newest matches
	// arrive immediately.
	firstChunk = 1000
)

// plan divides the partitions into chunks, from the newest records to the oldest. The next chunk always comes from the
// partition whose unsearched records are the newest. So the search goes back in time in all partitions together.
type plan struct {
	committed bool

	turn   chan struct{} // has a value while a worker cuts a chunk, which can wait for tiered storage
	spans  []*span       // partitions with unsearched records
	latest chan struct{} // the field `reported` of the latest chunk
}

// span is the part of a partition that is not in a chunk yet. Its chunks are cut off from its end.
type span struct {
	p          *replica.Partition
	start, end int64 // offsets
	newest     int64 // approximately the largest timestamp in the span, ms
	step       int64 // number of offsets in the next chunk
}

// chunk is the unit of work: the offsets from `start` to `end` of one partition.
type chunk struct {
	p          *replica.Partition // nil: another broker has the records; see remote.go
	id         int32              // of the partition
	start, end int64
	left       int64 // approximately the largest timestamp of all records that are in no chunk yet, ms

	// The results of the chunks are reported in the order of the chunks. `before` is closed when the previous chunk is
	// reported, and `reported` when this one is.
	before   <-chan struct{}
	reported chan struct{}
}

// newPlan finds the offsets within the limits of the query. `total` is their number.
func newPlan(ctx context.Context, partitions []*replica.Partition, q *Query) (p *plan, total int64, err error) {
	p = &plan{committed: q.Committed, turn: make(chan struct{}, 1), latest: make(chan struct{})}
	close(p.latest)
	for _, partition := range partitions {
		s := &span{p: partition, step: firstChunk, newest: math.MaxInt64}
		if s.start, s.end, err = offsetsOf(ctx, partition, q); err != nil {
			return nil, 0, err
		}
		if s.start >= s.end {
			continue
		}
		total += s.end - s.start
		if b, ok := p.header(ctx, s, s.end-1); ok {
			s.newest = b.MaxTimestamp()
		}
		p.spans = append(p.spans, s)
	}
	return p, total, nil
}

// offsetsOf returns the range of offsets that consumers can read and that are within the limits of the query.
func offsetsOf(ctx context.Context, p *replica.Partition, q *Query) (start, end int64, err error) {
	at := p.Offsets()
	start, end = max(at.LogStart, q.First), at.HighWatermark
	if q.Committed {
		end = at.LastStable
	}
	if q.End > 0 {
		end = min(end, q.End)
	}
	if !q.Since.IsZero() {
		first, ok, err := p.OffsetForTimestamp(ctx, q.Since.UnixMilli())
		if err != nil || !ok {
			return 0, 0, err
		}
		start = max(start, first.Offset)
	}
	if !q.Until.IsZero() {
		first, ok, err := p.OffsetForTimestamp(ctx, q.Until.UnixMilli())
		if err != nil {
			return 0, 0, err
		}
		if ok {
			end = min(end, first.Offset)
		}
	}
	return start, end, nil
}

// next returns the next chunk, or nil after the last one.
func (p *plan) next(ctx context.Context) *chunk {
	p.turn <- struct{}{}
	defer func() { <-p.turn }()
	at := -1
	for i, s := range p.spans {
		if at < 0 || s.newest > p.spans[at].newest {
			at = i
		}
	}
	if at < 0 {
		return nil
	}
	s := p.spans[at]
	c := &chunk{p: s.p, id: s.p.ID(), end: s.end, left: math.MinInt64, before: p.latest, reported: make(chan struct{})}
	p.latest = c.reported
	p.cut(ctx, s)
	c.start = s.end
	if s.start == s.end {
		p.spans = append(p.spans[:at], p.spans[at+1:]...)
	}
	for _, s := range p.spans {
		c.left = max(c.left, s.newest)
	}
	return c
}

// cut takes about chunkBytes from the end of a span. The new end is the beginning of a batch, so that no batch belongs to
// two chunks.
func (p *plan) cut(ctx context.Context, s *span) {
	width, size := min(s.step, s.end-s.start), 0
	for {
		size = weigh(s.p, s.end-width, s.end)
		if size <= 2*chunkBytes || width == 1 {
			break
		}
		width = scale(width, size)
	}
	s.step = scale(width, max(size, chunkBytes/4)) // at most four times the width of this chunk, because older records can be much larger
	end := s.end - width
	if b, ok := p.header(ctx, s, end); ok {
		end, s.newest = max(s.start, min(end, b.BaseOffset())), firstTimestamp(b)
	}
	s.end = end
}

// weigh returns about the size of some offsets. In tiered storage they count an eighth: only a long run lets downloads overlap.
func weigh(p *replica.Partition, start, end int64) int {
	if t := p.Tier(); t.HasRecords() && start < p.Log().Offsets().LogStart {
		return int(min(float64(end-start)*float64(t.Bytes)/float64(t.End-t.First.Base)/8, math.MaxInt32))
	}
	size, _ := p.Log().ReadableBytes(start, end) // the worker that reads the chunk gets the error too, and reports it
	return size
}

// firstTimestamp returns the timestamp of the first record in a batch, if the header of the batch has this timestamp.
// Otherwise it returns the largest timestamp of the batch.
func firstTimestamp(b batch.Batch) int64 {
	if b.LogAppendTime() || b.HasDeleteHorizon() {
		return b.MaxTimestamp()
	}
	return b.BaseTimestamp()
}

// scale returns how many offsets take about chunkBytes, if `width` offsets take `size` bytes.
func scale(width int64, size int) int64 {
	const most = 1 << 40 // far above the number of records in a chunk; it only keeps the sums small
	return int64(min(max(float64(width)*chunkBytes/float64(size), 1), most))
}

// header returns the header of the batch that contains an offset. If no batch contains it, header returns the next batch.
func (p *plan) header(ctx context.Context, s *span, offset int64) (batch.Batch, bool) {
	r, err := fetch(ctx, s.p, offset, 0, p.committed)
	if err != nil {
		return nil, false // the worker that reads the offset gets the error too
	}
	defer r.Release()
	head := make(batch.Batch, batch.HeaderSize)
	n, _ := r.ReadAt(head, 0)
	return head, n == len(head)
}

// fetch reads visible batches as a consumer does, with at least one batch if there is any. The caller releases the slice.
func fetch(ctx context.Context, p *replica.Partition, offset int64, maxBytes int, committed bool) (replica.Slice, error) {
	for {
		r, err := p.Read(ctx, replica.FetchParams{
			Offset: offset, MaxBytes: maxBytes, AtLeastOne: true, ReadCommitted: committed,
			ReplicaID: -1, AnyReplica: true, CurrentLeaderEpoch: -1, LastFetchedEpoch: -1,
		})
		if start := r.Offsets.LogStart; errors.Is(err, kerr.OffsetOutOfRange) && offset < start {
			offset = start // the records were deleted since the search began
			continue
		}
		return r.Slice, err
	}
}
