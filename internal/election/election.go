// Package election owns how the state of a partition changes: its leader, its ISR, and which other replicas may lead. It must not know the
// store, a clock or a log, so a search can call it.
package election

import (
	"slices"

	"blumfeld/controller/metadata"
)

// Kind is the way to choose a leader, as in Kafka's PartitionChangeBuilder.Election. See Change.Eligible
// for the replicas that can lead.
type Kind uint8

const (
	// Online keeps the leader if the leader is in the ISR and can lead. Otherwise it chooses the first replica in the ISR that
	// can lead. If the ISR has no such replica, it chooses from the ELR in the same way.
	Online Kind = iota
	// Preferred chooses the first replica if this replica is in the ISR and can lead. Otherwise it works like
	// Online.
	Preferred
	// Unclean works like Online. But if no replica in the ISR or the ELR can lead, it chooses the first of the remaining
	// replicas that can lead and did not begin with an empty log. Then records can be lost.
	Unclean
)

// Change is a requested change of a partition.
type Change struct {
	Kind      Kind
	ISR       []int32             // the new ISR; empty: no change
	Leaves    func(id int32) bool // reports whether a broker leaves the ISR; nil: no broker leaves it
	Lost      func(id int32) bool // reports whether a broker has lost records and must leave the ISR and the ELR; nil: no broker
	LostLog   []int32             // brokers that have returned without the log; they have also lost records
	Awaits    bool                // the logs of LostLog may come back
	Insists   bool                // with Awaits: the log of the last leader is awaited even if other replicas are as good
	Remains   bool                // a part of the logs of LostLog is left
	Returned  []int32             // brokers whose awaited log is back
	Compares  bool                // the partition can get a list Crashed, because all its brokers offer their logs
	Longest   []int32             // the replica with the longest log, if all offers are there; see LongestLog
	MinInsync int32               // min.insync.replicas; 0 means 1
	Eligible  func(id int32) bool // reports whether a broker can lead; only an active broker can lead
	Gone      func(id int32) bool // reports whether a broker is no longer registered, so it will never return; nil: no broker
	Recovered bool                // the leader has recovered from an unclean election
	Reelect   bool                // start a new leader epoch even if the leader stays
	Reassign  *Reassignment       // begins or cancels a reassignment; nil: no change
}

// Apply applies a change to a partition. It returns the next state, and whether the state has changed. Every
// change of a partition goes through this function. The rules come from Kafka's PartitionChangeBuilder:
//
//   - While the leader is in the ISR and can lead, only Preferred replaces it.
//   - A replica that leaves the ISR joins the ELR (eligible leader replicas, KIP-966) if the new ISR is smaller than
//     min.insync.replicas. The high watermark does not move while the ISR is that small, so the replica has all committed records.
//     When the ISR has min.insync.replicas members again, the ELR is cleared.
//   - If no replica in the ISR can lead, a replica in the ELR becomes the leader. Then the ISR has only this replica.
//   - A replica that lost records leaves the ISR and the ELR. If the ISR and the ELR are both empty, the last leader can lead again.
//     Then the partition is recovering (see PartitionState.Recovering). A topic with one replica depends on this rule after a crash.
//   - With Format4 the replica with the longest log leads instead of the last leader. It is not enough that the last leader has come back: it
//     may have lost more than the others, or its disk may be an old copy. See PartitionState.Crashed.
//   - A replica that began with an empty log cannot lead until it joins the ISR (see PartitionState.BeganEmpty). Otherwise the other
//     replicas would delete their records. There are two exceptions: the partition has only this replica, and its log is not awaited; or the election is unclean, and
//     each other replica began with an empty log too, or its broker is no longer registered. Deviation: Kafka elects the last leader even if
//     its disk is empty. Kafka's unclean elections even prefer the empty replicas of a reassignment.
//   - After an unclean election the ISR has only the new leader, the ELR is empty, and the partition is recovering.
//   - A reassignment ends when completeReassignment allows it. Then the removed replicas leave the partition, even if one of them is
//     the leader.
//   - The leader epoch grows when the leader changes, also when the partition loses its leader. A change of the ISR
//     alone does not change the leader epoch.
//   - The leader epoch also grows when a replica leaves the partition. The broker of this replica deletes its log, but its fetch session
//     can still confirm the old records for a moment. If the broker gets a replica again at this time, the new leader epoch makes the
//     leader refuse these fetches. Otherwise the broker could join the ISR with an empty log.
//   - The partition epoch grows with every change.
func Apply(p metadata.PartitionState, c Change) (metadata.PartitionState, bool) {
	next := p
	if len(c.ISR) > 0 {
		next.ISR = c.ISR
	}
	lost := func(id int32) bool { return c.Lost != nil && c.Lost(id) || slices.Contains(c.LostLog, id) }
	next.ISR = Without(next.ISR, func(id int32) bool { return lost(id) || c.Leaves != nil && c.Leaves(id) })
	if c.Reassign != nil {
		next.Replicas, next.Adding, next.Removing = c.Reassign.Replicas, c.Reassign.Adding, c.Reassign.Removing
		next.Automatic = c.Reassign.Automatic
		next.ISR = Without(next.ISR, func(id int32) bool { return !slices.Contains(next.Replicas, id) })
	}
	next = completeReassignment(next, c.MinInsync, c.Eligible)
	next.Automatic = next.Automatic && next.Reassigning()
	next.ELR, next.ELRMin = eligibleReplicas(p, next, max(c.MinInsync, 1), lost)
	added := Without(next.Replicas, func(id int32) bool { return slices.Contains(p.Replicas, id) })
	earlier := Without(p.BeganEmpty, func(id int32) bool { return slices.Contains(c.LostLog, id) })
	if next.BeganEmpty = slices.Concat(earlier, c.LostLog, added); c.Remains {
		next.BeganEmpty = slices.Concat(c.LostLog, earlier, added)
	}
	next.BeganEmpty = Without(next.BeganEmpty, func(id int32) bool { return slices.Contains(c.Returned, id) })
	next.Crashed = crashedReplicas(p, next, c)
	next.Awaited = awaitedReplicas(p, next, c)
	leader, unclean := elect(next, c)
	switch {
	case unclean:
		next.ISR, next.ELR, next.ELRMin, next.Recovering = []int32{leader}, nil, 0, true
	case leader != metadata.NoLeader && !slices.Contains(next.ISR, leader): // the leader comes from the ELR
		next.ISR = []int32{leader}
		next.ELR, next.ELRMin = eligibleReplicas(next, next, max(c.MinInsync, 1), lost)
	}
	next.BeganEmpty = Without(next.BeganEmpty, func(id int32) bool { return slices.Contains(next.ISR, id) || !slices.Contains(next.Replicas, id) })
	if next.Crashed = crashedReplicas(p, next, c); unclean {
		next.Crashed = nil
	} else if len(next.Crashed) > 0 {
		next.ELRMin = max(c.MinInsync, 1, p.ELRMin)
	}
	if c.Recovered && leader == p.Leader {
		next.Recovering = false
	}
	switch {
	case leader != metadata.NoLeader:
		next.LastKnownELR, next.Awaited, next.Offers = nil, nil, nil
	case p.Leader != metadata.NoLeader:
		next.LastKnownELR = []int32{p.Leader}
	}
	replicaLeft := slices.ContainsFunc(p.Replicas, func(id int32) bool { return !slices.Contains(next.Replicas, id) })
	if leader != p.Leader || replicaLeft || c.Reelect && leader != metadata.NoLeader {
		next.Leader = leader
		for _, o := range p.Offers { // a log can be ahead of rebuilt metadata
			if p.Undecided() {
				o.LeaderEpoch += metadata.EpochGap
			}
			next.LeaderEpoch = max(next.LeaderEpoch, o.LeaderEpoch)
		}
		next.LeaderEpoch++
	}
	if unclean {
		next.UncleanEpoch = next.LeaderEpoch
	}
	if replicaLeft && p.Copy != nil {
		next.Copy = new(*p.Copy)
		next.Copy.Uncleared = Without(p.Copy.Uncleared, func(id int32) bool { return !slices.Contains(next.Replicas, id) })
	}
	if next.Equal(p) {
		return p, false
	}
	next.PartitionEpoch++
	next.ModRevision = 0
	return next, true
}

// Without returns the brokers for which the function `leaves` returns false. If no broker leaves the list, the result is the slice
// `ids` itself, not a copy.
func Without(ids []int32, leaves func(id int32) bool) []int32 {
	if !slices.ContainsFunc(ids, leaves) {
		return ids
	}
	return slices.DeleteFunc(slices.Clone(ids), leaves)
}

// eligibleReplicas returns the ELR that belongs to the ISR of the state `next`. p is the old state. The result `relied` is the new
// ELRMin: the highest value of min.insync.replicas since the partition got an ELR. If the leader used a lower value, it could commit
// records that a member of the ELR does not have.
func eligibleReplicas(p, next metadata.PartitionState, minInsync int32, lost func(int32) bool) (elr []int32, relied int32) {
	if len(next.ISR) >= min(int(minInsync), next.Expected()) {
		return nil, 0
	}
	for _, id := range next.Replicas {
		if (slices.Contains(p.ISR, id) || slices.Contains(p.ELR, id)) && !slices.Contains(next.ISR, id) && !lost(id) {
			elr = append(elr, id)
		}
	}
	if len(elr) == 0 {
		return nil, 0
	}
	return elr, max(minInsync, p.ELRMin)
}

// crashedReplicas returns the list Crashed that belongs to the ISR of the state `next`. p is the old state.
func crashedReplicas(p, next metadata.PartitionState, c Change) (crashed []int32) {
	if p.Undecided() && len(next.ISR) == 0 { // any log can be the complete one
		return Without(next.Replicas, func(id int32) bool { return slices.Contains(next.BeganEmpty, id) })
	}
	if len(next.Replicas) == 1 || len(next.ISR) >= min(int(max(c.MinInsync, 1)), next.Expected()) {
		return nil
	}
	for _, id := range next.Replicas {
		wasComplete := slices.Contains(p.ISR, id) || slices.Contains(p.ELR, id)
		joins := c.Compares && (wasComplete && c.Lost != nil && c.Lost(id) || slices.Contains(c.Returned, id))
		if (joins || slices.Contains(p.Crashed, id)) && !slices.Contains(next.ISR, id) && !slices.Contains(c.LostLog, id) {
			crashed = append(crashed, id)
		}
	}
	return crashed
}

// awaitedReplicas returns the list Awaited of the state `next`, in case that it gets no leader. p is the old state.
func awaitedReplicas(p, next metadata.PartitionState, c Change) (awaited []int32) {
	for _, id := range next.Replicas {
		stays := slices.Contains(p.Awaited, id) && !slices.Contains(c.Returned, id)
		if slices.Contains(c.LostLog, id) {
			couldLead := slices.Contains(slices.Concat(p.ISR, p.ELR, p.Crashed, p.LastKnownELR), id) && !slices.Contains(p.BeganEmpty, id)
			replaced := len(next.ISR)+len(next.ELR)+len(next.Crashed) > 0 && !(c.Insists && slices.Contains(lastLeader(p), id))
			stays = c.Awaits && (stays || couldLead) && !replaced
		}
		if stays {
			awaited = append(awaited, id)
		}
	}
	return awaited
}

// elect returns the next leader of a partition, or NoLeader. p already has the next ISR and the next ELR, but still the old
// leader. `unclean` reports whether records can be missing on the next leader.
func elect(p metadata.PartitionState, c Change) (leader int32, unclean bool) {
	candidates := make([]int32, 0, len(p.Replicas)+2)
	if c.Kind == Preferred {
		candidates = append(candidates, p.Replicas[:min(1, len(p.Replicas))]...)
	}
	candidates = append(append(candidates, p.Leader), p.Replicas...)
	for _, complete := range [][]int32{p.ISR, p.ELR} {
		if i := slices.IndexFunc(candidates, func(id int32) bool { return slices.Contains(complete, id) && c.Eligible(id) }); i >= 0 {
			return candidates[i], false
		}
	}
	others := p.Replicas
	if c.Kind != Unclean {
		others = nil
		if len(p.ISR) == 0 && len(p.ELR) == 0 {
			if others = c.Longest; len(p.Crashed) == 0 {
				others = lastLeader(p)
			}
		}
	}
	beganEmpty := func(id int32) bool { return slices.Contains(p.BeganEmpty, id) }
	hasNothing := func(id int32) bool { return beganEmpty(id) || c.Gone != nil && c.Gone(id) }
	switch {
	case len(p.Replicas) == 1: // no other replica can have the records
		others = Without(others, func(id int32) bool { return slices.Contains(p.Awaited, id) })
	case c.Kind == Unclean && allFunc(p.Replicas, hasNothing):
		others = p.BeganEmpty // the first of them has kept a part of its log, or has had the most time to copy records
	default:
		others = Without(others, beganEmpty)
	}
	if i := slices.IndexFunc(others, c.Eligible); i >= 0 {
		return others[i], true
	}
	return metadata.NoLeader, false
}

// lastLeader returns a list with the last leader of a partition. The list is empty if the last leader has no replica of the
// partition any more.
func lastLeader(p metadata.PartitionState) []int32 {
	last := p.LastKnownELR
	if p.Leader != metadata.NoLeader {
		last = []int32{p.Leader}
	}
	return Without(last, func(id int32) bool { return !slices.Contains(p.Replicas, id) })
}

func allFunc(ids []int32, holds func(id int32) bool) bool {
	return !slices.ContainsFunc(ids, func(id int32) bool { return !holds(id) })
}
