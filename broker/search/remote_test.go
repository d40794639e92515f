package search

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"blumfeld/broker/replica"
	"blumfeld/protocol/batch"
)

// remote reads a partition as if another broker had it.
type remote struct{ *replica.Partition }

func (r remote) Offsets() (start, end int64) {
	at := r.Log().Offsets()
	return at.LogStart, at.HighWatermark
}

func (r remote) Read(ctx context.Context, offset int64) ([]byte, error) {
	s, err := fetch(ctx, r.Partition, offset, 5000, false)
	if err != nil {
		return nil, err
	}
	defer s.Release()
	return s.AppendTo(nil)
}

// TestRemote compares the results of RunRemote with those of Run.
func TestRemote(t *testing.T) {
	partitions := inMemory(t, 3)
	sources := make([]Source, len(partitions))
	for i, p := range partitions {
		sources[i] = remote{p}
	}
	rnd := rand.New(rand.NewPCG(1, 2))
	ms := int64(1_700_000_000_000)
	for range 2000 {
		b := batch.NewBuilder()
		for range 1 + rnd.IntN(20) {
			ms++
			b.Add(batch.Record{Timestamp: ms, Value: fmt.Appendf(nil, "hay %d", rnd.IntN(10))})
		}
		appendBatch(t, partitions[rnd.IntN(3)], b)
	}
	if _, err := partitions[0].Log().DeleteRecordsBefore(1234); err != nil {
		t.Fatal(err)
	}
	for _, limit := range []int{1, 7, MaxLimit} {
		q := Query{Text: "hay 5", Limit: limit}
		var got []string
		var last Update
		err := newSearcher(idle).RunRemote(t.Context(), sources, q, func(u Update) {
			for _, r := range u.Records {
				got = append(got, fmt.Sprintf("%d/%d", r.Partition, r.Offset))
			}
			last = u
		})
		if err != nil {
			t.Fatal(err)
		}
		if want := run(t, partitions, q); !slices.Equal(got, want) {
			t.Errorf("limit %d: %d results %.100q,\nwant %d results %.100q", limit, len(got), got, len(want), want)
		}
		if len(got) < limit && last.Done != last.Total {
			t.Errorf("limit %d: the search ended at %d of %d", limit, last.Done, last.Total)
		}
	}
}
