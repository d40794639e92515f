package workload

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"blumfeld/integration/proxy"
	"blumfeld/integration/txncheck"
)

// recoveryLimit is the time limit for each step of Finish: all transactions end, all groups process all inputs, and all readers
// reach the end.
const recoveryLimit = time.Minute

// Options configures Start.
type Options struct {
	Brokers  []string // addresses of some brokers
	Replicas int16    // of each partition
	// MinInsyncReplicas is min.insync.replicas of the topics.
	MinInsyncReplicas int
	// Configs are further configurations of the topics.
	Configs map[string]string
	// Login has the options for brokers with TLS and SASL. It replaces the dialer, so requests get no faults: a late one could not log in.
	Login []kgo.Opt
	// TransactionalIDPrefix precedes each transactional ID. Runs with the same prefix use the same IDs.
	TransactionalIDPrefix string
	// Slowdown multiplies the pauses between the clients' writes, for a light load. 0 stands for 1.
	Slowdown int
	Seed     uint64
	// Count is called for each fault of a client or a request, from several goroutines.
	Count func(fault string)
	// Errorf reports an error that ends a client for good. It is called from several goroutines.
	Errorf func(format string, args ...any)
}

// Run is a group of clients with topics and consumer groups of their own. They work on two topics with six partitions each. Each client
// uses the protocol of KIP-890 or the older protocol.
//
// Only one goroutine may call the methods.
type Run struct {
	opts       Options
	random     *rand.Rand
	cl         *kgo.Client // its requests have no faults
	late       *proxy.LateSender
	history    *recorder
	faultsOver atomic.Bool   // set when no further request gets a fault
	ending     chan struct{} // see Ending

	source, derived string // topics
	groups          []string
	readers         []string
	roles           []*role
	endRoles        func()

	ctx        context.Context // ends with Close
	cancel     context.CancelFunc
	endReading context.CancelFunc
	reading    sync.WaitGroup
}

// Start creates the topics and starts the clients. The caller must call Close. The clients work until Finish or until ctx ends.
func Start(ctx context.Context, o Options) (*Run, error) {
	cl, err := kgo.NewClient(append([]kgo.Opt{kgo.SeedBrokers(o.Brokers...)}, o.Login...)...)
	if err != nil {
		return nil, err
	}
	random := rand.New(rand.NewPCG(o.Seed, 6))
	unique := fmt.Sprintf("%x", random.Uint32())
	r := &Run{opts: o, random: random, cl: cl, history: newRecorder(), ending: make(chan struct{}),
		source: "source-" + unique, derived: "derived-" + unique, groups: []string{"one-" + unique, "two-" + unique},
		readers: []string{"reader 0", "reader 1"}, endRoles: func() {}}
	r.ctx, r.cancel = context.WithCancel(ctx)
	r.late = proxy.NewLateSender(r.ctx)
	if err := r.createTopics(r.ctx); err != nil {
		r.Close()
		return nil, err
	}
	reading, endReading := context.WithCancel(r.ctx)
	r.endReading = endReading
	for _, name := range r.readers {
		c := r.newRole("", "", nil).newClient(reading, nil)
		r.reading.Go(func() {
			defer c.proxy.Close()
			c.follow(reading, name)
		})
	}
	for range 2 {
		r.roles = append(r.roles, r.newRole("", "", producePlain))
	}
	for i := range 4 {
		r.roles = append(r.roles, r.newRole(fmt.Sprint("writer-", i), "", produceTransactions))
	}
	for i, group := range r.groups {
		for member := range 2 {
			consumer := r.newRole(fmt.Sprintf("group-%d-%d", i, member), group, consumeProcessProduce)
			consumer.static = member == 0
			r.roles = append(r.roles, consumer)
		}
	}
	r.endRoles = r.runRoles(r.roles)
	return r, nil
}

// Close ends all clients immediately and waits for them.
func (r *Run) Close() {
	r.cancel()
	r.endRoles()
	r.reading.Wait()
	r.late.Wait()
	r.cl.Close()
}

// KillClient ends the connections of a random client. Another client takes its transactional id.
func (r *Run) KillClient() { r.signal(func(x *role) chan struct{} { return x.kill }) }

// ReplaceClient starts a second client with the transactional id of a random client. The first client continues until the broker
// refuses its requests.
func (r *Run) ReplaceClient() { r.signal(func(x *role) chan struct{} { return x.replace }) }

func (r *Run) signal(channel func(*role) chan struct{}) {
	select {
	case channel(r.roles[r.random.IntN(len(r.roles))]) <- struct{}{}:
	case <-time.After(100 * time.Millisecond): // the role has no client at this moment
	}
}

// Ending returns a channel that gets an element when a client is about to end a transaction: the client sends EndTxn or
// TxnOffsetCommit. The end of a transaction takes only a short time. With this channel, the caller can cause a fault during this
// time.
func (r *Run) Ending() <-chan struct{} { return r.ending }

func (r *Run) partitions() (list []txncheck.TP) {
	for _, topic := range []string{r.source, r.derived} {
		for p := range int32(partitions) {
			list = append(list, txncheck.TP{Topic: topic, Partition: p})
		}
	}
	return list
}

func (r *Run) newRole(name, group string, work func(*client)) *role {
	return &role{run: r, name: name, group: group, seed: r.random.Uint64(), work: work, kill: make(chan struct{}), replace: make(chan struct{})}
}

// runRoles starts roles. The function `stop` ends them: it gives their clients some time to finish, and then kills them. A second
// call of `stop` does nothing.
func (r *Run) runRoles(roles []*role) (stop func()) {
	living, kill := context.WithCancel(r.ctx)
	ended, over := make(chan struct{}), make(chan struct{})
	var running sync.WaitGroup
	for _, each := range roles {
		running.Go(func() { each.runClients(living, ended) })
	}
	return sync.OnceFunc(func() {
		close(ended)
		go func() {
			running.Wait()
			close(over)
		}()
		select {
		case <-over:
		case <-living.Done():
		case <-time.After(2 * TransactionTimeout):
		}
		kill()
		<-over
	})
}

// Finish ends the clients and waits until the brokers have reached a final state: all transactions have ended, and all groups and
// readers have reached the end of the partitions. Then it reads this state, and deletes the topics. The caller must cause no
// faults during the call. If something does not end in time, txncheck finds it in the history.
func (r *Run) Finish() (*Result, error) {
	for range len(r.roles) / 2 {
		r.KillClient()
	}
	r.faultsOver.Store(true)
	r.endRoles()
	r.late.Wait()
	result := new(Result)
	var err error
	if result.History, err = r.finalState(result); err != nil {
		return nil, err
	}
	r.endReading()
	r.reading.Wait()
	result.Outcomes, result.Plain = r.history.finish()
	result.LateRequests = r.late.Delivered()
	h := result.History
	h.Txns = r.history.txns
	for name, seen := range r.history.seen {
		h.Readers = append(h.Readers, txncheck.Reader{Name: name, AnyOrder: !slices.Contains(r.readers, name), Seen: seen})
	}
	return result, r.deleteTopics(r.ctx)
}

// await calls the function `left` again and again, until `left` returns false without an error or the time limit is over. It
// returns the last error.
func (r *Run) await(left func() (bool, error)) error {
	deadline := time.Now().Add(recoveryLimit)
	for {
		more, err := left()
		if err == nil && !more || time.Now().After(deadline) {
			return err
		}
		select {
		case <-time.After(20 * time.Millisecond):
		case <-r.ctx.Done():
			return r.ctx.Err()
		}
	}
}

// finalState waits for the final state and reads it. It sets result.Recovery.
func (r *Run) finalState(result *Result) (*txncheck.History, error) {
	ctx := r.ctx
	h := &txncheck.History{Groups: make(map[string]map[txncheck.TP]int64)}
	stillOpen := func() (open bool, err error) {
		h.Ends, err = r.ends(ctx)
		for _, e := range h.Ends {
			open = open || e.LastStable != e.HighWatermark
		}
		return open, err
	}
	began := time.Now()
	if err := r.await(stillOpen); err != nil {
		return nil, err
	}
	result.Recovery = time.Since(began)
	inputs, err := r.visible(ctx)
	if err != nil {
		return nil, err
	}

	var members []*role
	for i, group := range r.groups {
		members = append(members, r.newRole(fmt.Sprintf("group-%d-0", i), group, consumeProcessProduce))
	}
	stop := r.runRoles(members)
	defer stop()
	for _, group := range r.groups {
		err := r.await(func() (left bool, err error) {
			h.Groups[group], err = r.committed(ctx, group)
			for tp, offset := range h.Groups[group] {
				if list := inputs[tp]; len(list) > 0 {
					left = left || offset <= list[len(list)-1].Offset
				}
			}
			return left, err
		})
		if err != nil {
			return nil, err
		}
	}
	stop()
	// A dead client may have added partitions to its transaction without writing to them. When the transaction times out,
	// the broker adds abort markers to these partitions too, although they have no open transaction. So read everything
	// again if a log has grown during the reads.
	for grown := true; grown; {
		if err := r.await(stillOpen); err != nil {
			return nil, err
		}
		if h.Visible, err = r.visible(ctx); err != nil {
			return nil, err
		}
		if h.Log, err = r.log(ctx); err != nil {
			return nil, err
		}
		ends, err := r.ends(ctx)
		if err != nil {
			return nil, err
		}
		grown = !maps.Equal(ends, h.Ends)
	}
	for _, group := range r.groups {
		if h.Groups[group], err = r.committed(ctx, group); err != nil {
			return nil, err
		}
	}
	err = r.await(func() (left bool, _ error) {
		for tp, list := range h.Visible {
			for _, name := range r.readers {
				left = left || r.history.lastSeen(name, tp) < list[len(list)-1].Offset
			}
		}
		return left, nil
	})
	return h, err
}
