package group

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"blumfeld/controller/store"
)

// groupLog is a memLog that also has records of groups.
type groupLog struct {
	*memLog
	refuse  atomic.Bool
	records []groupRecord
	shown   int
}

type groupRecord struct {
	id    string
	state *Snapshot
}

func (l *groupLog) AppendGroup(_, _ int32, id string, s *Snapshot, _ int64) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.refuse.Load() {
		return kerr.CoordinatorNotAvailable
	}
	l.records = append(l.records, groupRecord{id, s})
	return nil
}

func (l *groupLog) Load(ctx context.Context, partition, epoch int32, to OffsetReplay) error {
	l.mu.Lock()
	for _, r := range l.records {
		if l.Partition(r.id) == partition {
			to.(GroupReplay).ClassicGroup(r.id, r.state)
		}
	}
	l.mu.Unlock()
	return l.memLog.Load(ctx, partition, epoch, to)
}

func (l *groupLog) use(o *Options) {
	withTopic(o)
	o.Offsets = l
}

// want checks the records since its last call. A record is described by its group, its generation and the number of members.
func (l *groupLog) want(t *testing.T, c *Coordinator, after string, want ...string) {
	t.Helper()
	waitIdle(t, c)
	c.query(func(*core, error) {}) // the turn that has ended the last write is over
	l.mu.Lock()
	defer l.mu.Unlock()
	var got []string
	for _, r := range l.records[l.shown:] {
		if r.state == nil {
			got = append(got, r.id+" deleted")
		} else {
			got = append(got, fmt.Sprint(r.id, " ", r.state.Generation, " ", len(r.state.Members)))
		}
	}
	if l.shown = len(l.records); !slices.Equal(got, want) {
		t.Errorf("records after %s: %q, want %q", after, got, want)
	}
}

func leaveGroup(t *testing.T, c *Coordinator, member string) {
	t.Helper()
	wantError(t, "leave", await(t, c.Leave(LeaveRequest{Group: "g", Members: []LeavingMember{{MemberID: member}}})).Members[0].Err, nil)
}

func TestRecordsOfGroups(t *testing.T) {
	d, cl := newDisk(), newClock()
	l := &groupLog{memLog: d.log}
	c := open(t, d, cl, l.use)
	first := consumerJoin("new", "client", "", "t")
	wantError(t, "first request", await(t, c.Join(first)).Err, kerr.MemberIDRequired)
	l.want(t, c, "the first JoinGroup", "new 0 0")
	c = open(t, d, cl, l.use)
	l.want(t, c, "a restart before the first member")
	wantError(t, "deletion", await(t, c.Delete([]string{"new"}))["new"], nil)
	l.want(t, c, "the deletion of the new group", "new deleted")

	member := stableGroup(t, c, cl, "g", "t")
	l.want(t, c, "the first rebalance", "g 0 0", "g 1 1")
	c = open(t, d, cl, l.use)
	l.want(t, c, "a restart")
	leaveGroup(t, c, member)
	l.want(t, c, "the last member has left", "g 2 0")
	cl.advance(c, time.Hour)
	l.want(t, c, "the expiry", "g deleted")

	commit(t, c, "simple", "", -1, newOffset("t", 0, 1))
	wantError(t, "deletion", await(t, c.Delete([]string{"simple"}))["simple"], nil)
	l.want(t, c, "the deletion of a group without members", "simple deleted")

	c, _, r := staticReaderIn(t, d, cl, l.use)
	l.want(t, c, "a new group", "g 0 0", "g 1 1")
	r.MemberID = ""
	wantError(t, "static member", await(t, c.Join(r)).Err, nil)
	l.want(t, c, "a static member has got a new id", "g 1 1")
	upgrade := join848("g", "n")
	upgrade.InstanceID = r.InstanceID
	mustBeat(t, c, upgrade)
	l.want(t, c, "the upgrade", "g deleted")
	wantError(t, "downgrade", await(t, c.Join(r)).Err, nil)
	l.want(t, c, "the downgrade", "g 1 1")
}

// TestRefusedRecordsOfGroups has a log that refuses records of groups. Rebalances succeed, and later the log gets the newest state.
func TestRefusedRecordsOfGroups(t *testing.T) {
	d, cl := newDisk(), newClock()
	l := &groupLog{memLog: d.log}
	c := open(t, d, cl, l.use)
	l.refuse.Store(true)
	member := stableGroup(t, c, cl, "g", "t")
	wantError(t, "rebalance", rebalance(t, c, member, nil, nil), nil)
	l.want(t, c, "refused appends")
	l.refuse.Store(false)
	cl.advance(c, publishPause)
	l.want(t, c, "the pause", "g 2 1")

	for _, step := range []struct {
		change func()
		want   string
	}{
		{func() { leaveGroup(t, c, member) }, "g 3 0"},
		{func() { wantError(t, "deletion", await(t, c.Delete([]string{"g"}))["g"], nil) }, "g deleted"},
	} {
		l.refuse.Store(true)
		step.change()
		c.Close()
		l.refuse.Store(false)
		c = open(t, d, cl, l.use)
		l.want(t, c, "a change of the coordinator", step.want)
	}
}

// TestRecordsOfLargeGroups has a large group that rebalances quickly. The log gets only some of its states, and always the last one.
func TestRecordsOfLargeGroups(t *testing.T) {
	d, cl := newDisk(), newClock()
	l := &groupLog{memLog: d.log}
	c := open(t, d, cl, l.use)
	member := stableGroup(t, c, cl, "g", "t")
	l.want(t, c, "a small group", "g 0 0", "g 1 1")
	large := func() { wantError(t, "rebalance", rebalance(t, c, member, noise(1, 64<<10), noise(2, 64<<10)), nil) }
	large()
	l.want(t, c, "the first large state", "g 2 1")
	large()
	large()
	cl.advance(c, time.Second)
	l.want(t, c, "half of the pause")
	c.query(func(s *core, _ error) {
		if wait := s.publishAt.Sub(s.now); wait != time.Second {
			t.Errorf("the coordinator looks at the record again after %v, want 1s", wait)
		}
	})
	cl.advance(c, time.Second)
	l.want(t, c, "the pause", "g 4 1")
	large()
	leaveGroup(t, c, member)
	l.want(t, c, "the group has become small", "g 6 0")
}

// TestRecordAfterFailedWrite has a write to the store that reports an error. The log must get the state that the store has.
func TestRecordAfterFailedWrite(t *testing.T) {
	var fail atomic.Bool
	d, cl := newFaultyDisk(store.Faults{AfterTxn: func(context.Context, []store.Cond, []store.Op) error {
		if fail.Swap(false) {
			return errors.New("no answer")
		}
		return nil
	}}), newClock()
	l := &groupLog{memLog: d.log}
	c := open(t, d, cl, l.use)
	member := stableGroup(t, c, cl, "g", "t")
	fail.Store(true)
	wantError(t, "rebalance", rebalance(t, c, member, nil, nil), kerr.CoordinatorNotAvailable)
	l.want(t, c, "a write that was applied", "g 0 0", "g 1 1", "g 2 1")
}

// TestRecordsOfOlderGroups loads more groups without a record than one turn appends.
func TestRecordsOfOlderGroups(t *testing.T) {
	d, cl := newDisk(), newClock()
	c := open(t, d, cl, withoutParts)
	const groups = 8 * publishPerTurn
	for i := range groups {
		stableGroup(t, c, cl, fmt.Sprint("g", i), "t")
	}
	l := &groupLog{memLog: d.log}
	c = open(t, d, cl, l.use)
	for range groups / publishPerTurn {
		cl.advance(c, 0)
	}
	c.Close()
	if len(l.records) != groups {
		t.Errorf("the log has %d records, want %d", len(l.records), groups)
	}
}
