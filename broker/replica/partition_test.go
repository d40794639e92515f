package replica

import (
	"context"
	"errors"
	"log/slog"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"blumfeld/broker/replica/isr"
	"blumfeld/controller/metadata"
	"blumfeld/logstore"
	"blumfeld/logstore/vfs"
	"blumfeld/protocol/batch"
)

const self = 1

// openDir opens the log directory of fs. The caller closes it.
func openDir(t *testing.T, fs vfs.FS) *logstore.Dir {
	t.Helper()
	d, err := logstore.OpenDir(fs, "/data", logstore.DirOptions{NodeID: self, Now: time.Now, Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	return d
}

// openPartition opens the log of partition t-0. The partition is neither leader nor follower yet.
func openPartition(t *testing.T, d *logstore.Dir, c logstore.Config) *Partition {
	t.Helper()
	log, err := d.Open("t", 0, TopicID{1}, c)
	if err != nil {
		t.Fatal(err)
	}
	return newPartition(self, "t", 0, log, 1)
}

// testPartition returns a partition with a directory of its own. This broker leads it in epoch 0, with the given
// in-sync replicas.
func testPartition(t *testing.T, c logstore.Config, isr ...int32) *Partition {
	t.Helper()
	d := openDir(t, vfs.NewMem(time.Now))
	t.Cleanup(func() {
		if err := d.Close(); err != nil {
			t.Error(err)
		}
	})
	p := openPartition(t, d, c)
	apply(t, p, state(self, 0, isr...))
	return p
}

func state(leader, epoch int32, isr ...int32) metadata.PartitionState {
	return metadata.PartitionState{Leader: leader, LeaderEpoch: epoch, Replicas: isr, ISR: isr}
}

func apply(t *testing.T, p *Partition, s metadata.PartitionState) {
	t.Helper()
	if err := p.Apply(s); err != nil {
		t.Fatal(err)
	}
}

func oneRecord() batch.Batch {
	return batch.NewBuilder().Add(batch.Record{Timestamp: 1, Value: make([]byte, 100)}).Build()
}

func mustAppend(t *testing.T, p *Partition) Appended {
	t.Helper()
	a, err := p.Append(oneRecord(), -1, Verification{})
	if err != nil {
		t.Fatal(err)
	}
	return a
}

// TestLeadAgainAfterCleanShutdown opens a log after a clean shutdown and leads it in the same epoch again. This must
// not remove the clean-shutdown marker. The next append must remove it.
func TestLeadAgainAfterCleanShutdown(t *testing.T) {
	fs := vfs.NewMem(time.Now)
	clean := func() bool {
		_, err := fs.Open("/data/.kafka_cleanshutdown")
		return err == nil
	}
	d := openDir(t, fs)
	p := openPartition(t, d, logstore.DefaultConfig())
	apply(t, p, state(self, 0, self))
	mustAppend(t, p)
	if err := d.Close(); err != nil || !clean() {
		t.Fatalf("no clean-shutdown marker after Close; error %v", err)
	}
	d = openDir(t, fs)
	p = openPartition(t, d, logstore.DefaultConfig())
	apply(t, p, state(self, 0, self))
	if !clean() {
		t.Error("leading in the same epoch again removed the clean-shutdown marker")
	}
	mustAppend(t, p)
	if clean() {
		t.Error("the clean-shutdown marker is still there after an append")
	}
	if err := d.Close(); err != nil {
		t.Fatal(err)
	}
}

// TestConcurrentAppendsAreAllCounted checks the bytes of two concurrent appends. The first call of advance may move the
// high watermark past both batches. The second call must still count its bytes.
func TestConcurrentAppendsAreAllCounted(t *testing.T) {
	p := testPartition(t, logstore.DefaultConfig(), self)
	w := NewWaiter(100)
	p.Register(w)
	defer p.Unregister(w)
	for range 2 {
		if _, err := p.Log().AppendAsLeader(oneRecord(), 0); err != nil {
			t.Fatal(err)
		}
	}
	p.advance(60)
	p.advance(60)
	if !ready(w) {
		t.Fatal("the waiter needs 100 bytes, but is not ready after 120")
	}
}

// TestWaitForLostBatchFails loses a batch in a change of leader, and commits another batch at its offset. The wait for
// the lost batch must fail.
func TestWaitForLostBatchFails(t *testing.T) {
	p := testPartition(t, logstore.DefaultConfig(), self, 2)
	lost := mustAppend(t, p)
	if p.committed(lost) {
		t.Fatal("the batch is committed before the other replica has fetched it")
	}
	apply(t, p, state(2, 1, self, 2))
	if err := p.Log().TruncateTo(0); err != nil {
		t.Fatal(err)
	}
	apply(t, p, state(self, 2, self))
	if other := mustAppend(t, p); other.BaseOffset != lost.BaseOffset || !p.committed(other) {
		t.Fatalf("the new batch %+v is not committed at the offset of the lost batch %+v", other, lost)
	}
	if err := p.waitCommitted(t.Context(), lost); !errors.Is(err, kerr.NotLeaderForPartition) {
		t.Fatalf("wait for the lost batch: error %v, want NotLeaderForPartition", err)
	}
}

// TestTimedOutWaitLeavesCommitQueue checks that a wait that times out leaves nothing in the commit queue.
func TestTimedOutWaitLeavesCommitQueue(t *testing.T) {
	p := testPartition(t, logstore.DefaultConfig(), self, 2)
	a := mustAppend(t, p)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := p.waitCommitted(ctx, a); !errors.Is(err, kerr.RequestTimedOut) {
		t.Fatalf("wait with a cancelled context: error %v, want RequestTimedOut", err)
	}
	if n := len(p.commits.waiting); n != 0 {
		t.Fatalf("%d waiters are left in the commit queue, want 0", n)
	}
}

// TestFetchBelowLogStart checks that a fetch below the log start offset gets OFFSET_OUT_OF_RANGE. The leader
// epoch of the client's last record makes no difference. Truncation would not help the client.
func TestFetchBelowLogStart(t *testing.T) {
	p := testPartition(t, logstore.DefaultConfig(), self)
	for range 5 {
		mustAppend(t, p)
	}
	apply(t, p, state(self, 4, self))
	if _, err := p.Log().DeleteRecordsBefore(3); err != nil {
		t.Fatal(err)
	}
	for _, epoch := range []int32{-1, 0, 2} {
		r, err := p.Fetch(FetchParams{Offset: 1, MaxBytes: 1000, AtLeastOne: true, ReplicaID: -1, CurrentLeaderEpoch: -1, LastFetchedEpoch: epoch})
		if !errors.Is(err, kerr.OffsetOutOfRange) {
			t.Errorf("last epoch of the client %d: Fetch returned %+v, error %v, want OffsetOutOfRange", epoch, r, err)
		}
		r.Slice.Release()
	}
}

// TestAvailable checks Available at each offset of a log with two segments. The first segment has three batches, and
// the second has two.
func TestAvailable(t *testing.T) {
	size := len(oneRecord())
	c := logstore.DefaultConfig()
	c.SegmentBytes = 3*size + 10
	p := testPartition(t, c, self)
	for range 5 {
		mustAppend(t, p)
	}
	for offset, want := range []struct {
		batches int
		more    bool
	}{{3, true}, {2, true}, {1, true}, {2, false}, {1, false}, {0, false}, {0, false}} {
		bytes, more := p.Available(FetchParams{Offset: int64(offset), ReplicaID: -1})
		if bytes != want.batches*size || more != want.more {
			t.Errorf("from offset %d: %d bytes, more %v; want %d bytes, more %v", offset, bytes, more, want.batches*size, want.more)
		}
	}
}

// TestRemovedFollowerDoesNotBlock stops the fetches of a follower that had caught up. When the follower has left the
// ISR, the high watermark must not wait for it.
func TestRemovedFollowerDoesNotBlock(t *testing.T) {
	p := testPartition(t, logstore.DefaultConfig(), self, 2, 3)
	first := mustAppend(t, p)
	for _, follower := range []int32{2, 3} {
		p.followerFetched(isr.Fetch{Replica: follower, Offset: first.LastOffset + 1})
	}
	if !p.committed(first) {
		t.Fatal("a batch that all replicas have is not committed")
	}
	second := mustAppend(t, p)
	p.followerFetched(isr.Fetch{Replica: 2, Offset: second.LastOffset + 1})
	if p.committed(second) {
		t.Fatal("a batch is committed although an in-sync replica does not have it")
	}
	shrunk := state(self, 0, self, 2)
	shrunk.Replicas, shrunk.PartitionEpoch = []int32{self, 2, 3}, 1
	apply(t, p, shrunk)
	if !p.committed(second) {
		t.Error("a follower that has left the ISR blocks the high watermark")
	}
}

// TestOlderImageIsIgnored applies a state, and then an older state of the same leader epoch. The leader can learn a new
// ISR before the image has it. The older image must not undo this change.
func TestOlderImageIsIgnored(t *testing.T) {
	p := testPartition(t, logstore.DefaultConfig(), self, 2)
	older, newer := state(self, 1, self), state(self, 1, self, 2)
	older.Replicas, older.PartitionEpoch = newer.Replicas, 1
	newer.PartitionEpoch = 2
	apply(t, p, newer)
	apply(t, p, older)
	if s := p.State(); !s.Equal(newer) {
		t.Errorf("state %+v after an older image, want %+v", s, newer)
	}
	if a := mustAppend(t, p); p.committed(a) {
		t.Error("after an older image, a batch is committed although an in-sync replica does not have it")
	}
}

// TestLowerMinInsyncWhileELRRelies lowers min.insync.replicas from 2 to 1 while the partition has an eligible leader
// replica (ELR). Replica 2 left the ISR while the topic needed two in-sync replicas. So replica 2 has all committed
// records and can become leader. Until the controller has cleared the ELR, the leader must not commit a batch that only
// the leader has.
func TestLowerMinInsyncWhileELRRelies(t *testing.T) {
	p := testPartition(t, logstore.DefaultConfig(), self, 2)
	p.configure(logstore.DefaultConfig(), 2)
	a := mustAppend(t, p)
	alone := metadata.PartitionState{Leader: self, Replicas: []int32{self, 2}, ISR: []int32{self}, PartitionEpoch: 1, ELR: []int32{2}, ELRMin: 2}
	apply(t, p, alone)
	p.configure(logstore.DefaultConfig(), 1)
	p.advance(0)
	if _, err := p.Append(oneRecord(), -1, Verification{}); !errors.Is(err, kerr.NotEnoughReplicas) || p.committed(a) {
		t.Errorf("with an ELR: error %v, committed %v; want %v and false", err, p.committed(a), kerr.NotEnoughReplicas)
	}
	alone.ELR, alone.ELRMin, alone.PartitionEpoch = nil, 0, 2
	apply(t, p, alone)
	mustAppend(t, p)
	if !p.committed(a) {
		t.Error("without an ELR the lower min.insync.replicas does not apply")
	}
}

// TestOnlyCurrentFetchesCommit checks that only a fetch of the current leader epoch moves the high watermark.
// Otherwise a leader that is cut off could commit writes.
func TestOnlyCurrentFetchesCommit(t *testing.T) {
	p := testPartition(t, logstore.DefaultConfig(), self, 2)
	apply(t, p, state(self, 3, self, 2))
	a := mustAppend(t, p)
	for _, tc := range []struct {
		epoch  int32
		err    error
		commit bool
	}{{2, kerr.FencedLeaderEpoch, false}, {-1, nil, false}, {4, kerr.UnknownLeaderEpoch, false}, {3, nil, true}} {
		_, err := p.Fetch(FetchParams{Offset: a.LastOffset + 1, MaxBytes: 1000, ReplicaID: 2, CurrentLeaderEpoch: tc.epoch, LastFetchedEpoch: 3})
		if !errors.Is(err, tc.err) || p.committed(a) != tc.commit {
			t.Errorf("fetch in leader epoch %d: error %v, committed %v; want error %v, committed %v", tc.epoch, err, p.committed(a), tc.err, tc.commit)
		}
	}
}

func newPartition(nodeID int32, topic string, id int32, log *logstore.Log, minISR int32) *Partition {
	return NewSet(SetOptions{NodeID: nodeID}).newTopicShared(topic).newPartition(id, log, minISR)
}
