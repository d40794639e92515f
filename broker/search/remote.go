package search

import (
	"cmp"
	"context"
	"errors"
	"math"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"blumfeld/broker/internal/readable"
	"blumfeld/protocol/batch"
)

// Source is a partition whose records are on another broker. The caller of RunRemote reads the records over the network.
type Source interface {
	ID() int32
	// Offsets returns the offsets to search: start <= offset < end. RunRemote does not apply the limits of the query for time and offsets, so
	// Offsets must do it.
	Offsets() (start, end int64)
	// Read returns batches, beginning with the batch that contains the offset. If there is no such batch, it begins with the next one.
	Read(ctx context.Context, offset int64) ([]byte, error)
}

// remoteSpan is the part of a Source that is not searched yet. Its chunks are cut off from its end.
type remoteSpan struct {
	Source
	start, end int64
	newest     int64 // about the largest timestamp in the span, ms
	step       int64 // number of offsets in the next chunk
}

// RunRemote searches partitions of other brokers, like Run. It reads one chunk after the other. So it needs little bandwidth, and it is slower
// than Run.
func (s *Searcher) RunRemote(ctx context.Context, partitions []Source, q Query, report func(Update)) error {
	p, err := compile(&q)
	if err != nil {
		return err
	}
	results := &results{report: report, wanted: q.limit()}
	var spans []*remoteSpan
	for _, source := range partitions {
		span := &remoteSpan{Source: source, newest: math.MaxInt64, step: firstChunk}
		if span.start, span.end = source.Offsets(); span.start < span.end {
			spans = append(spans, span)
			results.total += span.end - span.start
		}
	}
	w := newWorker(ctx, s, p, &q, results.wanted)
	for len(spans) > 0 {
		span := slices.MaxFunc(spans, func(a, b *remoteSpan) int { return cmp.Compare(a.newest, b.newest) })
		c := &chunk{id: span.ID(), start: max(span.end-span.step, span.start), end: span.end, left: math.MinInt64}
		if err := w.searchRemote(ctx, span, c); err != nil {
			return err
		}
		if span.end = c.start; span.start == span.end {
			spans = slices.DeleteFunc(spans, func(other *remoteSpan) bool { return other == span })
		}
		for _, span := range spans {
			c.left = max(c.left, span.newest)
		}
		if err := results.add(c, w.result); err == errEnough {
			return nil
		}
	}
	return nil
}

// searchRemote reads and searches a chunk. If the first batch begins before the chunk, searchRemote extends the chunk to the whole batch, so
// that no batch belongs to two chunks.
func (w *worker) searchRemote(ctx context.Context, span *remoteSpan, c *chunk) error {
	w.result, w.oldest = result{}, 0
	width, size := c.end-c.start, 0
	for at := c.start; at < c.end; {
		batches, err := span.Read(ctx, at)
		if errors.Is(err, kerr.CorruptMessage) {
			w.result.unreadable++
			at, err = readable.After(at, c.end, func(offset int64) error {
				_, err := span.Read(ctx, offset)
				return err
			})
			if err == nil {
				continue
			}
		}
		if err != nil {
			return err
		}
		if len(batches) == 0 {
			break
		}
		size += len(batches)
		if at == c.start {
			first, _, err := batch.Next(batches)
			if err != nil {
				return err
			}
			c.start = max(min(c.start, first.BaseOffset()), span.start)
			span.newest = firstTimestamp(first)
		}
		if at, err = w.searchFetched(ctx, c, batches); err != nil {
			return err
		}
	}
	span.step = scale(width, max(size, chunkBytes/4))
	return ctx.Err()
}

// searchFetched waits until fewer than the maximum number of workers are busy. Then it searches the batches. It returns the next offset to read.
func (w *worker) searchFetched(ctx context.Context, c *chunk, batches []byte) (next int64, err error) {
	select {
	case w.s.turns <- struct{}{}:
	case <-ctx.Done():
		return 0, ctx.Err()
	}
	defer func() {
		w.dropLarge()
		<-w.s.turns
	}()
	w.buf = batches
	return w.searchBatches(ctx, c, nil)
}
