package group

import (
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"blumfeld/controller/group/classic"
	"blumfeld/controller/group/grouptest"
)

// assignmentOf returns an assignment of partitions of topic t, as a leader sends it.
func assignmentOf(partitions ...int32) []byte {
	return classic.EncodeAssignment(subscription(), map[string][]int32{"t": partitions})
}

// withDelay makes an empty group wait until both members of classicGroup have joined.
func withDelay(o *Options) {
	withTopic(o)
	o.Config.InitialRebalanceDelayMs = 1000
}

// classicGroup creates a Stable classic group of generation 1. Its two members each have a partition of topic t.
func classicGroup(t *testing.T, c *Coordinator, cl *clock) (leader, other string) {
	t.Helper()
	leader, other = await(t, c.Join(consumerJoin("g", "a", "", "t"))).MemberID, await(t, c.Join(consumerJoin("g", "b", "", "t"))).MemberID
	first, second := c.Join(consumerJoin("g", "a", leader, "t")), c.Join(consumerJoin("g", "b", other, "t"))
	cl.advance(c, 0) // now both requests wait
	cl.advance(c, time.Second)
	cl.advance(c, time.Second) // the second member has extended the delay
	if j := await(t, first); j.Leader != leader || await(t, second).Generation != 1 {
		t.Fatalf("join: %+v, want generation 1 with the leader %s", j, leader)
	}
	syncClassic(t, c, SyncRequest{SyncRequest: classic.SyncRequest{MemberID: leader, Generation: 1, Assignments: map[string][]byte{leader: assignmentOf(0), other: assignmentOf(1)}}}, 0)
	syncClassic(t, c, SyncRequest{SyncRequest: classic.SyncRequest{MemberID: other, Generation: 1}}, 1)
	return leader, other
}

// syncClassic sends SyncGroup, and checks the partitions of the member.
func syncClassic(t *testing.T, c *Coordinator, r SyncRequest, want ...int32) {
	t.Helper()
	r.Group = "g"
	s := await(t, c.Sync(r))
	if got, _, err := classic.ParseAssignment(s.Assignment); s.Err != nil || err != nil || fmt.Sprint(got["t"]) != fmt.Sprint(want) {
		t.Errorf("SyncGroup of %s: error %v, partitions %v, want %v", r.MemberID, s.Err, got, want)
	}
}

func wantType(t *testing.T, c *Coordinator, typ, state string) {
	t.Helper()
	if l := list(t, c, ListFilter{}); len(l) != 1 || l[0].Type != typ || l[0].State != state {
		t.Errorf("the group is %+v, want type %s and state %s", l, typ, state)
	}
}

// TestUpgradeAndDowngrade has a classic group that a member with the consumer protocol joins and later leaves. So the group becomes a consumer
// group, and then a classic group again. After each of these changes, a new coordinator takes over.
func TestUpgradeAndDowngrade(t *testing.T) {
	d, cl := newDisk(), newClock()
	c := open(t, d, cl, withDelay)
	a, b := classicGroup(t, c, cl)
	wantError(t, "commit", commit(t, c, "g", a, 1, OffsetToCommit{Topic: "t", Offset: 5})[0], nil)

	waiting := c.Join(consumerJoin("g", "a", a, "t")) // the leader begins a rebalance, and b does not join
	if n := mustBeat(t, c, join848("g", "n")); n.Epoch != 2 || len(n.Assigned) != 0 {
		t.Errorf("the new member gets epoch %d and %v, want epoch 2 and no partitions", n.Epoch, n.Assigned)
	}
	wantError(t, "JoinGroup that waits for the rebalance", await(t, waiting).Err, kerr.RebalanceInProgress)
	wantType(t, c, "consumer", "Reconciling")
	left := await(t, c.Leave(LeaveRequest{Group: "g", Members: []LeavingMember{{MemberID: b}}}))
	wantError(t, "LeaveGroup of a classic member", left.Members[0].Err, nil)
	cl.advance(c, time.Second)
	if n := mustBeat(t, c, beat848("g", "n", 2)); n.Epoch != 3 || fmt.Sprint(n.Assigned[[16]byte{1}]) != "[1]" {
		t.Errorf("the new member gets epoch %d and %v, want epoch 3 and the partition of the member that has left", n.Epoch, n.Assigned)
	}
	wantError(t, "Heartbeat in the old generation", heartbeat(t, c, "g", a, 1), kerr.RebalanceInProgress)
	c.Close()

	c = open(t, d, cl, withTopic)
	wantType(t, c, "consumer", "Reconciling")
	wantError(t, "commit in the old generation", commit(t, c, "g", a, 1, OffsetToCommit{Topic: "t", Offset: 6})[0], nil)
	j := await(t, c.Join(consumerJoin("g", "a", a, "t")))
	if j.Err != nil || j.Generation != 3 || j.Leader != "" || *j.Protocol != "range" {
		t.Fatalf("JoinGroup in a consumer group: %+v, want generation 3 without a leader", j)
	}
	syncClassic(t, c, SyncRequest{SyncRequest: classic.SyncRequest{MemberID: a, Generation: 3}}, 0)
	wantError(t, "Heartbeat", heartbeat(t, c, "g", a, 3), nil)
	wantType(t, c, "consumer", "Stable")

	// The only member with the consumer protocol leaves.
	wantError(t, "a member leaves", await(t, c.HeartbeatConsumer(beat848("g", "n", -1))).Err, nil)
	wantType(t, c, "classic", "PreparingRebalance")
	wantError(t, "Heartbeat after the downgrade", heartbeat(t, c, "g", a, 3), kerr.RebalanceInProgress)
	wantError(t, "commit after the downgrade", commit(t, c, "g", a, 3, OffsetToCommit{Topic: "t", Offset: 7})[0], nil)
	if j := await(t, c.Join(consumerJoin("g", "a", a, "t"))); j.Generation != 4 || j.Leader != a || len(j.Members) != 1 {
		t.Errorf("JoinGroup after the downgrade: %+v, want generation 4 with this member as the leader", j)
	}
	syncClassic(t, c, SyncRequest{SyncRequest: classic.SyncRequest{MemberID: a, Generation: 4, Assignments: map[string][]byte{a: assignmentOf(0, 1)}}}, 0, 1)
	c.Close()

	c = open(t, d, cl, withTopic)
	wantType(t, c, "classic", "Stable")
	wantError(t, "Heartbeat after a restart", heartbeat(t, c, "g", a, 4), nil)
	if o := offsets(t, c, "g"); len(o) != 1 || o[0].Offset != 7 {
		t.Errorf("offsets: %+v, want offset 7", o)
	}
}

// TestDowngradeOfStaticMember has a classic member that takes the place of the last member with the consumer protocol. The group needs no rebalance.
func TestDowngradeOfStaticMember(t *testing.T) {
	d, cl := newDisk(), newClock()
	c := open(t, d, cl, withTopic)
	instance := "i"
	join := join848("g", "n")
	join.InstanceID = &instance
	mustBeat(t, c, join)
	r := consumerJoin("g", "client", "", "t")
	if j := await(t, c.Join(r)); j.Err != kerr.MemberIDRequired || j.MemberID == "" {
		t.Errorf("JoinGroup without a member id: %+v, want MEMBER_ID_REQUIRED and an id", j)
	}
	malformed := r
	malformed.MemberID, malformed.Protocols = "m", []Protocol{{Name: "range", Metadata: []byte("x")}}
	wantError(t, "JoinGroup with a malformed subscription", await(t, c.Join(malformed)).Err, kerr.InconsistentGroupProtocol)
	r.InstanceID = &instance
	j := await(t, c.Join(r))
	if j.Err != nil || j.Generation != 2 {
		t.Fatalf("JoinGroup: %+v, want generation 2", j)
	}
	wantType(t, c, "classic", "Stable")
	syncClassic(t, c, SyncRequest{SyncRequest: classic.SyncRequest{MemberID: j.MemberID, InstanceID: &instance, Generation: 2}}, 0, 1)
	c.Close()
	c = open(t, d, cl, withTopic)
	wantType(t, c, "classic", "Stable")
	wantError(t, "Heartbeat after a restart", heartbeat(t, c, "g", j.MemberID, 2), nil)
}

// TestDowngradeWithNewPartitions has a static member that stops, and starts again with the classic protocol. Meanwhile its topic has grown.
func TestDowngradeWithNewPartitions(t *testing.T) {
	topics := &grouptest.Topics{}
	topics.Set("t", 2)
	cl := newClock()
	c := open(t, newDisk(), cl, func(o *Options) { o.Topics = func() Topics { return topics } })
	instance := "i"
	join, leave := join848("g", "n"), beat848("g", "n", -2)
	join.InstanceID, leave.InstanceID = &instance, &instance
	wantPartitions(t, c, join, 2)
	mustBeat(t, c, leave)

	topics.Set("t", 4)
	cl.advance(c, 5*time.Second) // the end of the pause after the last target
	r := consumerJoin("g", "client", "", "t")
	r.InstanceID = &instance
	j := await(t, c.Join(r))
	wantType(t, c, "classic", "Stable")
	syncClassic(t, c, SyncRequest{SyncRequest: classic.SyncRequest{MemberID: j.MemberID, InstanceID: &instance, Generation: j.Generation}}, 0, 1, 2, 3)
}

// TestLeaderAfterDowngrade checks that a client knows that it leads the classic group. Only this client notices new partitions, and joins again.
func TestLeaderAfterDowngrade(t *testing.T) {
	for _, canSkip := range []bool{true, false} {
		d, cl := newDisk(), newClock()
		c := open(t, d, cl, withTopic)
		static := join848("g", "n")
		static.InstanceID = new("i")
		mustBeat(t, c, static)
		// Another member is the first one of the classic group. It has no partitions, so the consumer group becomes Stable.
		cl.advance(c, time.Second) // the end of the pause after the last target
		other := consumerJoin("g", "a", "a", "none")
		generation := await(t, c.Join(other)).Generation
		mustBeat(t, c, beat848("g", "n", 2))
		wantType(t, c, "consumer", "Stable")

		r := consumerJoin("g", "b", "", "t")
		r.InstanceID, r.SupportsSkipAssignment = static.InstanceID, canSkip
		j := await(t, c.Join(r))
		if !canSkip {
			wantType(t, c, "classic", "PreparingRebalance")
			continue
		}
		if j.Leader != j.MemberID || !j.SkipAssignment || len(j.Members) != 2 || j.Generation != generation {
			t.Fatalf("JoinGroup: %+v, want this member as the leader of two members in generation %d, without a new assignment", j, generation)
		}
		wantType(t, c, "classic", "Stable")
		c = open(t, d, cl, withTopic)
		r.MemberID = j.MemberID
		c.Join(r)
		wantError(t, "Heartbeat after the leader has joined again", heartbeat(t, c, "g", "a", generation), kerr.RebalanceInProgress)
	}
}

// TestProtocolAfterDowngrade has a static member that begins the downgrade, and prefers another assignor than the other members. Its JoinGroup response must
// name the protocol that the classic group has chosen. Otherwise the group would refuse its SyncGroup.
func TestProtocolAfterDowngrade(t *testing.T) {
	c := open(t, newDisk(), newClock(), withTopic)
	instance := "i"
	static := join848("g", "n")
	static.InstanceID = &instance
	mustBeat(t, c, static)
	joinWith := func(instance *string, protocols ...string) JoinResponse {
		r := consumerJoin("g", "client", "", "t")
		r.InstanceID, r.RequireKnownMemberID, r.Protocols = instance, false, nil
		for _, name := range protocols {
			r.Protocols = append(r.Protocols, Protocol{Name: name, Metadata: subscription("t")})
		}
		return await(t, c.Join(r))
	}
	for range 2 {
		wantError(t, "JoinGroup in the consumer group", joinWith(nil, "range", "sticky").Err, nil)
	}
	j := joinWith(&instance, "sticky", "range")
	if j.Err != nil || *j.Protocol != "range" {
		t.Fatalf("JoinGroup: %+v, want the protocol range", j)
	}
	wantType(t, c, "classic", "PreparingRebalance")
	s := await(t, c.Sync(SyncRequest{"g", classic.SyncRequest{MemberID: j.MemberID, InstanceID: &instance, Generation: j.Generation, Protocol: j.Protocol}}))
	wantError(t, "SyncGroup", s.Err, kerr.RebalanceInProgress)
}

// wantPartitions sends heartbeats of a member with the consumer protocol, until it has the wanted number of partitions of topic t.
func wantPartitions(t *testing.T, c *Coordinator, join ConsumerHeartbeatRequest, want int) {
	t.Helper()
	a := mustBeat(t, c, join)
	got := a.Assigned[[16]byte{1}]
	for range 3 {
		if a = mustBeat(t, c, beat848(join.Group, join.MemberID, a.Epoch)); a.Assigned != nil {
			got = a.Assigned[[16]byte{1}]
		}
	}
	if len(got) != want {
		t.Errorf("member %s has the partitions %v, want %d partitions", join.MemberID, got, want)
	}
}

// staticReader returns a classic group "g" with a static member that reads both partitions of topic t. It also returns the request with which this
// member joins again.
func staticReader(t *testing.T) (*Coordinator, *grouptest.Topics, JoinRequest) {
	t.Helper()
	return staticReaderIn(t, newDisk(), newClock(), withTopic)
}

func staticReaderIn(t *testing.T, d *disk, cl *clock, change func(*Options)) (*Coordinator, *grouptest.Topics, JoinRequest) {
	t.Helper()
	topics := &grouptest.Topics{}
	topics.Set("t", 2)
	c := open(t, d, cl, func(o *Options) {
		change(o)
		o.Topics = func() Topics { return topics }
	})
	instance := "i"
	r := consumerJoin("g", "client", "", "t")
	r.InstanceID = &instance
	r.MemberID = await(t, c.Join(r)).MemberID
	syncClassic(t, c, SyncRequest{SyncRequest: classic.SyncRequest{MemberID: r.MemberID, InstanceID: &instance, Generation: 1, Assignments: map[string][]byte{r.MemberID: assignmentOf(0, 1)}}}, 0, 1)
	return c, topics, r
}

// TestUpgradeOfStaticMember has a static classic member that starts again with the consumer protocol. The epoch changes only if the topic
// has more partitions than the old assignment.
func TestUpgradeOfStaticMember(t *testing.T) {
	for _, test := range []struct{ partitions, epoch int32 }{{2, 1}, {4, 2}} {
		c, topics, static := staticReader(t)
		topics.Set("t", test.partitions)
		join := join848("g", "n")
		join.InstanceID = static.InstanceID
		wantPartitions(t, c, join, int(test.partitions))
		if d := describe848(c, "g"); d.Epoch != test.epoch || d.State != "Stable" {
			t.Errorf("with %d partitions the group is %s in epoch %d, want Stable in epoch %d", test.partitions, d.State, d.Epoch, test.epoch)
		}
	}
}

// TestUpgradeAfterLeave has a classic member that leaves. Before the rebalance ends, the other member starts again with the consumer protocol.
func TestUpgradeAfterLeave(t *testing.T) {
	c, _, static := staticReader(t)
	other := await(t, c.Join(consumerJoin("g", "b", "", "t"))).MemberID
	first := c.Join(consumerJoin("g", "b", other, "t"))
	await(t, c.Join(static))
	await(t, first)
	assignments := map[string][]byte{static.MemberID: assignmentOf(0), other: assignmentOf(1)}
	syncClassic(t, c, SyncRequest{SyncRequest: classic.SyncRequest{MemberID: static.MemberID, InstanceID: static.InstanceID, Generation: 2, Assignments: assignments}}, 0)
	await(t, c.Leave(LeaveRequest{Group: "g", Members: []LeavingMember{{MemberID: other}}}))
	wantType(t, c, "classic", "PreparingRebalance")

	join := join848("g", "n")
	join.InstanceID = static.InstanceID
	wantPartitions(t, c, join, 2)
}

// TestUpgradeAfterDowngrade has a group that becomes a consumer group, then a classic group, and then a consumer group again. During this time the classic
// member does not send a request. So it still reads all partitions, and no other member may get one.
func TestUpgradeAfterDowngrade(t *testing.T) {
	cl := newClock()
	c := open(t, newDisk(), cl, withDelay)
	a, b := classicGroup(t, c, cl)
	await(t, c.Leave(LeaveRequest{Group: "g", Members: []LeavingMember{{MemberID: b}}}))
	await(t, c.Join(consumerJoin("g", "a", a, "t")))
	syncClassic(t, c, SyncRequest{SyncRequest: classic.SyncRequest{MemberID: a, Generation: 2, Assignments: map[string][]byte{a: assignmentOf(0, 1)}}}, 0, 1)

	mustBeat(t, c, join848("g", "n"))
	mustBeat(t, c, beat848("g", "n", -1))
	wantType(t, c, "classic", "PreparingRebalance")
	wantPartitions(t, c, join848("g", "n2"), 0)

	j := await(t, c.Join(consumerJoin("g", "a", a, "t"))) // now the member has released its partitions
	syncClassic(t, c, SyncRequest{SyncRequest: classic.SyncRequest{MemberID: a, Generation: j.Generation}}, 0)
	if n := mustBeat(t, c, beat848("g", "n2", j.Generation)); fmt.Sprint(n.Assigned[[16]byte{1}]) != "[1]" {
		t.Errorf("the new member has %v, want the partition that the classic member has released", n.Assigned)
	}
}

// TestUpgradeWithWrongPartitions upgrades a group whose leader has assigned a partition number below 0. Kafka stores the leader's assignments unread, so any
// client can send such a number. The group must ignore it.
func TestUpgradeWithWrongPartitions(t *testing.T) {
	cl := newClock()
	c := open(t, newDisk(), cl, withDelay)
	a, b := classicGroup(t, c, cl)
	first, second := c.Join(consumerJoin("g", "a", a, "t")), c.Join(consumerJoin("g", "b", b, "t"))
	await(t, first)
	await(t, second)
	syncClassic(t, c, SyncRequest{SyncRequest: classic.SyncRequest{MemberID: a, Generation: 2, Assignments: map[string][]byte{a: assignmentOf(-1), b: assignmentOf(0)}}}, -1)
	mustBeat(t, c, join848("g", "n"))
	for _, m := range describe848(c, "g").Members {
		for p := range m.Assigned {
			if p.Number < 0 {
				t.Errorf("member %s has partition %d", m.ID, p.Number)
			}
		}
	}
}

// TestRefusedUpgrade checks the reasons for which a group stays a classic group.
func TestRefusedUpgrade(t *testing.T) {
	const prefix = "Cannot upgrade classic group g to consumer group because "
	for _, test := range []struct {
		want       string
		change     func(*Options)
		assignment []byte
	}{
		{"online upgrade is disabled.", func(o *Options) { o.Config.Upgrade = false }, nil},
		{"the group size exceeds the consumer group maximum size.", func(o *Options) {
			o.Consumers = func(string) *ConsumerConfig { c := DefaultConsumerConfig(); c.MaxSize = 0; return &c }
		}, nil},
		{"the embedded consumer protocol is malformed.", func(*Options) {}, []byte("all")},
		{"an unsupported custom assignor is in use. Please refer to the documentation or switch to a default assignor before re-attempting the upgrade.",
			func(*Options) {}, append(classic.EncodeAssignment(subscription(), nil)[:6], 0, 0, 0, 1, 'x')},
	} {
		cl := newClock()
		c := open(t, newDisk(), cl, func(o *Options) { withDelay(o); test.change(o) })
		a, b := classicGroup(t, c, cl)
		if test.assignment != nil {
			first, second := c.Join(consumerJoin("g", "a", a, "t")), c.Join(consumerJoin("g", "b", b, "t"))
			await(t, first)
			await(t, second)
			await(t, c.Sync(SyncRequest{"g", classic.SyncRequest{MemberID: a, Generation: 2, Assignments: map[string][]byte{a: test.assignment}}}))
		}
		err := await(t, c.HeartbeatConsumer(join848("g", "n"))).Err
		wantError(t, "heartbeat", err, kerr.GroupIDNotFound)
		if want := prefix + test.want + ": " + kerr.GroupIDNotFound.Error(); err == nil || err.Error() != want {
			t.Errorf("got error %v, want %s", err, want)
		}
		wantType(t, c, "classic", "Stable")
	}
}
