package sim

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"runtime/debug"
	"time"

	"blumfeld/broker/api"
	"blumfeld/broker/throttle"
	"blumfeld/controller/metadata"
	"blumfeld/controller/store"
	"blumfeld/logstore/vfs"
)

// Options configure a run.
type Options struct {
	Seed    uint64
	Trace   io.Writer // gets a line for each important step; nil: none
	Without []Fault   // faults that do not happen
	Balance bool      // the cluster moves replicas by itself
	Tiered  bool      // the topic has tiered storage; not together with Balance
}

// Run simulates a cluster. It returns an error if the cluster breaks a promise. Runs with the same options have the same steps.
func Run(o Options) (err error) {
	c := newCluster(o)
	defer func() {
		if r := recover(); r != nil {
			err = fmt.Errorf("panic: %v\n%s", r, debug.Stack())
		}
		for _, n := range c.nodes {
			if n.process != nil {
				n.process.end()
			}
		}
	}()
	c.begin(o.Seed)
	for c.failed == nil && !c.done {
		c.next()()
	}
	return c.failed
}

// cluster is the whole simulated world.
type cluster struct {
	agenda
	rng     *rand.Rand
	trace   io.Writer
	failed  error
	done    bool
	running *task // nil between tasks
	forced  bool  // a user has asked for the unclean election that is being checked

	nodes  []*node
	store  *store.Mem
	replay *metadata.Replay // the metadata in the store
	leader int32            // node id of the store's leader
	cuts   map[route]bool
	table  api.Index

	histories   map[place]*history
	streams     []*stream
	quiet       bool // producers begin no further batch
	producerIDs int64

	faults, without []Fault
	faultsUntil     time.Duration
	onlyVictim      *node // after killAll, the one node that has lost records; nil before
	restored        bool  // a metadata restore has discarded the registered log directories

	// The following values differ from seed to seed.
	minInsync      int32
	loss           float64       // probability that a message is lost
	slow           int           // on average, one of `slow` steps takes long
	calm           time.Duration // longest time between two faults
	pace           time.Duration // longest time between two batches of a producer
	segmentBytes   int
	sessionTimeout time.Duration
	heartbeats     time.Duration
	maxLag         time.Duration
	rebalance      time.Duration
	jobs           time.Duration
	compaction     *compaction // nil: the topic is not compacted
	balancing      *balancing  // nil without Options.Balance
	tiering        *tiering    // nil without Options.Tiered
}

func newCluster(o Options) *cluster {
	rng := rand.New(rand.NewPCG(o.Seed, 1))
	c := &cluster{
		rng: rng, trace: o.Trace, faults: o.faults(), without: o.Without, store: store.NewMem(), cuts: make(map[route]bool),
		table: api.NewIndex(api.Table()), histories: make(map[place]*history),
		faultsUntil: 20 * time.Second, minInsync: 1 + rng.Int32N(2), calm: time.Duration(200+rng.IntN(3000)) * ms,
		pace: time.Duration(20+rng.IntN(200)) * ms, segmentBytes: 500 + rng.IntN(5000), sessionTimeout: time.Duration(500+rng.IntN(1500)) * ms,
		heartbeats: 100 * ms, maxLag: time.Duration(500+rng.IntN(3000)) * ms, jobs: 2 * time.Second,
		rebalance: time.Duration(300+rng.IntN(4000)) * ms, slow: 5 + rng.IntN(40),
	}
	if rng.IntN(2) == 0 {
		c.loss = rng.Float64() / 50
	}
	if o.Tiered {
		c.tiering = c.newTiering()
	} else if rng.IntN(2) == 0 {
		c.compaction = c.newCompaction()
	}
	if o.Balance {
		c.balancing = c.newBalancing()
	}
	c.skewClocks(o.Seed)
	return c
}

// note adds a line to the trace.
func (c *cluster) note(format string, args ...any) {
	if c.trace != nil {
		fmt.Fprintf(c.trace, "%9.3f  %s\n", c.now.Seconds(), fmt.Sprintf(format, args...))
	}
}

// fail ends the run.
func (c *cluster) fail(format string, args ...any) {
	c.note("FAILED: "+format, args...)
	if c.failed == nil {
		c.failed = fmt.Errorf("after %.3f s: "+format, append([]any{c.now.Seconds()}, args...)...)
	}
}

// must ends the run after an error.
func (c *cluster) must(err error) {
	if err != nil {
		c.fail("%v", err)
	}
}

// node returns the node with an id, or nil.
func (c *cluster) node(id int32) *node {
	if id < 1 || int(id) > len(c.nodes) {
		return nil
	}
	return c.nodes[id-1]
}

// name returns the name of a partition.
func (c *cluster) name(at place) string {
	if t, ok := c.image().TopicByID(at.topic); ok {
		return fmt.Sprintf("%s-%d", t.Name, at.partition)
	}
	return fmt.Sprintf("%x-%d", at.topic[:4], at.partition)
}

// incarnation returns a random id of a process.
func (c *cluster) incarnation() (id [16]byte) {
	for i := range id {
		id[i] = byte(c.rng.IntN(256))
	}
	return id
}

// begin starts the brokers. It also plans the first events: the creation of the topic, the first
// fault, and the end of all faults.
func (c *cluster) begin(seed uint64) {
	replay, err := metadata.Load(nil, 1, func(key string, err error) { c.fail("metadata key %s cannot be read: %v", key, err) })
	if err != nil {
		c.fail("%v", err)
		return
	}
	c.replay = replay
	c.planUpdate(seed)
	brokers := int32(3)
	if c.balancing != nil {
		brokers++
	}
	for id := int32(1); id <= brokers; id++ {
		n := &node{id: id, clock: time.Duration(c.rng.Int64N(int64(10 * time.Hour))), rate: 0.99 + c.rng.Float64()/50, ends: make(map[place]int64)}
		if c.tiering != nil {
			n.clock = 0 // markers with a later time would hold retention back
		}
		n.disk = vfs.NewMem(func() time.Time { return n.wall(c) })
		c.nodes = append(c.nodes, n)
		c.boot(n)
	}
	c.elect()
	c.after(time.Second, c.keepTopic)
	c.after(2*time.Second, c.disturb)
	c.after(c.faultsUntil, c.heal)
	if c.tiering != nil {
		c.operate()
	}
}

// heal ends all faults. Soon all replicas must be in sync and have the same records.
func (c *cluster) heal() {
	c.note("the faults end")
	c.loss = 0
	// Delayed flushes are a fault too. A new replica flushes its log start offset before it fetches, so it cannot
	// catch up while DeleteRecords advances that offset more often.
	c.jobs = 100 * ms
	c.reconnect()
	c.killAll()
	for _, n := range c.nodes {
		n.disk.SetCapacity(0)
		if n.process == nil {
			c.boot(n)
		} else {
			n.process.hung = 0
			n.process.quota.SetRate(throttle.Unlimited)
			n.process.every(c.jobs, n.process.dir.RunJobs)
		}
	}
	acked := make([]int, len(c.streams))
	for i, s := range c.streams {
		acked[i] = s.acked
	}
	limit := c.now + 30*time.Second
	if c.balancing != nil || c.tiering != nil {
		limit += 2 * time.Minute
	}
	var check func()
	check = func() {
		for _, b := range c.image().Brokers() {
			if b.Sick != "" && c.now < c.faultsUntil+3*time.Minute { // after relapses a mark stays long
				limit = max(limit, c.now+30*time.Second)
			}
		}
		err := c.healthy(acked)
		switch {
		case err == nil:
			c.note("all replicas are in sync")
			c.compareAll()
			c.done = true
		case c.now > limit && c.tiering == nil && c.anyNeedsUser():
			c.note("the last leader of a partition has lost its disk, so the partition waits for a user")
			c.done = true
		case c.now > limit:
			c.fail("the cluster does not recover: %v", err)
		default:
			c.after(200*ms, check)
		}
	}
	c.after(time.Second, check)
}

func (c *cluster) anyNeedsUser() bool {
	for _, h := range c.histories {
		if h.needsUser() && !c.deleted(h.at.topic) {
			return true
		}
	}
	return false
}

// healthy returns nil if all brokers serve, all replicas are in sync, and each producer has written again.
func (c *cluster) healthy(acked []int) error {
	for _, n := range c.nodes {
		if b, _ := c.image().Broker(n.id); n.process == nil || b.Fenced || b.Epoch != n.process.epoch {
			return fmt.Errorf("broker %d is not active: %+v", n.id, b)
		}
	}
	for t := range c.image().Topics() {
		for i, state := range t.Partitions {
			if state.Leader == metadata.NoLeader || len(state.ISR) < len(state.Replicas) {
				return fmt.Errorf("%s-%d is not in sync: %+v", t.Name, i, state)
			}
		}
	}
	for i, s := range c.streams {
		if i < len(acked) && s.acked <= acked[i]+1 && !c.deleted(s.at.topic) {
			return fmt.Errorf("producer %d has written nothing to %s since the faults ended", s.id, c.name(s.at))
		}
	}
	if _, ok := c.image().Topic(topic); !ok {
		return errors.New("there is no topic")
	}
	c.quiet = true
	if c.balancing != nil {
		if err := c.balanced(); err != nil {
			return err
		}
	}
	for _, n := range c.nodes {
		for _, p := range n.process.hosted() {
			if at := p.Log().Offsets(); at.HighWatermark != at.LogEnd || at.LogEnd != c.histories[p.place].end {
				return fmt.Errorf("the log of %s on broker %d has the offsets %+v, want the high watermark and the log end at %d", c.name(p.place), n.id, at, c.histories[p.place].end)
			}
		}
	}
	if c.tiering != nil {
		return c.tierSettled()
	}
	return nil
}

// compareAll compares all logs with the histories.
func (c *cluster) compareAll() {
	for _, n := range c.nodes {
		for _, p := range n.process.hosted() {
			at := p.Log().Offsets()
			c.compare(n.process, p, p.place, at.LogStart, at.LogEnd)
		}
		n.process.checkStrays()
		if c.compaction != nil {
			n.process.compareTables()
		}
	}
}

// traceHandler writes the log lines of a broker to the trace.
type traceHandler struct{ p *process }

func (h traceHandler) Enabled(_ context.Context, level slog.Level) bool {
	return level >= slog.LevelInfo
}
func (h traceHandler) Handle(_ context.Context, r slog.Record) error {
	text := r.Message
	r.Attrs(func(a slog.Attr) bool {
		text += " " + a.String()
		return true
	})
	h.p.c.note("broker %d logs: %s", h.p.node.id, text)
	return nil
}
func (h traceHandler) WithAttrs([]slog.Attr) slog.Handler { return h }
func (h traceHandler) WithGroup(string) slog.Handler      { return h }
