package deadletter

import (
	"context"
	"errors"
	"iter"
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"

	"blumfeld/broker/replica"
	"blumfeld/broker/share"
	"blumfeld/protocol/batch"
)

// letterBytes is more than the size of a dead letter without the names of topic and group, and without key and value.
const letterBytes = 320

// readBytes is the size of one read from the log, in bytes. A larger batch of the log is read whole.
const readBytes = 1 << 20

// build returns a batch with as many dead letters as max.message.bytes allows, at least one. It also returns the records whose dead letters
// are not in the batch. If tiered storage has failed, some letters lack their key and value, and `lacking` says why.
func (w *Writer) build(ctx context.Context, l Letters, q *Queue) (b batch.Batch, rest []share.Letter, lacking error) {
	out := batch.NewBuilder()
	now := w.Now().UnixMilli()
	size := letterBytes + len(l.From.Topic()) + len(l.Group)
	// add adds the dead letter of the first record in `rest`. It returns false if the batch is full.
	add := func(key, value []byte) bool {
		r := &rest[0]
		if data := len(key) + len(value); out.Size()+size+data > q.MaxBytes {
			if out.Len() > 0 {
				return false
			}
			// The record does not fit into any batch. In this case Kafka writes no dead letter. But a dead letter without the key and the
			// value is better than none.
			key, value = nil, nil
		}
		out.Add(batch.Record{Timestamp: now, Key: key, Value: value, Headers: headers(&l, r)})
		if r.First++; r.First > r.Last {
			rest = rest[1:]
		}
		return true
	}
	rest = append(rest, l.Records...) // a copy, because `add` changes the elements
	for len(rest) > 0 {
		last := rest[0].Last
		if q.Copy {
			for r := range records(ctx, l.From, rest[0].First, last, &lacking) {
				for rest[0].First < r.Offset { // the log no longer has this record
					if !add(nil, nil) {
						return out.Build(), rest, lacking
					}
				}
				if !add(r.Key, r.Value) {
					return out.Build(), rest, lacking
				}
			}
		}
		for len(rest) > 0 && rest[0].Last == last {
			if !add(nil, nil) {
				return out.Build(), rest, lacking
			}
		}
	}
	return out.Build(), nil, lacking
}

// headers returns the headers of the dead letter for the record r.First. The names and values are Kafka's. The headers of the record itself are
// not in its dead letter.
func headers(l *Letters, r *share.Letter) batch.Headers {
	reason := "Offset delivery count exceeded the threshold."
	if r.Rejected {
		reason = "Offset rejected by client."
	}
	return batch.NewHeaders(
		batch.Header{Key: "__dlq.errors.topic", Value: []byte(l.From.Topic())},
		batch.Header{Key: "__dlq.errors.partition", Value: strconv.AppendInt(nil, int64(l.From.ID()), 10)},
		batch.Header{Key: "__dlq.errors.offset", Value: strconv.AppendInt(nil, r.First, 10)},
		batch.Header{Key: "__dlq.errors.group", Value: []byte(l.Group)},
		batch.Header{Key: "__dlq.errors.delivery.count", Value: strconv.AppendInt(nil, int64(r.Count), 10)},
		batch.Header{Key: "__dlq.errors.message", Value: []byte(reason)},
	)
}

// records yields the records of a partition from offset `first` to offset `last`. Their offsets increase. It leaves out records that the log does
// not have, or that cannot be read. A record is valid until the next one.
func records(ctx context.Context, p *replica.Partition, first, last int64, lacking *error) iter.Seq[batch.Record] {
	return func(yield func(batch.Record) bool) {
		var buf []byte
		for first <= last {
			got, err := p.Read(ctx, replica.FetchParams{
				Offset: first, MaxBytes: readBytes, AtLeastOne: true, ReplicaID: -1, CurrentLeaderEpoch: -1, LastFetchedEpoch: -1,
			})
			if errors.Is(err, kerr.OffsetOutOfRange) && first < got.Offsets.LogStart {
				first = got.Offsets.LogStart
				continue
			}
			if errors.Is(err, replica.ErrRemote) {
				*lacking = err
			}
			if err != nil {
				return
			}
			buf, err = got.Slice.AppendVerified(buf[:0])
			got.Slice.Release()
			if err != nil || len(buf) == 0 {
				return
			}
			for rest := buf; len(rest) > 0; {
				var b batch.Batch
				if b, rest, err = batch.Next(rest); err != nil {
					return
				}
				if b.IsControl() {
					first = max(first, b.LastOffset()+1) // a marker of a transaction has no data
					continue
				}
				for r, err := range b.Records() {
					if err != nil {
						return
					}
					if r.Offset < first {
						continue // this also leaves out the second record with the same offset, which a damaged log can have
					}
					if r.Offset > last || !yield(r) {
						return
					}
					first = r.Offset + 1
				}
				first = max(first, b.LastOffset()+1)
			}
		}
	}
}
