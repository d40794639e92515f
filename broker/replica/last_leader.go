package replica

// LedLast reports whether this broker leads the partition in a leader epoch, or has led it last and has no successor in this epoch. In both
// cases its log has all committed records, and follows no other.
func (p *Partition) LedLast(epoch int32) bool {
	p.mu.RLock()
	defer p.mu.RUnlock()
	if p.state.Leader == p.nodeID {
		return p.checkLeaderLocked(epoch) == nil
	}
	return !p.stopped && p.state.LeaderEpoch == epoch && p.state.LastLeader() == p.nodeID && !p.state.Copy.Awaits(p.nodeID)
}
