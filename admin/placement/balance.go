package placement

import (
	"cmp"
	"math"
	"slices"
)

// Role says what a broker does in a plan of Balance.
type Role uint8

const (
	Open    Role = iota // it gets its share
	Closed              // it keeps its replicas, and gets no more: it is down or cordoned
	Leaving             // its replicas must go: it drains, or is dead for good
)

// Host is a broker in a Cluster.
type Host struct {
	ID   int32
	Rack string // "": the broker shares its rack with no other
	Role Role
	Room Room
}

// Freedom says which moves a partition can make.
type Freedom uint8

const (
	InSync  Freedom = iota // any move
	Lagging                // only one that adds a missing replica or replaces a leaving one
	Pinned                 // none: it has no leader to copy from, or it is moving to its Replicas
)

// Load is a partition in a Cluster.
type Load struct {
	Partition
	Bytes   int64 // of one replica
	Factor  int   // the partition grows to this number of replicas; it never shrinks
	Freedom Freedom
	// Internal is true for a topic of the coordinators. All groups depend on it, so it gets its replicas first.
	Internal bool
	// Barred has brokers that get no replica of the partition, and not its lead.
	Barred []int32
}

// Cluster is the input of Balance. A replica on a broker that is not among the Hosts stays.
type Cluster struct {
	Hosts []Host
	Loads []Load
	// Spread asks for an even cluster. Without it, partitions only grow and leave the Leaving brokers.
	Spread bool
	// Batch asks only for the first moves, which can run at the same time. Plan again when all of them have ended.
	Batch bool
}

// A batch ends after batchSteps. It also ends after batchBytes, but only when it can keep all brokers busy.
const (
	batchSteps = 100
	batchBytes = 1 << 30
)

// Balance returns the partitions that change, with their new replicas, sorted by topic and number. `stuck` are those that cannot leave a
// Leaving broker.
//
// Each step of a plan lowers the first of these numbers that it changes. So no sequence of plans or batches returns to an earlier state.
//
//  1. The replicas that are missing, or on Leaving brokers.
//  2. The replicas that share a rack with another replica of their partition.
//  3. The sum of the squares of the brokers' numbers of replicas.
//  4. The same for their bytes.
//  5. The same for the partitions of which they are the first replica.
//  6. The same within each topic.
func Balance(c Cluster) (moves, stuck []Partition) {
	b := newBalancer(c)
	stuck = b.require()
	if c.Spread && !(c.Batch && b.steps > 0) {
		for before := -1; before != b.steps; {
			before = b.steps
			b.spreadRacks()
			b.level(func(h *host) int64 { return h.replicas }, b.shiftReplica)
			b.level(func(h *host) int64 { return h.bytes }, b.shiftBytes)
		}
		if !c.Batch || b.steps == 0 { // only a replica that is in sync can begin to lead
			b.spreadLeaders()
		}
	}
	for _, l := range b.loads {
		ids := make([]int32, len(l.on))
		for i, h := range l.on {
			ids[i] = h.ID
		}
		if !slices.Equal(ids, l.Replicas) {
			moves = append(moves, Partition{l.Topic, l.Number, ids})
		}
	}
	return moves, stuck
}

type host struct {
	Host
	index, rack            int
	replicas, bytes, leads int64
	loads                  []*load
}

// shares has the numbers of a topic, by the index of the host.
type shares struct {
	replicas, leads []int32
	partitions      int
}

type load struct {
	Load
	on []*host // as planned so far
	of *shares
}

func (l *load) has(h *host) bool { return slices.Contains(l.on, h) }

func (l *load) admits(h *host) bool { return h.Role == Open && !slices.Contains(l.Barred, h.ID) }

func (l *load) inRack(h *host) (n int) {
	for _, other := range l.on {
		n += one(other.rack == h.rack)
	}
	return n
}

// surplus says by which part of a topic `from` is still ahead of `to` after a step. It is negative if the step makes the topic less even.
func (l *load) surplus(counts []int32, from, to *host) float64 {
	return float64(counts[from.index]-counts[to.index]-1) / float64(l.of.partitions)
}

type balancer struct {
	batch  bool
	hosts  []*host
	open   []*host
	loads  []*load
	steps  int
	copied int64
}

func newBalancer(c Cluster) *balancer {
	b := &balancer{batch: c.Batch}
	byID := make(map[int32]*host)
	add := func(given Host) {
		h := &host{Host: given, index: len(b.hosts), rack: len(b.hosts)}
		if i := slices.IndexFunc(b.hosts, func(o *host) bool { return o.Rack == h.Rack }); i >= 0 && h.Rack != "" {
			h.rack = i
		}
		if b.hosts, byID[h.ID] = append(b.hosts, h), h; h.Role == Open {
			b.open = append(b.open, h)
		}
	}
	for _, h := range slices.SortedFunc(slices.Values(c.Hosts), func(a, b Host) int { return cmp.Compare(a.ID, b.ID) }) {
		add(h)
	}
	for _, given := range c.Loads {
		b.loads = append(b.loads, &load{Load: given})
		for _, id := range given.Replicas {
			if byID[id] == nil {
				add(Host{ID: id, Role: Closed})
			}
		}
	}
	slices.SortFunc(b.loads, func(a, b *load) int { return a.compare(b.Partition) })
	var topic *shares
	for i, l := range b.loads {
		if i == 0 || l.Topic != b.loads[i-1].Topic {
			topic = &shares{replicas: make([]int32, len(b.hosts)), leads: make([]int32, len(b.hosts))}
		}
		l.of = topic
		topic.partitions++
		for _, id := range l.Replicas {
			l.put(len(l.on), byID[id])
		}
	}
	return b
}

// put gives a host the replica at a position, which may be the one after the last.
func (l *load) put(at int, h *host) {
	if at == len(l.on) {
		l.on = append(l.on, h)
	} else {
		old := l.on[at]
		l.count(at, -1)
		i := slices.Index(old.loads, l)
		old.loads = slices.Delete(old.loads, i, i+1)
		l.on[at] = h
	}
	l.count(at, 1)
	h.loads = append(h.loads, l)
}

func (l *load) count(at int, n int32) {
	h := l.on[at]
	h.replicas, h.bytes = h.replicas+int64(n), h.bytes+int64(n)*l.Bytes
	l.of.replicas[h.index] += n
	if at == 0 {
		h.leads += int64(n)
		l.of.leads[h.index] += n
	}
}

// copyTo is a step: `to` gets the replica of `from`, or an additional one if `from` is nil.
func (b *balancer) copyTo(l *load, from, to *host) {
	at := len(l.on)
	if from != nil {
		at = slices.Index(l.on, from)
		if !b.batch { // the moves of a batch run together, so they cannot use each other's space
			from.Room.Bytes += l.Bytes
		}
	}
	l.put(at, to)
	to.Room.Bytes -= l.Bytes
	b.steps, b.copied = b.steps+1, b.copied+l.Bytes
}

// full reports whether the batch takes no more steps.
func (b *balancer) full() bool {
	return b.batch && (b.steps >= batchSteps || b.copied >= batchBytes && b.steps >= len(b.open))
}

// target returns the best broker for another replica, or nil. `from` is the broker that it replaces, or nil.
func (b *balancer) target(l *load, from *host) (best *host) {
	crowds := func(h *host) int { return one(l.inRack(h)-one(from != nil && from.rack == h.rack) > 0) }
	for _, h := range b.open {
		if l.admits(h) && !l.has(h) && h.Room.fits(l.Bytes) && (best == nil || cmp.Or(cmp.Compare(crowds(h), crowds(best)),
			cmp.Compare(l.of.replicas[h.index], l.of.replicas[best.index]), cmp.Compare(h.replicas, best.replicas), cmp.Compare(h.bytes, best.bytes)) < 0) {
			best = h
		}
	}
	return best
}

// require makes the steps that cannot wait. Internal topics come first. Then partitions grow, the smallest first, so that many are safe soon.
// Then replicas leave, the largest first, because they are the hardest to find room for.
func (b *balancer) require() (stuck []Partition) {
	leaves := func(h *host) bool { return h.Role == Leaving }
	needy := slices.DeleteFunc(slices.Clone(b.loads), func(l *load) bool { return len(l.on) >= l.Factor && !slices.ContainsFunc(l.on, leaves) })
	slices.SortStableFunc(needy, func(a, b *load) int {
		grows, size := len(a.on) < a.Factor, cmp.Compare(a.Bytes, b.Bytes)
		if !grows {
			size = -size
		}
		return cmp.Or(one(b.Internal)-one(a.Internal), one(len(b.on) < b.Factor)-one(grows), size)
	})
	for _, l := range needy {
		if b.full() {
			break
		}
		for _, from := range l.on {
			if to := b.target(l, from); leaves(from) && to != nil && l.Freedom != Pinned {
				b.copyTo(l, from, to)
			}
		}
		for len(l.on) < l.Factor && l.Freedom != Pinned {
			to := b.target(l, nil)
			if to == nil {
				break
			}
			b.copyTo(l, nil, to)
		}
		if slices.ContainsFunc(l.on, leaves) {
			stuck = append(stuck, l.Partition)
		}
	}
	return stuck
}

// spreadRacks takes replicas that share a rack to racks without one.
func (b *balancer) spreadRacks() {
	for _, l := range b.loads {
		for _, from := range slices.Backward(l.on) {
			if l.Freedom != InSync || from.Role != Open || l.inRack(from) == 1 || b.full() {
				continue
			}
			if to := b.target(l, from); to != nil && l.inRack(to) == 0 {
				b.copyTo(l, from, to)
			}
		}
	}
}

// level calls `step` for pairs of brokers, for the fullest and the emptiest first, until it succeeds for no pair.
func (b *balancer) level(weight func(*host) int64, step func(from, to *host) bool) {
	order, failed := slices.Clone(b.open), make(map[[2]int]bool)
	next := func() bool {
		slices.SortFunc(order, func(x, y *host) int { return cmp.Or(cmp.Compare(weight(x), weight(y)), cmp.Compare(x.ID, y.ID)) })
		for i, from := range slices.Backward(order) {
			for _, to := range order[:i] {
				if pair := [2]int{from.index, to.index}; !failed[pair] {
					if step(from, to) {
						return true
					}
					failed[pair] = true
				}
			}
		}
		return false
	}
	for !b.full() && next() {
	}
}

// uneven reports whether two counts differ by more than one, and by more than 5 %.
func uneven(more, less int64) bool { return more-less > max(1, (more+less)/40) }

// mayGo reports whether a replica may change its broker for the sake of balance.
func (l *load) mayGo(from, to *host) bool {
	return l.Freedom == InSync && l.admits(to) && !l.has(to) && to.Room.fits(l.Bytes) && (from.rack == to.rack || l.inRack(to) == 0 || l.inRack(from) > 1)
}

// shiftReplica evens out the numbers of replicas. It chooses the topic that is spread worst, and then the size that also evens out the bytes.
func (b *balancer) shiftReplica(from, to *host) bool {
	if !uneven(from.replicas, to.replicas) {
		return false
	}
	ideal := (from.bytes - to.bytes) / (from.replicas - to.replicas)
	var best *load
	var highest float64
	for _, l := range from.loads {
		surplus := l.surplus(l.of.replicas, from, to)
		better := best == nil || surplus > highest || surplus == highest &&
			cmp.Or(cmp.Compare(distance(l.Bytes, ideal)/minShift, distance(best.Bytes, ideal)/minShift), cmp.Compare(one(l.on[0] == from), one(best.on[0] == from))) < 0
		if better && l.mayGo(from, to) {
			best, highest = l, surplus
		}
	}
	if best != nil {
		b.copyTo(best, from, to)
	}
	return best != nil
}

func distance(a, b int64) int64 { return max(a-b, b-a) }

// Sizes change all the time. So a step for bytes must gain more than they waver.
const (
	minMargin = 32 << 20 // by which the giver must stay ahead of what the taker had, but at least 2.5 % of their bytes
	minShift  = 1 << 20  // what the step must shift, but at least an eighth of the larger replica
)

// shiftBytes evens out the bytes, and leaves the numbers of replicas as even as they are: it trades a large replica for a small one, or gives one
// away if `from` has more. The first step of a plan needs twice the gain. So sizes that waver after a plan do not cause another one.
func (b *balancer) shiftBytes(from, to *host) bool {
	strictness := int64(1 + one(b.steps == 0))
	gap := from.bytes - to.bytes
	most := gap - strictness*max(minMargin, (from.bytes+to.bytes)/80)
	if most < minShift {
		return false
	}
	var returns []*load
	for _, l := range to.loads {
		if l.mayGo(to, from) {
			returns = append(returns, l)
		}
	}
	slices.SortStableFunc(returns, func(x, y *load) int { return cmp.Compare(x.Bytes, y.Bytes) })
	var give, take *load
	lowest := int64(math.MaxInt64)
	consider := func(l, back *load, backBytes int64) {
		shift := l.Bytes - backBytes
		// What comes back is copied too, so it counts against the step.
		if cost := distance(shift, gap/2) + backBytes; shift <= most && shift >= strictness*max(minShift, l.Bytes/8) && cost < lowest {
			give, take, lowest = l, back, cost
		}
	}
	for _, l := range from.loads {
		if l.Bytes < minShift || !l.mayGo(from, to) {
			continue
		}
		if from.replicas > to.replicas {
			consider(l, nil, 0)
		}
		// The smallest replica that keeps the shift within its limit.
		if i, _ := slices.BinarySearchFunc(returns, l.Bytes-most, func(r *load, n int64) int { return cmp.Compare(r.Bytes, n) }); i < len(returns) {
			consider(l, returns[i], returns[i].Bytes)
		}
	}
	if give != nil {
		b.copyTo(give, from, to)
	}
	if take != nil {
		b.copyTo(take, to, from)
	}
	return give != nil
}
