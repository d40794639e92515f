//go:build long

package controller

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"blumfeld/controller/metadata"
	"blumfeld/controller/store"
	"blumfeld/integration/wait"
	"blumfeld/internal/lib/backoff"
)

var (
	chaosSeed  = flag.Uint64("chaos.seed", 0, "run TestClusterChaos only with this seed")
	chaosSeeds = flag.Uint64("chaos.seeds", 0, "number of new seeds for TestClusterChaos; 0 runs a few fixed ones")
)

// TestClusterChaos runs several Controllers on one store. Brokers are killed, hang and restart. The active controller changes, and
// the old controller notices this late. Leaders propose random ISRs. The value of min.insync.replicas changes. Transactions are
// slow or fail. Afterwards historyCheck checks every state that the store ever had.
func TestClusterChaos(t *testing.T) {
	first, last := uint64(1), uint64(20)
	if *chaosSeed != 0 {
		first, last = *chaosSeed, *chaosSeed
	} else if *chaosSeeds > 0 {
		first = rand.Uint64() >> 16
		last = first + *chaosSeeds - 1
	}
	for seed := first; seed <= last; seed++ {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { runChaos(t, seed) })
		})
	}
}

// dice is a random generator for several goroutines.
type dice struct {
	mu   sync.Mutex
	rand *rand.Rand
}

func (d *dice) roll(n int) int {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.rand.IntN(n)
}

func runChaos(t *testing.T, seed uint64) {
	const nodes, partitions = 4, 6
	d := &dice{rand: rand.New(rand.NewPCG(seed, 1))}
	var faulty atomic.Bool
	lost := errors.New("the answer is lost")
	fault := func() error {
		if !faulty.Load() {
			return nil
		}
		switch d.roll(20) {
		case 0:
			return lost
		case 1:
			backoff.Sleep(t.Context(), time.Duration(d.roll(1000))*time.Millisecond)
		default:
			backoff.Sleep(t.Context(), time.Duration(d.roll(10))*time.Millisecond)
		}
		return nil
	}
	cl := newCluster(t, store.Faults{
		BeforeTxn:     func(context.Context, []store.Cond, []store.Op) error { return fault() },
		AfterTxn:      func(context.Context, []store.Cond, []store.Op) error { return fault() },
		BeforeDeliver: func(context.Context, []store.Event) error { return fault() },
	}, nodes, ClusterOptions{Rebalance: 5 * time.Second})
	defer cl.close()
	cl.lead(1, 0)
	for id := range cl.brokers {
		cl.start(id)
	}
	wait.Pass(time.Second)
	create(t, cl.brokers[1].c, NewTopic{Name: "t", Partitions: partitions, ReplicationFactor: 3})

	faulty.Store(true)
	ctx, stop := context.WithCancel(t.Context())
	var leaders sync.WaitGroup
	for _, b := range cl.brokers {
		leaders.Go(func() { proposeISRs(ctx, b.c, b.id, d) })
	}
	for range 150 {
		wait.Pass(time.Duration(d.roll(700)) * time.Millisecond)
		id := int32(d.roll(nodes) + 1)
		cl.mu.Lock()
		b := cl.brokers[id]
		runs := b.kill != nil
		cl.mu.Unlock()
		switch d.roll(9) {
		case 0:
			cl.lead(id, time.Duration(d.roll(3000))*time.Millisecond)
		case 1:
			cl.mu.Lock()
			b.hangs = !b.hangs
			cl.mu.Unlock()
		case 2:
			cl.mu.Lock()
			b.leave = true
			cl.mu.Unlock()
		case 3:
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			r := Reassignment{TopicPartition: TopicPartition{"t", int32(d.roll(partitions))}}
			if n := d.roll(4); n > 0 {
				for i := range int32(n) {
					r.Replicas = append(r.Replicas, (id+i)%nodes+1)
				}
			}
			cl.brokers[1].c.AlterPartitionReassignments(ctx, []Reassignment{r}, true)
			cancel()
		case 4:
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			cl.brokers[1].c.AlterConfigs(ctx, []ConfigChange{{Resource: metadata.ConfigResource{Type: metadata.ResourceBroker},
				Ops: []ConfigOp{{Key: minInsyncReplicas, Value: strconv.Itoa(d.roll(3) + 1)}}}}, false)
			cancel()
		default:
			if runs {
				cl.kill(id, d.roll(2) == 0)
			} else {
				cl.start(id)
			}
		}
	}
	stop()
	leaders.Wait()
	faulty.Store(false)
	// Restart all brokers. A broker in controlled shutdown does not become active again without a restart.
	for id, b := range cl.brokers {
		if b.kill != nil {
			cl.kill(id, true)
		}
		cl.start(id)
	}
	wait.Pass(20 * time.Second)
	final := newHistoryCheck(t).run(cl.store)
	topic, _ := final.Topic("t")
	for i, p := range topic.Partitions {
		if !allFunc(p.ISR, final.Active) || p.Leader == metadata.NoLeader {
			t.Errorf("after the faults partition %d has no leader, or a fenced broker is in the ISR: %+v", i, p)
		}
	}
	for id := range cl.brokers {
		if !final.Active(id) {
			t.Errorf("after the faults broker %d is not active", id)
		}
	}
}

// proposeISRs lets a broker propose random ISRs for the partitions that it leads.
func proposeISRs(ctx context.Context, c *Controller, id int32, d *dice) {
	for backoff.Sleep(ctx, time.Duration(d.roll(300))*time.Millisecond) {
		img := c.Image()
		topic, ok := img.Topic("t")
		if !ok {
			continue
		}
		n := d.roll(len(topic.Partitions))
		p := topic.Partitions[n]
		if p.Leader != id {
			continue
		}
		isr := slices.Clone(p.Replicas)
		for d.roll(3) == 0 && len(isr) > 1 {
			isr = slices.Delete(isr, len(isr)-1, len(isr))
		}
		if !slices.Contains(isr, id) {
			isr[0] = id
		}
		epochs := make([]int64, len(isr))
		for i, id := range isr {
			b, _ := img.Broker(id)
			epochs[i] = b.Epoch
		}
		p.Recovering = false
		call, cancel := context.WithTimeout(ctx, time.Second)
		c.AlterPartition(call, topic.ID, int32(n), p, isr, epochs)
		cancel()
	}
}

// historyCheck checks all states of the metadata, one after the other:
//
//   - Each leader epoch has only one leader.
//   - A leader comes from the ISR or the ELR. The last leader may return only if both are empty. The partition is then recovering.
//   - A broker that is not active never joins an ISR, and never becomes a leader.
//   - A leader has all committed records. For this check historyCheck assumes the worst case: the leader commits a record in each
//     state in which min.insync.replicas allows this, and only the members of the ISR have this record.
type historyCheck struct {
	t        *testing.T
	leaders  map[string]int32          // by partition and leader epoch
	complete map[int]map[int32]bool    // by partition: the brokers that have all committed records
	epochs   map[int32]int64           // broker epochs
	before   []metadata.PartitionState // state of the partitions at the previous revision
}

func newHistoryCheck(t *testing.T) *historyCheck {
	return &historyCheck{t: t, leaders: make(map[string]int32), complete: make(map[int]map[int32]bool), epochs: make(map[int32]int64)}
}

// run checks all revisions of a store, and returns the last Image.
func (h *historyCheck) run(s *store.Mem) *metadata.Image {
	ctx, cancel := context.WithCancel(h.t.Context())
	defer cancel()
	_, last, err := s.Range(ctx, "")
	if err != nil {
		h.t.Fatal(err)
	}
	r, err := metadata.Load(nil, 0, func(key string, err error) { h.t.Errorf("key %s: %v", key, err) })
	if err != nil {
		h.t.Fatal(err)
	}
	for batch := range s.Watch(ctx, metadata.Prefix, 1) {
		for evs := batch.Events; len(evs) > 0; {
			n := slices.IndexFunc(evs, func(ev store.Event) bool { return ev.ModRevision != evs[0].ModRevision })
			if n < 0 {
				n = len(evs)
			}
			h.check(r.Apply(evs[:n]))
			evs = evs[n:]
		}
		if r.Image().Revision() >= last {
			break
		}
	}
	return r.Image()
}

func (h *historyCheck) check(img *metadata.Image) {
	for _, b := range img.Brokers() {
		if b.Unclean && b.Epoch != h.epochs[b.ID] {
			for _, complete := range h.complete {
				delete(complete, b.ID)
			}
		}
		h.epochs[b.ID] = b.Epoch
	}
	topic, ok := img.Topic("t")
	if !ok {
		return
	}
	for i, p := range topic.Partitions {
		if h.before != nil {
			h.transition(img, i, h.before[i], p)
		} else {
			h.complete[i] = make(map[int32]bool)
		}
		if p.Leader != metadata.NoLeader && allFunc(p.ISR, func(id int32) bool { b, _ := img.Broker(id); return !b.Fenced }) &&
			len(p.ISR) >= p.MinInsync(minInsync(img, topic)) {
			clear(h.complete[i]) // the leader commits a record
			for _, id := range p.ISR {
				h.complete[i][id] = true
			}
		}
	}
	h.before = topic.Partitions
}

func (h *historyCheck) transition(img *metadata.Image, partition int, old, p metadata.PartitionState) {
	fail := func(problem string) {
		h.t.Errorf("revision %d, partition %d: %s\nbefore: %+v\nafter:  %+v\ncomplete: %v", img.Revision(), partition, problem, old, p, h.complete[partition])
	}
	epoch := fmt.Sprint(partition, "/", p.LeaderEpoch)
	if leader, ok := h.leaders[epoch]; ok && leader != p.Leader {
		fail(fmt.Sprintf("the leader epoch had the leader %d", leader))
	}
	h.leaders[epoch] = p.Leader
	if old.Reassigning() && !p.Reassigning() && old.Leader != metadata.NoLeader {
		// A reassignment usually ends when the old leader adds the last missing replica to the ISR. The same write can remove the
		// old leader from the replicas. So the next leader can be a replica that joins the ISR with this write. Such a replica has
		// all committed records.
		for _, id := range p.ISR {
			h.complete[partition][id] = true
		}
		old.ISR = slices.Concat(old.ISR, p.ISR)
	}
	unclean := func(id int32) bool { b, _ := img.Broker(id); return b.Unclean }
	elected := p.Leader != metadata.NoLeader && p.Leader != old.Leader
	if p.Leader != metadata.NoLeader && !slices.Contains(p.ISR, p.Leader) {
		fail("the leader is not in the ISR")
	}
	for _, id := range p.ISR {
		if !slices.Contains(old.ISR, id) && !img.Active(id) {
			fail(fmt.Sprintf("broker %d joins the ISR, but it is not active", id))
		}
	}
	switch {
	case elected && !img.Active(p.Leader):
		fail("the new leader is not active")
	case elected && allFunc(old.ISR, unclean) && allFunc(old.ELR, unclean):
		if !p.Recovering || !slices.Contains(old.LastKnownELR, p.Leader) {
			fail("the new leader is not the last leader, or the partition is not recovering")
		}
		h.complete[partition] = map[int32]bool{p.Leader: true}
	case elected && !slices.Contains(old.ISR, p.Leader) && !slices.Contains(old.ELR, p.Leader):
		fail("the new leader is neither in the ISR nor in the ELR")
	case elected && !h.complete[partition][p.Leader]:
		fail("the new leader does not have all committed records")
	}
	for _, id := range p.ISR {
		if !slices.Contains(old.ISR, id) {
			h.complete[partition][id] = true // a broker that joins the ISR has caught up with the leader
		}
	}
}
