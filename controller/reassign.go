package controller

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"blumfeld/controller/metadata"
)

// Reassignment is a request for other replicas of a partition. If Replicas is nil, the request cancels the reassignment
// that is in progress.
type Reassignment struct {
	TopicPartition
	Replicas []int32
}

// AlterPartitionReassignments begins and cancels reassignments, each independently. errs has one entry for each reassignment. From
// revision rev on, the Image shows the changes. The function completeReassignment decides when a reassignment ends.
//
// Without a cluster, no replica can be added, because no other broker could copy the partition. Restored metadata can have some to remove.
//
// Errors, as in ReplicationControlManager.alterPartitionReassignments: UnknownTopicOrPartition;
// NoReassignmentInProgress; InvalidReplicaAssignment; InvalidReplicationFactor if the number of replicas changes and
// factorMayChange is false; RequestTimedOut if ctx ended.
func (c *Controller) AlterPartitionReassignments(ctx context.Context, reassignments []Reassignment, factorMayChange bool) (errs []error, rev int64) {
	errs = make([]error, len(reassignments))
	rev = c.updateForClient(ctx, len(reassignments), func(img *metadata.Image, i int) (ch *change) {
		ch, errs[i] = c.planReassignment(img, reassignments[i], factorMayChange)
		return ch
	}, func(i int, err error) { errs[i] = err })
	return errs, rev
}

func (c *Controller) planReassignment(img *metadata.Image, r Reassignment, factorMayChange bool) (*change, error) {
	t, ok := img.Topic(r.Topic)
	if !ok {
		return nil, refuse(kerr.UnknownTopicOrPartition, "Unable to find a topic named %s.", r.Topic)
	}
	if r.Partition < 0 || int(r.Partition) >= len(t.Partitions) {
		return nil, refuse(kerr.UnknownTopicOrPartition, "Unable to find partition %s:%d.", r.Topic, r.Partition)
	}
	p := t.Partitions[r.Partition]
	if err := checkNoneAwaited(img, kerr.InvalidReplicaAssignment); err != nil {
		return nil, err
	}
	var next *reassignment
	if r.Replicas == nil {
		if !p.Reassigning() {
			return nil, refuseWithCode(kerr.NoReassignmentInProgress)
		}
		next = &reassignment{replicas: originalReplicas(p)}
	} else {
		if err := checkReplicas(img, r.Replicas); err != nil {
			return nil, err
		}
		if factor := len(originalReplicas(p)); !factorMayChange && len(r.Replicas) != factor {
			return nil, refuse(kerr.InvalidReplicationFactor, "The replication factor is changed from %d to %d", factor, len(r.Replicas))
		}
		if slices.Equal(r.Replicas, p.Replicas) && !p.Reassigning() {
			return nil, nil
		}
		if next = newReassignment(p.Replicas, r.Replicas); len(next.adding) > 0 && c.onlyWriter() {
			return nil, refuse(kerr.InvalidReplicaAssignment, "Replicas cannot be moved: this broker is not part of a cluster.")
		}
		if err := checkTakers(img, t, next.adding); err != nil {
			return nil, err
		}
	}
	state, changed := changePartition(p, partitionChange{reassign: next, eligible: img.Active, minInsync: minInsync(img, t)})
	if !changed {
		return nil, nil
	}
	// A cancellation drops the added replicas. If only they have all committed records, it must not give the partition to another replica.
	if r.Replicas == nil && !slices.Contains(p.ISR, state.Leader) && !slices.Contains(p.ELR, state.Leader) {
		return nil, refuse(kerr.InvalidReplicaAssignment, "Unable to revert partition assignment for %s:%d because it would require an "+
			"unclean leader election.", r.Topic, r.Partition)
	}
	ch := planPartition(img, t, r.Partition, state)
	ch.conds = append(ch.conds, registrations(img, next.adding)...) // see RemoveDrained
	return ch, nil
}

// reassignment has the new replicas of a partition. See metadata.PartitionState.
type reassignment struct {
	replicas, adding, removing []int32
	automatic                  bool
}

// newReassignment returns the reassignment from the current replicas to the target. Until the reassignment ends, the partition has
// the replicas of both lists, with the target replicas first.
func newReassignment(current, target []int32) *reassignment {
	notIn := func(list []int32) func(int32) bool { return func(id int32) bool { return !slices.Contains(list, id) } }
	in := func(list []int32) func(int32) bool { return func(id int32) bool { return slices.Contains(list, id) } }
	r := &reassignment{adding: without(target, in(current)), removing: without(current, in(target))}
	r.replicas = slices.Concat(target, without(current, notIn(r.removing)))
	return r
}

// originalReplicas returns the replicas that a partition had before its current reassignment. Without a reassignment, these are all
// replicas.
func originalReplicas(p metadata.PartitionState) []int32 {
	return without(p.Replicas, func(id int32) bool { return slices.Contains(p.Adding, id) })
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
	replicas, isr := without(p.Replicas, leaves), without(p.ISR, leaves)
	enough := len(isr) >= max(1, min(int(minInsync), len(replicas)))
	added := allFunc(p.Adding, func(id int32) bool { return slices.Contains(isr, id) })
	if !p.Reassigning() || !enough || !added || !slices.ContainsFunc(isr, eligible) {
		return p
	}
	p.Replicas, p.ISR = replicas, isr
	p.Adding, p.Removing = nil, nil
	return p
}
