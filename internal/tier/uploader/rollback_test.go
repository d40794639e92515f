package uploader

import (
	"context"
	"slices"
	"testing"
	"time"

	"blumfeld/controller/metadata"
	"blumfeld/controller/store"
	"blumfeld/internal/bucket/buckettest"
	"blumfeld/internal/tier"
)

// The metadata was restored to a state without tiered storage, but the bucket has a newer manifest. A deletion must be
// recorded in the pointer, or adopting that manifest would make the records readable again.
func TestDeletionWhileDisabledSurvivesAdoption(t *testing.T) {
	for name, tt := range map[string]struct {
		restored        tier.Pointer
		deleteOnDisable bool
	}{
		"disabled pointer":          {restored: tier.Pointer{Stamp: tier.Stamp{Sequence: 1}, Off: true}},
		"pointer with only a start": {restored: tier.Pointer{Start: 1}},
		"no pointer":                {deleteOnDisable: true},
	} {
		t.Run(name, func(t *testing.T) {
			l := filled(t)
			enabled := l.policy
			config := l.p.Log().Config()
			config.Tiered = false
			l.p.Log().SetConfig(config)
			l.policy = Policy{DeleteOnDisable: tt.deleteOnDisable}
			l.restartWith(tt.restored)
			if !l.OwnsStart(l.p) {
				t.Fatal("a deletion would only advance the local log start offset")
			}
			l.must(l.DeleteRecords(t.Context(), l.p, 0, 10))

			config.Tiered = true
			l.p.Log().SetConfig(config)
			l.policy = enabled
			l.want(10, 30, 31)
		})
	}
}

// If the leader discards its log to adopt a manifest, its followers still have the discarded records and must not be
// elected.
func TestAdoptionShrinksISROnlyIfLogDiverges(t *testing.T) {
	for name, tt := range map[string]struct {
		diverges bool
		isr, elr []int32
	}{
		"matching log":  {isr: []int32{1, 2}, elr: []int32{3}},
		"divergent log": {diverges: true, isr: []int32{1}},
	} {
		t.Run(name, func(t *testing.T) {
			l := filled(t)
			old := l.p.Tier()
			l.policy.Local.Bytes = -1
			l.write(6)
			l.want(0, 30, 36)
			if tt.diverges {
				l.must(l.p.Log().TruncateTo(31))
				l.write(8)
			}
			l.restartWith(old)
			state := l.p.State()
			state.Replicas = []int32{1, 2, 3}
			state.ISR = []int32{1, 2}
			state.ELR = []int32{3}
			l.setState(state)

			l.must(l.copyOnce())
			if !l.p.Tier().Adopted {
				t.Fatalf("the manifest was not adopted: %+v", l.p.Tier())
			}
			topic, _ := l.o.Controller.Image().Topic("t")
			if got := topic.Partitions[0]; !slices.Equal(got.ISR, tt.isr) || !slices.Equal(got.ELR, tt.elr) {
				t.Errorf("got ISR %v and ELR %v, want %v and %v", got.ISR, got.ELR, tt.isr, tt.elr)
			}
		})
	}
}

// setState replaces the partition's state in the metadata, and applies it.
func (l *leader) setState(s metadata.PartitionState) {
	l.t.Helper()
	s.PartitionEpoch++
	put := store.Put(metadata.PartitionKey(l.p.TopicID(), 0), s.Encode())
	revision, _, err := l.store.Txn(l.t.Context(), nil, []store.Op{put})
	l.must(err)
	image, err := l.o.Controller.WaitRevision(l.t.Context(), revision)
	l.must(err)
	l.o.Set.Apply(image)
}

// Rolling all hosts back to a snapshot repeats both the leader epoch and the broker epoch. A delayed upload from before
// the rollback must not overwrite a newer object.
func TestObjectKeysDoNotRepeatAfterRollback(t *testing.T) {
	l := filled(t)
	snapshot := l.p.Tier()
	l.o.BrokerEpoch = func() int64 { return 2 }
	l.restartWith(snapshot)
	l.write(3)
	var delayed func()
	l.bucket.Before(func(_ context.Context, c buckettest.Call) error {
		if !l.isPut(c, tier.KindRecords) {
			return nil
		}
		delayed = c.Land
		return errDown
	})
	l.wantFailedCopy()
	l.bucket.Before(nil)

	l.now = l.now.Add(time.Minute)
	l.must(l.p.Log().TruncateTo(31))
	l.written = l.written[:31]
	l.restartWith(snapshot)
	l.write(3)
	l.want(0, 33, 34)

	delayed()
	l.now = l.now.Add(maxSweepPause)
	l.want(0, 33, 34)
}
