package leader

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"blumfeld/broker/replica"
	"blumfeld/broker/share"
	"blumfeld/broker/share/deadletter"
	"blumfeld/broker/share/internal/chunk"
)

// Options configures a Leader.
type Options struct {
	Store share.Store
	// Config returns the configuration of a share group.
	Config func(group string) Config
	// DeadLetters writes the dead letters of all groups that have share.Config.DeadLetters.
	DeadLetters *deadletter.Writer
	MaxSessions int // group.share.max.share.sessions
	// QueueMemoryBytes limits the memory of all queues. Half is for their windows, and half for the record cache.
	QueueMemoryBytes int64
	Now              func() time.Time
	Logger           *slog.Logger
}

// Config is the configuration of a share group.
type Config struct {
	share.Config
	ReadCommitted bool // share.isolation.level
	Reset         Reset
}

// Reset says at which offset a group begins when it reads a partition for the first time (share.auto.offset.reset). The zero value means the
// end of the log.
type Reset struct {
	Earliest bool
	Back     time.Duration // if it is not 0, begin with the first record that is not older than this
}

// Leader has the share partitions and the sessions of one broker.
type Leader struct {
	Options
	Counters
	ctx     context.Context // ends when the Leader closes
	cancel  context.CancelFunc
	running sync.WaitGroup // the goroutines of all share partitions and sessions

	firstLoad func() time.Time // when this Leader loaded its first share partition
	cache     *chunk.Cache
	decoders  chan struct{} // has an element for each batch that is being decoded
	queued    atomic.Int64  // number of records in the windows of all queues

	mu         sync.Mutex
	closed     bool // no goroutine can start any more
	partitions map[share.Key]*Partition
	sessions   map[memberKey]*Session
	members    map[string]int // number of sessions of each group
	wanted     int            // number of partitions in all sessions
}

// New returns a Leader without share partitions.
func New(o Options) *Leader {
	l := &Leader{Options: o, partitions: make(map[share.Key]*Partition), sessions: make(map[memberKey]*Session), members: make(map[string]int)}
	l.firstLoad = sync.OnceValue(o.Now)
	l.cache = chunk.NewCache(o.QueueMemoryBytes / 2)
	l.decoders = make(chan struct{}, maxDecoders)
	l.ctx, l.cancel = context.WithCancel(context.Background())
	return l
}

// Close stops all share partitions. It waits for the writes that are running. Call it when all connections are closed.
func (l *Leader) Close() {
	l.mu.Lock()
	l.closed = true
	l.mu.Unlock()
	l.cancel()
	l.running.Wait()
}

// run runs f in a goroutine, for which Close waits. It reports false if the Leader is closed.
func (l *Leader) run(f func()) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closed {
		return false
	}
	l.running.Go(f)
	return true
}

// Partition returns the share partition of a group for a replica that this broker leads. If the Leader does not have this share partition
// in the current leader epoch, Partition creates it and begins to load its state. The second result is false in this case.
func (l *Leader) Partition(group string, topic replica.TopicID, r *replica.Partition) (p *Partition, existed bool) {
	epoch := r.State().LeaderEpoch
	key := share.Key{Group: group, TopicID: topic, Partition: r.ID()}
	l.mu.Lock()
	p = l.partitions[key]
	if p != nil && p.replica == r && p.epoch >= epoch {
		l.mu.Unlock()
		return p, true
	}
	old := p
	p = &Partition{leader: l, key: key, replica: r, epoch: epoch, waiters: make(map[*replica.Waiter]string)}
	p.ctx, p.cancel = context.WithCancel(l.ctx)
	l.partitions[key] = p
	l.mu.Unlock()
	if old != nil {
		old.end(errReplaced)
	}
	if !l.run(p.load) {
		p.end(context.Canceled)
	}
	return p, false
}

// Partitions returns the number of share partitions.
func (l *Leader) Partitions() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.partitions)
}

// forget removes a share partition that has ended.
func (l *Leader) forget(p *Partition) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.partitions[p.key] == p {
		delete(l.partitions, p.key)
	}
}
