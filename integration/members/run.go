package members

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"blumfeld/integration/groupcheck"
	"blumfeld/integration/process"
)

const (
	partitions = 6 // of each topic, at the end
	slots      = 4 // of each group with owners. In each slot, one member works after the other
	// sharers is the number of slots of the share group. The group needs more members than partitions. Otherwise each partition has only one member.
	sharers = partitions + 2
	// settleLimit is the longest allowed time from the last fault until the groups have settled: see Settle.
	settleLimit = time.Minute
	// shortSession is the session timeout of members that can fail. If a member sends no heartbeat for this time, the broker removes it from its group.
	shortSession     = 3 * time.Second
	heartbeat        = shortSession / 10
	rebalanceTimeout = 5 * time.Second
)

// sessionTimeout returns the session timeout of the members. Reliable members never fail: see Options.Reliable. Their timeout is long, so that
// their sessions do not end on a busy machine.
func sessionTimeout(reliable bool) time.Duration {
	if reliable {
		return 15 * shortSession
	}
	return shortSession
}

// BrokerSettings returns the settings that the brokers need. The parameter `reliable` has the value of Options.Reliable. If it is false, the session
// timeout is short, so that a test has many rebalances.
func BrokerSettings(reliable bool) (list []string) {
	session := sessionTimeout(reliable).Milliseconds()
	set := func(key string, value any) { list = append(list, fmt.Sprintf("%s=%v", key, value)) }
	for _, kind := range []string{"consumer", "share", "streams"} {
		for _, bound := range []string{"min.", ""} {
			set("group."+kind+"."+bound+"session.timeout.ms", session)
			set("group."+kind+"."+bound+"heartbeat.interval.ms", heartbeat.Milliseconds())
		}
	}
	set("group.min.session.timeout.ms", session)
	set("group.initial.rebalance.delay.ms", 100)
	set("group.streams.initial.rebalance.delay.ms", 100)
	set("group.streams.num.standby.replicas", 1)
	set("group.share.min.record.lock.duration.ms", lockDuration.Milliseconds())
	set("group.share.record.lock.duration.ms", lockDuration.Milliseconds())
	set("group.share.delivery.count.limit", 10) // the members release some records several times. The group must not give up such a record, because groupcheck would report it as lost
	return list
}

// Options configures Start.
type Options struct {
	Brokers []string // addresses of some brokers
	// Dial connects to a broker; nil for process.DialKilled.
	Dial              func(ctx context.Context, network, address string) (net.Conn, error)
	Replicas          int16 // of each partition
	MinInsyncReplicas int
	Seed              uint64
	// Login has further options of all clients, for brokers with TLS and SASL.
	Login []kgo.Opt
	// Slowdown multiplies the pauses between records, commits and changes of the protocol, for a light load. 0 stands for 1. Above 20, members
	// miss their heartbeats.
	Slowdown int
	// Reliable is set if the members never leave, pause or crash, and never change their protocol.
	Reliable bool
	// Errorf reports an error that the faults of the test cannot explain. Several goroutines call it.
	Errorf func(format string, args ...any)
}

// client returns the options of a client.
func (o Options) client() []kgo.Opt {
	opts := process.ClientOptions(o.Brokers...)
	if o.Dial != nil {
		opts = append(opts, kgo.Dialer(o.Dial))
	}
	return append(opts, o.Login...)
}

// Run has the members of several groups. The members work until the caller calls Finish or Close. Only one goroutine may call the exported methods.
type Run struct {
	opts   Options
	cl     *kgo.Client
	clock  atomic.Int64 // a counter: its values are the times in the history
	calm   atomic.Bool  // the members no longer leave, pause or crash
	unique string       // is a part of the names of the topics and the groups

	changing chan string // see Changing
	groups   []*group
	shares   *shares

	ctx                  context.Context // ends with Close
	cancel               context.CancelFunc
	endWriting, endWork  context.CancelFunc
	writing, working     sync.WaitGroup
	joined, left         atomic.Int64
	paused, crashed      atomic.Int64
	refused, unconfirmed atomic.Int64 // commits that the broker refused, and commits without a response
	upgrades, downgrades atomic.Int64 // changes of groups between the classic and the consumer protocol
}

// Start creates the topics and starts the members. The caller must call Close.
func Start(ctx context.Context, o Options) (*Run, error) {
	cl, err := kgo.NewClient(append(o.client(), kgo.RecordPartitioner(kgo.RoundRobinPartitioner()),
		kgo.MetadataMaxAge(time.Second))...)
	if err != nil {
		return nil, err
	}
	random := rand.New(rand.NewPCG(o.Seed, 16))
	r := &Run{opts: o, cl: cl, unique: fmt.Sprintf("%x", random.Uint32()), changing: make(chan string),
		endWriting: func() {}, endWork: func() {}}
	r.calm.Store(o.Reliable)
	r.ctx, r.cancel = context.WithCancel(ctx)
	growing, err := r.createTopic("growing-"+r.unique, partitions/2)
	var fixed *topic // for the streams group: the changelog topic of its state store must have as many partitions as this topic
	if err == nil {
		fixed, err = r.createTopic("fixed-"+r.unique, partitions)
	}
	r.shares = &shares{run: r, name: "share-" + r.unique, topic: growing, history: groupcheck.Shares{Ends: make(map[int32]int64)}}
	if err == nil {
		err = r.shares.readFromStart()
	}
	if err != nil {
		r.Close()
		return nil, err
	}
	for _, g := range []struct {
		name      string
		topic     *topic
		protocols []func() protocol
	}{
		{"consumer", growing, []func() protocol{newConsumer}},
		{"streams", fixed, []func() protocol{newStreams}},
		{"classic", growing, []func() protocol{newEager}},
		{"eager", growing, []func() protocol{newConsumer, newEager}},
		{"cooperative", growing, []func() protocol{newConsumer, newCooperative}},
	} {
		r.groups = append(r.groups, &group{run: r, name: g.name + "-" + r.unique, topic: g.topic, protocols: g.protocols,
			epochs: make(map[string]int32), held: make(map[string][]int32), last: make(map[int32]string)})
	}
	var writing, working context.Context
	writing, r.endWriting = context.WithCancel(r.ctx)
	working, r.endWork = context.WithCancel(r.ctx)
	r.writing.Go(func() { r.shares.write(writing) })
	r.working.Go(func() { r.countChanges(working) })
	seed := random.Uint64()
	r.working.Go(func() { r.grow(working, growing, rand.New(rand.NewPCG(seed, 2))) })
	for _, g := range r.groups {
		seed := random.Uint64()
		r.working.Go(func() { g.changeProtocol(working, rand.New(rand.NewPCG(seed, 1))) })
	}
	for slot := range slots {
		for _, g := range r.groups {
			r.startSlot(working, random.Uint64(), func(n int, random *rand.Rand) { g.runMember(working, slot, n, random) })
		}
	}
	for slot := range sharers {
		r.startSlot(working, random.Uint64(), func(n int, random *rand.Rand) { r.shares.runMember(working, fmt.Sprintf("%d.%d", slot, n), random) })
	}
	return r, nil
}

// startSlot starts a goroutine that runs one member after the other, until ctx ends. `run` runs the member with the number n until this member ends.
func (r *Run) startSlot(ctx context.Context, seed uint64, run func(n int, random *rand.Rand)) {
	r.working.Go(func() {
		random := rand.New(rand.NewPCG(seed, 0))
		for n := 0; ctx.Err() == nil; n++ {
			r.joined.Add(1)
			run(n, random)
			if !r.calm.Load() {
				sleep(ctx, time.Duration(random.Int64N(int64(time.Second))))
			}
		}
	})
}

// fate is something that happens to a member.
type fate int

const (
	works fate = iota
	leaves
	pauses
	crashes
)

// fate chooses the fate of a member. Each member calls it about 20 times per second, unless it is slowed down.
func (r *Run) fate(random *rand.Rand) fate {
	if r.calm.Load() {
		return works
	}
	switch random.IntN(400) {
	case 0:
		r.left.Add(1)
		return leaves
	case 1:
		r.paused.Add(1)
		return pauses
	case 2:
		r.crashed.Add(1)
		return crashes
	}
	return works
}

// pause stops a member for a random time, often longer than its session timeout. The member sends no heartbeats during this time.
func pause(ctx context.Context, random *rand.Rand) {
	sleep(ctx, time.Duration(random.Int64N(int64(2*shortSession))))
}

// rest is a pause that Options.Slowdown prolongs.
func (r *Run) rest(ctx context.Context, d time.Duration) {
	sleep(ctx, d*time.Duration(max(r.opts.Slowdown, 1)))
}

func sleep(ctx context.Context, d time.Duration) {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
}

// Close ends all members immediately and waits for them.
func (r *Run) Close() {
	r.cancel()
	r.writing.Wait()
	r.working.Wait()
	r.cl.Close()
}

// Changing returns a channel that gets the name of a group when its members begin to change their protocol. With this channel, the caller can cause a
// fault during the change.
func (r *Run) Changing() <-chan string { return r.changing }

// now returns the current time for the history. Each call returns a higher value.
func (r *Run) now() int64 { return r.clock.Add(1) }

// Result has the anomalies of a run, and texts with counts for the log of the test.
type Result struct {
	Anomalies []string
	Members   string // how many members joined, left, paused and crashed
	Changes   string // how often groups changed their protocol
	Commits   string
	Records   string
}

// Finish waits until the groups have settled and the share group has processed all records. Then it ends the members and checks the history. The
// caller must cause no faults during the call.
func (r *Run) Finish() (*Result, error) {
	if err := r.Settle(); err != nil {
		return nil, err
	}
	r.endWriting()
	r.writing.Wait()
	if err := r.shares.finish(); err != nil {
		return nil, err
	}
	r.endWork()
	r.working.Wait()
	result := &Result{Members: fmt.Sprintf("%d members joined, %d left, %d paused, %d crashed", r.joined.Load(), r.left.Load(), r.paused.Load(), r.crashed.Load())}
	result.Changes = fmt.Sprintf("%d upgrades and %d downgrades of groups", r.upgrades.Load(), r.downgrades.Load())
	add := func(group string, found []groupcheck.Anomaly) {
		for _, a := range found {
			result.Anomalies = append(result.Anomalies, group+": "+a.String())
		}
	}
	commits := 0
	for _, g := range r.groups {
		if err := g.fetchFinal(); err != nil {
			return nil, fmt.Errorf("group %s: %w", g.name, err)
		}
		add(g.name, g.history.Check())
		commits += len(g.history.Commits)
	}
	result.Commits = fmt.Sprintf("%d commits, %d refused, %d without a response", commits, r.refused.Load(), r.unconfirmed.Load())
	add(r.shares.name, r.shares.history.Check())
	result.Records = r.shares.summary()
	return result, nil
}
