package election

import (
	"slices"

	"blumfeld/controller/metadata"
)

// Reassignment has the new replicas of a partition. See metadata.PartitionState.
type Reassignment struct {
	Replicas, Adding, Removing []int32
	Automatic                  bool
}

// NewReassignment returns the reassignment from the current replicas to the target. Until the reassignment ends, the partition has
// the replicas of both lists, with the target replicas first.
func NewReassignment(current, target []int32) *Reassignment {
	notIn := func(list []int32) func(int32) bool { return func(id int32) bool { return !slices.Contains(list, id) } }
	in := func(list []int32) func(int32) bool { return func(id int32) bool { return slices.Contains(list, id) } }
	r := &Reassignment{Adding: Without(target, in(current)), Removing: Without(current, in(target))}
	r.Replicas = slices.Concat(target, Without(current, notIn(r.Removing)))
	return r
}

// completeReassignment ends the reassignment of a partition when three conditions hold. First, all added replicas are in the ISR.
// Second, the ISR still has at least min.insync.replicas members without the removed replicas. Third, one of these members can
// lead.
//
// Without the third condition, the partition could lose its leader. If the remaining ISR members then lost records, the ISR and the
// ELR would be empty. Then only the last leader may be elected (see election.go), but it would no longer be a replica. Kafka does
// not need this condition. In Kafka, the write that fences a broker also removes this broker from every ISR, so each member of an
// ISR can lead.
//
// Deviation: in the second condition, Kafka requires only one member instead of min.insync.replicas members. Then a single broker
// could have the only copy of committed records, although min.insync.replicas promises more copies.
func completeReassignment(p metadata.PartitionState, minInsync int32, eligible func(id int32) bool) metadata.PartitionState {
	leaves := func(id int32) bool { return slices.Contains(p.Removing, id) }
	replicas, isr := Without(p.Replicas, leaves), Without(p.ISR, leaves)
	enough := len(isr) >= max(1, min(int(minInsync), len(replicas)))
	added := allFunc(p.Adding, func(id int32) bool { return slices.Contains(isr, id) })
	if !p.Reassigning() || !enough || !added || !slices.ContainsFunc(isr, eligible) {
		return p
	}
	p.Replicas, p.ISR = replicas, isr
	p.Adding, p.Removing = nil, nil
	return p
}
