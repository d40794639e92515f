package group

import (
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"context"

	"github.com/twmb/franz-go/pkg/kerr"

	"blumfeld/controller/group/streams"
	"blumfeld/controller/store"
)

// joinStreams returns the first heartbeat of a member whose application counts the records of topic "t".
func joinStreams(t testing.TB, group, member string) StreamsHeartbeatRequest {
	topology, err := streams.NewTopology(0, []streams.Subtopology{{ID: "0", Sources: []string{"t"}, Copartitioned: [][]string{{"t"}}}})
	if err != nil {
		t.Fatal(err)
	}
	return StreamsHeartbeatRequest{Group: group, Heartbeat: streams.Heartbeat{MemberID: member, RebalanceMs: 60_000, Topology: topology, ProcessID: &member,
		Endpoint: &streams.Endpoint{Host: member, Port: 80}, Tags: []streams.KeyValue{{Key: "zone", Value: "z"}}}}
}

func beatStreams(t testing.TB, c *Coordinator, r StreamsHeartbeatRequest) StreamsHeartbeatResponse {
	t.Helper()
	a := await(t, c.HeartbeatStreams(r))
	if a.Err != nil {
		t.Fatalf("heartbeat of %s in epoch %d: %v", r.MemberID, r.Epoch, a.Err)
	}
	return a
}

func withStreams(o *Options) {
	withTopic(o)
	o.Streams = func(string) *StreamsConfig {
		c := DefaultStreamsConfig()
		c.Initial = 0
		return &c
	}
}

// describeStreams describes a group without the pointers in it.
func describeStreams(c *Coordinator, group string) string {
	d := c.DescribeStreams(group)
	members := ""
	for _, m := range d.Members {
		members += fmt.Sprintf("%+v", *m.Member)
	}
	d.Members = nil
	return fmt.Sprintf("%+v %s", d, members)
}

// TestStreamsGroupSurvivesRestart checks that a new coordinator continues with the topology, members, epochs and tasks of the old one.
func TestStreamsGroupSurvivesRestart(t *testing.T) {
	d, cl := newDisk(), newClock()
	c := open(t, d, cl, withStreams)
	if a := beatStreams(t, c, joinStreams(t, "g", "a")); a.Epoch != 2 || fmt.Sprint(a.Assigned.Active.Partitions()) != "map[0:[0 1]]" {
		t.Fatalf("first heartbeat: %+v, want epoch 2 and both tasks", a)
	}
	wantError(t, "commit", commit(t, c, "g", "a", 2, OffsetToCommit{Topic: "t", Offset: 7})[0], nil)
	cl.advance(c, time.Second)
	beatStreams(t, c, joinStreams(t, "g", "b"))
	want := describeStreams(c, "g")
	c.Close()

	c = open(t, d, cl, withStreams)
	if got := describeStreams(c, "g"); got != want {
		t.Errorf("after the restart:\n%s\nwant:\n%s", got, want)
	}
	if got := list(t, c, ListFilter{Types: []string{"Streams"}}); len(got) != 1 || got[0] != (Listing{"g", "streams", "Reconciling", "streams"}) {
		t.Errorf("list: %+v", got)
	}
	wantError(t, "commit in the epoch of the member", commit(t, c, "g", "a", 2, OffsetToCommit{Topic: "t", Offset: 8})[0], nil)
	wantError(t, "commit in a future epoch", commit(t, c, "g", "a", 9, OffsetToCommit{Topic: "t", Offset: 9})[0], kerr.StaleMemberEpoch)
	cl.advance(c, 46*time.Second)
	if d := c.DescribeStreams("g"); d.State != "Empty" {
		t.Errorf("after 46 s the group is %s, want Empty", d.State)
	}
	wantError(t, "DeleteGroups", await(t, c.Delete([]string{"g"}))["g"], nil)
	wantError(t, "description after the deletion", c.DescribeStreams("g").Err, kerr.GroupIDNotFound)
}

// TestStableStreamsGroupWritesNothing checks that heartbeats of a stable group do not use the store.
func TestStableStreamsGroupWritesNothing(t *testing.T) {
	var writes atomic.Int32
	d := newFaultyDisk(store.Faults{BeforeTxn: func(context.Context, []store.Cond, []store.Op) error { writes.Add(1); return nil }})
	c := open(t, d, newClock(), withStreams)
	beatStreams(t, c, joinStreams(t, "g", "a"))
	waitIdle(t, c)
	before := writes.Load()
	for range 100 {
		beatStreams(t, c, StreamsHeartbeatRequest{Group: "g", Heartbeat: streams.Heartbeat{MemberID: "a", Epoch: 2, RebalanceMs: -1}})
	}
	waitIdle(t, c)
	if n := writes.Load() - before; n != 0 {
		t.Errorf("100 heartbeats caused %d writes", n)
	}
}

// TestStreamsAndOtherGroups checks which groups can become streams groups, and that streams groups refuse other members.
func TestStreamsAndOtherGroups(t *testing.T) {
	cl := newClock()
	c := open(t, newDisk(), cl, withStreams)
	member := stableGroup(t, c, cl, "g", "t")
	refused := func(what string, r StreamsHeartbeatRequest) {
		t.Helper()
		wantError(t, what, await(t, c.HeartbeatStreams(r)).Err, kerr.GroupIDNotFound)
	}
	refused("heartbeat in a classic group with members", joinStreams(t, "g", "a"))
	refused("heartbeat without a group", StreamsHeartbeatRequest{Group: "none", Heartbeat: streams.Heartbeat{MemberID: "a", Epoch: 1}})
	await(t, c.Leave(LeaveRequest{Group: "g", Members: []LeavingMember{{MemberID: member}}}))
	beatStreams(t, c, joinStreams(t, "g", "a"))
	wantError(t, "JoinGroup in a streams group with members", await(t, c.Join(consumerJoin("g", "client", "", "t"))).Err, kerr.InconsistentGroupProtocol)
	wantError(t, "ConsumerGroupHeartbeat in a streams group", await(t, c.HeartbeatConsumer(join848("g", "a"))).Err, kerr.GroupIDNotFound)
	wantError(t, "ConsumerGroupDescribe", c.DescribeConsumers("g").Err, kerr.GroupIDNotFound)
	wantError(t, "DeleteGroups", await(t, c.Delete([]string{"g"}))["g"], kerr.NonEmptyGroup)
	left := await(t, c.Leave(LeaveRequest{Group: "g", Members: []LeavingMember{{MemberID: "a"}}})).Members
	wantError(t, "LeaveGroup", left[0].Err, kerr.UnknownMemberID)
	beatStreams(t, c, StreamsHeartbeatRequest{Group: "g", Heartbeat: streams.Heartbeat{MemberID: "a", Epoch: -1}})
	stableGroup(t, c, cl, "g", "t")
	wantError(t, "description of a classic group", c.DescribeStreams("g").Err, kerr.GroupIDNotFound)
}
