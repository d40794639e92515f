package metadata

import "slices"

// LastLeader returns the leader. Without one it returns the broker that has led last, if this still has all committed records, or NoLeader.
func (p PartitionState) LastLeader() int32 {
	if p.Leader == NoLeader && len(p.LastKnownELR) > 0 && slices.Contains(p.ELR, p.LastKnownELR[0]) {
		return p.LastKnownELR[0]
	}
	return p.Leader
}
