package replica

import (
	"bytes"
	"fmt"
	"slices"
	"testing"
	"time"

	"blumfeld/controller/metadata"
	"blumfeld/logstore"
	"blumfeld/logstore/vfs"
	"blumfeld/protocol/batch"
)

// Two replicas have led in one epoch. Whatever their lengths, the follower must join the ISR, and only with the leader's records.
func TestForkedFollowerJoins(t *testing.T) {
	shapes := [][]int{{}, {1}, {2}, {1, 1}, {1, 2}, {1, 3}, {1, 1, 1}, {3, 1}} // records in each batch
	n := len(shapes)
	for i := range n * n * 2 {
		logs, forked := [][]int{shapes[i%n], shapes[i/n%n]}, i >= n*n
		t.Run(fmt.Sprint(logs, forked), func(t *testing.T) {
			var replicas []*Partition
			for id := range int32(2) {
				log := openPartition(t, openDir(t, vfs.NewMem(nil)), logstore.DefaultConfig()).Log()
				for b, records := range logs[id] {
					w := batch.NewBuilder()
					for range records {
						w.Add(batch.Record{Value: fmt.Append(nil, logs[id][:b], forked && id == 1)})
					}
					_, err := log.AppendAsLeader(w.Build(), 5)
					succeed(t, err)
				}
				p := newPartition(id, "t", 0, log, 2)
				apply(t, p, metadata.PartitionState{LeaderEpoch: 5 + metadata.EpochGap, Replicas: []int32{0, 1}, ISR: []int32{0}})
				replicas = append(replicas, p)
			}
			leader, follower := replicas[0], replicas[1]
			for range 10 {
				had := batchesOf(t, follower)
				fetchOnce(t, leader, follower)
				if _, _, joins := leader.ProposeISR(time.Time{}); !joins {
					continue
				}
				if !bytes.Equal(slices.Concat(had...), slices.Concat(batchesOf(t, leader)...)) {
					t.Error("the follower joins with other records than the leader's")
				}
				return
			}
			t.Error("the follower does not join")
		})
	}
}

// A corrupt batch of the leader differs from the follower's, which must not give up its good copy for it.
func TestCorruptBatchIsNoFork(t *testing.T) {
	log := openPartition(t, openDir(t, vfs.NewMem(nil)), logstore.DefaultConfig()).Log()
	w := batch.NewBuilder()
	w.Add(batch.Record{Value: []byte("good")})
	_, err := log.AppendAsLeader(w.Build(), 5)
	succeed(t, err)
	follower := newPartition(1, "t", 0, log, 2)
	state := metadata.PartitionState{LeaderEpoch: 5 + metadata.EpochGap, Replicas: []int32{0, 1}, ISR: []int32{0}}
	apply(t, follower, state)
	corrupt := slices.Concat(batchesOf(t, follower)...)
	corrupt[17] ^= 1 // in the checksum
	if err := follower.AppendFetched(state.LeaderEpoch, corrupt, 1, 0); err == nil || log.Offsets().LogEnd != 1 {
		t.Errorf("the log ends at offset %d, want 1; error: %v", log.Offsets().LogEnd, err)
	}
}
