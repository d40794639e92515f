//go:build long

package txn

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"iter"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"blumfeld/controller/store"
)

var (
	simSeed = flag.Uint64("txn.seed", 0, "repeat the simulation with this seed")
	simRuns = flag.Int("txn.runs", 300, "number of simulations")
)

// TestSimulation simulates a cluster in one goroutine: three processes with a coordinator each, the logs of two partitions, and competing
// producers. A seed makes each run repeatable. Producers use both protocols. Messages are delayed, duplicated, lost and reordered.
//
// The partitions of __transaction_state move between the processes, and a process learns late that it leads a partition or no
// longer leads it. Processes are killed before or after a write to the store.
//
// At the end three things must hold. No transaction is open. Each transaction is committed in both logs or in none. The outcome of each
// transaction matches the response that its producer got.
func TestSimulation(t *testing.T) {
	if *simSeed != 0 {
		newSim(t, *simSeed).run()
		return
	}
	runs, short := *simRuns, testing.Short() || underRace // a simulation has only one goroutine
	if short {
		runs /= 10
	}
	total := make(map[string]int)
	for seed := range uint64(runs) {
		s := newSim(t, seed+1)
		s.run()
		for k, n := range s.counts {
			total[k] += n
		}
		if t.Failed() {
			t.Fatalf("repeat with -tags synctests,long -txn.seed=%d", seed+1)
		}
	}
	t.Log(total)
	for _, k := range []string{"commit acknowledged", "abort acknowledged", "crash before", "crash after", "lost write", "unknown write",
		"late write refused", "partition moved", "paused before it took over", "wrong coordinator", "marker late", "marker failed", "marker refused", "ended by another producer", "epochs used up", "produce refused"} {
		if total[k] == 0 && !short {
			t.Errorf("no simulation had this event: %s", k)
		}
	}
}

type sim struct {
	t        *testing.T
	seed     uint64
	rng      *rand.Rand
	now      int64
	store    *store.Mem
	fault    func(conds []store.Cond, ops []store.Op) error // the store calls this function before the writes of its next transaction; nil: no fault
	unknown  bool                                           // the next transaction of the store succeeds, but returns an error
	opts     Options
	nodes    [3]*node
	leaders  [testPartitions]leader // of __transaction_state
	nextID   int64
	logs     [2]*simLog
	messages []message
	noFaults bool // set at the end of a run
	txns     map[string]*simTxn
	order    []string
	counts   map[string]int
}

type leader struct {
	node  int
	epoch int32
}

// node is one process that runs a coordinator.
type node struct {
	s       *sim
	number  int
	core    *core
	batch   *batch        // the next batch to write
	waiting []func() bool // each checks for a response, and reports whether it has arrived
	epochs  int32         // sum of all leader epochs that the node knows; a lower sum means an older state
	dead    bool
}

type message struct {
	at      int64
	deliver func()
}

// simTxn is one transaction as its producer sees it.
type simTxn struct {
	written     map[string]bool // values whose write was acknowledged
	askedCommit bool
	committed   bool // the commit was acknowledged
	aborted     bool
}

func newSim(t *testing.T, seed uint64) *sim {
	s := &sim{t: t, seed: seed, rng: rand.New(rand.NewPCG(seed, 1)), now: 1_000_000,
		txns: make(map[string]*simTxn), counts: make(map[string]int)}
	for i := range s.logs {
		s.logs[i] = &simLog{s: s, tp: TopicPartition{"t", int32(i)}, producers: make(map[int64]*simProducer), seen: make(map[string]bool)}
	}
	s.store = store.NewFaultyMem(store.Faults{
		BeforeTxn: func(_ context.Context, conds []store.Cond, ops []store.Op) error {
			if f := s.fault; f != nil {
				s.fault = nil
				return f(conds, ops)
			}
			return nil
		},
		AfterTxn: func(context.Context, []store.Cond, []store.Op) error {
			if s.unknown {
				s.unknown = false
				return errSim
			}
			return nil
		},
	})
	level := int16(2)
	if seed%4 == 0 {
		level = 0
	}
	s.opts = Options{Store: s.store, PartitionOf: partitionOf, Config: DefaultConfig(), Now: func() time.Time { return time.UnixMilli(s.now) },
		TransactionVersion: func() int16 { return level }, Logger: New(Options{}).opts.Logger,
		NextProducerID: func(context.Context) (int64, error) { s.nextID++; return s.nextID, nil }}
	s.opts.Config.AbortTimedOutIntervalMs = 1000
	// The epochs of this producer id are nearly used up.
	old := metadata{producerID: 1 << 40, prevProducerID: -1, nextProducerID: -1, epoch: maxEpoch - 5, lastEpoch: -1, timeoutMs: 1000, start: -1, updated: s.now}
	s.store.Txn(t.Context(), nil, []store.Op{store.Put(idKey(0, "0"), old.encode())})
	return s
}

// log writes a line if a flag has chosen a single seed.
func (s *sim) log(format string, args ...any) {
	if *simSeed != 0 {
		s.t.Logf("%d "+format, append([]any{s.now}, args...)...)
	}
}

func (s *sim) chance(percent int) bool { return !s.noFaults && s.rng.IntN(100) < percent }

// send delivers a message after a random delay.
func (s *sim) send(deliver func()) {
	delay := s.rng.Int64N(20)
	if s.chance(10) {
		delay = s.rng.Int64N(8000)
	}
	s.messages = append(s.messages, message{s.now + delay, deliver})
}

func (s *sim) run() {
	for i := range s.nodes {
		s.startNode(i)
	}
	for p := range s.leaders {
		s.elect(p)
	}
	var clients []*client
	for i := range 6 {
		c := &client{s: s, name: fmt.Sprint("c", i), id: fmt.Sprint(i / 2), newProtocol: i%2 == 0 == (s.seed%3 != 0)}
		c.next, c.stop = iter.Pull(c.run)
		clients = append(clients, c)
		s.send(c.resume)
	}
	for range 3000 {
		s.step()
	}
	for _, c := range clients {
		c.gone = true
		c.stop()
	}
	// All clients are gone, and nothing fails from here on.
	s.noFaults, s.fault, s.unknown = true, nil, false
	for range 2000 {
		s.now += 20
		s.step()
	}
	s.checkLogs()
}

// step advances the clock, delivers some messages and runs each node once.
func (s *sim) step() {
	s.now += s.rng.Int64N(10)
	if s.chance(1) {
		s.now += s.rng.Int64N(3000)
	}
	for range 4 {
		if len(s.messages) == 0 {
			break
		}
		i := s.rng.IntN(len(s.messages))
		if m := s.messages[i]; m.at <= s.now {
			s.messages[i] = s.messages[len(s.messages)-1]
			s.messages = s.messages[:len(s.messages)-1]
			m.deliver()
		}
	}
	if s.chance(1) && s.rng.IntN(3) == 0 {
		s.elect(s.rng.IntN(testPartitions))
	}
	for _, n := range s.nodes {
		if !n.dead {
			n.step()
		}
	}
}

func leaderKey(partition int32) string { return fmt.Sprint("leader/", partition) }

// elect makes a random process the leader of a partition. All processes learn of the new leader later.
func (s *sim) elect(p int) {
	s.counts["partition moved"]++
	s.leaders[p] = leader{s.rng.IntN(len(s.nodes)), s.leaders[p].epoch + 1}
	s.log("node %d leads partition %d", s.leaders[p].node, p)
	if _, _, err := s.store.Txn(s.t.Context(), nil, []store.Op{store.Put(leaderKey(int32(p)), nil)}); err != nil {
		s.t.Error(err)
	}
	for i := range s.nodes {
		s.inform(i)
	}
}

// inform sends the current leaders to a process.
func (s *sim) inform(node int) {
	leaders, known := s.leaders, int32(0)
	for _, l := range leaders {
		known += l.epoch
	}
	s.send(func() {
		n := s.nodes[node]
		if n.dead || known < n.epochs {
			return // the process knows newer leaders
		}
		n.epochs = known
		epochs := make(map[int32]int32)
		for p, l := range leaders {
			if l.node == node {
				epochs[int32(p)] = l.epoch
			}
		}
		n.core.Send(funcCall(func(c *core) { c.lead(epochs) }))
	})
}

// leads is the [shard.Leadership] of a process. Sometimes the process is paused after it has read the leaders.
func (n *node) leads(ctx context.Context) (func(int32, int32) (store.Cond, bool), error) {
	s := n.s
	leaders := s.leaders
	var conds []store.Cond
	for p := range int32(testPartitions) {
		kvs, _, err := s.store.Range(ctx, leaderKey(p))
		if err != nil {
			return nil, err
		}
		conds = append(conds, store.IfRevision(leaderKey(p), kvs[0].ModRevision))
	}
	if s.chance(10) {
		s.counts["paused before it took over"]++
		s.elect(s.rng.IntN(testPartitions))
	}
	return func(p, epoch int32) (store.Cond, bool) { return conds[p], leaders[p] == leader{n.number, epoch} }, nil
}

// startNode starts a process.
func (s *sim) startNode(number int) {
	n := &node{s: s, number: number}
	opts := s.opts
	opts.Markers, opts.Leads = n, n.leads
	n.core = newCore(s.t.Context(), &opts, func(f func()) {
		s.send(func() {
			if !n.dead {
				f()
			}
		})
	})
	n.core.loaders = 1 // with more loaders, the Takeover would start goroutines
	n.core.Open()
	s.nodes[number] = n
	s.inform(number)
}

// pickNode returns the process that gets a request for a transactional id. Sometimes this process is not the coordinator, or no
// longer the coordinator.
func (s *sim) pickNode(id string) *node {
	if s.chance(20) {
		s.counts["wrong coordinator"]++
		return s.nodes[s.rng.IntN(len(s.nodes))]
	}
	return s.nodes[s.leaders[partitionOf(id)].node]
}

// crash kills a process. A new process with this number starts later.
func (n *node) crash() {
	n.s.log("node %d is killed", n.number)
	n.dead, n.waiting = true, nil
	n.s.send(func() { n.s.startNode(n.number) })
}

var errSim = errors.New("sim: the store failed")

// process runs the core's Process once.
func (n *node) process(finished *batch) {
	if b := n.core.Process(finished, n.core.Take(nil)); b != nil {
		n.batch = b
	}
	n.poll()
}

// takeBatch returns the next batch to write, or nil.
func (n *node) takeBatch() *batch {
	b := n.batch
	n.batch = nil
	return b
}

func (n *node) step() {
	s := n.s
	n.process(nil)
	if s.rng.IntN(3) == 0 {
		return // the writer is slow
	}
	b := n.takeBatch()
	if b == nil {
		return
	}
	fault := 99
	if !s.noFaults {
		fault = s.rng.IntN(60)
	}
	write := func() {
		n.core.Write(s.t.Context(), b)
		// If another process owns all partitions of the batch, Write sends no transaction to the store, and the fault is still set.
		// It must not hit a later write.
		s.fault, s.unknown = nil, false
	}
	switch {
	case fault == 0:
		s.counts["crash before"]++
		n.crash()
		return
	case fault == 1:
		write()
		s.counts["crash after"]++
		n.crash()
		return
	case b.reload != nil: // the Coordinator repeats a reload until it succeeds
		write()
	case fault == 2:
		n.writeLate(b)
		return
	case fault == 3:
		s.counts["lost write"]++
		s.fault = func([]store.Cond, []store.Op) error { return errSim }
		write()
	case fault == 4:
		s.counts["unknown write"]++
		s.unknown = true
		write()
	default:
		write()
	}
	n.process(b)
}

// writeLate delays the write of a batch. The process dies or gets an error before the write arrives. A process that got an error has
// recovered from it before the late write arrives. If the process then still owns the partitions, the store must refuse the late write.
func (n *node) writeLate(b *batch) {
	s := n.s
	var conds []store.Cond
	var ops []store.Op
	s.fault = func(c []store.Cond, o []store.Op) error {
		conds, ops = c, o
		return errSim
	}
	n.core.Write(s.t.Context(), b)
	s.fault = nil
	if s.rng.IntN(2) == 0 {
		n.crash()
	} else {
		n.process(b)
		n.writeNext()
	}
	if conds == nil {
		return
	}
	_, ok, err := s.store.Txn(s.t.Context(), conds, ops)
	if err != nil || ok && !n.dead && n.leadsAll(b) {
		s.t.Errorf("seed %d: the store accepted a late write, or returned the error %v", s.seed, err)
	}
	if !ok {
		s.counts["late write refused"]++
	}
}

// leadsAll reports whether the process still coordinates all partitions of a batch.
func (n *node) leadsAll(b *batch) bool {
	all := slices.Clone(b.raise)
	for _, e := range b.entries {
		all = append(all, e.t.p)
	}
	for _, c := range b.confirm {
		all = append(all, c.p)
	}
	return !slices.ContainsFunc(all, func(p *partition) bool { return n.core.partitions[p.id] != p })
}

// writeNext writes the next batch, if there is one, without faults.
func (n *node) writeNext() {
	if b := n.takeBatch(); b != nil {
		n.core.Write(n.s.t.Context(), b)
		n.process(b)
	}
}

func (n *node) poll() {
	n.waiting = slices.DeleteFunc(n.waiting, func(arrived func() bool) bool { return arrived() })
}

// request sends a call to a node. When the response arrives, request passes it to the callback `then`.
func request[T any](n *node, c call, ch chan T, then func(T)) {
	n.core.Send(c)
	n.waiting = append(n.waiting, func() bool {
		select {
		case r := <-ch:
			then(r)
			return true
		default:
			return false
		}
	})
}

// WriteMarkers implements [MarkerWriter]. Each marker is a message of its own. When every marker has a result,
// WriteMarkers calls the callback `done`.
func (n *node) WriteMarkers(_ context.Context, m Markers, done func([]error)) {
	s := n.s
	errs := make([]error, len(m.Partitions))
	left := len(errs)
	for i, tp := range m.Partitions {
		log := s.logs[tp.Partition]
		s.send(func() {
			fault := 99
			if !s.noFaults {
				fault = s.rng.IntN(20)
			}
			switch fault {
			case 0:
				s.counts["marker failed"]++
				errs[i] = kerr.NotLeaderForPartition
			case 1: // the marker may arrive later
				errs[i] = kerr.RequestTimedOut
				late := func() { s.counts["marker late"]++; log.appendMarker(m) }
				s.messages = append(s.messages, message{s.now + s.rng.Int64N(1000), late})
			default:
				errs[i] = log.appendMarker(m)
				if s.chance(10) {
					errs[i] = log.appendMarker(m) // a duplicate
				}
			}
			if left--; left == 0 {
				s.send(func() { done(errs) })
			}
		})
	}
}

// checkLogs checks the logs at the end of a run.
func (s *sim) checkLogs() {
	for i, l := range s.leaders {
		p := s.nodes[l.node].core.partitions[int32(i)]
		if p == nil || p.txns == nil {
			s.t.Errorf("seed %d: at the end, node %d has not loaded partition %d, although it is the leader", s.seed, l.node, i)
			continue
		}
		for id, t := range p.txns {
			if !t.meta.state.idle() || t.busy() {
				s.t.Errorf("seed %d: at the end, the id %s is in the state %s, want no transaction", s.seed, id, describeMachine(t.machine))
			}
		}
	}
	outcomes := make(map[string]map[simOutcome]bool)
	committed := make(map[string]bool)
	for _, log := range s.logs {
		for _, r := range log.records {
			if outcomes[r.label] == nil {
				outcomes[r.label] = make(map[simOutcome]bool)
			}
			outcomes[r.label][r.outcome] = true
			if r.outcome == simCommitted {
				if committed[r.value] {
					s.t.Errorf("seed %d: the value %s was committed twice", s.seed, r.value)
				}
				committed[r.value] = true
			}
		}
	}
	for _, name := range s.order {
		l, f := s.txns[name], outcomes[name]
		if f[simOpen] {
			s.t.Errorf("seed %d: at the end, the transaction %s is open in a log", s.seed, name)
		}
		if f[simCommitted] && f[simAborted] {
			s.t.Errorf("seed %d: the transaction %s was committed in one log and aborted in the other log", s.seed, name)
		}
		if f[simCommitted] && (!l.askedCommit || l.aborted) {
			s.t.Errorf("seed %d: the transaction %s was committed, but its producer did not commit it", s.seed, name)
		}
		for value := range l.written {
			if (l.committed || f[simCommitted]) && !committed[value] {
				s.t.Errorf("seed %d: the transaction %s was committed, but its value %s is missing", s.seed, name, value)
			}
		}
	}
}

type simOutcome int

const (
	simOpen simOutcome = iota
	simCommitted
	simAborted
)

// simLog is the log of one partition. It implements only the parts of Kafka's log for producers and markers.
type simLog struct {
	s         *sim
	tp        TopicPartition
	records   []*simRecord
	producers map[int64]*simProducer
	seen      map[string]bool // values that were appended; the log needs no sequence numbers to refuse duplicates
}

type simRecord struct {
	producerID   int64
	label, value string
	outcome      simOutcome
}

type simProducer struct {
	epoch            int16
	coordinatorEpoch int32
	open             bool
	markers          int // number of markers so far; a verification is only valid until the next marker
}

func (l *simLog) producer(id int64) *simProducer {
	p := l.producers[id]
	if p == nil {
		p = &simProducer{epoch: noEpoch}
		l.producers[id] = p
	}
	return p
}

func (l *simLog) append(producerID int64, epoch int16, label, value string, markers int) error {
	p := l.producer(producerID)
	switch {
	case epoch < p.epoch:
		l.s.counts["produce refused"]++
		return kerr.InvalidProducerEpoch
	case l.seen[value]:
		return nil
	case markers != p.markers:
		l.s.counts["produce refused"]++
		return kerr.InvalidTxnState
	case p.open && epoch != p.epoch:
		l.s.t.Errorf("seed %d: a producer writes with epoch %d while its transaction of epoch %d is open", l.s.seed, epoch, p.epoch)
	}
	p.open, p.epoch = true, epoch
	l.seen[value] = true
	l.s.log("log %d: %s by (%d,%d)", l.tp.Partition, value, producerID, epoch)
	l.records = append(l.records, &simRecord{producerID, label, value, simOpen})
	return nil
}

func (l *simLog) appendMarker(m Markers) error {
	p := l.producer(m.ProducerID)
	var err error
	defer func() {
		l.s.log("log %d: markers (%d,%d) commit=%v coordinator=%d: %v", l.tp.Partition, m.ProducerID, m.Epoch, m.Commit, m.CoordinatorEpoch, err)
	}()
	switch {
	case m.CoordinatorEpoch < p.coordinatorEpoch:
		err = kerr.TransactionCoordinatorFenced
	case m.Epoch < p.epoch, m.TransactionVersion >= 2 && p.open && m.Epoch == p.epoch:
		err = kerr.InvalidProducerEpoch
	}
	if err != nil {
		l.s.counts["marker refused"]++
		return err
	}
	p.epoch, p.coordinatorEpoch = m.Epoch, m.CoordinatorEpoch
	p.open = false
	p.markers++
	for _, r := range l.records {
		if r.producerID == m.ProducerID && r.outcome == simOpen {
			r.outcome = simAborted
			if m.Commit {
				r.outcome = simCommitted
			}
		}
	}
	return nil
}
