package workload

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"blumfeld/integration/proxy"
	"blumfeld/integration/txncheck"
)

const (
	partitions = 6 // of each topic
	// TransactionTimeout is the transaction timeout: after this time the broker aborts the transaction of a dead client.
	TransactionTimeout = 3 * time.Second
	sessionTimeout     = time.Second // of group members
)

// role runs one client after the other, all with the same transactional id. A client ends when it gets a fatal error or
// when the test kills it. The test can also replace a client: then the next client begins before the old client ends.
type role struct {
	run     *Run
	name    string // transactional id, or "" for a plain producer
	group   string // consumer group, or "" if the clients are only producers
	static  bool   // the clients are static members: each client gets its predecessor's partitions without a rebalance
	seed    uint64
	work    func(*client)
	kill    chan struct{}
	replace chan struct{}
	number  uint64 // number of clients so far
}

// client is one client of a role.
type client struct {
	*role
	producer int // number of the client in the history
	// old is set if the client uses the protocol before KIP-890. Then all its transactions have the same epoch, and it sends
	// separate requests that add partitions and groups to a transaction.
	old   bool
	proxy *proxy.Proxy
	stop  <-chan struct{} // closed when the client must not begin another transaction
	ctx   context.Context // ends when the client is killed
	end   context.CancelFunc

	mu     sync.Mutex
	random *rand.Rand
}

// runClients runs one client after the other until `stop` is closed. The end of ctx kills the clients.
func (r *role) runClients(ctx context.Context, stop <-chan struct{}) {
	var living sync.WaitGroup
	defer living.Wait()
	for {
		select {
		case <-stop:
			return
		default:
		}
		c := r.newClient(ctx, stop)
		over := make(chan struct{})
		living.Go(func() {
			defer c.proxy.Close()
			defer c.end()
			defer close(over)
			r.work(c)
		})
		living.Go(func() { // a ClientDies fault can also end a replaced client
			select {
			case <-c.proxy.Done():
				c.end()
			case <-over:
			}
		})
		select {
		case <-over:
		case <-r.replace:
			r.run.opts.Count("client replaced")
		case <-r.kill:
			r.run.opts.Count("client killed")
			c.proxy.Cut()
		case <-c.proxy.Done():
		}
		select {
		case <-c.proxy.Done():
			if c.chance(300) { // sometimes the next client begins later
				r.stayAway(c.randomUpTo(TransactionTimeout), stop)
			}
		default:
		}
	}
}

// stayAway waits before the next client begins. It ignores a kill, because no client is
// running. If the test replaces the client, the next client begins immediately.
func (r *role) stayAway(d time.Duration, stop <-chan struct{}) {
	for timeout := time.After(d); ; {
		select {
		case <-r.kill:
		case <-r.replace:
			return
		case <-stop:
			return
		case <-timeout:
			return
		}
	}
}

// newClient returns the next client of the role.
func (r *role) newClient(ctx context.Context, stop <-chan struct{}) *client {
	r.number++
	c := &client{role: r, stop: stop, random: rand.New(rand.NewPCG(r.seed, r.number))}
	c.old = c.chance(500)
	c.producer = r.run.history.producer(c.String(), r.plain())
	c.proxy = proxy.New(r.run.late, c.fault)
	c.ctx, c.end = context.WithCancel(ctx)
	return c
}

// String returns the name of the client. The failure messages of the test show it.
func (c *client) String() string {
	protocol := "KIP-890"
	if c.plain() {
		return fmt.Sprintf("plain producer, client %d", c.number)
	}
	if c.old {
		protocol = "before KIP-890"
	}
	return fmt.Sprintf("%s, client %d (%s)", c.name, c.number, protocol)
}

func (r *role) plain() bool { return r.name == "" }

// randomBelow returns a random number from 0 to n-1.
func (c *client) randomBelow(n int) int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.random.IntN(n)
}

// chance returns true with a probability of n in 1,000.
func (c *client) chance(n int) bool { return c.randomBelow(1000) < n }

func (c *client) randomUpTo(d time.Duration) time.Duration {
	return time.Duration(c.randomBelow(int(d)))
}

// fault chooses the fault for a request of this client.
//
// With the protocol before KIP-890, many transactions have the same epoch. So a late EndTxn can end the client's next
// transaction, and a late TxnOffsetCommit can commit old offsets in it. Apache Kafka behaves in the same way. Therefore,
// with this protocol, EndTxn and TxnOffsetCommit arrive late only after the client has died. The next client has a new epoch.
func (c *client) fault(r proxy.Request) proxy.Fault {
	if c.run.faultsOver.Load() {
		return proxy.Fault{}
	}
	chance := 3
	var kinds []proxy.Kind
	switch r.Key {
	case int16(kmsg.Produce):
		chance, kinds = 20, []proxy.Kind{proxy.Delayed, proxy.NoResponse, proxy.Repeated, proxy.ClientDies}
		if !c.old || c.plain() {
			kinds = append(kinds, proxy.Late)
		}
	case int16(kmsg.EndTxn), int16(kmsg.TxnOffsetCommit):
		select {
		case c.run.ending <- struct{}{}:
		default:
		}
		chance, kinds = 60, []proxy.Kind{proxy.Delayed, proxy.NoResponse, proxy.ClientDies}
		if !c.old {
			kinds = append(kinds, proxy.Late, proxy.Repeated)
		}
	case int16(kmsg.AddPartitionsToTxn), int16(kmsg.AddOffsetsToTxn), int16(kmsg.InitProducerID):
		chance, kinds = 40, []proxy.Kind{proxy.Delayed, proxy.NoResponse, proxy.Repeated, proxy.ClientDies}
	default:
		kinds = []proxy.Kind{proxy.Delayed, proxy.NoResponse}
	}
	if !c.chance(chance) {
		return proxy.Fault{}
	}
	fault := proxy.Fault{Kind: kinds[c.randomBelow(len(kinds))], Delay: c.randomUpTo(TransactionTimeout)}
	if fault.Kind == proxy.Delayed {
		fault.Delay /= 6
	}
	c.run.opts.Count(fault.Kind.String() + " " + kmsg.NameForKey(r.Key))
	return fault
}

// options returns the options for the Kafka client.
func (c *client) options(more ...kgo.Opt) []kgo.Opt {
	opts := []kgo.Opt{
		kgo.SeedBrokers(c.run.opts.Brokers...), kgo.WithContext(c.ctx), kgo.ClientID(c.name), kgo.Dialer(c.proxy.Dial),
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.UnknownTopicRetries(-1), kgo.MetadataMinAge(50 * time.Millisecond),
		kgo.RetryBackoffFn(func(int) time.Duration { return 10*time.Millisecond + c.randomUpTo(90*time.Millisecond) }),
	}
	if c.old {
		versions := kversion.Stable()
		versions.SetMaxKeyVersion(int16(kmsg.Produce), 11)
		versions.SetMaxKeyVersion(int16(kmsg.EndTxn), 4)
		versions.SetMaxKeyVersion(int16(kmsg.TxnOffsetCommit), 4)
		// With a short timeout, the client would send a request again while the broker is paused. Then the original request could
		// arrive late, which is not allowed for this protocol: see the method `fault`.
		opts = append(opts, kgo.MaxVersions(versions), kgo.RequestTimeoutOverhead(time.Minute))
	} else {
		opts = append(opts, kgo.RequestTimeoutOverhead(time.Second), kgo.ProduceRequestTimeout(time.Second))
	}
	if !c.plain() {
		id := c.run.opts.TransactionalIDPrefix + c.name
		opts = append(opts, kgo.TransactionalID(id), kgo.TransactionTimeout(TransactionTimeout))
	}
	return slices.Concat(opts, c.run.opts.Login, more)
}

func (c *client) slowed(d time.Duration) time.Duration {
	return d * time.Duration(max(c.run.opts.Slowdown, 1))
}

func (c *client) fetchWait() kgo.Opt {
	return kgo.FetchMaxWait(min(c.slowed(100*time.Millisecond), time.Second))
}

// rest is the random pause between two writes or transactions.
func (c *client) rest(atMost time.Duration) bool { return c.pause(c.randomUpTo(c.slowed(atMost))) }

// pause waits for d. It returns false if the client must end.
func (c *client) pause(d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-c.stop:
	case <-c.ctx.Done():
	}
	return false
}

// produce sends a record of a transaction to w.To. It calls the function `done` with the result.
func (c *client) produce(cl *kgo.Client, txn int, w txncheck.Write, done func(error)) {
	record := &kgo.Record{Topic: w.To.Topic, Partition: w.To.Partition, Value: c.run.history.write(txn, w)}
	cl.Produce(c.ctx, record, func(_ *kgo.Record, err error) { done(err) })
}

func (c *client) randomPartition(topic string) txncheck.TP {
	return txncheck.TP{Topic: topic, Partition: int32(c.randomBelow(partitions))}
}

// producePlain writes bursts of records without transactions.
func producePlain(c *client) {
	cl, err := kgo.NewClient(c.options()...)
	if err != nil {
		c.run.opts.Errorf("%v: %v", c, err)
		return
	}
	defer cl.Close()
	for c.rest(50 * time.Millisecond) {
		for range 1 + c.randomBelow(4) {
			// In the history each record is a transaction.
			txn := c.run.history.begin(c.producer, "")
			c.run.history.requestCommit(txn)
			c.produce(cl, txn, txncheck.Write{To: c.randomPartition(c.run.source)}, func(err error) {
				if err == nil {
					c.run.history.setOutcome(txn, txncheck.Committed)
				}
			})
		}
	}
	_ = cl.Flush(c.ctx) // the callbacks get the results
}

// produceTransactions writes one transaction after the other.
func produceTransactions(c *client) {
	cl, err := kgo.NewClient(c.options()...)
	if err != nil {
		c.run.opts.Errorf("%v: %v", c, err)
		return
	}
	defer cl.Close()
	for c.rest(20 * time.Millisecond) {
		if cl.BeginTransaction() != nil {
			return
		}
		txn := c.run.history.begin(c.producer, "")
		var failed errorOnce
		for range 1 + c.randomBelow(10) {
			c.produce(cl, txn, txncheck.Write{To: c.randomPartition(c.run.source)}, failed.set)
			if c.chance(50) {
				c.pause(c.randomUpTo(50 * time.Millisecond))
			}
		}
		if cl.Flush(c.ctx) != nil || failed.get() != nil {
			return // some records may be missing; the next client's InitProducerId aborts the transaction
		}
		switch {
		case c.chance(100):
			if cl.EndTransaction(c.ctx, kgo.TryAbort) != nil {
				return
			}
			c.run.history.setOutcome(txn, txncheck.Aborted)
			continue
		case c.chance(5):
			// The broker aborts the transaction after its timeout, and must refuse the commit.
			c.pause(TransactionTimeout + time.Second)
		}
		c.run.history.requestCommit(txn)
		if cl.EndTransaction(c.ctx, kgo.TryCommit) != nil {
			return
		}
		c.run.history.setOutcome(txn, txncheck.Committed)
	}
}

// consumeProcessProduce runs a member of a group. The member produces a new record for each record that it reads. It
// commits the new records and the offsets in one transaction.
func consumeProcessProduce(c *client) {
	var static []kgo.Opt
	if c.static {
		static = append(static, kgo.InstanceID(c.name))
	}
	session, err := kgo.NewGroupTransactSession(append(static, c.options(
		kgo.ConsumerGroup(c.group), kgo.ConsumeTopics(c.run.source), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()), c.fetchWait(),
		kgo.SessionTimeout(sessionTimeout), kgo.HeartbeatInterval(sessionTimeout/10), kgo.RebalanceTimeout(TransactionTimeout))...)...)
	if err != nil {
		c.run.opts.Errorf("%v: %v", c, err)
		return
	}
	defer session.CloseAllowingRebalance()
	for c.rest(20 * time.Millisecond) {
		poll, cancel := context.WithTimeout(c.ctx, 200*time.Millisecond)
		records := session.PollRecords(poll, 1+c.randomBelow(200)).Records()
		cancel()
		if len(records) == 0 {
			continue
		}
		if session.Begin() != nil {
			return
		}
		txn := c.run.history.begin(c.producer, c.group)
		var failed errorOnce
		for _, r := range records {
			if err := c.run.history.observe("members of "+c.group, r); err != nil {
				c.run.opts.Errorf("%v: %v", c, err)
				return
			}
			c.produce(session.Client(), txn, txncheck.Write{To: c.randomPartition(c.run.derived),
				From: txncheck.TP{Topic: r.Topic, Partition: r.Partition}, Offset: r.Offset}, failed.set)
		}
		if session.Client().Flush(c.ctx) != nil || failed.get() != nil {
			return
		}
		commit := kgo.TryCommit
		if c.chance(50) {
			commit = kgo.TryAbort
		} else {
			c.run.history.requestCommit(txn)
		}
		committed, err := session.End(c.ctx, commit)
		if err != nil {
			return
		}
		if committed {
			c.run.history.setOutcome(txn, txncheck.Committed)
		} else {
			c.run.history.setOutcome(txn, txncheck.Aborted)
		}
	}
}

// errorOnce keeps the first error. Several goroutines may use it.
type errorOnce struct {
	mu  sync.Mutex
	err error
}

func (e *errorOnce) set(err error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.err == nil {
		e.err = err
	}
}

func (e *errorOnce) get() error {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.err
}
