package group

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"blumfeld/controller/group/consumer"
	"blumfeld/controller/store"
)

// oneTopic is a cluster with the topic "t", which has 2 partitions.
type oneTopic struct{}

func (oneTopic) Revision() int64                           { return 1 }
func (oneTopic) Topic(name string) ([16]byte, int32, bool) { return [16]byte{1}, 2, name == "t" }
func (oneTopic) Racks(string) [][]string                   { return nil }
func (oneTopic) Names() iter.Seq[string]                   { return func(yield func(string) bool) { yield("t") } }
func (oneTopic) Count() int                                { return 1 }

func withTopic(o *Options) { o.Topics = func() Topics { return oneTopic{} } }

func join848(group, member string) ConsumerHeartbeatRequest {
	return ConsumerHeartbeatRequest{Group: group, Heartbeat: consumer.Heartbeat{MemberID: member, RebalanceMs: 60_000, Topics: []string{"t"}, Owned: []ConsumerPartition{}}}
}

func beat848(group, member string, epoch int32) ConsumerHeartbeatRequest {
	return ConsumerHeartbeatRequest{Group: group, Heartbeat: consumer.Heartbeat{MemberID: member, Epoch: epoch, RebalanceMs: -1}}
}

func mustBeat(t testing.TB, c *Coordinator, r ConsumerHeartbeatRequest) ConsumerHeartbeatResponse {
	t.Helper()
	a := await(t, c.HeartbeatConsumer(r))
	if a.Err != nil {
		t.Fatalf("heartbeat of %s in epoch %d: %v", r.MemberID, r.Epoch, a.Err)
	}
	return a
}

func wantError(t testing.TB, what string, err error, want *kerr.Error) {
	t.Helper()
	if want == nil && err != nil || want != nil && !errors.Is(err, want) {
		t.Errorf("%s: got error %v, want %v", what, err, want)
	}
}

// TestConsumerGroupSurvivesRestart checks that a new coordinator continues with the members, epochs and partitions of the old one.
func TestConsumerGroupSurvivesRestart(t *testing.T) {
	d, cl := newDisk(), newClock()
	c := open(t, d, cl, withTopic)
	if a := mustBeat(t, c, join848("g", "a")); a.Epoch != 2 || fmt.Sprint(a.Assigned) != fmt.Sprint(map[[16]byte][]int32{{1}: {0, 1}}) {
		t.Fatalf("first heartbeat: %+v, want epoch 2 and both partitions", a)
	}
	wantError(t, "commit", commit(t, c, "g", "a", 2, OffsetToCommit{Topic: "t", Offset: 7})[0], nil)
	cl.advance(c, time.Second)
	mustBeat(t, c, join848("g", "b"))
	want := fmt.Sprintf("%+v", describe848(c, "g"))
	c.Close()

	c = open(t, d, cl, withTopic)
	if got := fmt.Sprintf("%+v", describe848(c, "g")); got != want {
		t.Errorf("after the restart:\n%s\nwant:\n%s", got, want)
	}
	if got := list(t, c, ListFilter{Types: []string{"Consumer"}}); len(got) != 1 || got[0] != (Listing{"g", "consumer", "Reconciling", "consumer"}) {
		t.Errorf("list: %+v", got)
	}
	mustBeat(t, c, beat848("g", "a", 2))
	wantError(t, "commit in an old epoch of a partition that the member still owns", commit(t, c, "g", "a", 2, OffsetToCommit{Topic: "t", Offset: 8})[0], nil)
	wantError(t, "commit in a future epoch", commit(t, c, "g", "a", 9, OffsetToCommit{Topic: "t", Offset: 9})[0], kerr.StaleMemberEpoch)
	wantError(t, "commit of an unknown member", commit(t, c, "g", "x", 1, OffsetToCommit{Topic: "t", Offset: 9})[0], kerr.UnknownMemberID)
	// The restart has begun new sessions of 45 s. Then the sessions end, because no member sends a heartbeat.
	cl.advance(c, 44*time.Second)
	if d := describe848(c, "g"); len(d.Members) != 2 {
		t.Errorf("after 44 s the group has %d members, want 2", len(d.Members))
	}
	cl.advance(c, 2*time.Second)
	if d := describe848(c, "g"); d.State != "Empty" {
		t.Errorf("after 46 s the group is %s, want Empty", d.State)
	}
	if r := c.FetchOffsets(FetchRequest{Group: "g", MemberEpoch: -1}); len(r.Offsets) != 1 || r.Offsets[0].Offset != 8 {
		t.Errorf("offsets: %+v, want offset 8", r)
	}
}

// TestCommitBeforeLeaving has a member that commits its offsets and then leaves. Both requests arrive while the store writes another change of
// the group. The group must accept the commit, because the member was still in the group when the commit arrived.
func TestCommitBeforeLeaving(t *testing.T) {
	var busy atomic.Bool
	writing, release := make(chan struct{}), make(chan struct{})
	d := newFaultyDisk(store.Faults{BeforeTxn: func(context.Context, []store.Cond, []store.Op) error {
		if busy.CompareAndSwap(true, false) {
			close(writing)
			<-release
		}
		return nil
	}})
	c := open(t, d, newClock(), withTopic)
	epoch := mustBeat(t, c, join848("g", "a")).Epoch
	waitIdle(t, c)
	busy.Store(true)
	joined := c.HeartbeatConsumer(join848("g", "b"))
	<-writing
	committed := c.Commit(CommitRequest{Group: "g", MemberID: "a", Generation: epoch, Offsets: []OffsetToCommit{{Topic: "t", Offset: 7}}})
	left := c.HeartbeatConsumer(beat848("g", "a", -1))
	close(release)
	wantError(t, "commit before the member leaves", await(t, committed).Errs[0], nil)
	wantError(t, "the member leaves", await(t, left).Err, nil)
	wantError(t, "another member joins", await(t, joined).Err, nil)
}

func describe848(c *Coordinator, group string) (d struct {
	consumer.Description
	Members []ConsumerMember
}) {
	found := c.DescribeConsumers(group)
	d.Description = found.Description
	d.Description.Members = nil
	for _, m := range found.Members {
		d.Members = append(d.Members, *m)
	}
	return d
}

// TestStableConsumerGroupWritesNothing checks that heartbeats of a stable group do not use the store.
func TestStableConsumerGroupWritesNothing(t *testing.T) {
	var writes atomic.Int32
	d := newFaultyDisk(store.Faults{BeforeTxn: func(context.Context, []store.Cond, []store.Op) error { writes.Add(1); return nil }})
	c := open(t, d, newClock(), withTopic)
	mustBeat(t, c, join848("g", "a"))
	waitIdle(t, c)
	before := writes.Load()
	for range 100 {
		mustBeat(t, c, beat848("g", "a", 2))
	}
	waitIdle(t, c)
	if n := writes.Load() - before; n != 0 {
		t.Errorf("100 heartbeats caused %d writes", n)
	}
}

// TestGroupsChangeTheirType checks that a group keeps its offsets when it changes between the classic and the consumer protocol. With the migration
// policy "disabled", only an empty group changes.
func TestGroupsChangeTheirType(t *testing.T) {
	d, cl := newDisk(), newClock()
	c := open(t, d, cl, func(o *Options) {
		withTopic(o)
		o.Config.Upgrade, o.Config.Downgrade = false, false
	})
	member := stableGroup(t, c, cl, "g", "t")
	commit(t, c, "g", member, 1, OffsetToCommit{Topic: "t", Offset: 5})
	wantError(t, "heartbeat in a classic group with members", await(t, c.HeartbeatConsumer(join848("g", "a"))).Err, kerr.GroupIDNotFound)
	await(t, c.Leave(LeaveRequest{Group: "g", Members: []LeavingMember{{MemberID: member}}}))
	mustBeat(t, c, join848("g", "a"))

	wantError(t, "JoinGroup in a consumer group with members", await(t, c.Join(consumerJoin("g", "client", "", "t"))).Err, kerr.InconsistentGroupProtocol)
	wantError(t, "Heartbeat in a consumer group", heartbeat(t, c, "g", "a", 1), kerr.UnknownMemberID)
	wantError(t, "DescribeGroups", c.Describe("g").Err, kerr.GroupIDNotFound)
	wantError(t, "DeleteGroups", await(t, c.Delete([]string{"g"}))["g"], kerr.NonEmptyGroup)
	r := await(t, c.DeleteOffsets(DeleteOffsetsRequest{"g", []TopicPartition{{"t", 0}}}))
	wantError(t, "OffsetDelete", r.Errs[0], kerr.GroupSubscribedToTopic)
	left := await(t, c.Leave(LeaveRequest{Group: "g", Members: []LeavingMember{{MemberID: "x"}, {MemberID: "a"}}})).Members
	wantError(t, "LeaveGroup of an unknown member", left[0].Err, kerr.UnknownMemberID)
	wantError(t, "LeaveGroup", left[1].Err, nil)

	stableGroup(t, c, cl, "g", "t")
	c.Close()
	c = open(t, d, cl, withTopic)
	if got := list(t, c, ListFilter{}); len(got) != 1 || got[0].Type != "classic" || got[0].State != "Stable" {
		t.Errorf("after the restart: %+v, want a Stable classic group", got)
	}
	if o := offsets(t, c, "g"); len(o) != 1 || o[0].Offset != 5 {
		t.Errorf("offsets: %+v, want offset 5", o)
	}
}

// TestFailedWriteOfConsumerGroup checks that a heartbeat fails if the store cannot save the changes that it causes. After the failure the group
// must continue with the stored state.
func TestFailedWriteOfConsumerGroup(t *testing.T) {
	var fail atomic.Bool
	d := newFaultyDisk(store.Faults{BeforeTxn: func(context.Context, []store.Cond, []store.Op) error {
		if fail.Swap(false) {
			return errors.New("the store does not answer")
		}
		return nil
	}})
	c := open(t, d, newClock(), withTopic)
	mustBeat(t, c, join848("g", "a"))
	fail.Store(true)
	wantError(t, "heartbeat during a failure", await(t, c.HeartbeatConsumer(join848("g", "b"))).Err, kerr.CoordinatorNotAvailable)
	waitIdle(t, c)
	if got := describe848(c, "g"); got.Epoch != 2 || len(got.Members) != 1 {
		t.Errorf("after the failure: %+v, want epoch 2 and member a", got)
	}
	mustBeat(t, c, beat848("g", "a", 2))
}
