package sim

import (
	"context"
	"slices"
	"time"

	"blumfeld/controller"
	"blumfeld/controller/metadata"
	"blumfeld/internal/status/degraded"
)

// Fault is a kind of event that disturbs the cluster.
type Fault string

// The kinds of faults.
const (
	Kill      Fault = "kill"       // kill -9: the files keep everything that was written
	PowerLoss Fault = "power-loss" // the machine loses everything that was not synced
	LostDisk  Fault = "lost-disk"  // the machine returns with an empty disk
	LostFiles Fault = "lost-files" // the machine returns without the folder of a log, or without one of its segments
	OldCopy   Fault = "old-copy"   // the machine returns with an old copy of its disk
	Stop      Fault = "stop"       // a controlled shutdown
	Away      Fault = "away"       // kill -9, and the broker returns much later
	Hang      Fault = "hang"       // the process stands still for a while
	Cut       Fault = "cut"        // some machines cannot reach other machines
	Sick      Fault = "sick"       // the broker reports a disk that hangs, but goes on working: the verdict may be wrong
	FullDisk  Fault = "full-disk"
	Reassign  Fault = "reassign" // a partition gets other replicas
	Delete    Fault = "delete"   // the topic is deleted, and another topic gets its name
	Clock     Fault = "clock"    // the clock of the machine jumps, forwards or backwards
)

// Skew sets wall clocks hours ahead of the producers' or behind it, also those of uploaders and of nodes that are down. It is not drawn
// among the other kinds, see skewClocks.
const Skew Fault = "skew"

// The kinds of faults that only tiered runs have.
const (
	StoreDown      Fault = "store-down"
	StoreSlow      Fault = "store-slow"
	StoreFull      Fault = "store-full"
	StoreFlaky     Fault = "store-flaky"     // calls fail, and writes take effect at once, much later, or never
	StoreRefuses   Fault = "store-refuses"   // one kind of request: deletes, lists, writes or reads
	StoreStalls    Fault = "store-stalls"    // one kind of request takes seconds
	StoreThrottles Fault = "store-throttles" // it serves ten requests in a second, and refuses the others
	OtherStore     Fault = "other-store"     // a broker runs with an empty store or a copy
	SwitchOff      Fault = "switch-off"      // the user switches the tier off, with deletion, and on again
	Unclean        Fault = "unclean"         // the user elects a replica that lacks records
	Restore        Fault = "restore"         // the metadata is replaced by a backup, with or without a take-over
	RollBack       Fault = "roll-back"       // the metadata and all disks return to a snapshot
	AllDisks       Fault = "all-disks"       // only the bucket is left, and a new cluster takes it over
)

// Faults returns the kinds that each run has.
func Faults() []Fault {
	return []Fault{Kill, PowerLoss, LostDisk, LostFiles, OldCopy, Stop, Away, Hang, Cut, FullDisk, Reassign, Delete, Clock, Sick}
}

func (o Options) faults() []Fault {
	if !o.Tiered {
		return Faults()
	}
	return append(Faults(), StoreDown, StoreSlow, StoreFull, StoreFlaky, StoreFlaky, StoreRefuses, StoreRefuses, StoreStalls, StoreThrottles,
		OtherStore, SwitchOff, Unclean, Unclean, Restore, RollBack, AllDisks)
}

// disturb causes one fault after the other until the time `faultsUntil`.
func (c *cluster) disturb() {
	c.after(time.Duration(c.rng.Int64N(int64(c.calm))), func() {
		c.strike(c.nodes[c.rng.IntN(len(c.nodes))])
		if c.now < c.faultsUntil {
			c.disturb()
		}
	})
}

// strike causes a random fault on a node.
func (c *cluster) strike(n *node) {
	kind := c.faults[c.rng.IntN(len(c.faults))]
	if p := n.process; p != nil && c.now < c.faultsUntil && !slices.Contains(c.without, kind) && (kind == Cut || p.ready) {
		c.cause(kind, n)
	}
}

// returned sometimes causes a fault on a broker that has just returned. A fault is dangerous at this moment, because the
// metadata can already show a state that the broker has not reached.
func (c *cluster) returned(n *node) {
	if c.rng.IntN(5) == 0 {
		c.after(time.Duration(c.rng.Int64N(int64(300*ms))), func() { c.strike(n) })
	}
}

func (c *cluster) cause(kind Fault, n *node) {
	p, duration := n.process, time.Duration(c.rng.Int64N(int64(3*time.Second)))
	switch kind {
	case Kill, Away:
		if c.anyLossy() && !c.safeWithout(n) {
			return
		}
		c.note("broker %d: %s", n.id, kind)
		if kind == Away {
			n.away = c.now + 2*time.Second + 2*duration
		}
		p.kill()
	case PowerLoss, LostDisk:
		if !c.safeWithout(n) {
			return
		}
		c.note("broker %d: %s", n.id, kind)
		disk := n.disk
		p.kill()
		if kind == PowerLoss {
			n.lossy, n.lostPower, n.disk = true, true, disk.CrashClone(c.rng)
		} else {
			c.replaceDisk(n)
		}
	case LostFiles:
		if c.safeWithout(n) {
			c.loseFiles(n)
		}
	case OldCopy:
		if c.safeWithout(n) && n.copy != nil {
			p.kill()
			c.restoreCopy(n)
		}
	case Stop:
		if p.mayStop == nil && (!c.anyLossy() || c.safeWithout(n)) {
			c.note("broker %d: controlled shutdown", n.id)
			p.mayStop, p.lingers = p.heart.Leave(), p.copyAll != nil && c.rng.IntN(4) > 0
			if p.lingers {
				p.copyAll()
			}
			p.after(5*time.Second, p.stop) // the same time limit as in the package cluster
		}
	case Hang:
		c.note("broker %d hangs for %v", n.id, duration)
		p.hung = c.now + duration
	case Cut:
		others := c.others(n.id)
		if c.rng.IntN(2) == 0 {
			others = others[c.rng.IntN(len(others)):][:1]
		}
		both := c.rng.IntN(3) > 0
		c.note("broker %d is cut off from %v for %v, in both directions: %v", n.id, others, duration, both)
		if c.rng.IntN(2) == 0 {
			c.cut([]int32{n.id}, others, both)
		} else {
			c.cut(others, []int32{n.id}, both)
		}
		c.after(duration, c.reconnect)
	case Sick:
		c.note("broker %d is sick for %v", n.id, 2*duration)
		p.symptom = degraded.DiskHangs
		p.after(min(2*duration, c.faultsUntil-c.now), func() { p.symptom = "" })
	case FullDisk:
		c.note("broker %d: the disk is full for %v", n.id, duration)
		disk := n.disk
		disk.SetCapacity(disk.Used() + c.rng.Int64N(2000))
		p.after(duration, func() { disk.SetCapacity(0) })
	case Reassign:
		c.reassign(p)
	case Delete:
		c.deleteTopic(p)
	case StoreDown, StoreSlow, StoreFull, StoreFlaky, StoreRefuses, StoreStalls, StoreThrottles:
		c.disturbStore(kind, n, 3*duration)
	case OtherStore:
		c.misplace(n, 3*duration)
	case SwitchOff:
		c.tiering.on = false
		c.after(min(duration, c.faultsUntil-c.now), func() { c.tiering.on = true })
	case Unclean:
		c.strand(n, c.sessionTimeout+duration)
	case Restore, AllDisks:
		c.restore(kind)
	case RollBack:
		c.rollBack()
	case Clock:
		before := n.jumped
		n.jumped = time.Duration(c.rng.Int64N(int64(10*time.Hour))) - n.clock
		c.note("broker %d: the clock jumps by %v", n.id, n.jumped-before)
	}
}

// killAll kills all brokers, and one of them loses its disk or returns with an old copy. This happens only at the end of the faults, because afterwards a partition can
// need a user who elects a leader. It does not happen while another node has lost records.
func (c *cluster) killAll() {
	if slices.Contains(c.without, LostDisk) || c.anyLossy() || c.rng.IntN(3) > 0 {
		return
	}
	for _, n := range c.nodes {
		if n.process != nil {
			n.process.kill()
		}
	}
	victim := c.nodes[c.rng.IntN(len(c.nodes))]
	c.note("all brokers: kill")
	if victim.copy != nil && !slices.Contains(c.without, OldCopy) && c.rng.IntN(2) == 0 {
		c.onlyVictim = victim
		c.restoreCopy(victim)
		return
	}
	c.note("broker %d: %s", victim.id, LostDisk)
	c.replaceDisk(victim)
}

// reassign gives two or three replicas in a random order to a partition, or cancels its reassignment. Often another reassignment of the
// partition follows at once. It can bring back a replica that its broker is about to delete.
func (c *cluster) reassign(p *process) {
	at := controller.TopicPartition{Topic: topic, Partition: c.rng.Int32N(2)}
	p.start(time.Second, func(ctx context.Context) {
		for again := true; again; again = c.rng.IntN(2) == 0 && sleep(ctx, time.Duration(c.rng.Int64N(int64(20*ms)))) {
			r := controller.Reassignment{TopicPartition: at}
			if c.rng.IntN(4) > 0 {
				for _, i := range c.rng.Perm(len(c.nodes))[:2+c.rng.IntN(2)] {
					r.Replicas = append(r.Replicas, c.nodes[i].id)
				}
			}
			errs, _ := p.controller.AlterPartitionReassignments(ctx, []controller.Reassignment{r}, true)
			c.note("broker %d assigns the replicas %v to %s-%d: %v", p.node.id, r.Replicas, r.Topic, r.Partition, errs[0])
		}
	})
}

// returnLater starts a broker again. Often it returns before the other brokers have noticed its end.
func (c *cluster) returnLater(n *node) {
	longest := 4 * time.Second
	if c.rng.IntN(2) == 0 {
		longest = 100 * ms
	}
	c.after(max(n.away-c.now, 0)+time.Duration(c.rng.Int64N(int64(longest))), func() {
		if n.process == nil {
			c.boot(n)
		}
	})
}

func (c *cluster) anyLossy() bool {
	return slices.ContainsFunc(c.nodes, func(n *node) bool { return n.lossy })
}

// safeWithout reports whether all committed records must survive a fault of node n. The fault is a loss of records, or the end
// of the process on n while another node has lost records. The records must survive if each partition of n has another running
// broker in its ISR or ELR that has lost nothing. If n itself could lead the partition, min.insync.replicas must also be at
// least 2. It must also be at least 2 during a reassignment after which n still has a replica: the reassignment can end before
// the controller notices the fault, and then n can be the only in-sync replica.
func (c *cluster) safeWithout(n *node) bool {
	image := c.image()
	for t := range image.Topics() {
		for _, state := range t.Partitions {
			eligible := slices.Concat(state.ISR, state.ELR)
			switch {
			case !slices.Contains(state.Replicas, n.id):
			case (slices.Contains(eligible, n.id) || slices.Contains(state.LastKnownELR, n.id) || staysInReassignment(state, n.id)) && minInsync(image, t) < 2:
				return false
			case !slices.ContainsFunc(eligible, func(id int32) bool { return id != n.id && c.complete(image, id) }):
				return false
			}
		}
	}
	return true
}

func staysInReassignment(p metadata.PartitionState, id int32) bool {
	return p.Reassigning() && !slices.Contains(p.Removing, id)
}

// complete reports whether a broker will go on running, and has lost nothing since it was registered.
func (c *cluster) complete(image *metadata.Image, id int32) bool {
	n := c.node(id)
	b, _ := image.Broker(id)
	return n.process != nil && n.process.ready && n.process.mayStop == nil && !n.lossy && !b.Unclean && b.Epoch == n.process.epoch
}
