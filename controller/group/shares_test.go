package group

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"blumfeld/controller/group/share"
	"blumfeld/controller/store"
	"blumfeld/integration/wait"
)

// shareStates is a share coordinator in memory. It sends each call to the test, and returns the answer of the test.
type shareStates struct {
	calls   chan string
	answers chan error
}

func newShareStates() *shareStates {
	return &shareStates{make(chan string), make(chan error)}
}

func (s *shareStates) Initialize(ctx context.Context, group string, epoch int32, list []ShareStart) error {
	return s.call(ctx, fmt.Sprint("initialize ", group, " ", epoch, " ", list))
}

func (s *shareStates) Delete(ctx context.Context, group string, partitions SharePartitions) error {
	return s.call(ctx, fmt.Sprint("delete ", group, " ", partitions))
}

func (s *shareStates) call(ctx context.Context, text string) error {
	select {
	case s.calls <- text:
		return <-s.answers
	case <-ctx.Done():
		return ctx.Err()
	}
}

// answer waits for a call and answers it.
func (s *shareStates) answer(t *testing.T, want string, err error) {
	t.Helper()
	if got := await(t, s.calls); got != want {
		t.Errorf("got the call %q, want %q", got, want)
	}
	s.answers <- err
}

func joinShare(group, member string) ShareHeartbeatRequest {
	return ShareHeartbeatRequest{Group: group, Heartbeat: share.Heartbeat{MemberID: member, Topics: []string{"t"}}}
}

func beatShare(group, member string, epoch int32) ShareHeartbeatRequest {
	return ShareHeartbeatRequest{Group: group, Heartbeat: share.Heartbeat{MemberID: member, Epoch: epoch}}
}

// awaitShares sends heartbeats until the member has partitions.
func awaitShares(t *testing.T, c *Coordinator, cl *clock, group, member string, epoch int32) ShareHeartbeatResponse {
	t.Helper()
	var a ShareHeartbeatResponse
	wait.Until(t, "the member has partitions", func() bool {
		cl.advance(c, 100*time.Millisecond)
		if a = await(t, c.HeartbeatShare(beatShare(group, member, epoch))); a.Err != nil {
			t.Fatal(a.Err)
		}
		return len(a.Assigned) > 0
	})
	return a
}

func TestShareGroup(t *testing.T) {
	d, cl, states := newDisk(), newClock(), newShareStates()
	options := func(o *Options) { withTopic(o); o.ShareStates = states }
	c := open(t, d, cl, options)
	first := await(t, c.HeartbeatShare(joinShare("g", "a")))
	if first.Err != nil || first.Epoch != 2 || len(first.Assigned) > 0 {
		t.Fatalf("first heartbeat: %+v, want epoch 2 and no partitions", first)
	}
	initialize := fmt.Sprint("initialize g 1 ", []ShareStart{{Topic: share.TopicID{1}, Offset: -1}, {Topic: share.TopicID{1}, Partition: 1, Offset: -1}})
	states.answer(t, initialize, errors.New("the share coordinator does not answer"))
	waitIdle(t, c)
	wait.Until(t, "the coordinator notices the failure, and a heartbeat repeats the call", func() bool {
		wantError(t, "heartbeat after a failure", await(t, c.HeartbeatShare(beatShare("g", "a", 2))).Err, nil)
		select {
		case got := <-states.calls:
			if got != initialize {
				t.Errorf("got the call %q, want %q", got, initialize)
			}
			return true
		default:
			return false
		}
	})
	states.answers <- nil
	a := awaitShares(t, c, cl, "g", "a", 2)
	if want := fmt.Sprint(share.Partitions{{1}: {0, 1}}); a.Epoch != 3 || fmt.Sprint(a.Assigned) != want {
		t.Errorf("heartbeat: %+v, want epoch 3 and both partitions", a)
	}

	want := fmt.Sprintf("%+v", *c.DescribeShares("g").Members[0])
	c.Close()
	c = open(t, d, cl, options)
	got := c.DescribeShares("g")
	if len(got.Members) != 1 || fmt.Sprintf("%+v", *got.Members[0]) != want {
		t.Errorf("after the restart: %+v\nwant the member %s", got, want)
	}
	wantError(t, "heartbeat after the restart", await(t, c.HeartbeatShare(beatShare("g", "a", 3))).Err, nil)
	if l := list(t, c, ListFilter{}); len(l) != 1 || l[0] != (Listing{"g", "share", "Stable", "share"}) {
		t.Errorf("list: %+v", l)
	}

	wantError(t, "DeleteGroups with a member", await(t, c.Delete([]string{"g"}))["g"], kerr.NonEmptyGroup)
	wantError(t, "the member leaves", await(t, c.HeartbeatShare(beatShare("g", "a", -1))).Err, nil)
	remove := fmt.Sprint("delete g ", share.Partitions{{1}: {0, 1}})
	deleted := c.Delete([]string{"g"})
	states.answer(t, remove, kerr.CoordinatorNotAvailable)
	wantError(t, "DeleteGroups without the share coordinator", await(t, deleted)["g"], kerr.CoordinatorNotAvailable)

	// The share coordinator may have deleted a part of the states. So the next member needs new ones, even after a restart.
	c.Close()
	c = open(t, d, cl, options)
	again := await(t, c.HeartbeatShare(joinShare("g", "b")))
	if again.Err != nil || again.Epoch != 5 || len(again.Assigned) > 0 {
		t.Errorf("heartbeat after a failed deletion: %+v, want epoch 5 and no partitions", again)
	}
	states.answer(t, strings.Replace(initialize, " 1 ", " 2 ", 1), errors.New("the share coordinator does not answer"))
	wantError(t, "the member leaves", await(t, c.HeartbeatShare(beatShare("g", "b", -1))).Err, nil)

	// An initialization that has failed can leave states too. DeleteGroups also fails until the coordinator has noticed the end of that call.
	err := error(kerr.CoordinatorNotAvailable)
	for err == kerr.CoordinatorNotAvailable {
		deleted = c.Delete([]string{"g"})
		select {
		case got := <-states.calls:
			if got != remove {
				t.Errorf("got the call %q, want %q", got, remove)
			}
			states.answers <- nil
			err = await(t, deleted)["g"]
		case errs := <-deleted:
			err = errs["g"]
		}
	}
	wantError(t, "DeleteGroups", err, nil)
	if kvs, _, _ := d.Range(t.Context(), groupsPrefix); len(kvs) > 0 {
		t.Errorf("after the deletion the store has %v", kvs)
	}
}

// TestStateEpochOfNewGroup deletes a share group and creates it again. A leader can still have a state of the deleted group. So the states of the new
// group need a higher epoch, even if the coordinator has restarted and does not know the deleted group any more.
func TestStateEpochOfNewGroup(t *testing.T) {
	d, cl, states := newDisk(), newClock(), newShareStates()
	options := func(o *Options) { withTopic(o); o.ShareStates = states }
	c := open(t, d, cl, options)
	last := 0
	for _, restart := range []bool{false, true, false} {
		altered := c.AlterShares(AlterSharesRequest{"g", []ShareStart{{Topic: share.TopicID{1}}}})
		var epoch int
		if _, err := fmt.Sscanf(await(t, states.calls), "initialize g %d", &epoch); err != nil || epoch <= last {
			t.Errorf("the state has epoch %d after %d, error %v; want a higher epoch", epoch, last, err)
		}
		last = epoch
		states.answers <- nil
		wantError(t, "AlterShareGroupOffsets", await(t, altered), nil)
		deleted := c.Delete([]string{"g"})
		await(t, states.calls)
		states.answers <- nil
		wantError(t, "DeleteGroups", await(t, deleted)["g"], nil)
		if restart {
			c.Close()
			cl.ns.Add(int64(time.Minute))
			c = open(t, d, cl, options)
		}
	}
}

// TestShareGroupOfOlderVersion loads a group without a state epoch. In older versions, the epochs of the states were epochs of the group.
func TestShareGroupOfOlderVersion(t *testing.T) {
	d, states := newDisk(), newShareStates()
	head := encodeShareHead(share.Head{Epoch: 7, AssignmentEpoch: 7, Initialized: share.Partitions{{1}: {0}}})
	key := groupPrefix(d.log.Partition("g"), "g") + headName
	if _, _, err := d.Txn(t.Context(), nil, []store.Op{store.Put(key, head[:len(head)-1])}); err != nil {
		t.Fatal(err)
	}
	c := open(t, d, newClock(), func(o *Options) { withTopic(o); o.ShareStates = states })
	waitIdle(t, c)
	start := ShareStart{Topic: share.TopicID{1}, Offset: 7}
	altered := c.AlterShares(AlterSharesRequest{"g", []ShareStart{start}})
	states.answer(t, fmt.Sprint("initialize g 9 ", []ShareStart{start}), nil)
	wantError(t, "AlterShareGroupOffsets", await(t, altered), nil)
}

// TestShareOffsets changes the progress of a share group without members.
func TestShareOffsets(t *testing.T) {
	cl, states := newClock(), newShareStates()
	c := open(t, newDisk(), cl, func(o *Options) { withTopic(o); o.ShareStates = states })
	topic := share.TopicID{1}
	start := ShareStart{Topic: topic, Partition: 1, Offset: 7}
	altered := c.AlterShares(AlterSharesRequest{"g", []ShareStart{start}})
	states.answer(t, fmt.Sprint("initialize g 1 ", []ShareStart{start}), nil)
	wantError(t, "AlterShareGroupOffsets creates the group", await(t, altered), nil)
	start.Offset = 8
	altered = c.AlterShares(AlterSharesRequest{"g", []ShareStart{start}})
	call := await(t, states.calls)
	wantError(t, "AlterShareGroupOffsets during another call", await(t, c.AlterShares(AlterSharesRequest{"g", nil})), kerr.CoordinatorNotAvailable)
	wantError(t, "DeleteGroups during another call", await(t, c.Delete([]string{"g"}))["g"], kerr.CoordinatorNotAvailable)
	if want := fmt.Sprint("initialize g 2 ", []ShareStart{start}); call != want {
		t.Errorf("got the call %q, want %q: only a higher epoch replaces the state", call, want)
	}
	states.answers <- nil
	wantError(t, "AlterShareGroupOffsets again", await(t, altered), nil)

	// A member needs partition 0 too. The topic is known, so the partition begins at offset 0.
	wantError(t, "a member joins", await(t, c.HeartbeatShare(joinShare("g", "a"))).Err, nil)
	states.answer(t, fmt.Sprint("initialize g 2 ", []ShareStart{{Topic: topic}}), nil)
	awaitShares(t, c, cl, "g", "a", 3)
	wantError(t, "AlterShareGroupOffsets with a member", await(t, c.AlterShares(AlterSharesRequest{"g", nil})), kerr.NonEmptyGroup)
	wantError(t, "DeleteShareGroupOffsets with a member", await(t, c.DeleteShares(DeleteSharesRequest{"g", nil})).Err, kerr.NonEmptyGroup)
	wantError(t, "the member leaves", await(t, c.HeartbeatShare(beatShare("g", "a", -1))).Err, nil)

	both := fmt.Sprint(SharePartitions{topic: {0, 1}})
	if got, err := c.InitializedShares("g"); err != nil || fmt.Sprint(got) != both {
		t.Errorf("initialized partitions: %v, %v; want %s", got, err, both)
	}
	deleted := c.DeleteShares(DeleteSharesRequest{"g", []share.TopicID{topic, {9}}})
	states.answer(t, "delete g "+both, nil)
	if r := await(t, deleted); r.Err != nil || fmt.Sprint(r.Deleted) != both {
		t.Errorf("DeleteShareGroupOffsets: %+v, want %s", r, both)
	}
	if r := await(t, c.DeleteShares(DeleteSharesRequest{"g", []share.TopicID{topic}})); r.Err != nil || len(r.Deleted) > 0 {
		t.Errorf("DeleteShareGroupOffsets again: %+v, want nothing", r)
	}
	altered = c.AlterShares(AlterSharesRequest{"g", []ShareStart{start}})
	await(t, states.calls)
	states.answers <- nil
	wantError(t, "AlterShareGroupOffsets before the topic is deleted", await(t, altered), nil)
	c.TopicsDeleted(map[string][16]byte{"t": topic})
	if got, err := c.InitializedShares("g"); err != nil || len(got) > 0 {
		t.Errorf("initialized partitions after the topic was deleted: %v, %v; want none", got, err)
	}
	altered = c.AlterShares(AlterSharesRequest{"g", []ShareStart{start}})
	await(t, states.calls)
	c.TopicsDeleted(map[string][16]byte{"t": topic})
	states.answers <- nil
	wantError(t, "AlterShareGroupOffsets while the topic is deleted", await(t, altered), nil)
	if got, err := c.InitializedShares("g"); err != nil || len(got) > 0 {
		t.Errorf("initialized partitions after the topic was deleted during the request: %v, %v; want none", got, err)
	}
	wantError(t, "DeleteShareGroupOffsets without a group", await(t, c.DeleteShares(DeleteSharesRequest{"none", nil})).Err, kerr.GroupIDNotFound)
	stableGroup(t, c, cl, "classic", "t")
	wantError(t, "AlterShareGroupOffsets of a classic group", await(t, c.AlterShares(AlterSharesRequest{"classic", nil})), kerr.GroupIDNotFound)
}

// TestShareGroupRefusesOtherRequests sends requests of other protocols to a share group, and requests for share groups to another group.
func TestShareGroupRefusesOtherRequests(t *testing.T) {
	cl := newClock()
	c := open(t, newDisk(), cl, withTopic)
	wantError(t, "heartbeat without a group", await(t, c.HeartbeatShare(beatShare("g", "a", 1))).Err, kerr.GroupIDNotFound)
	wantError(t, "leaving without a group", await(t, c.HeartbeatShare(beatShare("g", "a", -1))).Err, kerr.GroupIDNotFound)
	wantError(t, "first heartbeat", await(t, c.HeartbeatShare(joinShare("g", "a"))).Err, nil)
	check := func(state string) {
		t.Helper()
		wantError(t, state+": ConsumerGroupHeartbeat", await(t, c.HeartbeatConsumer(join848("g", "a"))).Err, kerr.GroupIDNotFound)
		joined := await(t, c.Join(consumerJoin("g", "client", "m", "t")))
		wantError(t, state+": JoinGroup", joined.Err, kerr.InconsistentGroupProtocol)
		if joined.MemberID != "" {
			t.Errorf("%s: the response to JoinGroup has the member id %q, want none, as in Kafka", state, joined.MemberID)
		}
		wantError(t, state+": Heartbeat", heartbeat(t, c, "g", "a", 1), kerr.UnknownMemberID)
		left := await(t, c.Leave(LeaveRequest{Group: "g", Members: []LeavingMember{{MemberID: "a"}}}))
		wantError(t, state+": LeaveGroup", left.Members[0].Err, kerr.UnknownMemberID)
		wantError(t, state+": OffsetCommit", commit(t, c, "g", "", -1, OffsetToCommit{Topic: "t"})[0], kerr.GroupIDNotFound)
		wantError(t, state+": OffsetDelete", await(t, c.DeleteOffsets(DeleteOffsetsRequest{Group: "g"})).Err, kerr.GroupIDNotFound)
		wantError(t, state+": OffsetFetch", c.FetchOffsets(FetchRequest{Group: "g"}).Err, nil)
		wantError(t, state+": DescribeGroups", c.Describe("g").Err, kerr.GroupIDNotFound)
	}
	check("with a member")
	// The session ends.
	cl.advance(c, time.Minute)
	if got := c.DescribeShares("g").State; got != "Empty" {
		t.Errorf("after a minute the group is %s, want Empty", got)
	}
	check("empty")
	// As in Kafka, a share group does not expire.
	cl.advance(c, 30*24*time.Hour)
	waitIdle(t, c)
	if l := list(t, c, ListFilter{}); len(l) != 1 {
		t.Errorf("after 30 days: %+v, want the empty group", l)
	}

	stableGroup(t, c, cl, "classic", "t")
	wantError(t, "ShareGroupHeartbeat to a classic group", await(t, c.HeartbeatShare(joinShare("classic", "a"))).Err, kerr.GroupIDNotFound)
	wantError(t, "ShareGroupDescribe of a classic group", c.DescribeShares("classic").Err, kerr.GroupIDNotFound)
}

// TestInterruptedFirstWrite has members in the store without the head of their group, because a failure has interrupted the first write of the group.
// No client knows the group. So a group of any kind can begin.
func TestInterruptedFirstWrite(t *testing.T) {
	for _, name := range []string{memberName, consumerName, shareName, streamsName} {
		d := newDisk()
		key := groupPrefix(d.log.Partition("g"), "g") + name + "old"
		if _, _, err := d.Txn(t.Context(), nil, []store.Op{store.Put(key, []byte{recordVersion})}); err != nil {
			t.Fatal(err)
		}
		c := open(t, d, newClock(), withTopic)
		waitIdle(t, c)
		wantError(t, "the first member joins after "+name, await(t, c.HeartbeatShare(joinShare("g", "a"))).Err, nil)
		waitIdle(t, c)
		if kvs, _, _ := d.Range(t.Context(), key); len(kvs) > 0 {
			t.Errorf("the store still has %s", key)
		}
	}
}
