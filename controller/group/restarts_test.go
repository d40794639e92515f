package group

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"blumfeld/controller/group/classic"
	"blumfeld/controller/group/consumer"
	"blumfeld/controller/group/share"
	"blumfeld/controller/group/streams"
	"blumfeld/controller/store"
	"blumfeld/integration/wait"
	"blumfeld/internal/lib/backoff"
)

// TestRestartKeepsGroups starts a second coordinator on the same store without closing the first. That is like a restart after
// kill -9, because the first coordinator writes nothing at the end.
func TestRestartKeepsGroups(t *testing.T) {
	store, cl := newDisk(), newClock()
	c := open(t, store, cl, nil)
	member := stableGroup(t, c, cl, "readers", "t")
	want := []CommittedOffset{
		{Topic: "t", Partition: 0, Offset: 5, LeaderEpoch: -1},
		{Topic: "t", Partition: 63, Offset: 6, LeaderEpoch: 2, Metadata: "m"},
		{Topic: "t", Partition: 64, Offset: 1 << 60, LeaderEpoch: 3},
		{Topic: "u", Partition: 1000, Offset: 0, LeaderEpoch: 0},
	}
	var list []OffsetToCommit
	for _, o := range want {
		list = append(list, OffsetToCommit{Topic: o.Topic, Partition: o.Partition, Offset: o.Offset, LeaderEpoch: o.LeaderEpoch, Metadata: o.Metadata})
	}
	for _, err := range commit(t, c, "readers", member, 1, list...) {
		if err != nil {
			t.Fatal(err)
		}
	}
	if errs := commit(t, c, "simple/%2F", "", -1, newOffset("t", 0, 9)); errs[0] != nil {
		t.Fatal(errs)
	}
	before := c.Describe("readers")
	cl.advance(c, 9*time.Second)

	restarted := open(t, store, cl, nil)
	if got := restarted.Describe("readers"); fmt.Sprint(got) != fmt.Sprint(before) || got.State != "Stable" || string(got.Members[0].Assignment) != "all" {
		t.Errorf("group after the restart: %+v\nbefore: %+v", got, before)
	}
	if got := offsets(t, restarted, "readers"); !slices.Equal(got, want) {
		t.Errorf("offsets after the restart: %+v, want %+v", got, want)
	}
	if got := offsets(t, restarted, "simple/%2F"); len(got) != 1 || got[0].Offset != 9 {
		t.Errorf("offsets of the group without members after the restart: %+v, want offset 9", got)
	}
	// The session has begun again, so this heartbeat is in time.
	cl.advance(restarted, 9*time.Second)
	if err := heartbeat(t, restarted, "readers", member, 1); err != nil {
		t.Errorf("heartbeat after the restart: %v", err)
	}
	if errs := commit(t, restarted, "readers", member, 1, newOffset("t", 0, 7)); errs[0] != nil {
		t.Errorf("commit after the restart: %v", errs[0])
	}
	if r := restarted.FetchOffsets(FetchRequest{Group: "readers", Topics: map[string][]int32{"t": {1, 0}, "x": {0}}}); fmt.Sprint(r.Offsets) !=
		"[{t 1 -1 -1  <nil>} {t 0 7 -1  <nil>} {x 0 -1 -1  <nil>}]" {
		t.Errorf("fetched offsets: %v, want offset 7 of t/0, and -1 for the other partitions", r.Offsets)
	}
	// The first coordinator is fenced. It cannot write, and it must not acknowledge writes.
	if errs := commit(t, c, "readers", member, 1, newOffset("t", 0, 1)); !errors.Is(errs[0], kerr.NotCoordinator) {
		t.Errorf("commit at the old coordinator: %v, want NOT_COORDINATOR", errs[0])
	}
	if r := await(t, c.Leave(LeaveRequest{Group: "readers", Members: []LeavingMember{{MemberID: member}}})); !errors.Is(r.Err, kerr.NotCoordinator) {
		t.Errorf("leave at the old coordinator: %+v, want NOT_COORDINATOR", r)
	}
	if err := heartbeat(t, c, "readers", member, 1); !errors.Is(err, kerr.NotCoordinator) {
		t.Errorf("heartbeat at the old coordinator: %v, want NOT_COORDINATOR", err)
	}
	if got, _ := restarted.FetchOffsets(FetchRequest{Group: "readers", Topics: map[string][]int32{"t": {0}}}), 0; got.Offsets[0].Offset != 7 {
		t.Errorf("the old coordinator has changed the offset to %d", got.Offsets[0].Offset)
	}
}

// slowLog is a log in which the partition of a group takes a minute to load.
type slowLog struct {
	*memLog
	clock *clock
	group string
}

func (l slowLog) Load(ctx context.Context, partition, epoch int32, to OffsetReplay) error {
	if partition == l.Partition(l.group) {
		l.clock.ns.Add(int64(time.Minute))
	}
	return l.memLog.Load(ctx, partition, epoch, to)
}

// TestSlowLoad has a log that takes longer to load than the sessions of the members. During the load, the members cannot send heartbeats. So their
// sessions must begin after the load.
func TestSlowLoad(t *testing.T) {
	d, cl := newDisk(), newClock()
	c := open(t, d, cl, nil)
	member := stableGroup(t, c, cl, "g", "t")
	c.Close()
	c = open(t, d, cl, func(o *Options) { o.Offsets = slowLog{d.log, cl, "g"} })
	wantError(t, "heartbeat after a slow load", heartbeat(t, c, "g", member, 1), nil)
	cl.advance(c, 11*time.Second)
	wantError(t, "heartbeat after the end of the session", heartbeat(t, c, "g", member, 1), kerr.UnknownMemberID)
}

// TestIncompleteSnapshot loads a snapshot of which only a part was written. No member may get the assignment of another
// generation.
func TestIncompleteSnapshot(t *testing.T) {
	s := &classic.Snapshot{Generation: 7, ProtocolType: "consumer", Protocol: "range", Leader: "a"}
	member := &classic.Member{ID: "a", SessionMs: 1000, Assignment: []byte("old"), Protocols: []Protocol{{Name: "range", Metadata: subscription("t")}}}
	mem := newDisk()
	prefix := groupPrefix(mem.log.Partition("g"), "g")
	if _, _, err := mem.Txn(t.Context(), nil, []store.Op{
		store.Put(prefix+headName, encodeClassicHead(s)),
		store.Put(prefix+memberName+"a", encodeClassic(member, 8, 0)),
		store.Put(prefix+memberName+"b", encodeClassic(member, 7, 1)),
	}); err != nil {
		t.Fatal(err)
	}
	cl := newClock()
	c := open(t, mem, cl, nil)
	if d := c.Describe("g"); len(d.Members) != 1 || d.Members[0].ID != "b" {
		t.Errorf("the group is %+v, want only member b", d)
	}
	if err := heartbeat(t, c, "g", "a", 7); !errors.Is(err, kerr.UnknownMemberID) {
		t.Errorf("heartbeat of member a: %v, want UNKNOWN_MEMBER_ID", err)
	}
	// The next snapshot deletes the record of member a.
	await(t, c.Leave(LeaveRequest{Group: "g", Members: []LeavingMember{{MemberID: "b"}}}))
	kvs, _, _ := mem.Range(t.Context(), prefix)
	if len(kvs) != 1 || kvs[0].Key != prefix+headName {
		t.Errorf("the store has %v after the last member has left, want only the head", kvs)
	}
}

// TestInterruptedJoin has a member whose group has lost the epoch in which the member joined: the write of the group was interrupted before its head.
// The group must begin a new epoch. Otherwise the member would wait for its first partitions until the next change.
func TestInterruptedJoin(t *testing.T) {
	for _, kind := range []struct {
		name     string
		join     func(*Coordinator) error
		value    []byte
		describe func(*Coordinator) (epoch, assigned int32, members int)
	}{
		{consumerName, func(c *Coordinator) error { return await(t, c.HeartbeatConsumer(join848("g", "a"))).Err },
			encodeConsumer(&consumer.Member{Topics: []string{"t"}, Epoch: 2}).join(),
			func(c *Coordinator) (int32, int32, int) {
				d := c.DescribeConsumers("g")
				return d.Epoch, d.AssignmentEpoch, len(d.Members)
			}},
		{shareName, func(c *Coordinator) error { return await(t, c.HeartbeatShare(joinShare("g", "a"))).Err },
			encodeShareMember(&share.Member{Topics: []string{"t"}, Epoch: 2}).join(),
			func(c *Coordinator) (int32, int32, int) {
				d := c.DescribeShares("g")
				return d.Epoch, d.AssignmentEpoch, len(d.Members)
			}},
		{streamsName, func(c *Coordinator) error { return await(t, c.HeartbeatStreams(joinStreams(t, "g", "a"))).Err },
			encodeStreams(&streams.Member{Epoch: 2}).join(),
			func(c *Coordinator) (int32, int32, int) {
				d := c.DescribeStreams("g")
				return d.Epoch, d.AssignmentEpoch, len(d.Members)
			}},
	} {
		d, cl := newDisk(), newClock()
		c := open(t, d, cl, withStreams)
		wantError(t, kind.name+": the first member joins", kind.join(c), nil)
		c.Close()
		c = open(t, d, cl, withStreams)
		if epoch, assigned, members := kind.describe(c); epoch != 2 || assigned != 2 || members != 1 {
			t.Errorf("%s: after a restart the group has epoch %d, assignment epoch %d and %d members, want 2, 2 and 1", kind.name, epoch, assigned, members)
		}
		c.Close()
		key := groupPrefix(d.log.Partition("g"), "g") + kind.name + "b"
		if _, _, err := d.Txn(t.Context(), nil, []store.Op{store.Put(key, kind.value)}); err != nil {
			t.Fatal(err)
		}
		c = open(t, d, cl, withStreams)
		if epoch, assigned, members := kind.describe(c); epoch != 3 || assigned != 2 || members != 2 {
			t.Errorf("%s: after an interrupted write the group has epoch %d, assignment epoch %d and %d members, want 3, 2 and 2", kind.name, epoch, assigned, members)
		}
	}
}

// TestRestartsUnderLoad replaces the coordinator again and again, while clients join and commit. No acknowledged commit may be
// lost, no offset may go back, and the clients must always make progress.
func TestRestartsUnderLoad(t *testing.T) { synctest.Test(t, testRestartsUnderLoad) }

func testRestartsUnderLoad(t *testing.T) {
	const (
		rounds     = 25
		perRound   = 60 // acknowledged commits
		partitions = 70
	)
	store := newDisk()
	cfg := testConfig()
	cfg.MinSessionTimeoutMs = 0
	newCoordinator := func() *Coordinator {
		c := New(Options{Store: store, Offsets: store.log, Config: cfg})
		start(t, c, store)
		return c
	}
	var current atomic.Pointer[Coordinator]
	current.Store(newCoordinator())

	var acked [partitions]atomic.Int64
	var total atomic.Int64
	ackedCommit := make(chan struct{}, 1)
	var stop atomic.Bool
	var clients sync.WaitGroup
	for w := range 6 {
		clients.Go(func() {
			id, n := "", int64(0)
			// Fake time passes only while all clients pause or wait.
			for !stop.Load() && backoff.Sleep(t.Context(), time.Millisecond) {
				c := current.Load()
				r := JoinRequest{Group: "g", JoinRequest: classic.JoinRequest{MemberID: id, ClientID: fmt.Sprint("c", w), SessionTimeoutMs: 300, RebalanceTimeoutMs: 500,
					ProtocolType: "consumer", Protocols: []Protocol{{Name: "range", Metadata: subscription("t")}}, RequireKnownMemberID: true}}
				j := <-c.Join(r)
				switch {
				case errors.Is(j.Err, kerr.MemberIDRequired):
					id = j.MemberID
					continue
				case errors.Is(j.Err, kerr.UnknownMemberID):
					id = ""
					continue
				case j.Err != nil:
					continue
				}
				sync := SyncRequest{"g", classic.SyncRequest{MemberID: id, Generation: j.Generation, Assignments: make(map[string][]byte)}}
				for i, m := range j.Members {
					sync.Assignments[m.ID] = []byte{byte(i)}
				}
				s := <-c.Sync(sync)
				if s.Err != nil || len(s.Assignment) != 1 {
					continue
				}
				// In each generation a partition belongs to one member, and only this member commits offsets for it.
				mine := int32(s.Assignment[0])
				for range 40 {
					n++
					p := (mine*11 + int32(n%11)) % partitions
					low := acked[p].Load()
					// First read the acknowledged offset, and then choose the coordinator. A coordinator that was chosen earlier
					// may have been replaced before the commit of this offset. Then it does not know this commit. The new
					// coordinator continues the generation, so the member need not join again.
					c := current.Load()
					// Like a consumer, the member continues at the group's offset.
					f := c.FetchOffsets(FetchRequest{Group: "g", Topics: map[string][]int32{"t": {p}}})
					if f.Err != nil {
						break
					}
					if got := f.Offsets[0].Offset; low > 0 && got < low {
						t.Errorf("partition %d: offset %d was acknowledged, but the coordinator returns %d", p, low, got)
					}
					at := max(f.Offsets[0].Offset, 0) + 1
					r := <-c.Commit(CommitRequest{Group: "g", MemberID: id, Generation: j.Generation,
						Offsets: []OffsetToCommit{newOffset("t", p, at)}})
					if r.Errs[0] != nil {
						break
					}
					for old := acked[p].Load(); old < at && !acked[p].CompareAndSwap(old, at); old = acked[p].Load() {
					}
					if total.Add(1)%perRound == 0 {
						select {
						case ackedCommit <- struct{}{}:
						default:
						}
					}
				}
				if w%2 == 1 && n%3 == 0 {
					<-current.Load().Leave(LeaveRequest{Group: "g", Members: []LeavingMember{{MemberID: id}}})
					id = ""
				}
			}
		})
	}
	var old []*Coordinator
	for range rounds {
		wait.Receive(t, ackedCommit)
		// The new coordinator starts while the old one is still writing.
		c := newCoordinator()
		old = append(old, current.Swap(c))
		old[len(old)-1].Close()
	}
	stop.Store(true)
	clients.Wait()
	current.Load().Close()

	c := newCoordinator()
	defer c.Close()
	topics := map[string][]int32{"t": make([]int32, partitions)}
	for p := range int32(partitions) {
		topics["t"][p] = p
	}
	for _, o := range c.FetchOffsets(FetchRequest{Group: "g", Topics: topics}).Offsets {
		if want := acked[o.Partition].Load(); want > 0 && o.Offset < want {
			t.Errorf("partition %d: offset %d was acknowledged, but the log has %d", o.Partition, want, o.Offset)
		}
	}
	t.Logf("%d commits with %d coordinators, generation %d", total.Load(), rounds+1, c.generation("g"))
}

// TestEpochWithoutGroups asks for the epoch of a partition before the coordinator accepts calls, and after its end.
func TestEpochWithoutGroups(t *testing.T) {
	d := newDisk()
	c := New(Options{Store: d, Offsets: d.log, Config: testConfig()})
	if got := c.Epoch("g"); got != -1 {
		t.Errorf("epoch before the start: %d, want -1", got)
	}
	start(t, c, d)
	if got := c.Epoch("g"); got != d.log.epoch {
		t.Errorf("epoch: %d, want %d", got, d.log.epoch)
	}
	c.Close()
	if got := c.Epoch("g"); got != -1 {
		t.Errorf("epoch after the end: %d, want -1", got)
	}
}
