package group

import (
	"cmp"

	"blumfeld/internal/grouphistory"
)

// Fault is an event that a rule can bring about in a group.
type Fault string

// The faults.
const (
	Evict     Fault = "evict"     // at a heartbeat: the member is removed
	Rebalance Fault = "rebalance" // at a heartbeat: a classic group joins again; elsewhere the member loses its partitions, and gets them back
	Redeliver Fault = "redeliver" // at a commit that raises an offset: the member is removed first
)

// Faults are the rules for the sender of a request.
type Faults interface {
	// Take is called only if the fault can happen now, and it does happen if ok is true. The partitions are those that the member reads, or whose
	// offsets it raises. Take must neither wait nor call the Coordinator.
	Take(f Fault, partitions map[string][]int32) (rule string, ok bool)
}

// Origin is what the broker knows about the sender of a request.
type Origin struct {
	Software   string // the name of the client library
	Connection uint64 // differs between the connections of this broker; 0: unknown
	Faults     Faults // nil: none
}

// beforeHeartbeat notes a heartbeat, and asks the rules about its member. It evicts the member, so that the heartbeat fails by itself, or returns
// the name of a rule for which the caller must begin a rebalance.
func (s *core) beforeHeartbeat(id, memberID string, epoch int32, o Origin) (rebalanceBy string) {
	s.software, s.connection = o.Software, o.Connection
	g := s.groups[id]
	if g == nil || g.failed || epoch < 0 {
		return ""
	}
	if s.hear(g, memberID, o.Software); o.Faults == nil || s.recovering() || !g.kind.AtWork(memberID, epoch) {
		return ""
	}
	m := g.kind.observe(memberID)
	if len(m.Partitions) == 0 && !m.Opaque {
		return "" // the application would notice nothing
	}
	if rule, ok := o.Faults.Take(Evict, m.Partitions); ok {
		s.apply(g, g.kind.remove(memberID, grouphistory.Fault, rule, s.now))
	} else if rule, ok := o.Faults.Take(Rebalance, m.Partitions); ok {
		return cmp.Or(rule, "a fault rule")
	}
	return ""
}

// redeliver removes the member of a valid commit if a rule asks for it. To refuse the commit would not be enough: a member that keeps its
// partitions also keeps its position.
func (s *core) redeliver(g *group, r *CommitRequest) bool {
	if r.Faults == nil || s.recovering() || s.hear(g, r.MemberID, r.Software) == nil {
		return false
	}
	raised := g.partition.raisedBy(r)
	if len(raised) == 0 {
		return false
	}
	rule, ok := r.Faults.Take(Redeliver, raised)
	if ok {
		s.apply(g, g.kind.remove(r.MemberID, grouphistory.Fault, rule, s.now))
	}
	return ok
}

// raisedBy returns the partitions in which a commit goes beyond the group's offset, and beyond the commits that are still on their way.
func (p *partition) raisedBy(r *CommitRequest) map[string][]int32 {
	coming := make(map[TopicPartition]int64)
	note := func(records []OffsetRecord) {
		for _, o := range records {
			if o.Group == r.Group {
				coming[TopicPartition{o.Topic, o.Partition}] = o.Offset
			}
		}
	}
	for _, a := range p.inFlight {
		note(a.records)
	}
	note(p.gathered.records)
	raised := make(map[string][]int32)
	for _, o := range r.Offsets {
		if p.offsets.groups[r.Group].raisedBy(&o) && o.Offset > coming[TopicPartition{o.Topic, o.Partition}] {
			raised[o.Topic] = append(raised[o.Topic], o.Partition)
		}
	}
	return raised
}

// evicted reports whether a rule has removed a member.
func (g *group) evicted(memberID string) bool {
	e := g.departure(memberID)
	return e != nil && e.Cause == grouphistory.Fault
}
