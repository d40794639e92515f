package replica

import (
	"errors"
	"testing"
	"time"

	"blumfeld/logstore"
	"blumfeld/protocol/batch"
)

// TestFollowerKeepsProducersOfDeletedRecords deletes all records of a partition, as Kafka Streams does with repartition topics. Then the
// follower becomes the leader. A producer that got no response for its last batch sends this batch again. The new leader must recognize
// the duplicate.
func TestFollowerKeepsProducersOfDeletedRecords(t *testing.T) {
	t.Run("from the same leader", func(t *testing.T) { keepsProducers(t, 1) })
	t.Run("from an earlier leader", func(t *testing.T) { keepsProducers(t, 0) })
}

func keepsProducers(t *testing.T, written int32) {
	sent := func() batch.Batch {
		b := batch.NewBuilder()
		b.ProducerID, b.ProducerEpoch, b.BaseSequence = 7, 0, 0
		return b.Add(batch.Record{Timestamp: time.Now().UnixMilli(), Value: []byte("v")}).Build()
	}
	p := testPartition(t, logstore.DefaultConfig(), self, 2)
	apply(t, p, state(2, written, self, 2))
	records := sent()
	records.Stamp(0, written)
	if err := p.AppendFetched(written, records, 1, 0); err != nil {
		t.Fatal(err)
	}
	apply(t, p, state(2, 1, self, 2))
	if err := p.AppendFetched(1, nil, 1, 1); err != nil {
		t.Fatal(err)
	}
	if at := p.Log().Offsets(); at.LogStart != 1 || at.LogEnd != 1 {
		t.Errorf("the follower has the offsets %+v, want the log start 1 and the log end 1", at)
	}
	apply(t, p, state(self, 2, self, 2))
	if a, err := p.Append(sent(), -1, Verification{}); err != nil || !a.Duplicate || a.BaseOffset != 0 {
		t.Errorf("the repeated batch: result %+v and error %v, want a duplicate at offset 0", a, err)
	}
}

// The leader may not know a transaction whose records are all deleted, so its marker may never come.
func TestFollowerForgetsDeletedTransaction(t *testing.T) {
	p := testPartition(t, logstore.DefaultConfig(), self, 2)
	apply(t, p, state(2, 1, self, 2))
	var records []byte
	for offset := range int64(4) {
		b := batch.NewBuilder()
		b.BaseOffset, b.LeaderEpoch = offset, 1
		if offset < 2 {
			b.ProducerID, b.ProducerEpoch, b.BaseSequence, b.Transactional = 7, 0, int32(offset), true
		}
		records = append(records, b.Add(batch.Record{Timestamp: time.Now().UnixMilli()}).Build()...)
	}
	for start, want := range []int64{0, 1, 4} {
		if err := p.AppendFetched(1, records, 4, int64(start)); err != nil {
			t.Fatal(err)
		}
		records = nil
		if got := p.Log().Offsets().LastStable; got != want {
			t.Errorf("with the log start %d, the last stable offset is %d, want %d", start, got, want)
		}
	}
}

// The leader has no epochs left to compare, so a fetch at its start brings even a diverged follower into the ISR.
func TestJoinerAsksForProducers(t *testing.T) {
	p := testPartition(t, logstore.DefaultConfig(), self)
	mustAppend(t, p)
	s := state(2, 5, self, 2)
	s.ISR = []int32{2}
	apply(t, p, s)
	p.NextFetch()
	s.ISR, s.PartitionEpoch = s.Replicas, s.PartitionEpoch+1
	apply(t, p, s)
	err := p.AppendFetched(5, nil, 1, 1)
	if next, _ := p.NextFetch(); !errors.Is(err, ErrComparing) || next.Offset != 0 {
		t.Errorf("the answer has the result %v, and the next fetch is %+v; want one below the leader's start", err, next)
	}
}

// An in-sync follower can be elected before the leader's producer state arrives, so it must not truncate its log first.
func TestInSyncFollowerKeepsLogWhileFetchingProducers(t *testing.T) {
	p := testPartition(t, logstore.DefaultConfig(), self, 2)
	p.newestImage = imageWithUploads(t, 1, 0)
	b := batch.NewBuilder()
	b.ProducerID, b.ProducerEpoch, b.BaseSequence = 7, 0, 0
	b.Add(batch.Record{Timestamp: time.Now().UnixMilli()})
	_, err := p.Append(b.Build(), -1, Verification{})
	succeed(t, err)
	producers, err := p.Log().ProducersAt(1)
	succeed(t, err)

	// The next leader has committed the record, uploaded it, and deleted its local copy.
	apply(t, p, state(2, 1, self, 2))
	if err := p.AppendFetched(1, nil, 1, 1); !errors.Is(err, ErrComparing) {
		t.Fatalf("got %v, want %v", err, ErrComparing)
	}
	if next, _ := p.NextFetch(); next.Offset != 0 {
		t.Fatalf("the next fetch is %+v, want one below the leader's log start offset", next)
	}
	if at := p.Log().Offsets(); at.LogStart != 0 || at.LogEnd != 1 {
		t.Fatalf("before the response, the log has %+v, want the offsets 0 to 1", at)
	}

	succeed(t, p.RestartFromTier(1, 1, producers))
	if at := p.Log().Offsets(); at.LogStart != 1 || at.LogEnd != 1 {
		t.Errorf("after the response, the log has %+v, want an empty log at offset 1", at)
	}
	if got := p.Log().Producers(); len(got) != 1 {
		t.Errorf("the follower has the producers %+v, want one", got)
	}
}

// The metadata can lack the pointer, although the bucket has the records below the local start.
func TestCutAtLocalStartKeepsProducers(t *testing.T) {
	cfg := logstore.DefaultConfig()
	cfg.Tiered = true
	p := testPartition(t, cfg, self, 2)
	apply(t, p, state(2, 1, self, 2))
	for offset := range int64(2) {
		b := batch.NewBuilder()
		b.ProducerID, b.ProducerEpoch, b.BaseSequence = 7, 0, int32(offset)
		records := b.Add(batch.Record{Timestamp: time.Now().UnixMilli()}).Build()
		records.Stamp(offset, 1)
		succeed(t, p.AppendFetched(1, records, offset, 0))
	}
	succeed(t, p.AppendFetched(1, nil, 1, 1))
	apply(t, p, state(2, 2, self, 2))
	succeed(t, p.Diverged(2, 1, 1))
	if got := p.Log().Producers(); len(got) != 1 || got[0].LastSequence != 0 {
		t.Errorf("the follower knows the producers %+v, want one with the last sequence number 0", got)
	}
}
