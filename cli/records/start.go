package records

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"blumfeld/admin"
	"blumfeld/cli/call"
	"blumfeld/internal/listoffsets"
)

// Start is the place in each partition at which a consumer begins. At most one field is set. The zero value is the oldest record.
type Start struct {
	Offset int64
	Time   time.Time
	End    bool
	Last   int64 // so many records before the end
}

// parseStart reads the value of --from.
func parseStart(text string, now time.Time) (Start, error) {
	at, err := admin.ParsePoint(text, now)
	if err != nil {
		return Start{}, call.Errorf(call.Usage, "--from: %w", err)
	}
	return Start{Offset: at.Offset, Time: at.Time, End: at.IsEnd()}, nil
}

// span has the offsets next <= offset < end of a partition.
type span struct{ next, end int64 }

// spans returns for each partition the offsets from the start to the present end of the log.
func (s Start) spans(ctx context.Context, t *topic, partitions []int32) (map[int32]span, error) {
	firsts, err := t.offsets(ctx, partitions, listoffsets.Earliest)
	if err != nil {
		return nil, err
	}
	ends, err := t.offsets(ctx, partitions, listoffsets.Latest)
	if err != nil {
		return nil, err
	}
	if !s.Time.IsZero() {
		if firsts, err = t.offsets(ctx, partitions, max(s.Time.UnixMilli(), 0)); err != nil {
			return nil, err
		}
	}
	spans := make(map[int32]span, len(partitions))
	for _, p := range partitions {
		at := span{min(max(firsts[p], s.Offset), ends[p]), ends[p]}
		switch {
		case s.End, firsts[p] < 0:
			at.next = at.end
		case s.Last > 0:
			if at.next, err = startOfLast(ctx, t, p, at, s.Last); err != nil {
				return nil, err
			}
		}
		spans[p] = at
	}
	return spans, nil
}

// startOfLast returns the offset of the first of the last n records. That is end-n only if every offset has a record, which is not so
// with transactions or after compaction. So it reads backwards, in steps that double.
func startOfLast(ctx context.Context, t *topic, partition int32, s span, n int64) (int64, error) {
	const maxStep = 1 << 20 // bounds the memory
	for step := min(n, maxStep); n < s.end-s.next; step = min(2*step, maxStep) {
		from := max(s.end-step, s.next)
		var offsets []int64
		err := t.read(ctx, partition, from, s.end, func(r *kgo.Record) bool {
			offsets = append(offsets, r.Offset)
			return true
		})
		if err != nil {
			return 0, err
		}
		found := int64(len(offsets))
		if found >= n {
			return offsets[found-n], nil
		}
		n, s.end = n-found, from
	}
	return s.next, nil
}
