package coordinator

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"blumfeld/broker/replica"
	"blumfeld/broker/share"
	"blumfeld/broker/share/state"
	"blumfeld/controller/shard"
	"blumfeld/protocol/batch"
)

// Options are the options of a Coordinator.
type Options struct {
	Partitions *replica.Set
	// PartitionOf returns the partition of __share_group_state that has the state of a share partition.
	PartitionOf func(share.Key) int32
	// Exists reports whether the topic partition of a share partition exists.
	Exists func(share.Key) bool
	// LeaderEpoch returns the current leader epoch of that topic partition, or -1. It can be nil.
	LeaderEpoch func(share.Key) int32
	// UpdatesPerSnapshot is the number of updates between two snapshots (share.coordinator.snapshot.update.records.per.snapshot).
	UpdatesPerSnapshot int
	Codec              batch.Codec   // share.coordinator.state.topic.compression.codec
	PruneInterval      time.Duration // share.coordinator.state.topic.prune.interval.ms
	Now                func() time.Time
	Logger             *slog.Logger
}

// Coordinator is the share coordinator of a broker. All methods are safe for concurrent use.
//
// The methods for requests return a [Call], and [Call.Wait] returns the state after the request. All these requests can fail with these errors:
//   - NOT_COORDINATOR: another broker has the state.
//   - COORDINATOR_LOAD_IN_PROGRESS: the state is being loaded.
//   - COORDINATOR_NOT_AVAILABLE: too few replicas have the record of the change. The record can still be committed later.
//   - UNKNOWN_TOPIC_OR_PARTITION: the topic partition does not exist.
type Coordinator struct {
	core    *core
	cancel  context.CancelFunc
	running sync.WaitGroup
}

// New returns a Coordinator that refuses all requests until Start is called.
func New(o Options) *Coordinator {
	c := &Coordinator{}
	c.core = &core{
		Loop: shard.NewLoop[call, pruning](), opts: o, spawn: c.running.Go, readers: make(chan struct{}, maxReaders),
		partitions: make(map[int32]*partition), batch: batch.NewBuilder(),
	}
	c.core.batch.Codec = o.Codec
	c.core.ctx, c.cancel = context.WithCancel(context.Background())
	return c
}

// Start lets the Coordinator accept requests. It has no states until Lead is called. Start must be called only once.
func (c *Coordinator) Start() {
	c.core.pruneAt = c.core.opts.Now().Add(c.core.opts.PruneInterval)
	c.core.Open()
	c.running.Go(func() { c.core.Run(c.core.ctx, c.core) })
}

// Close ends all goroutines, and waits for them.
func (c *Coordinator) Close() {
	c.cancel()
	c.running.Wait()
}

// Lead sets the partitions of __share_group_state that this broker leads. The argument has the leader epoch of each of these partitions. The
// Coordinator loads new partitions in the background.
func (c *Coordinator) Lead(epochs map[int32]int32) {
	c.core.Send(signal(func(s *core) { s.lead(epochs) }))
}

// WaitLoaded waits until at least the given number of partitions is loaded.
func (c *Coordinator) WaitLoaded(ctx context.Context, partitions int) error {
	return c.core.loaded.Wait(ctx, partitions)
}

// Initialize begins a state; see [state.State.Initialize]. The new state also survives a power failure: the group coordinator stores on disk
// that the state exists, and a group cannot read a partition whose state is missing.
func (c *Coordinator) Initialize(k share.Key, epoch int32, start int64) *Call {
	now := c.core.opts.Now().UnixMilli()
	return c.sendAndFlush(k, func(s *state.State) (*state.Record, error) {
		r, err := s.Initialize(epoch, start, now)
		if r != nil && start > 0 && c.core.opts.LeaderEpoch != nil {
			r.BeforeEpoch = c.core.opts.LeaderEpoch(k) + 1
		}
		return r, err
	})
}

// Read returns a state to the leader of the topic partition; see [state.State.Read].
func (c *Coordinator) Read(k share.Key, leaderEpoch int32) *Call {
	return c.send(k, func(s *state.State) (*state.Record, error) { return s.Read(leaderEpoch) })
}

// Write stores the changes of a leader; see [state.State.Write]. The caller must not change the batches before Wait returns.
func (c *Coordinator) Write(k share.Key, leaderEpoch int32, changes share.Changes) *Call {
	now := c.core.opts.Now().UnixMilli()
	return c.send(k, func(s *state.State) (*state.Record, error) {
		return s.Write(leaderEpoch, &changes, c.core.opts.UpdatesPerSnapshot, now)
	})
}

// Summary returns a state. Unlike Read, it does not change the leader epoch of the state. The result is nil if there is no state.
func (c *Coordinator) Summary(k share.Key) *Call {
	return c.send(k, func(*state.State) (*state.Record, error) { return nil, nil })
}

// Delete deletes a state durably, like Initialize. It succeeds if there is no state.
func (c *Coordinator) Delete(k share.Key) *Call {
	return c.sendAndFlush(k, func(s *state.State) (*state.Record, error) { return s.Delete(), nil })
}

func (c *Coordinator) send(k share.Key, step func(*state.State) (*state.Record, error)) *Call {
	call := newCall(k, step)
	c.core.Do(call)
	return call
}

func (c *Coordinator) sendAndFlush(k share.Key, step func(*state.State) (*state.Record, error)) *Call {
	call := newCall(k, step)
	call.flush = true
	c.core.Do(call)
	return call
}

func newCall(k share.Key, step func(*state.State) (*state.Record, error)) *Call {
	return &Call{key: k, step: step, done: make(chan struct{})}
}

// Call is a request that the Coordinator handles.
type Call struct {
	key   share.Key
	step  func(*state.State) (*state.Record, error)
	flush bool // Wait writes the log to disk

	done  chan struct{} // closed when the fields below are set
	state *state.State
	err   error
	in    *replica.Partition
	after replica.Appended // the answer is valid when this batch is committed
}

// Done reports whether Wait returns at once.
func (c *Call) Done() bool {
	select {
	case <-c.done:
		return c.err != nil || !c.flush && c.in.Committed(c.after)
	default:
		return false
	}
}

// Wait returns the state after the request.
func (c *Call) Wait(ctx context.Context) (*state.State, error) {
	<-c.done // this is soon, because the loop never waits
	if c.err == nil && !c.in.Committed(c.after) {
		c.err = replica.CoordinatorError(c.in.AwaitCommit(ctx, c.after))
	}
	if c.err == nil && c.flush {
		c.err = replica.CoordinatorError(c.in.Log().Flush())
	}
	return c.state, c.err
}

// Fail implements [shard.Call].
func (c *Call) Fail(err error) {
	c.err = err
	close(c.done)
}
