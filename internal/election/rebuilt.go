package election

import (
	"slices"

	"blumfeld/controller/metadata"
)

// Undecided returns the state of a partition whose metadata is only a hint, so that the logs decide.
func Undecided(replicas []int32, leaderEpoch int32) metadata.PartitionState {
	return metadata.PartitionState{Leader: metadata.NoLeader, LeaderEpoch: leaderEpoch, Replicas: replicas, Crashed: replicas}
}

// Claimed returns the state of an undecided partition after a broker has said whether it has a log. A replica without one gets an empty log,
// which must not pass for a complete one.
func Claimed(p metadata.PartitionState, broker int32, hasLog bool) (metadata.PartitionState, bool) {
	next, listed := p, slices.Contains(p.Replicas, broker)
	next.BeganEmpty = Without(p.BeganEmpty, func(id int32) bool { return id == broker })
	if listed && !hasLog {
		next.BeganEmpty = append(slices.Clip(next.BeganEmpty), broker)
	} else if !listed && hasLog {
		next.Replicas, next.Awaited = append(slices.Clip(p.Replicas), broker), nil
	}
	if next.Crashed = crashedReplicas(p, next, Change{}); next.Equal(p) {
		return p, false
	}
	next.PartitionEpoch++
	return next, true
}
