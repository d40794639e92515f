package replica

import (
	"log/slog"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"blumfeld/controller"
	"blumfeld/controller/metadata"
	"blumfeld/controller/store"
	"blumfeld/internal/tier"
	"blumfeld/logstore"
	"blumfeld/logstore/vfs"
)

// TestLateLeaderKeepsItsLog lets a broker apply its election when its successor has uploaded records already.
func TestLateLeaderKeepsItsLog(t *testing.T) {
	d, kv, logger := openDir(t, vfs.NewMem(time.Now)), store.NewMem(), slog.New(slog.DiscardHandler)
	defer d.Close()
	c := controller.New(kv, controller.Options{NodeID: self, Logger: logger})
	succeed(t, c.Start(t.Context()))
	defer c.Close()
	_, err := c.RegisterBroker(t.Context(), metadata.Broker{ID: self})
	succeed(t, err)
	results, rev := c.CreateTopics(t.Context(), []controller.NewTopic{{Name: "t", Partitions: 1, ReplicationFactor: 1}}, false)
	succeed(t, results[0].Err)
	image, err := c.WaitRevision(t.Context(), rev)
	succeed(t, err)
	set := NewSet(SetOptions{NodeID: self, Dirs: []*logstore.Dir{d}, Logger: logger,
		RecoveryThreads: func(*metadata.Image) int { return 1 },
		Settings:        func(*metadata.Image, *metadata.Topic) Settings { return Settings{logstore.DefaultConfig(), 1} },
		Newest:          func() (*metadata.Image, <-chan struct{}) { return c.Image(), nil },
	})
	defer set.Stop()
	set.Apply(image)
	p, err := set.Get("t", 0)
	succeed(t, err)
	mustAppend(t, p)

	_, upload := image.SetTier(p.TopicID(), 0, tier.Pointer{Stamp: tier.Stamp{LeaderEpoch: 2}, Summary: tier.Summary{Span: tier.Span{End: 5}, LastEpoch: 2}})
	rev, _, err = kv.Txn(t.Context(), nil, []store.Op{upload, store.Put(metadata.PartitionKey(p.TopicID(), 0), state(2, 2, self, 2).Encode())})
	succeed(t, err)
	_, err = c.WaitRevision(t.Context(), rev)
	succeed(t, err)
	apply(t, p, state(self, 1, self, 2))
	succeed(t, p.YieldToTier())
	if at := p.Log().Offsets(); at.LogStart != 0 || at.LogEnd != 1 || p.CheckLeader(1) == nil {
		t.Errorf("the late leader has %+v and answers %v, want its record and a refusal", at, p.CheckLeader(1))
	}
	apply(t, p, state(self, 3, self, 2))
	if at := p.Log().Offsets(); at.LogStart != 5 || p.CheckLeader(3) != nil {
		t.Errorf("the current leader has %+v and answers %v, want it to serve from offset 5", at, p.CheckLeader(3))
	}
}

// After a rollback the metadata can lack the pointer, although the bucket has the records below the local start.
func TestProducersWithoutPointer(t *testing.T) {
	cfg := logstore.DefaultConfig()
	cfg.Tiered = true
	p := testPartition(t, cfg, self)
	_, err := p.Append(oneRecord(), 1, Verification{})
	succeed(t, err)
	_, err = p.DeleteRecordsBefore(1)
	succeed(t, err)
	if r, err := p.Fetch(FetchParams{ReplicaID: 2, LastFetchedEpoch: -1, AtLeastOne: true}); err != kerr.OffsetMovedToTieredStorage || r.Slice.Len() == 0 {
		t.Errorf("an empty follower gets %v and %d bytes, want the producers", err, r.Slice.Len())
	}
}

// imageWithUploads returns a Partition.newestImage in which t-0 is uploaded up to the given offset and leader epoch.
func imageWithUploads(t *testing.T, end int64, lastEpoch int32) func() *metadata.Image {
	t.Helper()
	_, put := new(metadata.Image).SetTier(TopicID{1}, 0, tier.Pointer{
		Stamp:   tier.Stamp{LeaderEpoch: int64(lastEpoch), Sequence: 1},
		Summary: tier.Summary{Span: tier.Span{End: end}, LastEpoch: lastEpoch},
	})
	kvs := []store.KV{{Key: put.Key, Value: put.Value, ModRevision: 1}}
	replay, err := metadata.Load(kvs, 1, func(key string, err error) { t.Errorf("%s: %v", key, err) })
	succeed(t, err)
	return replay.Image
}

// After all replicas have crashed, the longest log wins and takes the log start offset of the others. That must not
// delete the records that show whether it diverges from tiered storage.
func TestRaisedStartDoesNotHideDivergenceFromTier(t *testing.T) {
	for name, tt := range map[string]struct {
		uploadedEpoch int32
		wantEnd       int64
	}{
		"matching log":  {uploadedEpoch: 0, wantEnd: 8},
		"divergent log": {uploadedEpoch: 1, wantEnd: 5},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSet(t, vfs.NewMem(time.Now))
			s.Apply(image(t, 1, metadata.Broker{ID: self}, state(self, 0, self)))
			p, err := s.Get("t", 0)
			succeed(t, err)
			for range 8 {
				mustAppend(t, p)
			}
			p.newestImage = imageWithUploads(t, 5, tt.uploadedEpoch)

			s.Apply(image(t, 2, metadata.Broker{ID: self}, state(metadata.NoLeader, 2, self)))
			topic, _ := s.Image().Topic("t")
			if got := s.RaiseStart(topic, 0, 5); got != 5 {
				t.Fatalf("the replica reports the start offset %d, but needs 5 to be elected", got)
			}
			s.Apply(image(t, 3, metadata.Broker{ID: self}, state(self, 3, self)))
			succeed(t, p.CheckLeader(3))
			if got := p.Log().Offsets().LogEnd; got != tt.wantEnd {
				t.Errorf("the leader's log ends at offset %d, want %d", got, tt.wantEnd)
			}
		})
	}
}
