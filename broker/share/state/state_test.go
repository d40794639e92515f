package state

import (
	"encoding/hex"
	"errors"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"blumfeld/broker/share"
)

// TestMerge merges random lists. The test compares the result with a map that has each record alone.
func TestMerge(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	const offsets = 30
	for range 20_000 {
		var lists [2][]share.Batch
		var want [offsets]share.Batch
		start := random.Int64N(offsets / 2)
		for i := range lists {
			for range random.IntN(6) {
				b := share.Batch{First: random.Int64N(offsets), Delivery: share.Delivery(2 * random.IntN(3)), Count: int16(random.IntN(3))}
				b.Last = min(b.First+random.Int64N(8), offsets-1)
				lists[i] = append(lists[i], b)
				for at := max(b.First, start); at <= b.Last; at++ {
					if w := &want[at]; w.Last == 0 || b.Count > w.Count || b.Count == w.Count && b.Delivery > w.Delivery {
						*w = share.Batch{Last: 1, Delivery: b.Delivery, Count: b.Count}
					}
				}
			}
		}
		var got [offsets]share.Batch
		last := share.Batch{Last: -2}
		for _, b := range merge(sorted(lists[0]), sorted(lists[1]), start) {
			if b.First <= last.Last || b.First == last.Last+1 && b.Delivery == last.Delivery && b.Count == last.Count {
				t.Fatalf("merge(%v, %v): batch %v follows %v", lists[0], lists[1], b, last)
			}
			for at := b.First; at <= b.Last; at++ {
				got[at] = share.Batch{Last: 1, Delivery: b.Delivery, Count: b.Count}
			}
			last = b
		}
		stored, changes := merge(nil, sorted(lists[0]), 0), sorted(lists[1])
		if updated := update(stored, changes, start); !slices.Equal(updated, merge(stored, changes, start)) {
			t.Fatalf("update(%v, %v, %d) = %v, which differs from merge", stored, changes, start, updated)
		}
		if got != want {
			t.Fatalf("merge(%v, %v, %d):\ngot  %v\nwant %v", lists[0], lists[1], start, got, want)
		}
	}
}

// FuzzDecode decodes damaged records. Each record that can be decoded must stay the same when it is encoded and decoded again.
func FuzzDecode(f *testing.F) {
	s := State{State: share.State{Epoch: 2, Start: 5, Batches: []share.Batch{{First: 7, Last: 9, Delivery: share.Acknowledged, Count: 1}}}, LeaderEpoch: 3, Complete: 3}
	for _, r := range []*Record{{Kind: Snapshot, State: s}, {Kind: Update, State: s}, {Kind: Deletion}} {
		f.Add(r.AppendKey(nil, testKey), r.AppendValue(nil))
	}
	f.Fuzz(func(t *testing.T, key, value []byte) {
		k, r, ok, err := Decode(key, value)
		if err != nil || !ok {
			return
		}
		var again []byte
		if r.Kind != Deletion {
			again = r.AppendValue(nil)
		}
		k2, r2, ok, err := Decode(r.AppendKey(nil, k), again)
		if err != nil || !ok || k2 != k || describe(&r2.State) != describe(&r.State) {
			t.Errorf("%s %s: the second decoding returns %+v %+v %v %v, want %+v %+v", hex.EncodeToString(key), hex.EncodeToString(value), k2, r2, ok, err, k, r)
		}
	})
}

// TestWriteRefusesImpossibleStates writes states of a record. If Write accepts a state, the next leader must be able to use it.
func TestWriteRefusesImpossibleStates(t *testing.T) {
	for _, tc := range []struct {
		delivery share.Delivery
		count    int16
		ok       bool
	}{
		{share.Available, 0, true}, {share.Available, 7, true}, {share.Acknowledged, 1, true}, {share.Archiving, 5, true}, {share.Archived, 5, true},
		{share.Available, -1, false}, {share.Available, math.MaxInt16, false}, {-1, 1, false}, {1, 1, false}, {5, 1, false},
	} {
		s := &State{State: share.State{Epoch: 1}}
		r, err := s.Write(0, &share.Changes{Epoch: 1, Batches: []share.Batch{{First: 2, Last: 3, Delivery: tc.delivery, Count: tc.count}}}, 10, 0)
		if ok := err == nil; ok != tc.ok || !ok && !errors.Is(err, kerr.InvalidRequest) {
			t.Errorf("state %d with %d deliveries: the error is %v", tc.delivery, tc.count, err)
		}
		if err == nil {
			if _, err := share.Load(r.Apply(s).State); err != nil {
				t.Errorf("state %d with %d deliveries: %v", tc.delivery, tc.count, err)
			}
		}
	}
}

// BenchmarkUpdateOfWideState acknowledges the newest record of a queue that has 2,000 unfinished records.
func BenchmarkUpdateOfWideState(b *testing.B) {
	s := &State{}
	for i := range int64(2000) {
		s.Batches = append(s.Batches, share.Batch{First: 10*i + 1, Last: 10*i + 9, Delivery: share.Archived})
	}
	update := &Record{Kind: Update}
	update.Batches = []share.Batch{{First: 20_000, Last: 20_000, Delivery: share.Archived}}
	b.ReportAllocs()
	for b.Loop() {
		update.Apply(s)
	}
}
