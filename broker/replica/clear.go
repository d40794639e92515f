package replica

import "blumfeld/controller/metadata"

// WasUncleared reports whether this broker has ever been in metadata.Copy.Uncleared since its start.
func (s *Set) WasUncleared() bool { return s.uncleared.Load() }

// Clear leaves an empty log to a replica that is in metadata.Copy.Uncleared, and keeps its records as a stray. It returns the state for which
// this holds. The log stays empty until the broker has taken itself from the list.
func (s *Set) Clear(topic TopicID, partition int32) (state metadata.PartitionState, err error) {
	s.applyMu.Lock()
	defer s.applyMu.Unlock()
	t, ok := s.Image().TopicByID(topic)
	if !ok || int(partition) >= len(t.Partitions) || !t.Partitions[partition].Copy.Awaits(s.opts.NodeID) {
		return state, errNeeded
	}
	p, err := s.GetByID(topic, t.Name, partition)
	if err != nil {
		return state, err
	}
	state, log := t.Partitions[partition], p.Log()
	// If the set has not seen a deletion, the partition has the state of an earlier topic.
	if _, used := log.LatestEpoch(); !used && log.Offsets().LogEnd == 0 && p.State().Equal(state) {
		return state, nil
	}
	return state, s.replace(p, log)
}
