package group

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"blumfeld/controller/group/classic"
	"blumfeld/controller/store"
)

func TestRejectedRequests(t *testing.T) {
	cl := newClock()
	d := newDisk()
	c := New(Options{Store: d, Offsets: d.log, Config: testConfig(), Now: cl.now})
	if j := await(t, c.Join(consumerJoin("g", "c", ""))); !errors.Is(j.Err, kerr.CoordinatorLoadInProgress) || j.Generation != -1 {
		t.Errorf("join before Start: %+v, want COORDINATOR_LOAD_IN_PROGRESS", j)
	}
	c.Start()
	if err := heartbeat(t, c, "g", "m", 1); !errors.Is(err, kerr.NotCoordinator) {
		t.Errorf("heartbeat before Lead: %v, want NOT_COORDINATOR", err)
	}
	c.Lead(d.log.elect())
	waitLoaded(t, c)
	short, long := consumerJoin("g", "c", ""), consumerJoin("g", "c", "")
	short.SessionTimeoutMs, long.SessionTimeoutMs = 5_999, 1_800_001
	for _, r := range []JoinRequest{short, long} {
		if j := await(t, c.Join(r)); !errors.Is(j.Err, kerr.InvalidSessionTimeout) {
			t.Errorf("join with a session timeout of %d ms: %+v, want INVALID_SESSION_TIMEOUT", r.SessionTimeoutMs, j)
		}
	}
	if j := await(t, c.Join(consumerJoin("", "c", ""))); !errors.Is(j.Err, kerr.InvalidGroupID) {
		t.Errorf("join without a group id: %+v, want INVALID_GROUP_ID", j)
	}
	if j := await(t, c.Join(consumerJoin("g", "c", "somebody"))); !errors.Is(j.Err, kerr.UnknownMemberID) {
		t.Errorf("join with a member id, but the group does not exist: %+v, want UNKNOWN_MEMBER_ID", j)
	}
	if err := heartbeat(t, c, "g", "m", 1); !errors.Is(err, kerr.UnknownMemberID) {
		t.Errorf("heartbeat, but the group does not exist: %v, want UNKNOWN_MEMBER_ID", err)
	}
	if s := await(t, c.Sync(SyncRequest{"g", classic.SyncRequest{}})); !errors.Is(s.Err, kerr.UnknownMemberID) {
		t.Errorf("sync, but the group does not exist: %v, want UNKNOWN_MEMBER_ID", s.Err)
	}
	if l := await(t, c.Leave(LeaveRequest{Group: "g", Members: []LeavingMember{{MemberID: "m"}}})); l.Err != nil || !errors.Is(l.Members[0].Err, kerr.UnknownMemberID) {
		t.Errorf("leave, but the group does not exist: %+v, want UNKNOWN_MEMBER_ID for the member", l)
	}
	if errs := commit(t, c, "g", "m", 1, newOffset("t", 0, 1)); !errors.Is(errs[0], kerr.GroupIDNotFound) {
		t.Errorf("commit with a generation, but the group does not exist: %v, want GROUP_ID_NOT_FOUND", errs)
	}
	large := string(make([]byte, 4097))
	if errs := commit(t, c, "g", "", -1, OffsetToCommit{Topic: "t", Offset: 1, Metadata: large}, newOffset("t", -1, 1)); !errors.Is(errs[0], kerr.OffsetMetadataTooLarge) || !errors.Is(errs[1], kerr.UnknownTopicOrPartition) {
		t.Errorf("commit of invalid offsets: %v, want OFFSET_METADATA_TOO_LARGE and UNKNOWN_TOPIC_OR_PARTITION", errs)
	}
	if got := list(t, c, ListFilter{}); len(got) != 0 {
		t.Errorf("rejected requests have created groups: %v", got)
	}
	if errs := commit(t, c, "g", "", -1, OffsetToCommit{Topic: "t", Offset: 1, Metadata: large[1:]}); errs[0] != nil {
		t.Errorf("commit with the largest metadata: %v", errs)
	}
	waiting := c.Join(JoinRequest{Group: "p", JoinRequest: classic.JoinRequest{SessionTimeoutMs: 6000, ProtocolType: "x", Protocols: []Protocol{{Name: "p"}}}})
	var wg sync.WaitGroup
	wg.Go(c.Close)
	if j := await(t, waiting); j.Err != nil && !errors.Is(j.Err, kerr.NotCoordinator) {
		t.Errorf("join that waits during Close: %+v, want success or NOT_COORDINATOR", j)
	}
	wg.Wait()
	if err := heartbeat(t, c, "g", "m", 1); !errors.Is(err, kerr.NotCoordinator) {
		t.Errorf("heartbeat after Close: %v, want NOT_COORDINATOR", err)
	}
}

func TestList(t *testing.T) {
	cl := newClock()
	c := open(t, newDisk(), cl, nil)
	stableGroup(t, c, cl, "b", "t")
	commit(t, c, "a", "", -1, newOffset("t", 0, 1))
	for _, tt := range []struct {
		f    ListFilter
		want string
	}{
		{ListFilter{}, "[{a  Empty classic} {b consumer Stable classic}]"},
		{ListFilter{States: []string{"stable"}}, "[{b consumer Stable classic}]"},
		{ListFilter{States: []string{"Empty", "Dead"}, Types: []string{"Classic"}}, "[{a  Empty classic}]"},
		{ListFilter{Types: []string{"consumer"}}, "[]"},
		{ListFilter{States: []string{"nonsense"}}, "[]"},
	} {
		if got := fmt.Sprint(list(t, c, tt.f)); got != tt.want {
			t.Errorf("List with the filter %+v returns %s, want %s", tt.f, got, tt.want)
		}
	}
}

// TestConcurrentRequests runs many clients of a few groups on a store that sometimes fails. Its main purpose is to
// let the race detector find errors. It also checks that no acknowledged commit is lost.
func TestConcurrentRequests(t *testing.T) {
	var n atomic.Int64
	store := newFaultyDisk(store.Faults{AfterTxn: func(context.Context, []store.Cond, []store.Op) error {
		if n.Add(1)%97 == 0 {
			return errors.New("injected")
		}
		return nil
	}})
	c := New(Options{Store: store, Offsets: store.log, Config: testConfig()})
	start(t, c, store)
	defer c.Close()
	var mu sync.Mutex
	acked := make(map[string]int64)
	var wg sync.WaitGroup
	for w := range 16 {
		wg.Go(func() {
			group := fmt.Sprint("g", w%5)
			simpleGroup := fmt.Sprint("s", w)
			for i := range int64(200) {
				r := consumerJoin(group, "c", "", "t")
				r.RequireKnownMemberID = false
				select {
				case j := <-c.Join(r):
					c.Heartbeat(HeartbeatRequest{Group: group, Sender: classic.Sender{MemberID: j.MemberID, Generation: j.Generation}})
					<-c.Leave(LeaveRequest{Group: group, Members: []LeavingMember{{MemberID: j.MemberID}}})
				default: // this client does not wait for the response
				}
				if errs := commit(t, c, simpleGroup, "", -1, newOffset("t", 0, i)); errs[0] == nil {
					mu.Lock()
					acked[simpleGroup] = i
					mu.Unlock()
				}
				c.Describe(group)
				c.List(ListFilter{})
			}
		})
	}
	wg.Wait()
	c.Close()
	restarted := New(Options{Store: store, Offsets: store.log, Config: testConfig()})
	start(t, restarted, store)
	defer restarted.Close()
	for _, group := range slices.Sorted(maps.Keys(acked)) {
		if got := restarted.FetchOffsets(FetchRequest{Group: group, Topics: map[string][]int32{"t": {0}}}); got.Offsets[0].Offset < acked[group] {
			t.Errorf("group %s: offset %d was acknowledged, but the log has %d", group, acked[group], got.Offsets[0].Offset)
		}
	}
}

// TestConcurrentRebalances has several members that join again and again with new subscriptions. So most rebalances begin before the
// previous one has ended. The coordinator must never forget a member that is still there.
func TestConcurrentRebalances(t *testing.T) {
	const members, joins = 5, 100
	store := newDisk()
	cfg := testConfig()
	cfg.InitialRebalanceDelayMs = 200 // all members join before one of them can end its work
	c := New(Options{Store: store, Offsets: store.log, Config: cfg})
	start(t, c, store)
	defer c.Close()
	var interrupted atomic.Int64
	var running sync.WaitGroup
	for member := range members {
		running.Go(func() {
			id := ""
			for n := range joins {
				r := consumerJoin("g", "c", id, fmt.Sprint("topic-", n))
				r.SessionTimeoutMs = r.RebalanceTimeoutMs // no member may miss a time limit, also on a busy machine
				joined := await(t, c.Join(r))
				if id == "" && errors.Is(joined.Err, kerr.MemberIDRequired) {
					id = joined.MemberID
					continue
				}
				if joined.Err != nil {
					t.Errorf("JoinGroup %d of member %s: %v", n, id, joined.Err)
					break
				}
				if (n+member)%3 == 0 {
					continue // join again while the SyncGroup requests of the other members wait
				}
				synced := await(t, c.Sync(SyncRequest{"g", classic.SyncRequest{MemberID: id, Generation: joined.Generation}}))
				if errors.Is(synced.Err, kerr.RebalanceInProgress) || errors.Is(synced.Err, kerr.IllegalGeneration) {
					interrupted.Add(1)
				} else if synced.Err != nil {
					t.Errorf("SyncGroup %d of member %s: %v", n, id, synced.Err)
					break
				}
			}
			await(t, c.Leave(LeaveRequest{Group: "g", Members: []LeavingMember{{MemberID: id}}})) // otherwise the other members would wait for it
		})
	}
	running.Wait()
	if interrupted.Load() == 0 {
		t.Error("no rebalance began during another rebalance")
	}
}
