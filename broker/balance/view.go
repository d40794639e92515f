package balance

import (
	"cmp"
	"iter"
	"slices"
	"time"

	"blumfeld/admin/placement"
	"blumfeld/broker/config"
	"blumfeld/controller"
	"blumfeld/controller/metadata"
)

// view is the cluster at one moment. All decisions are functions of it and of the sizes.
type view struct {
	config.Balance
	img      *metadata.Image
	now      time.Time
	changed  time.Time // of the last change of a registration
	silent   map[int32]time.Duration
	inactive map[int32]time.Time // since when
	began    map[arrival]time.Time
	draining []int32
	barred   []int32 // from tiered partitions
	grows    map[*metadata.Topic]bool
	grown    [][16]byte

	holds   map[int32]bool // the brokers with replicas
	missing []int32        // the dead ones among them that do not drain, and can be replaced
	leaving map[int32]bool // those whose replicas must go

	own      []partition // with a move of the cluster's own
	inTheWay []partition // with a move of a user, and a replica that must go
	needy    bool        // a partition must grow or leave a broker
	urgent   int         // the moves for this that are still copying
	held     bool        // one of them is younger than holdTime
	moving   bool        // any move runs, also a user's
	awaited  bool        // a broker with replicas is down, and may be back soon
	lagging  bool        // a replica on an active broker is out of sync

	stuck []placement.Partition // see placement.Balance
}

type partition struct {
	*metadata.PartitionState
	topic  *metadata.Topic
	number int32
}

// arrival is a replica that a move adds.
type arrival struct {
	topic             [16]byte
	partition, broker int32
}

func (p partition) arrival(broker int32) arrival { return arrival{p.topic.ID, p.number, broker} }

func (v *view) partitions() iter.Seq[partition] {
	return func(yield func(partition) bool) {
		for t := range v.img.Topics() {
			for i := range t.Partitions {
				if !yield(partition{&t.Partitions[i], t, int32(i)}) {
					return
				}
			}
		}
	}
}

func (p partition) inSync(id int32) bool { return slices.Contains(p.ISR, id) }

// look returns the current view, and keeps the Balancer's clocks.
func (b *Balancer) look() *view {
	img, now := b.Controller.Image(), b.Now()
	v := &view{
		Balance: b.Values.Balance(img.BrokerConfigs(""), img.Joined()), img: img, now: now, silent: b.Controller.Silent(), draining: img.Draining(),
		inactive: map[int32]time.Time{}, grows: map[*metadata.Topic]bool{}, holds: map[int32]bool{}, leaving: map[int32]bool{},
		began: map[arrival]time.Time{}, barred: img.TierBarred(),
	}
	var revisions []int64
	for _, r := range img.Brokers() {
		if !img.TakesReplicas(r.ID) { // so a cordon or a drain counts as a change
			r.ModRevision = -r.ModRevision
		}
		if revisions = append(revisions, r.ModRevision); !img.Active(r.ID) {
			v.inactive[r.ID] = cmp.Or(b.inactive[r.ID], now)
		}
	}
	if !slices.Equal(revisions, b.revisions) {
		b.revisions, b.changed = revisions, now
	}
	b.inactive, v.changed = v.inactive, b.changed
	for p := range v.partitions() {
		if p.Automatic {
			v.own = append(v.own, p)
		}
		for _, id := range p.Adding {
			v.began[p.arrival(id)] = cmp.Or(b.began[p.arrival(id)], now)
		}
	}
	b.began = v.began
	if !v.Automatic && len(v.draining) == 0 && len(v.own) == 0 {
		return v
	}
	for t := range img.Topics() {
		if v.Automatic && b.Controller.Grows(img, t) {
			if v.grows[t] = true; controller.Grown(t) {
				v.grown = append(v.grown, t.ID)
			}
		}
	}
	v.judgeBrokers()
	v.judgePartitions()
	return v
}

func (v *view) overdue(id int32) bool {
	d, dead := v.silent[id]
	return dead && d >= v.RepairAfter
}

// judgeBrokers finds the brokers whose replicas must go. If several are dead, the cause is more likely the network or a rack than the brokers,
// and copies would only fill the others. A dead broker that has been replaced does not count any more, even if it keeps single copies.
func (v *view) judgeBrokers() {
	shares := make(map[int32]bool) // the brokers with a replica that is not the single copy of its partition
	for p := range v.partitions() {
		for _, id := range p.Replicas {
			v.holds[id] = true
			if !shares[id] && (len(p.Replicas)-len(p.Adding) > 1 || slices.Contains(p.Adding, id)) {
				shares[id] = true
			}
		}
	}
	for id := range v.holds {
		_, registered := v.img.Broker(id)
		_, dead := v.silent[id]
		switch {
		case slices.Contains(v.draining, id), !registered && v.Automatic:
			v.leaving[id] = true
		case v.overdue(id) && !shares[id]: // there is nothing to copy from
		case dead:
			v.missing = append(v.missing, id)
			v.awaited = v.awaited || !v.overdue(id)
		case registered && !v.img.Active(id):
			v.awaited = v.awaited || v.now.Sub(v.inactive[id]) < v.RepairAfter
		}
	}
	slices.Sort(v.missing)
	if len(v.missing) > 1 {
		v.awaited = true
	} else if len(v.missing) == 1 && v.Automatic && v.overdue(v.missing[0]) {
		v.leaving[v.missing[0]] = true
	}
}

func (v *view) judgePartitions() {
	leaves := func(id int32) bool { return v.leaving[id] }
	for p := range v.partitions() {
		v.needy = v.needy || len(p.Replicas) < v.factor(p) || slices.ContainsFunc(p.Replicas, leaves)
		if p.Leader == metadata.NoLeader {
			continue
		}
		if p.Reassigning() && !p.Automatic && slices.ContainsFunc(p.Replicas, leaves) {
			v.inTheWay = append(v.inTheWay, p)
		}
		v.moving = v.moving || p.Reassigning()
		v.lagging = v.lagging || len(p.ISR) < len(p.Replicas) && slices.ContainsFunc(p.Replicas, func(id int32) bool { return v.img.Active(id) && !p.inSync(id) })
		if p.Automatic && (len(p.Adding) > len(p.Removing) || slices.ContainsFunc(p.Removing, leaves)) {
			if i := slices.IndexFunc(p.Adding, func(id int32) bool { return v.img.Active(id) && !p.inSync(id) }); i >= 0 {
				v.urgent++
				v.held = v.held || v.now.Sub(v.began[p.arrival(p.Adding[i])]) < holdTime
			}
		}
	}
}

func (v *view) barredFrom(p partition) []int32 {
	if len(v.barred) == 0 || !v.img.Tiered(p.topic) {
		return nil
	}
	return v.barred
}

func (v *view) factor(p partition) int {
	if v.grows[p.topic] {
		return controller.GrownFactor
	}
	return 0
}

// waits reports whether something can change that the metadata does not show: a disk, or a broker that stays down.
func (v *view) waits() bool { return v.needy || len(v.own) > 0 }

// pause returns the time until a clock can allow something new.
func (v *view) pause() time.Duration {
	pause := idlePause
	if v.waits() || v.awaited {
		pause = waitingPause
	}
	due := func(in time.Duration) {
		if in > 0 {
			pause = min(pause, in)
		}
	}
	due(calmTime - v.now.Sub(v.changed))
	for id, since := range v.inactive {
		due(min(patience, v.RepairAfter) - v.now.Sub(since))
		due(v.RepairAfter - v.silent[id])
	}
	return pause
}

// cluster returns the input of the planner.
func (v *view) cluster(s *sizes, spread bool) placement.Cluster {
	c := placement.Cluster{Spread: spread, Batch: true, Loads: make([]placement.Load, 0, v.img.PartitionCount())}
	arriving := make(map[int32]int64)
	for p := range v.partitions() {
		size := s.logs[place{p.topic.Name, p.number}]
		l := placement.Load{Partition: placement.Partition{Topic: p.topic.Name, Number: p.number, Replicas: p.Replicas}, Bytes: size.now, Factor: v.factor(p)}
		l.Internal, l.Barred = p.topic.Internal, v.barredFrom(p)
		if spread {
			l.Bytes = size.peak
		}
		_, measured := s.brokers[p.Leader]
		switch {
		case p.Reassigning():
			l.Freedom, l.Replicas = placement.Pinned, except(p.Replicas, p.Removing)
			for _, id := range except(p.Adding, p.ISR) {
				arriving[id] += size.now
			}
		case p.Damaged || !measured || !v.img.Active(p.Leader):
			l.Freedom = placement.Pinned
		case len(p.ISR) < len(p.Replicas):
			l.Freedom = placement.Lagging
		}
		c.Loads = append(c.Loads, l)
	}
	for _, r := range v.img.Brokers() {
		h := placement.Host{ID: r.ID, Rack: r.Rack, Room: s.brokers[r.ID].room}
		h.Room.Bytes -= arriving[r.ID]
		if v.leaving[r.ID] {
			h.Role = placement.Leaving
		} else if !v.img.Healthy(r.ID) || !v.img.TakesReplicas(r.ID) {
			h.Role = placement.Closed
		}
		c.Hosts = append(c.Hosts, h)
	}
	for id := range v.leaving {
		if _, registered := v.img.Broker(id); !registered {
			c.Hosts = append(c.Hosts, placement.Host{ID: id, Role: placement.Leaving})
		}
	}
	return c
}

func except(ids, unwanted []int32) []int32 {
	return slices.DeleteFunc(slices.Clone(ids), func(id int32) bool { return slices.Contains(unwanted, id) })
}

func (v *view) moves(plan []placement.Partition) (moves []controller.Move) {
	for _, p := range plan {
		t, _ := v.img.Topic(p.Topic)
		moves = append(moves, controller.NewMove(t, p.Number, p.Replicas))
	}
	return moves
}

// elections returns the moves that let first replicas lead.
func (v *view) elections() (moves []controller.Move) {
	for p := range v.partitions() {
		if p.Damaged || p.Reassigning() || p.Leader == metadata.NoLeader {
			continue
		}
		if first := p.Replicas[0]; p.Leader != first && p.inSync(first) && v.img.Healthy(first) && !v.leaving[first] && !slices.Contains(v.barredFrom(p), first) {
			moves = append(moves, controller.NewMove(p.topic, p.number, p.Replicas))
		}
	}
	return moves
}

// lost reports whether a move must give up a target that is not in sync.
func (v *view) lost(s *sizes, p partition, id int32) bool {
	if slices.Contains(p.ELR, id) || slices.Contains(p.Crashed, id) { // it may have the only second copy of acknowledged records
		return v.leaving[id] && !v.img.Active(id)
	}
	since, down := v.inactive[id]
	opened := s.at.Sub(v.began[p.arrival(id)]) >= patience // earlier sizes may lack the log only because it is new
	return down && v.now.Sub(since) >= min(patience, v.RepairAfter) || v.leaving[id] || opened && s.lacks(id, place{p.topic.Name, p.number})
}

// redirections returns the changes of those moves that cannot end as they were planned.
func (v *view) redirections(s *sizes, moving []partition) (moves []controller.Move) {
	for _, p := range moving {
		if p.Leader == metadata.NoLeader || p.Damaged { // any replica may be the one that has the records
			continue
		}
		lost := slices.DeleteFunc(except(p.Adding, p.ISR), func(id int32) bool { return !v.lost(s, p, id) })
		arrived := len(except(p.Adding, p.ISR)) == 0
		if !p.Automatic && len(lost) == 0 && !arrived { // it may still end as the user wants
			continue
		}
		gone := func(id int32) bool { return v.leaving[id] && !v.img.Active(id) }
		if !p.Automatic && arrived && len(p.Removing) == 0 && slices.ContainsFunc(p.Replicas, gone) { // it waits only for min.insync.replicas
			moves = append(moves, controller.NewMove(p.topic, p.number, p.Replicas))
			continue
		}
		// For each lost target an old replica stays. A replica that is gone for good leaves instead of a living one: the move might wait
		// for it for ever.
		rank := func(id int32) (n int) {
			for _, goes := range []bool{gone(id), slices.Contains(p.Removing, id), !p.inSync(id)} {
				if n *= 2; !goes {
					n++
				}
			}
			return n
		}
		old := except(p.Replicas, p.Adding)
		slices.SortStableFunc(old, func(a, b int32) int { return rank(a) - rank(b) })
		removing := old[:max(len(p.Removing)-len(lost), 0)]
		if len(lost) > 0 || len(except(removing, p.Removing)) > 0 {
			moves = append(moves, controller.Move{
				Topic: p.topic.ID, Partition: p.number, Revision: p.ModRevision,
				Replicas: except(p.Replicas, lost), Adding: except(p.Adding, lost), Removing: removing,
			})
		}
	}
	return moves
}
