package group

import (
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"blumfeld/controller/group/streams"
)

// mirrored is a Coordinator whose topics all have the same Copy.
type mirrored struct {
	*Coordinator
	t     *testing.T
	disk  *disk
	clock *clock
	mu    sync.Mutex
	state Copy
}

func (m *mirrored) Ever() bool { return true }

func (m *mirrored) Copy(string, int32) Copy {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.state
}

func (m *mirrored) become(c Copy) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.state = c
}

func newMirrored(t *testing.T) *mirrored {
	m := &mirrored{t: t, disk: newDisk(), clock: newClock(), state: Copy{Began: 1}}
	m.open()
	return m
}

func (m *mirrored) open() {
	m.Coordinator = open(m.t, m.disk, m.clock, func(o *Options) { withStreams(o); o.Mirrors = m })
}

func copyRequest(topic string, offset, began int64) CopyRequest {
	return CopyRequest{Group: "g", Offsets: []CopiedOffset{{newOffset(topic, 0, offset), began}}}
}

func (m *mirrored) expect(r CopyRequest, outcome CopyOutcome, offset int64) {
	m.t.Helper()
	out := await(m.t, m.CopyOffsets(r))
	got := m.FetchOffsets(FetchRequest{Group: "g", MemberEpoch: -1, Topics: map[string][]int32{r.Offsets[0].Topic: {0}}}).Offsets[0].Offset
	if out.Err != nil || out.Outcomes[0] != outcome || got != offset {
		m.t.Fatalf("%v and offset %d, want %s and %d", out, got, outcome, offset)
	}
}

func TestCopiesLeaveOwnOffsetsAlone(t *testing.T) {
	m := newMirrored(t)
	m.expect(copyRequest("t", 5, 1), Copied, 5)
	m.expect(copyRequest("t", 3, 1), Copied, 3) // a reset at the source
	member := stableGroup(t, m.Coordinator, m.clock, "g", "t")
	m.expect(copyRequest("t", 2, 1), ReadHere, 3)
	m.expect(copyRequest("later", 7, 1), Copied, 7)
	wantError(t, "commit", commit(t, m.Coordinator, "g", member, 1, newOffset("t", 0, 9))[0], nil)
	leaveGroup(t, m.Coordinator, member)
	m.Close()
	m.open()
	m.expect(copyRequest("t", 4, 1), ReadHere, 9)
	m.expect(copyRequest("later", 8, 1), Copied, 8)

	m.become(Copy{Began: 2}) // a resync
	m.expect(copyRequest("t", 4, 1), NotNow, 9)
	m.expect(copyRequest("t", 4, 2), Copied, 4)
	commit(t, m.Coordinator, "g", "", -1, newOffset("t", 0, 1))
	m.expect(copyRequest("t", 6, 2), ReadHere, 1)
	await(t, m.DeleteOffsets(DeleteOffsetsRequest{"g", []TopicPartition{{"t", 0}}}))
	m.expect(copyRequest("t", 6, 2), Copied, 6)
	m.become(Copy{Promoted: m.clock.now()})
	m.expect(copyRequest("t", 5, 2), NotNow, 6)
	commit(t, m.Coordinator, "g", "", -1, newOffset("t", 0, 20))
	m.become(Copy{Began: 2}) // a restore
	m.expect(copyRequest("t", 6, 2), ReadHere, 20)
	m.become(Copy{Began: m.clock.now().UnixMilli()}) // the way back
	m.expect(copyRequest("t", 6, m.clock.now().UnixMilli()), Copied, 6)
}

func TestCopyDoesNotOvertakeACommit(t *testing.T) {
	m := newMirrored(t)
	m.disk.log.pause()
	own := newWaiter(&CommitRequest{Group: "g", Generation: -1, Offsets: []OffsetToCommit{newOffset("t", 0, 9)}})
	copied := newWaiter(new(copyRequest("t", 4, 1)))
	m.query(func(s *core, _ error) { own.handle(s); copied.handle(s) })
	m.disk.log.resume()
	await(t, copied.ch)
	m.expect(copyRequest("t", 4, 1), ReadHere, 9)
}

func TestLateAndRepeatedCopies(t *testing.T) {
	m := newMirrored(t)
	final := copyRequest("t", 9, 1)
	final.Final = true
	m.expect(final, Copied, 9)
	m.expect(copyRequest("t", 8, 1), NotNow, 9)
	m.clock.advance(m.Coordinator, finalFor) // the promotion was given up
	m.expect(copyRequest("t", 10, 1), Copied, 10)
	m.disk.log.fail(1)
	m.expect(copyRequest("t", 10, 1), Copied, 10)
}

func TestRetentionOfCopiesBeginsWithThePromotion(t *testing.T) {
	m := newMirrored(t)
	m.expect(copyRequest("t", 5, 1), Copied, 5)
	retention := time.Duration(testConfig().OffsetsRetentionMs) * time.Millisecond
	after := func(d time.Duration, want int) {
		t.Helper()
		m.clock.advance(m.Coordinator, d)
		m.query(func(s *core, _ error) { s.expire(); s.appendGathered() })
		if got := offsets(t, m.Coordinator, "g"); len(got) != want {
			t.Fatalf("offsets %v, want %d", got, want)
		}
	}
	after(3*retention, 1)
	m.become(Copy{Promoted: m.clock.now()})
	after(retention/2, 1)
	after(retention, 0)
}

func TestMembersCrossOver(t *testing.T) {
	m := newMirrored(t)
	m.expect(copyRequest("t", 5, 1), Copied, 5)
	for _, g := range []string{"g", "without commits"} {
		wantError(t, "consumer", await(t, m.HeartbeatConsumer(beat848(g, "a", 3))).Err, kerr.UnknownMemberID)
		wantError(t, "share", await(t, m.HeartbeatShare(beatShare(g, "a", 3))).Err, kerr.UnknownMemberID)
		r := StreamsHeartbeatRequest{Group: g, Heartbeat: streams.Heartbeat{MemberID: "a", Epoch: 3}}
		wantError(t, "streams", await(t, m.HeartbeatStreams(r)).Err, kerr.UnknownMemberID)
		wantError(t, "commit", commit(t, m.Coordinator, g, "a", 3, newOffset("t", 0, 1))[0], kerr.UnknownMemberID)
	}
	beatStreams(t, m.Coordinator, joinStreams(t, "g", "a"))
	m.expect(copyRequest("t", 6, 1), ReadHere, 5)
}

func TestOnlyCopiesAreDeleted(t *testing.T) {
	m := newMirrored(t)
	deletion := func(topic string, began int64) CopyRequest {
		r := copyRequest(topic, -1, began)
		r.Delete = true
		return r
	}
	m.expect(copyRequest("t", 5, 1), Copied, 5)
	m.expect(copyRequest("u", 5, 1), Copied, 5)
	m.expect(deletion("t", 2), NotNow, 5)
	m.expect(deletion("t", 1), Copied, -1)
	m.expect(deletion("t", 1), Copied, -1)
	m.expect(deletion("u", 1), Copied, -1)
	if groups, err := m.List(ListFilter{}); err != nil || len(groups) > 0 {
		t.Errorf("without offsets, the groups are %v, %v", groups, err)
	}
	commit(t, m.Coordinator, "g", "", -1, newOffset("t", 0, 9))
	m.expect(deletion("t", 1), ReadHere, 9)
	began := m.clock.now().UnixMilli() + 1
	m.become(Copy{Began: began}) // the way back
	m.expect(deletion("t", began), ReadHere, 9)

	final := copyRequest("u", 7, began)
	final.Final = true
	m.expect(final, Copied, 7)
	m.expect(deletion("u", began), NotNow, 7)
}

func TestCopiesOfShareGroups(t *testing.T) {
	m := newMirrored(t)
	reopen := func() {
		m.Close()
		m.Coordinator = open(t, m.disk, m.clock, func(o *Options) { withTopic(o); o.Mirrors = m })
	}
	expect := func(group string, deletes bool, want CopyOutcome) {
		t.Helper()
		r := copyRequest("t", 5, 1)
		r.Group, r.Share, r.Delete, r.Offsets[0].TopicID = group, true, deletes, TopicID{1}
		if out := await(t, m.CopyOffsets(r)); out.Err != nil || out.Outcomes[0] != want {
			t.Fatalf("%s: %v, want %s", group, out, want)
		}
	}
	reopen()
	commit(t, m.Coordinator, "consumers", "", -1, newOffset("t", 0, 9))
	for _, g := range []string{"joined", "reset", "untouched"} {
		expect(g, false, Copied)
	}
	wantError(t, "join", await(t, m.HeartbeatShare(joinShare("joined", "a"))).Err, nil)
	wantError(t, "leave", await(t, m.HeartbeatShare(beatShare("joined", "a", -1))).Err, nil)
	wantError(t, "reset", await(t, m.AlterShares(AlterSharesRequest{"reset", []ShareStart{{Topic: TopicID{1}}}})), nil)
	reopen()
	for _, deletes := range []bool{false, true} {
		for g, want := range map[string]CopyOutcome{"consumers": ReadHere, "joined": ReadHere, "reset": ReadHere, "untouched": Copied} {
			expect(g, deletes, want)
		}
	}
	wantError(t, "the deleted group", m.DescribeShares("untouched").Err, kerr.GroupIDNotFound)
}
