package fetcher

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"blumfeld/broker/throttle"
	"blumfeld/controller/metadata"
)

// Options configures a Manager.
type Options struct {
	NodeID int32 // this broker
	// BrokerEpoch returns the epoch of this broker's own registration. Leaders refuse every other epoch.
	BrokerEpoch func() int64
	// Open returns the follower of a partition on this broker.
	Open func(t *metadata.Topic, partition int32) (Replica, error)
	// LogChanges returns a number that grows after a log on this broker has got a new start or has failed. It can be nil.
	LogChanges func() int64
	// Connect returns a connection to a leader. The fetcher closes it.
	Connect func(leader int32) Leader
	Limits  Limits
	Timeout time.Duration // replica.socket.timeout.ms
	// Quota limits the fetches of throttled replicas (follower.replication.throttled.rate).
	Quota  *throttle.Quota
	Logger *slog.Logger
	// Rejected receives the records that their leader should verify. It can be nil.
	Rejected chan<- Rejection
}

// Manager fetches all partitions that this broker follows. It runs up to num.replica.fetchers fetchers for each leader broker.
type Manager struct {
	opts   Options
	ctx    context.Context
	cancel context.CancelFunc

	mu       sync.Mutex // one Apply or Close at a time
	sources  *Sources
	fetchers map[lane]*fetcher
	// running has the fetchers since the last change of their number. `former` is closed when all earlier ones have ended.
	running *sync.WaitGroup
	former  chan struct{}
}

// NewManager returns a Manager that fetches nothing until Apply is called.
func NewManager(o Options) *Manager {
	m := &Manager{opts: o, sources: NewSources(o.NodeID, o.Open), fetchers: make(map[lane]*fetcher)}
	m.running, m.former = new(sync.WaitGroup), make(chan struct{})
	close(m.former)
	m.ctx, m.cancel = context.WithCancel(context.Background())
	return m
}

// Close ends all fetchers and waits for them.
func (m *Manager) Close() {
	m.cancel()
	m.mu.Lock() // waits for a running Apply; later calls of Apply start no fetcher
	defer m.mu.Unlock()
	m.running.Wait()
}

// Apply moves partitions between the fetchers, as the image says. Call it after the partitions have applied the image, so that
// replicas know their new leader epoch. It does not wait for fetchers.
func (m *Manager) Apply(image *metadata.Image) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.ctx.Err() != nil {
		return
	}
	for l, c := range m.sources.apply(image) {
		m.update(l, c)
	}
}

// setLanes replaces all fetchers if their number for each leader changes.
func (m *Manager) setLanes(n int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.ctx.Err() != nil || n == m.sources.lanes {
		return
	}
	for _, f := range m.fetchers {
		f.cancel()
	}
	clear(m.fetchers)
	image, old, ended := m.sources.last, m.running, make(chan struct{})
	m.sources, m.running, m.former = NewSources(m.opts.NodeID, m.opts.Open), new(sync.WaitGroup), ended
	m.sources.lanes = n
	m.running.Go(func() {
		old.Wait()
		close(ended)
	})
	if image != nil {
		for l, c := range m.sources.apply(image) {
			m.update(l, c)
		}
	}
}

// update passes changes to the fetcher of a lane. It starts the fetcher when the lane gets its first partition. It ends the
// fetcher when no partition is left.
func (m *Manager) update(l lane, changes Changes) {
	f := m.fetchers[l]
	if m.sources.count[l] == 0 {
		if f != nil {
			delete(m.fetchers, l)
			f.cancel()
		}
		return
	}
	if f == nil {
		f = newFetcher(m.opts, l.leader, m.opts.Connect(l.leader))
		ctx, cancel := context.WithCancel(m.ctx)
		f.cancel = cancel
		m.fetchers[l] = f
		former := m.former
		m.running.Go(func() {
			<-former // within one leader epoch, a replica cannot recognize a late answer to its former fetcher
			f.run(ctx)
		})
	}
	f.update(changes)
}

func (m *Manager) unanswered() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	overdue := time.Now().Add(-m.opts.Limits.MaxWait - time.Second)
	for _, f := range m.fetchers {
		if at := f.asked.Load(); at != nil && at.Before(overdue) {
			return true
		}
	}
	return false
}
