package records

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"blumfeld/admin"
	"blumfeld/cli/call"
	"blumfeld/cli/internal/topicread"
	"blumfeld/internal/kafka/listoffsets"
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

// parseEnd reads the value of --until.
func parseEnd(text string, start Start, now time.Time) (admin.Point, error) {
	at, err := admin.ParsePoint(text, now)
	switch {
	case err != nil:
		return at, call.Errorf(call.Usage, "--until: %w", err)
	case at.IsOffset && at.Offset < start.Offset, !at.Time.IsZero() && at.Time.Before(start.Time):
		return at, call.Errorf(call.Usage, "--until is before --from")
	}
	return at, nil
}

// span has the offsets next <= offset < end of a partition.
type span struct{ next, end int64 }

// spans returns for each partition the offsets from the start to `until`, or to the present end of the log if that comes first.
func (s Start) spans(ctx context.Context, t *topicread.Topic, partitions []int32, until admin.Point) (map[int32]span, error) {
	firsts, err := t.Offsets(ctx, partitions, listoffsets.Earliest)
	if err != nil {
		return nil, err
	}
	ends, err := t.Offsets(ctx, partitions, listoffsets.Latest)
	if err != nil {
		return nil, err
	}
	if !s.Time.IsZero() {
		if firsts, err = t.Offsets(ctx, partitions, max(s.Time.UnixMilli(), 0)); err != nil {
			return nil, err
		}
	}
	var later map[int32]int64
	if !until.Time.IsZero() {
		if later, err = t.Offsets(ctx, partitions, max(until.Time.UnixMilli(), 0)); err != nil {
			return nil, err
		}
	}
	spans := make(map[int32]span, len(partitions))
	for _, p := range partitions {
		at := span{min(max(firsts[p], s.Offset), ends[p]), ends[p]}
		if until.IsOffset {
			at.end = min(at.end, until.Offset)
		} else if offset, ok := later[p]; ok && offset >= 0 {
			if at.end, err = firstSince(ctx, t, p, span{max(offset, at.next), at.end}, until.Time); err != nil {
				return nil, err
			}
		}
		switch {
		case s.End, firsts[p] < 0:
			at.next = ends[p]
		case s.Last > 0:
			if at.next, err = startOfLast(ctx, t, p, at, s.Last); err != nil {
				return nil, err
			}
		}
		spans[p] = at
	}
	return spans, nil
}

// firstSince returns the offset of the first record that is not older than a time, or the end. The broker's answer is only where to begin:
// it can be an aborted record, or the marker of a transaction with older records.
func firstSince(ctx context.Context, t *topicread.Topic, partition int32, s span, since time.Time) (int64, error) {
	found := s.end
	err := t.Read(ctx, partition, s.next, s.end, func(r *kgo.Record) bool {
		if r.Timestamp.UnixMilli() >= since.UnixMilli() {
			found = r.Offset
		}
		return found == s.end
	})
	return found, err
}

// startOfLast returns the offset of the first of the last n records. That is end-n only if every offset has a record, which is not so
// with transactions or after compaction. So it reads backwards, in steps that double.
func startOfLast(ctx context.Context, t *topicread.Topic, partition int32, s span, n int64) (int64, error) {
	const maxStep = 1 << 20 // bounds the memory
	for step := min(n, maxStep); n < s.end-s.next; step = min(2*step, maxStep) {
		from := max(s.end-step, s.next)
		var offsets []int64
		err := t.Read(ctx, partition, from, s.end, func(r *kgo.Record) bool {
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
