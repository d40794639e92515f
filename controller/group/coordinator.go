package group

import (
	"context"
	"crypto/rand"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"blumfeld/controller/shard"
	"blumfeld/controller/store"
)

// Options are the options of a Coordinator. Store and Offsets are required.
type Options struct {
	Store   store.Store
	Leads   shard.Leadership // tells which partitions of the OffsetLog this process leads
	Offsets OffsetLog
	// TopicID returns the id of a topic. ok is false if the topic does not exist. TopicID must also know topics that were just created. nil: all
	// topics exist, and their ids are not known.
	TopicID func(name string) (id TopicID, ok bool)
	// SyncTopics waits until TopicID knows all topics that were created or deleted before the call, also by other processes. nil: TopicID always
	// knows them.
	SyncTopics  func(context.Context) error
	Topics      func() Topics                // the topics of the cluster; nil: there are none
	Consumers   func(string) *ConsumerConfig // the settings of a consumer group; nil: Kafka's defaults
	Shares      func(string) *ShareConfig    // the settings of a share group; nil: Kafka's defaults
	ShareStates ShareStates                  // the share coordinator; nil: partitions of share groups need no state
	Streams     func(string) *StreamsConfig  // the settings of a streams group; nil: Kafka's defaults
	Config      Config                       // zero values do not get defaults: start with DefaultConfig
	Now         func() time.Time             // nil: time.Now
	NewMemberID func(clientID string) string // for a static member, its argument is the instance id; nil: clientID, "-" and a random UUID, as in Kafka
	Logger      *slog.Logger                 // nil: no logs
	// Parts reports whether all nodes of the cluster can read values that are stored in several keys. nil: they can.
	Parts func() bool
	// MaxMessageBytes returns max.message.bytes of the OffsetLog. As in Kafka, it limits the size of groups. nil: Kafka's default.
	MaxMessageBytes func() int
	Mirrors         Mirrors // nil: there are none
}

// Coordinator coordinates groups. Any goroutine may call its methods, and they do not wait for the store. A method that
// returns a channel sends its request to the goroutine that owns all groups. The channel has capacity 1 and gets exactly one
// response, after the store or the log has the state that the response reports. Errors wrap a *kerr.Error.
//
// The goroutine that owns all groups handles about 100,000 commits per second. Several goroutines would write smaller batches. With
// four goroutines and 50 busy groups, a commit cost the broker a third more CPU than with one goroutine.
//
// Before Start every request fails with CoordinatorLoadInProgress, and after Close with NotCoordinator. A request for a group also
// gets CoordinatorLoadInProgress while the group's partition is being loaded, and NotCoordinator if this process does not lead the
// partition. If a write to the store fails, the coordinator reads the group from the store again. Until then the group's requests
// fail with CoordinatorNotAvailable.
type Coordinator struct {
	opts    Options
	core    *core
	cancel  context.CancelFunc
	running sync.WaitGroup
}

// New returns a Coordinator that accepts no requests until Start.
func New(o Options) *Coordinator {
	if o.Now == nil {
		o.Now = time.Now
	}
	if o.NewMemberID == nil {
		o.NewMemberID = func(clientID string) string { return clientID + "-" + newUUID() }
	}
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	if o.TopicID == nil {
		o.TopicID = func(string) (TopicID, bool) { return TopicID{}, true }
	}
	if o.SyncTopics == nil {
		o.SyncTopics = func(context.Context) error { return nil }
	}
	if o.Topics == nil {
		o.Topics = func() Topics { return noTopics{} }
	}
	if o.Consumers == nil {
		o.Consumers = func(string) *ConsumerConfig { return new(DefaultConsumerConfig()) }
	}
	if o.Shares == nil {
		o.Shares = func(string) *ShareConfig { return new(DefaultShareConfig()) }
	}
	if o.ShareStates == nil {
		o.ShareStates = noShareStates{}
	}
	if o.Streams == nil {
		o.Streams = func(string) *StreamsConfig { return new(DefaultStreamsConfig()) }
	}
	if o.Parts == nil {
		o.Parts = func() bool { return true }
	}
	if o.MaxMessageBytes == nil {
		o.MaxMessageBytes = func() int { return 1<<20 + 12 }
	}
	c := &Coordinator{opts: o}
	c.core = &core{
		Loop: shard.NewLoop[call, batch](), opts: &c.opts, spawn: c.running.Go, maxBytes: c.opts.maxBytes,
		partitions: make(map[int32]*partition), groups: make(map[string]*group), readers: make(chan struct{}, maxReaders()),
	}
	c.core.groupLog, _ = o.Offsets.(GroupLog)
	c.core.ctx, c.cancel = context.WithCancel(context.Background())
	return c
}

func newUUID() string {
	var b [16]byte
	rand.Read(b[:])
	b[6], b[8] = b[6]&0x0f|0x40, b[8]&0x3f|0x80
	return fmt.Sprintf("%x-%x-%x-%x-%x", b[:4], b[4:6], b[6:8], b[8:10], b[10:])
}

// Start lets the Coordinator accept requests. It has no groups until Lead is called. Start must be called only once.
func (c *Coordinator) Start() {
	if ms := c.opts.Config.OffsetsRetentionCheckMs; ms > 0 {
		c.core.expireAt = c.opts.Now().Add(time.Duration(ms) * time.Millisecond)
	}
	c.core.Open()
	c.running.Go(func() { c.core.Run(c.core.ctx, c.core) })
}

// Close fails all waiting requests, interrupts a write that is running, and waits until all goroutines have ended.
func (c *Coordinator) Close() {
	c.cancel()
	c.running.Wait()
}

// Lead sets the partitions of the OffsetLog that this process leads. The keys of `epochs` are the partitions, and the values are
// their leader epochs. The Coordinator loads the groups of new partitions in the background. It gives up the groups of partitions
// that are not in `epochs`.
func (c *Coordinator) Lead(epochs map[int32]int32) {
	c.core.Send(signal(func(s *core) { s.lead(epochs) }))
}

// send hands a request to the core.
func send[R any](c *Coordinator, group string, r request[R]) <-chan R {
	return sendBy(c.core.Send, group, r)
}

// sendHeartbeat is the `send` for heartbeats. They are frequent, and most of them change nothing. So sendHeartbeat uses the faster [shard.Loop.Do],
// which can handle a request on the caller's goroutine.
func sendHeartbeat[R any](c *Coordinator, group string, r request[R]) <-chan R {
	return sendBy(c.core.Do, group, r)
}

func sendBy[R any](send func(call), group string, r request[R]) <-chan R {
	w := newWaiter(r)
	if group == "" {
		w.Fail(kerr.InvalidGroupID)
	} else {
		send(w)
	}
	return w.ch
}

// Join handles JoinGroup. The response may take as long as the rebalance. If the store can never accept the protocols of the member, the error is
// UnknownServerError. Otherwise the group would keep them in memory until the session of the member ends, and could not become Stable.
func (c *Coordinator) Join(r JoinRequest) <-chan JoinResponse {
	var refusal error
	switch {
	case r.Group == "": // the function `send` rejects the request
	case r.SessionTimeoutMs < c.opts.Config.MinSessionTimeoutMs || r.SessionTimeoutMs > c.opts.Config.MaxSessionTimeoutMs:
		refusal = kerr.InvalidSessionTimeout
	case c.opts.protocolsTooLarge(r.Protocols):
		refusal = kerr.UnknownServerError
	}
	if refusal != nil {
		w := newWaiter(&r)
		w.Fail(refusal)
		return w.ch
	}
	if r.MemberID == "" {
		name := r.ClientID
		if r.InstanceID != nil {
			name = *r.InstanceID
		}
		r.NewMemberID = c.opts.NewMemberID(name)
	}
	return send(c, r.Group, &r)
}

// Sync handles SyncGroup. The response may have to wait until the leader has sent the assignment.
func (c *Coordinator) Sync(r SyncRequest) <-chan SyncResponse { return send(c, r.Group, &r) }

// Heartbeat handles a Heartbeat request.
func (c *Coordinator) Heartbeat(r HeartbeatRequest) <-chan error {
	return sendHeartbeat(c, r.Group, &r)
}

// Leave handles LeaveGroup.
func (c *Coordinator) Leave(r LeaveRequest) <-chan LeaveResponse { return send(c, r.Group, &r) }

// Commit handles OffsetCommit. The caller checks that the topics exist.
func (c *Coordinator) Commit(r CommitRequest) <-chan CommitResponse {
	w := newWaiter(&r)
	c.core.Do(w) // the function `send` rejects the empty group id, but a consumer that does not join may use it
	return w.ch
}

// CommitTxn handles TxnOffsetCommit. The offsets are pending until the marker of their transaction arrives. The caller checks
// that the topics exist. Errors are:
//   - GroupIDNotFound: the request has a generation, and the group does not exist. TxnOffsetCommit before v6 has to
//     report IllegalGeneration instead.
//   - InvalidTxnState: the guard is invalid.
//   - InvalidProducerEpoch: the producer has already used a higher epoch than the epoch in the request.
func (c *Coordinator) CommitTxn(r TxnCommitRequest) <-chan CommitResponse {
	return send(c, r.Group, &r)
}

// BeginTxnCommit must be called before CommitTxn. It returns the guard for the TxnCommitRequest. If mustVerify is true, the caller
// must then ask the transaction coordinator whether the group's partition is part of the transaction. If the transaction ends after
// BeginTxnCommit, the guard becomes invalid, and CommitTxn refuses the commit. If CommitTxn did not check the guard, the offsets
// would stay pending forever, because the transaction gets no further marker. implicitAdd means that the transaction coordinator adds the partition to
// the transaction if it is missing (KIP-890).
func (c *Coordinator) BeginTxnCommit(group string, producerID int64, epoch int16, implicitAdd bool) (guard TxnGuard, mustVerify bool, err error) {
	if group == "" {
		return nil, false, kerr.InvalidGroupID
	}
	return c.opts.Offsets.BeginTxn(c.opts.Offsets.Partition(group), producerID, epoch, implicitAdd)
}

// EndTxn handles a transaction marker. It writes the marker to a partition of the OffsetLog, and commits or drops the producer's
// pending offsets in this partition. After an error the caller has to repeat the marker. The exceptions are the errors
// InvalidProducerEpoch and TransactionCoordinatorFenced: they mean that the marker's transaction is already over. A repeated
// marker does no harm.
func (c *Coordinator) EndTxn(partition int32, m TxnMarker) <-chan error {
	call := &endTxnCall{partition, m, make(chan error, 1)}
	c.core.Send(call)
	return call.ch
}

// FetchOffsets handles OffsetFetch for one group. It reads from memory, and returns only offsets that are stored.
func (c *Coordinator) FetchOffsets(r FetchRequest) (resp FetchResponse) {
	c.query(func(s *core, err error) {
		if resp.Err = err; err == nil {
			resp = s.fetchOffsets(r)
		}
	})
	return resp
}

// Describe handles DescribeGroups for one group. The empty group id is valid.
func (c *Coordinator) Describe(group string) (d Description) {
	c.query(func(s *core, err error) {
		if d = (Description{Err: err, Group: group}); err == nil {
			d = s.describe(group)
		}
	})
	return d
}

// List handles ListGroups. The result is sorted by group id. While a partition is being loaded, List returns an error, because the
// list would be incomplete.
func (c *Coordinator) List(f ListFilter) (list []Listing, err error) {
	c.query(func(s *core, closed error) {
		if err = closed; err == nil {
			list, err = s.list(f)
		}
	})
	slices.SortFunc(list, func(a, b Listing) int { return strings.Compare(a.Group, b.Group) })
	return list, err
}

// query calls the function `read` on the goroutine that owns the groups, and waits until `read` returns. That goroutine never
// waits for the store. If the Coordinator accepts no calls, `read` gets a nil core and an error.
func (c *Coordinator) query(read func(*core, error)) { c.core.query(read) }

func (s *core) query(read func(*core, error)) {
	q := &query{read: read, done: make(chan struct{})}
	s.Send(q)
	<-q.done
}

// Delete handles DeleteGroups. The response has an error or nil for each group, for example NonEmptyGroup or GroupIDNotFound.
func (c *Coordinator) Delete(groups []string) <-chan map[string]error {
	groups = slices.Compact(slices.Sorted(slices.Values(groups)))
	all := &deletion{left: len(groups), errs: make(map[string]error, len(groups)), ch: make(chan map[string]error, 1)}
	if len(groups) == 0 {
		all.ch <- all.errs
	}
	for _, id := range groups {
		// The empty group id is valid here.
		c.core.Send(&deleteCall{all, id})
	}
	return all.ch
}

// DeleteOffsets handles OffsetDelete.
func (c *Coordinator) DeleteOffsets(r DeleteOffsetsRequest) <-chan DeleteOffsetsResponse {
	return send(c, r.Group, &r)
}

// TopicsDeleted deletes the committed and pending offsets of topics that no longer exist, and their partitions in share groups. The argument has the
// ids of the topics by name. TopicsDeleted does not wait for the deletion.
func (c *Coordinator) TopicsDeleted(topics map[string][16]byte) {
	names := make(map[string]struct{}, len(topics))
	for n := range topics {
		names[n] = struct{}{}
	}
	ids := slices.Collect(maps.Values(topics))
	c.core.Send(signal(func(s *core) {
		s.deleteTopics(names)
		s.forgetShares(ids)
	}))
}
