//go:build system

package etcd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"go.etcd.io/etcd/client/pkg/v3/types"
	"go.etcd.io/etcd/server/v3/etcdserver"
	"go.etcd.io/etcd/server/v3/etcdserver/api/rafthttp"
	"go.etcd.io/raft/v3"

	"blumfeld/controller/store"
	"blumfeld/controller/store/storetest"
	"blumfeld/integration/process"
	"blumfeld/integration/wait"
)

// testCluster runs several voters in this process. They talk over real sockets. Its tests mostly wait for elections, so they run in
// parallel. A test that starts a process must not: between fork and exec, the child holds the locks of all directories.
type testCluster struct {
	t      testing.TB
	voters []Voter
	nodes  map[int32]*testNode
}

type testNode struct {
	opts  Options
	log   lockedBuffer
	store *Store                // nil: the node does not run
	peers atomic.Pointer[peers] // of the last call of Open, which may still wait
}

func newTestCluster(t testing.TB, voters int32) *testCluster {
	t.Helper()
	c := &testCluster{t: t, nodes: make(map[int32]*testNode)}
	for id := int32(1); id <= voters; id++ {
		c.voters = append(c.voters, newVoter(t, id))
	}
	for _, v := range c.voters {
		n := &testNode{}
		n.opts = Options{
			Dir: t.TempDir(), NodeID: v.NodeID, NoSync: true, Voters: c.voters,
			Logger:  slog.New(slog.NewTextHandler(&n.log, nil)),
			OnFatal: func(err error) { t.Errorf("voter %d: fatal error: %v", v.NodeID, err) },
			ServePeers: func(s *http.Server) {
				servePeers(t, v)(s)
				n.peers.Store(s.Handler.(*peers))
			},
		}
		c.nodes[v.NodeID] = n
	}
	t.Cleanup(func() {
		for id, n := range c.nodes {
			if n.store != nil && n.store.peers != nil {
				c.kill(id) // with Close, the leader would wait for a successor
			} else if n.store != nil {
				n.store.Close()
			}
		}
		if t.Failed() {
			for id, n := range c.nodes {
				t.Logf("log of voter %d:\n%s", id, n.log.String())
			}
		}
	})
	return c
}

// newVoter returns a voter whose address no other test gets, even while the voter is down.
func newVoter(t testing.TB, id int32) Voter {
	t.Helper()
	port, err := process.FreePort()
	if err != nil {
		t.Fatal(err)
	}
	return Voter{NodeID: id, PeerURL: fmt.Sprint("http://127.0.0.1:", port)}
}

// servePeers listens at the address of a voter.
func servePeers(t testing.TB, v Voter) func(*http.Server) {
	return func(s *http.Server) {
		wait.For(t, func() error { // a server that was closed before Serve began still has its listener for a moment
			l, err := net.Listen("tcp", strings.TrimPrefix(v.PeerURL, "http://"))
			if err == nil {
				go s.Serve(l)
			}
			return err
		})
	}
}

// server returns the raft member of a node, even before Open has returned. The result is nil until the member runs.
func (n *testNode) server() *etcdserver.EtcdServer {
	if p := n.peers.Load(); p != nil && p.member.Load() != nil {
		return p.member.Load().store.server
	}
	return nil
}

// begin starts the given voters, all at the same time. The returned function waits until they are ready.
func (c *testCluster) begin(ids ...int32) (ready func()) {
	c.t.Helper()
	var wg sync.WaitGroup
	for _, id := range ids {
		n := c.nodes[id]
		wg.Go(func() {
			s, err := tryOpen(n.opts)
			if err != nil {
				c.t.Errorf("voter %d: %v", id, err)
				return
			}
			n.store = s
		})
	}
	return func() {
		c.t.Helper()
		wg.Wait()
		if c.t.Failed() {
			c.t.FailNow()
		}
	}
}

// startCluster returns a cluster of three voters that are ready.
func startCluster(t testing.TB) *testCluster {
	c := newTestCluster(t, 3)
	c.begin(1, 2, 3)()
	return c
}

// calmElection is an election timeout that even a busy machine does not reach.
const calmElection = 20 * time.Second

// calm starts the three voters of a new cluster. Voter 1 leads, and no timeout changes that.
func (c *testCluster) calm() *testCluster {
	c.t.Helper()
	for _, n := range c.nodes {
		n.opts.Election = max(n.opts.Election, calmElection)
	}
	ready := c.begin(1, 2, 3)
	wait.Until(c.t, "voter 1 leads", func() bool {
		if c.nodes[1].server() == nil || c.nodes[2].server() == nil || c.nodes[3].server() == nil {
			return false
		}
		node := raftNode(c.nodes[1].server())
		state := node.Status().RaftState
		if state == raft.StateFollower || state == raft.StatePreCandidate {
			node.Campaign(c.t.Context())
		}
		return state == raft.StateLeader
	})
	ready()
	return c
}

// startCalmCluster is for tests that need no election, or a leader that stays. Voter 1 leads.
func startCalmCluster(t testing.TB) *testCluster { return newTestCluster(t, 3).calm() }

// TestLeaderDied has an election timeout that is longer than the patience of the test.
func TestLeaderDied(t *testing.T) {
	c := newTestCluster(t, 3)
	for _, n := range c.nodes {
		n.opts.Tick, n.opts.Election = time.Second, wait.Limit+5*time.Second
	}
	c.calm()
	wait.Until(t, "voters 2 and 3 have streams from the leader", func() bool {
		leader := c.store(1).server
		return !raftTransport(c.store(2).server).ActiveSince(leader.MemberID()).IsZero() && !raftTransport(c.store(3).server).ActiveSince(leader.MemberID()).IsZero()
	})
	c.isolate(1, true) // kill is not atomic, and a last message would make it the leader again
	c.kill(1)
	wait.Until(t, "a voter has given up the dead leader", func() bool { return c.store(2).Leader() != 1 || c.store(3).Leader() != 1 })
}

// awaitLog waits until a voter has logged the text.
func (c *testCluster) awaitLog(id int32, text string) {
	c.t.Helper()
	wait.Until(c.t, fmt.Sprintf("voter %d logs %s", id, text), func() bool { return strings.Contains(c.nodes[id].log.String(), text) })
}

// kill stops a voter. For the other voters this looks like a killed process: kill closes the voter's connections first, so
// nothing that the voter does later reaches the other voters.
func (c *testCluster) kill(id int32) {
	n := c.nodes[id]
	s := n.store
	n.store = nil
	n.peers.Store(nil)
	s.closing.Store(true)
	s.peers.close()
	s.life.End()
	s.server.HardStop()
	s.lock.Close()
}

// wipe deletes the disk of a stopped voter.
func (c *testCluster) wipe(id int32) {
	if err := os.RemoveAll(c.nodes[id].opts.Dir); err != nil {
		c.t.Fatal(err)
	}
}

// leader waits until all running voters name the same leader, and returns its node id. On a busy machine, another voter can lead
// a moment later.
func (c *testCluster) leader() (leader int32) {
	c.t.Helper()
	wait.Until(c.t, "the voters agree on a leader", func() bool {
		named := make(map[int32]bool)
		for _, n := range c.nodes {
			if n.store != nil {
				leader = n.store.Leader()
				named[leader] = true
			}
		}
		n := c.nodes[leader]
		return len(named) == 1 && n != nil && n.store != nil && n.store.Leading()
	})
	return leader
}

func (c *testCluster) store(id int32) *Store { return c.nodes[id].store }

// memberIDs returns the ids of all raft members with a vote. The result includes all changes that were committed before the call.
func memberIDs(t *testing.T, s *Store) map[types.ID]bool {
	t.Helper()
	if _, err := s.Sync(t.Context()); err != nil { // unlike etcd's own read, it survives an election
		t.Fatal(err)
	}
	ids := make(map[types.ID]bool)
	for _, id := range s.votingMemberIDs() {
		ids[id] = true
	}
	return ids
}

// TestStoreWithThreeVoters tests the store of a follower, because a follower must send its transactions to the leader.
func TestStoreWithThreeVoters(t *testing.T) {
	t.Parallel()
	storetest.Run(t, func(t *testing.T) storetest.Store {
		t.Parallel()
		c := startCalmCluster(t)
		s := c.store(2)
		t.Cleanup(func() { c.nodes[2].store = nil }) // storetest closes it
		return s
	})
}

// TestClusterNeedsAllVoters starts two of three voters. They must not form a cluster before the third voter runs.
func TestClusterNeedsAllVoters(t *testing.T) {
	t.Parallel()
	for _, order := range [][]int32{{1, 2, 3}, {3, 2, 1}, {2, 3, 1}} {
		t.Run(fmt.Sprint(order), func(t *testing.T) {
			t.Parallel()
			c := newTestCluster(t, 3)
			ready := c.begin(order[:2]...)
			missing := "unreachable voters: " + voterOf(c.voters, order[2]).String() + "\""
			for _, id := range order[:2] {
				c.awaitLog(id, missing)
				if me, err := readIdentity(c.nodes[id].opts.Dir); err != nil || me.Origin != nil {
					t.Errorf("voter %d belongs to a cluster without voter %d; error %v", id, order[2], err)
				}
			}
			c.begin(order[2])()
			ready()
			putOnce(t, c.store(1), "k", []byte("v"))
			for id := int32(1); id <= 3; id++ {
				if got := values(t, c.store(id), ""); got != "k=v" {
					t.Errorf("voter %d has %q, want k=v", id, got)
				}
			}
		})
	}
}

// TestMostDisksLost starts a cluster of three voters. Two of the voters have lost their disks. They must not create a new cluster.
// When a caller cancels Open, the error must contain the reason why Open was still waiting. When one of the two lost disks comes back,
// the cluster continues.
func TestMostDisksLost(t *testing.T) {
	t.Parallel()
	c := startCluster(t)
	putOnce(t, c.store(1), "k", []byte("v"))
	for id := int32(1); id <= 3; id++ {
		c.kill(id)
	}
	c.wipe(2)
	c.nodes[1].opts.voteWait, c.nodes[3].opts.voteWait = time.Nanosecond, time.Nanosecond // voter 2 has no log to show
	ready := c.begin(2, 3)

	opts := c.nodes[1].opts
	opts.Dir = t.TempDir()
	ctx, cancel := context.WithTimeout(t.Context(), wait.Limit)
	defer cancel()
	const reason = "2 of 3 voters have empty disks"
	opts.Logger = slog.New(slog.NewTextHandler(cancelAt{reason, cancel}, nil))
	if _, err := Open(ctx, opts); !errors.Is(err, context.Canceled) || !strings.Contains(err.Error(), reason) {
		t.Errorf("Open returns the error %v, want context.Canceled with the reason %q", err, reason)
	}

	c.begin(1)()
	ready()
	if got := values(t, c.store(2), ""); got != "k=v" {
		t.Errorf("the voter with the empty disk has %q, want k=v", got)
	}
}

// cancelAt is a log that cancels a context at a text. A later moment could interrupt the next questions to the voters, and so change
// the reason.
type cancelAt struct {
	text   string
	cancel context.CancelFunc
}

func (c cancelAt) Write(line []byte) (int, error) {
	if strings.Contains(string(line), c.text) {
		c.cancel()
	}
	return len(line), nil
}

// TestStopWhileForming starts voters after an interrupted attempt to form a new cluster: only voter 1 has saved the new cluster on its
// disk. All voters must continue with this cluster.
func TestStopWhileForming(t *testing.T) {
	t.Parallel()
	c := newTestCluster(t, 3)
	formed := c.form()
	c.begin(3, 2, 1)()
	for id, n := range c.nodes {
		if got := n.store.peers.identity.Load().Origin; got == nil || got.Cluster != formed.Cluster {
			t.Errorf("voter %d has the origin %+v, want the cluster %s", id, got, formed.Cluster)
		}
	}
}

// form saves a new cluster on the disk of voter 1. The other voters do not know about this cluster yet.
func (c *testCluster) form() *origin {
	c.t.Helper()
	answers := make(map[int32]voterStatus)
	for _, v := range c.voters {
		answers[v.NodeID] = voterStatus{NodeID: v.NodeID, identity: identity{Directory: fmt.Sprint("disk", v.NodeID), Voters: c.voters}}
	}
	formed := newCluster(c.voters, answers)
	for id, a := range answers {
		if id == 1 {
			a.Origin = formed
		}
		if err := a.identity.write(c.nodes[id].opts.Dir); err != nil {
			c.t.Fatal(err)
		}
	}
	return formed
}

// TestMembersWithoutLeader starts the first voter of a new cluster, and asks it for the list of members, as the next voter does at its
// start. The first voter knows no leader. It must refuse immediately, and must not wait for a leader.
func TestMembersWithoutLeader(t *testing.T) {
	t.Parallel()
	c := newTestCluster(t, 3)
	c.form()
	stop := c.tryAlone(1)
	wait.Until(t, "the member runs", func() bool { return c.nodes[1].server() != nil })
	resp, err := http.Get(c.voters[0].PeerURL + membersPath)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	if got := string(body); !strings.Contains(got, "has no leader") {
		t.Errorf("a voter without a leader answers %q, want that it knows no leader", got)
	}
	if err := stop(); !errors.Is(err, context.Canceled) {
		t.Errorf("Open returns the error %v, want context.Canceled", err)
	}
}

// TestVoterProgress kills a voter. The other voters must still report their progress, and the dead voter must report nothing.
func TestVoterProgress(t *testing.T) {
	t.Parallel()
	c := startCalmCluster(t)
	c.kill(3)
	putOnce(t, c.store(1), "k", nil)
	wait.For(t, func() error { // a slow voter is missing too
		if progress := c.store(1).VoterProgress(t.Context()); len(progress) != 2 || progress[1] <= 0 || progress[2] <= 0 {
			return fmt.Errorf("the progress of the voters is %v, want that of the voters 1 and 2", progress)
		}
		return nil
	})
}

// TestVoterRestarts kills each voter in turn, also the leader. After a restart with its old disk, each voter must be
// the same raft member as before.
func TestVoterRestarts(t *testing.T) {
	t.Parallel()
	c := startCluster(t)
	members := memberIDs(t, c.store(1))
	for id := int32(1); id <= 3; id++ {
		c.kill(id)
		putOnce(t, c.store(id%3+1), fmt.Sprint("without ", id), nil)
		c.begin(id)()
		if me := c.store(id).server.MemberID(); !members[me] {
			t.Errorf("voter %d has the new member %s after a restart", id, me)
		}
		if got, want := values(t, c.store(id), ""), values(t, c.store(id%3+1), ""); got != want {
			t.Errorf("voter %d has %q after a restart, the others have %q", id, got, want)
		}
	}
}

// TestAllVotersRestart stops all three voters, and starts two of them again. The cluster must continue.
func TestAllVotersRestart(t *testing.T) {
	t.Parallel()
	c := startCluster(t)
	putOnce(t, c.store(1), "k", []byte("v"))
	for id := int32(1); id <= 3; id++ {
		c.kill(id)
	}
	c.begin(2, 3)()
	if got := values(t, c.store(2), ""); got != "k=v" {
		t.Errorf("after a restart the store has %q, want k=v", got)
	}
}

// TestLeaderCloses closes the leader. Before the leader stops, it must make another voter the leader. So the cluster does
// not wait for the election timeout.
func TestLeaderCloses(t *testing.T) {
	t.Parallel()
	c := startCalmCluster(t)
	const old = 1
	changed := c.store(2).LeaderChanged()
	if err := c.store(old).Close(); err != nil {
		t.Fatal(err)
	}
	c.nodes[old].store = nil
	next := int32(-1)
	for id, n := range c.nodes {
		if n.store != nil && n.store.Leading() {
			next = id
		}
	}
	if next == -1 {
		t.Fatal("no other voter leads")
	}
	<-changed
	putOnce(t, c.store(next), "k", nil)
	if got := c.store(next).Leader(); got != next {
		t.Errorf("the new leader %d says that node %d leads", next, got)
	}
}

// TestLeaderClosesWithoutSuccessor closes a leader whose messages are lost. It must not wait for the other voters for ever.
func TestLeaderClosesWithoutSuccessor(t *testing.T) {
	t.Parallel()
	c := startCalmCluster(t)
	s := c.store(1)
	c.isolate(1, true)
	c.nodes[1].store, s.opts.Election = nil, time.Millisecond // raft keeps its timeout
	began := time.Now()
	if err := s.Close(); err != nil || time.Since(began) >= calmElection {
		t.Errorf("Close returns the error %v after %v, want none before etcd's timeout", err, time.Since(began))
	}
}

// TestWritesWhileLeaderDies kills the leader while several writers change their keys. Each write requires that the writer's previous
// write is the last change of the key. So the test notices a write that is lost or applied twice. Each write must take less
// time than the timeout of an attempt.
func TestWritesWhileLeaderDies(t *testing.T) {
	t.Parallel()
	c := startCluster(t)
	leader := c.leader()
	const writers, writes = 8, 150
	var wg sync.WaitGroup
	var mu sync.Mutex
	var longest time.Duration
	s := c.store(leader%3 + 1)
	s.opts.Election = calmElection // raft keeps its timeout, but an attempt now waits much longer than a slow write takes
	for w := range writers {
		key := fmt.Sprint("list ", w)
		wg.Go(func() {
			var list []byte
			var rev int64
			for i := range writes {
				if i == writes/3 && w == 0 {
					c.kill(leader)
				}
				list = append(list, byte('a'+i%26))
				began := time.Now()
				now, ok, err := s.Txn(t.Context(), []store.Cond{store.IfRevision(key, rev)}, []store.Op{store.Put(key, list)})
				if err != nil || !ok {
					t.Errorf("write %d of writer %d returns ok %v and the error %v: it was lost or applied twice", i, w, ok, err)
					return
				}
				rev = now
				mu.Lock()
				longest = max(longest, time.Since(began))
				mu.Unlock()
			}
		})
	}
	wg.Wait()
	if limit := attemptTimeout + 2*s.opts.Election; longest >= limit {
		t.Errorf("the longest write took %v, want less than %v: it waited for the dead leader", longest, limit)
	}
	t.Logf("the longest write took %v", longest)
}

// TestCutOffVoterConfirmsNothing cuts a voter off, and sends it a transaction that only checks the value of a key. The voter must not
// answer from its local state. A broker checks with such a transaction that it is still the coordinator of a group. An answer from the
// local state could be wrong, because the key may have a new value in the rest of the cluster.
func TestCutOffVoterConfirmsNothing(t *testing.T) {
	t.Parallel()
	c := startCluster(t)
	cut := c.leader()
	other := cut%3 + 1
	putOnce(t, c.store(other), "owner", []byte("old"))
	owned := []store.Cond{store.IfValue("owner", []byte("old"))}
	if _, ok, err := c.store(cut).Txn(t.Context(), owned, nil); !ok || err != nil {
		t.Fatalf("the connected voter returns ok %v and the error %v, want a confirmation", ok, err)
	}
	lost := c.store(cut).LeaderChanged()
	c.isolate(cut, true)
	putOnce(t, c.store(other), "owner", []byte("new"))
	ctx, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
	defer cancel()
	if _, ok, err := c.store(cut).Txn(ctx, owned, nil); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("the voter that is cut off returns ok %v and the error %v, want no answer", ok, err)
	}
	<-lost
	wait.Until(t, "the voter that is cut off stops leading", func() bool { return !c.store(cut).Leading() })
	c.isolate(cut, false)
	if _, ok, err := c.store(cut).Txn(t.Context(), owned, nil); ok || err != nil {
		t.Errorf("the voter that is connected again returns ok %v and the error %v, want a refusal", ok, err)
	}
}

// isolate cuts a voter off from the other voters: all messages between them are dropped. If `cut` is false, isolate
// connects the voter again.
func (c *testCluster) isolate(id int32, cut bool) {
	s := c.store(id).server
	for other, n := range c.nodes {
		if other == id {
			continue
		}
		o := n.store.server
		if cut {
			s.CutPeer(o.MemberID())
			o.CutPeer(s.MemberID())
		} else {
			s.MendPeer(o.MemberID())
			o.MendPeer(s.MemberID())
		}
	}
}

// TestFollowerDeletesOldLog sends all writes to one voter. The other voters must delete old segments of their logs too.
func TestFollowerDeletesOldLog(t *testing.T) {
	t.Parallel()
	c := startCalmCluster(t)
	putMany(t, c.store(1), 3000, make([]byte, 8000)) // six segments
	for _, n := range c.nodes {
		values(t, n.store, "k") // waits until the voter has applied everything
		awaitSegments(t, n.store, 3)
	}
}

// awaitSegments waits until the log of a member has at most the given number of segments.
func awaitSegments(t *testing.T, s *Store, most int) {
	t.Helper()
	wait.For(t, func() error {
		segments, err := filepath.Glob(filepath.Join(s.opts.Dir, "member/wal/*.wal"))
		if len(segments) > most {
			return fmt.Errorf("voter %d keeps %d segments of its log, want at most %d", s.opts.NodeID, len(segments), most)
		}
		return err
	})
}

// putMany writes a value many times, with 64 writers.
func putMany(t testing.TB, s *Store, writes int64, value []byte) {
	var wg sync.WaitGroup
	var next atomic.Int64
	for w := range 64 {
		wg.Go(func() {
			for next.Add(1) <= writes {
				if _, _, err := s.Txn(t.Context(), nil, []store.Op{store.Put(fmt.Sprint("many/", w), value)}); err != nil {
					t.Error(err)
					return
				}
			}
		})
	}
	wg.Wait()
}

// TestFollowerFarBehind cuts a follower off until the leader has deleted the log entries that the follower needs. So the leader sends
// its whole database instead, and the follower replaces its own database while it runs. The follower's watch must still deliver each
// change once, and the follower must accept writes.
func TestFollowerFarBehind(t *testing.T) {
	t.Parallel()
	testFollowerFarBehind(t, startCalmCluster(t))
}

func testFollowerFarBehind(t *testing.T, c *testCluster) {
	const leader, id = 1, 2
	watch := c.store(id).Watch(t.Context(), "many/", 1)
	putOnce(t, c.store(id), "many/first", nil)
	database := c.store(id).server.Backend()
	c.isolate(id, true)
	const writes = catchUpEntries + 2*snapshotEntries
	putMany(t, c.store(leader), writes, []byte("v"))
	c.isolate(id, false)
	values(t, c.store(id), "k") // waits for the database, so the next write is the first entry after it
	putOnce(t, c.store(id), "many/last", nil)
	last := int64(0)
	for seen := 0; seen < writes+2; {
		batch, ok := <-watch
		if !ok {
			t.Fatalf("the watch ends after %d changes, want %d", seen, writes+2)
		}
		for _, ev := range batch.Events {
			if ev.ModRevision <= last {
				t.Fatalf("revision %d follows revision %d", ev.ModRevision, last)
			}
			last = ev.ModRevision
			seen++
		}
	}
	if c.store(id).server.Backend() == database {
		t.Error("the follower still has its old database, so the test has not shown anything")
	}
}

// TestForeignDisk starts a voter with the disk of another cluster. Both clusters have the same list of voters. Open must
// refuse the disk.
func TestForeignDisk(t *testing.T) {
	t.Parallel()
	c := startCalmCluster(t)
	for id := int32(1); id <= 3; id++ {
		c.kill(id)
	}
	foreign := c.nodes[3].opts.Dir
	c.nodes[3].opts.Dir = t.TempDir()
	c.wipe(1)
	c.wipe(2)
	c.calm()
	c.kill(3)
	opts := c.nodes[3].opts
	opts.Dir = foreign
	refuses(t, opts, "belongs to a different cluster")
	putOnce(t, c.store(2), "k", nil) // the running cluster must still accept writes
}

// refuses checks that Open returns an error with a single line, and that this line contains the text `want`.
func refuses(t *testing.T, opts Options, want string) {
	t.Helper()
	s, err := tryOpen(opts)
	if err == nil {
		s.Close()
	}
	if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "\n") {
		t.Errorf("Open returns the error %v, want one line with %q", err, want)
	}
}

// TestWrongVoters starts voters with wrong configurations while a cluster runs. Open must refuse each of them.
func TestWrongVoters(t *testing.T) {
	t.Parallel()
	c := startCalmCluster(t)
	c.kill(3)
	good := c.nodes[3].opts

	changed := good
	changed.Voters = append([]Voter{newVoter(t, 4)}, c.voters...)
	refuses(t, changed, "the voter list has changed")
	changed.Dir = t.TempDir()
	refuses(t, changed, "voter lists differ")

	alone := good
	alone.Voters = nil
	refuses(t, alone, "configured as the only voter")

	second := good
	second.NodeID, second.Dir = 2, t.TempDir()
	second.ServePeers = func(*http.Server) {} // this process does not listen: the running voter 2 has the address
	refuses(t, second, "another process with node ID 2")

	single := testOptions(t)
	s := open(t, single)
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	good.Dir = single.Dir
	refuses(t, good, "has single-node metadata")

	good.Dir = t.TempDir()
	good.NodeID = 7
	refuses(t, good, "is not in the voter list")
	putOnce(t, c.store(1), "k", nil) // the running cluster must still accept writes
}

// TestForeignServerAtVoterAddress replaces a voter by a server that refuses everything, with the two statuses that mean "removed" for
// etcd. The other voters must continue, and must be able to start.
func TestForeignServerAtVoterAddress(t *testing.T) {
	t.Parallel()
	c := startCluster(t)
	c.kill(3)
	var messages, streams atomic.Int64
	foreign := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("X-Server-Version", "3.7.0")
		switch {
		case r.URL.Path == voterPath:
			fmt.Fprint(w, `{"status": "ok"}`)
		case strings.HasPrefix(r.URL.Path, rafthttp.RaftStreamPrefix):
			streams.Add(1)
			w.WriteHeader(http.StatusGone)
		default:
			messages.Add(1)
			w.WriteHeader(http.StatusForbidden)
		}
	})}
	servePeers(t, c.voters[2])(foreign)
	defer foreign.Close()
	wait.Until(t, "the voters have been refused ten times with each status", func() bool { return messages.Load() >= 10 && streams.Load() >= 10 })
	if answers, _ := c.store(1).peers.queryAll(t.Context()); len(answers) > 2 {
		t.Errorf("the foreign server counts as a voter: %+v", answers)
	}
	c.kill(2)
	c.begin(2)()
	putOnce(t, c.store(2), "k", []byte("v"))
	if got := values(t, c.store(1), ""); got != "k=v" {
		t.Errorf("voter 1 has %q, want k=v", got)
	}
}
