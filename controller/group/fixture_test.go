package group

import (
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"blumfeld/controller/group/classic"
	"blumfeld/integration/wait"
)

// clock is the clock of a test. Only the method `advance` changes its time.
type clock struct{ ns atomic.Int64 }

func newClock() *clock {
	c := &clock{}
	c.ns.Store(time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC).UnixNano())
	return c
}
func (c *clock) now() time.Time { return time.Unix(0, c.ns.Load()) }

// advance moves the time, and waits until the coordinator has handled all alarms that are due.
func (c *clock) advance(co *Coordinator, d time.Duration) {
	c.ns.Add(int64(d))
	// The first query may set alarms that are already due. The second query waits until they are handled.
	for range 2 {
		co.query(func(*core, error) {})
	}
}

func testConfig() Config {
	c := DefaultConfig()
	c.InitialRebalanceDelayMs = 0
	return c
}

func open(t testing.TB, d *disk, cl *clock, change func(*Options)) *Coordinator {
	t.Helper()
	var ids atomic.Int32
	o := Options{Store: d, Offsets: d.log, Config: testConfig(), Now: cl.now, NewMemberID: func(client string) string {
		return fmt.Sprintf("%s-%d", client, ids.Add(1))
	}}
	if change != nil {
		change(&o)
	}
	c := New(o)
	t.Cleanup(c.Close)
	start(t, c, d)
	return c
}

// start starts a Coordinator, makes it the leader of all partitions, and waits until it has loaded all groups.
func start(t testing.TB, c *Coordinator, d *disk) {
	t.Helper()
	c.Start()
	c.Lead(d.log.elect())
	waitLoaded(t, c)
}

func waitLoaded(t testing.TB, c *Coordinator) {
	t.Helper()
	wait.For(t, func() error {
		_, err := c.List(ListFilter{})
		return err
	})
}

// waitIdle waits until all changes are stored and all failed groups have been read again.
func waitIdle(t testing.TB, c *Coordinator) {
	t.Helper()
	wait.Until(t, "the coordinator neither writes nor reads", func() bool {
		busy := false
		c.query(func(s *core, err error) {
			busy = err == nil && (s.recovering() || s.batch != nil || len(s.queue) > 0)
			for _, p := range s.partitions {
				busy = busy || p.offsets == nil || len(p.inFlight) > 0
			}
		})
		return !busy
	})
}

// list returns the groups that match a filter.
func list(t testing.TB, c *Coordinator, f ListFilter) []Listing {
	t.Helper()
	l, err := c.List(f)
	if err != nil {
		t.Fatal(err)
	}
	return l
}

func await[T any](t testing.TB, ch <-chan T) T {
	t.Helper()
	return wait.Receive(t, ch)
}

func consumerJoin(group, client, memberID string, topics ...string) JoinRequest {
	return JoinRequest{Group: group, JoinRequest: classic.JoinRequest{MemberID: memberID, ClientID: client, ClientHost: "/127.0.0.1", SessionTimeoutMs: 10_000,
		RebalanceTimeoutMs: 60_000, ProtocolType: "consumer", Protocols: []Protocol{{Name: "range", Metadata: subscription(topics...)}},
		RequireKnownMemberID: true, SupportsSkipAssignment: true}}
}

func subscription(topics ...string) []byte {
	b := []byte{0, 1, 0, 0, 0, byte(len(topics))}
	for _, t := range topics {
		b = append(b, 0, byte(len(t)))
		b = append(b, t...)
	}
	return append(b, 0xff, 0xff, 0xff, 0xff, 0, 0, 0, 0)
}

// stableGroup creates a Stable group with one consumer and generation 1. It returns the member id.
func stableGroup(t testing.TB, c *Coordinator, cl *clock, group string, topics ...string) string {
	t.Helper()
	first := await(t, c.Join(consumerJoin(group, "client", "", topics...)))
	if !errors.Is(first.Err, kerr.MemberIDRequired) {
		t.Fatalf("first join of group %s: error %v, want MEMBER_ID_REQUIRED", group, first.Err)
	}
	joined := c.Join(consumerJoin(group, "client", first.MemberID, topics...))
	cl.advance(c, 0)
	j := await(t, joined)
	if j.Err != nil || j.Leader != first.MemberID || j.Generation != 1 || len(j.Members) != 1 {
		t.Fatalf("join of group %s: %+v, want generation 1 with this member as the leader", group, j)
	}
	s := await(t, c.Sync(SyncRequest{group, classic.SyncRequest{MemberID: j.MemberID, Generation: 1, Assignments: map[string][]byte{j.MemberID: []byte("all")}}}))
	if s.Err != nil || string(s.Assignment) != "all" {
		t.Fatalf("sync of group %s: %+v, want the assignment \"all\"", group, s)
	}
	return j.MemberID
}

// newOffset returns an offset without a leader epoch and without metadata.
func newOffset(topic string, partition int32, offset int64) OffsetToCommit {
	return OffsetToCommit{Topic: topic, Partition: partition, Offset: offset, LeaderEpoch: -1}
}

func commit(t testing.TB, c *Coordinator, group, member string, generation int32, offsets ...OffsetToCommit) []error {
	t.Helper()
	return await(t, c.Commit(CommitRequest{Group: group, MemberID: member, Generation: generation, Offsets: offsets})).Errs
}

func heartbeat(t testing.TB, c *Coordinator, group, member string, generation int32) error {
	t.Helper()
	return await(t, c.Heartbeat(HeartbeatRequest{Group: group, Sender: classic.Sender{MemberID: member, Generation: generation}}))
}

func offsets(t testing.TB, c *Coordinator, group string) []CommittedOffset {
	t.Helper()
	r := c.FetchOffsets(FetchRequest{Group: group})
	if r.Err != nil {
		t.Fatal(r.Err)
	}
	return r.Offsets
}

// rejoin makes a consumer join again if its session has ended. It returns the member id.
func rejoin(t testing.TB, c *Coordinator, cl *clock, group, member string) string {
	t.Helper()
	if heartbeat(t, c, group, member, c.generation(group)) == nil {
		return member
	}
	r := consumerJoin(group, "client", "", "t")
	r.RequireKnownMemberID = false
	ch := c.Join(r)
	cl.advance(c, 0)
	j := await(t, ch)
	if j.Err != nil {
		t.Fatal(j.Err)
	}
	if s := await(t, c.Sync(SyncRequest{group, classic.SyncRequest{MemberID: j.MemberID, Generation: j.Generation}})); s.Err != nil {
		t.Fatal(s.Err)
	}
	return j.MemberID
}

func (c *Coordinator) generation(group string) (n int32) {
	c.query(func(s *core, err error) {
		if err != nil {
			return
		}
		if g, ok := kindOf[*classicKind](s.groups[group]); ok {
			n = g.Snapshot().Generation
		}
	})
	return n
}
