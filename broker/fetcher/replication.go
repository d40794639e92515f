package fetcher

import (
	"context"
	"iter"
	"sync"
	"sync/atomic"
	"time"

	"blumfeld/broker/replica"
	"blumfeld/controller/metadata"
)

const (
	// proposalInterval is how often the leaders on this broker may propose changes of their in-sync replicas.
	proposalInterval = 500 * time.Millisecond
	// proposalTimeout is how long a proposal waits for its outcome. If this time passes without an outcome, the leader
	// proposes again.
	proposalTimeout = 5 * time.Second
)

// Replication copies partitions between this broker and the other brokers. It starts when the metadata has a second broker, so a
// broker that is alone has none of its goroutines.
type Replication struct {
	options   Options
	proposals ProposerOptions

	lanes atomic.Int32

	mu       sync.Mutex // guards the start; before the start, the fields below are nil
	fetchers *Manager
	proposer *Proposer
}

// NewReplication returns the Replication of the partitions in `set`. It sets o.Open and o.LogChanges. The leaders change their
// in-sync replicas with `alter`.
func NewReplication(o Options, set *replica.Set, alter func(context.Context, []metadata.ISRChange)) *Replication {
	o.Open = func(t *metadata.Topic, partition int32) (Replica, error) { return set.GetByID(t.ID, t.Name, partition) }
	o.LogChanges = func() (sum int64) {
		for _, d := range set.Dirs() {
			if sum += d.Work().StartMoves.Load(); d.Offline() != nil {
				sum++
			}
		}
		return sum
	}
	led := func(yield func(Led) bool) {
		for p := range set.Unsettled {
			if !yield(p) {
				return
			}
		}
	}
	return &Replication{options: o, proposals: ProposerOptions{
		Partitions: func() iter.Seq[Led] { return led },
		AlterAll:   alter, Interval: proposalInterval, Timeout: proposalTimeout, Logger: o.Logger,
	}}
}

// Apply makes the followers on this broker copy from the leaders in the image. The open partitions must already have
// their roles from the image.
func (r *Replication) Apply(image *metadata.Image) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.fetchers == nil {
		if len(image.Brokers()) < 2 {
			return
		}
		r.fetchers, r.proposer = NewManager(r.options), StartProposer(r.proposals)
	}
	r.fetchers.setLanes(max(int(r.lanes.Load()), 1))
	r.fetchers.Apply(image)
}

// SetFetchers sets num.replica.fetchers for the next Apply.
func (r *Replication) SetFetchers(n int) { r.lanes.Store(int32(n)) }

// Close ends the copying and the proposals.
func (r *Replication) Close() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.fetchers != nil {
		r.fetchers.Close()
		r.proposer.Close()
	}
}

// Unanswered reports whether the answer of a leader is a second overdue. Idle partitions count too, because their fetches go on.
func (r *Replication) Unanswered() bool {
	if !r.mu.TryLock() { // Close can wait for a disk
		return false
	}
	defer r.mu.Unlock()
	return r.fetchers != nil && r.fetchers.unanswered()
}
