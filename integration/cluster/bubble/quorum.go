//go:build synctests

package bubble

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"blumfeld/controller/store"
	"blumfeld/integration/cluster"
	"blumfeld/internal/lib/backoff"
)

// electionTimeout is how long the members of a quorum take to notice that their leader is gone, or that it has no majority.
const electionTimeout = time.Second

// quorum stands for etcd. It has one store.Mem, which answers only the members that reach a leader with a majority. The data survives
// the loss of every disk.
type quorum struct {
	data *store.Mem

	// A test can set these before the first node starts.
	latency     time.Duration // of each request and response
	aroundWrite func()        // called before and after each write

	mu      sync.Mutex // also guards the fields of the members
	voters  []int
	listed  int64 // the revision of `voters` in a joined cluster
	members map[int]*member
	cut     map[cluster.Link]bool
	leader  int // -1: none
	term    int64
	changed chan struct{} // closed and replaced at each change
}

func newQuorum(voters []int) *quorum {
	return &quorum{
		data: store.NewMem(), latency: latency, aroundWrite: func() {}, voters: voters,
		members: map[int]*member{}, cut: map[cluster.Link]bool{}, leader: -1, changed: make(chan struct{}),
	}
}

// change changes who reaches whom. The members notice this after some time.
func (q *quorum) change(noticed time.Duration, f func()) {
	q.update(f)
	time.AfterFunc(noticed, func() { q.update(q.elect) })
}

func (q *quorum) update(f func()) {
	q.mu.Lock()
	defer q.mu.Unlock()
	f()
	close(q.changed)
	q.changed = make(chan struct{})
}

// elect replaces a leader without a majority, and tells each member its leader.
func (q *quorum) elect() {
	if !q.hasMajority(q.leader) || !slices.Contains(q.voters, q.leader) {
		q.leader = -1
		if i := slices.IndexFunc(q.voters, q.hasMajority); i >= 0 {
			q.leader = q.voters[i]
			q.term++
		}
	}
	for _, m := range q.members {
		leader := -1
		if m.connected() {
			leader = q.leader
		}
		if !m.paused && leader != m.leader {
			close(m.leaderChanged)
			m.leader, m.leaderChanged = leader, make(chan struct{})
		}
	}
}

func (q *quorum) linked(a, b int) bool {
	runs := func(i int) bool { return q.members[i] != nil && !q.members[i].paused }
	return runs(a) && runs(b) && !q.cut[cluster.Link{From: a, To: b}] && !q.cut[cluster.Link{From: b, To: a}]
}

func (q *quorum) hasMajority(node int) bool {
	reached := slices.DeleteFunc(slices.Clone(q.voters), func(v int) bool { return !q.linked(node, v) })
	return 2*len(reached) > len(q.voters)
}

// member is the store of one process. It implements broker.Voter.
type member struct {
	q             *quorum
	node          int
	paused        bool
	leader        int           // as far as this member knows
	leaderChanged chan struct{} // closed when `leader` changes

	life    context.Context // ends with Close
	end     context.CancelFunc
	watches sync.WaitGroup
}

func (q *quorum) newMember(node int) *member {
	m := &member{q: q, node: node, leader: -1, leaderChanged: make(chan struct{})}
	m.life, m.end = context.WithCancel(context.Background())
	return m
}

// open waits until the member reaches a leader.
func (m *member) open(ctx context.Context) error {
	m.q.change(latency, func() {
		if ctx.Err() == nil {
			m.q.members[m.node] = m
		}
	})
	err := m.await(ctx)
	if err != nil {
		m.Close()
	}
	return err
}

// leave takes the member out of the quorum. Its calls get no more answers.
func (m *member) leave(noticed time.Duration) {
	m.q.change(noticed, func() {
		if m.q.members[m.node] == m {
			delete(m.q.members, m.node)
		}
	})
}

func (m *member) setPaused(paused bool) { m.q.change(electionTimeout, func() { m.paused = paused }) }

// connected reports whether the member gets answers. A voter that does not reach the leader uses another voter, as a broker does.
func (m *member) connected() bool {
	q := m.q
	return q.members[m.node] == m && q.hasMajority(q.leader) &&
		slices.ContainsFunc(q.voters, func(v int) bool { return q.linked(m.node, v) && q.linked(v, q.leader) })
}

// await waits until a message can travel between this member and the leader.
func (m *member) await(ctx context.Context) error {
	backoff.Sleep(ctx, m.q.latency)
	for {
		m.q.mu.Lock()
		connected, changed := m.connected(), m.q.changed
		m.q.mu.Unlock()
		switch {
		case m.life.Err() != nil:
			return store.ErrClosed
		case connected || ctx.Err() != nil:
			return ctx.Err()
		}
		select {
		case <-changed:
		case <-ctx.Done():
		case <-m.life.Done():
		}
	}
}

// call sends a request to the leader and waits for the answer, which can get lost.
func (m *member) call(ctx context.Context, request func() error) error {
	if err := m.await(ctx); err != nil {
		return err
	}
	if err := request(); err != nil {
		return err
	}
	return m.await(ctx)
}

func (m *member) Txn(ctx context.Context, conds []store.Cond, ops []store.Op) (rev int64, ok bool, err error) {
	m.q.aroundWrite()
	err = m.call(ctx, func() (err error) {
		rev, ok, err = m.q.data.Txn(ctx, conds, ops)
		m.q.aroundWrite()
		return err
	})
	return rev, ok && err == nil, err
}

func (m *member) Range(ctx context.Context, prefix string) (kvs []store.KV, rev int64, err error) {
	err = m.call(ctx, func() (err error) {
		kvs, rev, err = m.q.data.Range(ctx, prefix)
		return err
	})
	return kvs, rev, err
}

func (m *member) Sync(ctx context.Context) (rev int64, err error) {
	err = m.call(ctx, func() (err error) {
		rev, err = m.q.data.Sync(ctx)
		return err
	})
	return rev, err
}

func (m *member) Watch(ctx context.Context, prefix string, from int64) <-chan store.Batch {
	ctx, cancel := context.WithCancel(ctx)
	stop := context.AfterFunc(m.life, cancel)
	in, out := m.q.data.Watch(ctx, prefix, from), make(chan store.Batch)
	m.watches.Go(func() {
		defer close(out)
		defer stop()
		defer cancel()
		for batch := range in {
			if m.await(ctx) != nil {
				return
			}
			select {
			case out <- batch:
			case <-ctx.Done():
				return
			}
		}
	})
	return out
}

func (m *member) Progress() (term, committed int64) {
	_, committed = m.q.data.Progress()
	m.q.mu.Lock()
	defer m.q.mu.Unlock()
	return m.q.term, committed
}

// Close hands the leadership over without an election timeout.
func (m *member) Close() error {
	m.leave(latency)
	m.end()
	m.watches.Wait()
	return nil
}

func (m *member) Leader() int32 {
	m.q.mu.Lock()
	defer m.q.mu.Unlock()
	if m.leader < 0 {
		return -1
	}
	return int32(m.leader + 1)
}

func (m *member) Leading() bool { return m.Leader() == int32(m.node+1) }

func (m *member) LeaderChanged() <-chan struct{} {
	m.q.mu.Lock()
	defer m.q.mu.Unlock()
	return m.leaderChanged
}

func (m *member) VoterProgress(context.Context) map[int32]int64 {
	_, committed := m.Progress()
	m.q.mu.Lock()
	defer m.q.mu.Unlock()
	progress := make(map[int32]int64)
	for _, v := range m.q.voters {
		if m.q.linked(m.node, v) {
			progress[int32(v+1)] = committed
		}
	}
	return progress
}

// Only a seat changes the voters.

func (m *member) Voting() (ids []int32) {
	m.q.mu.Lock()
	defer m.q.mu.Unlock()
	for _, v := range m.q.voters {
		ids = append(ids, int32(v+1))
	}
	return ids
}

func (m *member) Removed() <-chan struct{}                      { return nil }
func (m *member) Resign(context.Context) error                  { return errors.ErrUnsupported }
func (m *member) SetVoters(map[int32]string, int64) error       { return errors.ErrUnsupported }
func (m *member) NodeAt(context.Context, string) (int32, error) { return 0, errors.ErrUnsupported }
func (m *member) RemoveVoter(context.Context, int32) (string, error) {
	return "", errors.ErrUnsupported
}

// Seated implements cluster.Voter. No member waits for its vote.
func (m *member) Seated() []int32 { return m.Voting() }
