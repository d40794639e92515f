package replica

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"blumfeld/controller/metadata"
	"blumfeld/logstore"
	"blumfeld/logstore/vfs"
	"blumfeld/protocol/batch"
)

// Leaders change while each replica has another part of the source's log, also with newer epochs than the next leader. The source replaces what
// the leader lacks. In the end all replicas must have the leader's log, without a further append.
func TestMirroredReplicasAgree(t *testing.T) {
	for seed := range uint64(100) {
		r := rand.New(rand.NewPCG(seed, 0))
		var replicas []*Partition
		for id := range int32(3) {
			replicas = append(replicas, newPartition(id, "t", 0, openPartition(t, openDir(t, vfs.NewMem(nil)), logstore.DefaultConfig()).Log(), 1))
		}
		s := metadata.PartitionState{LeaderEpoch: 1000, Replicas: []int32{0, 1, 2}, ISR: []int32{0, 1, 2}, Copy: &metadata.Copy{}}
		var source []batch.Batch // by offset
		var sourceEpoch int32
		for step := range 40 {
			switch leader := replicas[s.Leader]; {
			case step == 0 || r.IntN(4) == 0:
				if s.Leader, s.LeaderEpoch = r.Int32N(3), s.LeaderEpoch+1; step > 35 {
					s.Copy = &metadata.Copy{Phase: metadata.Promoted}
				}
				for _, p := range replicas {
					apply(t, p, s)
				}
				own := batchesOf(t, replicas[s.Leader])
				if !bytes.HasPrefix(slices.Concat(source...), slices.Concat(own...)) || r.IntN(2) == 0 {
					source, sourceEpoch = own, sourceEpoch+1
				}
			case r.IntN(2) == 0:
				fetchOnce(t, leader, replicas[r.IntN(3)])
			case s.Copy.ReadOnly():
				b := oneRecord()
				b.Stamp(int64(len(source)), sourceEpoch)
				source, sourceEpoch = append(source, b), sourceEpoch+r.Int32N(2)
				_, err := leader.AppendMirrored(source[leader.Offsets().LogEnd], s.LeaderEpoch)
				succeed(t, err)
			default:
				mustAppend(t, leader)
			}
		}
		leader := replicas[s.Leader]
		for _, p := range replicas {
			for range 10 {
				fetchOnce(t, leader, p)
			}
			if !bytes.Equal(slices.Concat(batchesOf(t, p)...), slices.Concat(batchesOf(t, leader)...)) {
				t.Fatalf("seed %d: replica %d differs from the leader", seed, p.nodeID)
			}
		}
		at := leader.Offsets()
		if at.HighWatermark != at.LogEnd {
			t.Fatalf("seed %d: %+v", seed, at)
		}
		_, err := leader.Fetch(FetchParams{Offset: at.LogEnd + 1, ReplicaID: -1, CurrentLeaderEpoch: -1, LastFetchedEpoch: -1})
		if errors.Is(err, kerr.OffsetNotAvailable) != s.Copy.Foreign() {
			t.Fatalf("seed %d: a consumer that is ahead of the copy gets %v", seed, err)
		}
	}
}

func batchesOf(t *testing.T, p *Partition) (all []batch.Batch) {
	succeed(t, ReadBatches(t.Context(), p.Log, p.Offsets().LogEnd, func(b batch.Batch) error { all = append(all, slices.Clone(b)); return nil }))
	return all
}

func fetchOnce(t *testing.T, leader, follower *Partition) {
	at, follows := follower.NextFetch()
	if !follows {
		return
	}
	r, err := leader.Fetch(FetchParams{
		Offset: at.Offset, MaxBytes: 1 << 20, ReplicaID: follower.nodeID, CurrentLeaderEpoch: at.LeaderEpoch, LastFetchedEpoch: at.LastEpoch,
		ReplicaLogStart: at.LogStart,
	})
	if succeed(t, err); r.Diverging != nil {
		succeed(t, follower.Diverged(at.LeaderEpoch, r.Diverging.Epoch, r.Diverging.EndOffset))
	}
	defer r.Slice.Release()
	run, err := r.Slice.AppendTo(nil)
	succeed(t, err)
	if err := follower.AppendFetched(at.LeaderEpoch, run, r.Offsets.HighWatermark, r.Offsets.LogStart); !errors.Is(err, ErrComparing) {
		succeed(t, err)
	}
}
