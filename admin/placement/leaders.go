package placement

import "slices"

// spreadLeaders evens out the first replicas, of all topics together and then of each. This copies nothing.
func (b *balancer) spreadLeaders() {
	for before := -1; before != b.steps; {
		before = b.steps
		b.level(func(h *host) int64 { return h.leads }, b.shiftLead)
		for _, l := range b.loads {
			for _, to := range l.on[min(1, len(l.on)):] {
				if !b.full() {
					b.shiftTopicLead(l, to)
				}
			}
		}
	}
}

// lead is a step: a replica becomes the first of its partition.
func (b *balancer) lead(l *load, to *host) {
	at := slices.Index(l.on, to)
	l.count(0, -1)
	l.on[0], l.on[at] = to, l.on[0]
	l.count(0, 1)
	b.steps++
}

// handOvers returns, by the index of each other broker, the best partition whose lead it can take from `from`, or nil.
func (b *balancer) handOvers(from *host) []*load {
	best := make([]*load, len(b.hosts))
	for _, l := range from.loads {
		if l.on[0] != from || l.Freedom != InSync {
			continue
		}
		for _, to := range l.on[1:] {
			if old := best[to.index]; l.admits(to) && (old == nil || l.surplus(l.of.leads, from, to) > old.surplus(old.of.leads, from, to)) {
				best[to.index] = l
			}
		}
	}
	return best
}

// shiftLead gives `to` one more lead and `from` one less. If they share no partition for this, other brokers pass a lead on.
func (b *balancer) shiftLead(from, to *host) bool {
	if !uneven(from.leads, to.leads) {
		return false
	}
	through := make([]*load, len(b.hosts)) // the partition by which a broker gets the lead
	for queue := []*host{from}; len(queue) > 0 && through[to.index] == nil; queue = queue[1:] {
		for i, l := range b.handOvers(queue[0]) {
			if l != nil && through[i] == nil && i != from.index {
				through[i], queue = l, append(queue, b.hosts[i])
			}
		}
	}
	if through[to.index] == nil {
		return false
	}
	for to != from {
		l := through[to.index]
		giver := l.on[0]
		b.lead(l, to)
		to = giver
	}
	return true
}

// shiftTopicLead lets `to` lead a partition if this makes its topic more even. If the brokers would become less even, `to` hands back another
// lead that its topic can spare.
func (b *balancer) shiftTopicLead(l *load, to *host) {
	from := l.on[0]
	if l.Freedom != InSync || from.Role != Open || !l.admits(to) || l.surplus(l.of.leads, from, to) <= 0 {
		return
	}
	if from.leads <= to.leads {
		back := b.handOvers(to)[from.index]
		if back == nil || back.surplus(back.of.leads, to, from) < 0 {
			return
		}
		b.lead(back, from)
	}
	b.lead(l, to)
}
