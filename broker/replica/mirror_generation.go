package replica

import (
	"errors"
	"fmt"

	"blumfeld/controller/metadata"
	"blumfeld/logstore"
)

// A mirror is a read-only copy of another cluster's topics. Whenever it resets a partition to copy it from scratch, the
// partition's mirror generation increases. Packages metadata and logstore call this number History.
//
// A Partition and its log belong to one generation. On a reset, Set.Apply opens an empty log and keeps the old one as a
// stray: a directory that stays on disk but belongs to no replica. The generation is stored in the partition directory,
// so a replica also detects a reset if it was offline or has a stale disk.

// mirrorResetPending reports whether the metadata lists a replica as possibly still having its log from before a mirror
// reset. Such a replica neither leads nor follows.
func mirrorResetPending(mirror *metadata.Copy, replica int32) bool { return mirror.Awaits(replica) }

// Edition returns the pair of topic ID and mirror generation that identifies the replica's records.
func (p *Partition) Edition() metadata.Edition {
	return metadata.Edition{Topic: p.TopicID(), History: p.generation}
}

// WasUncleared reports whether any replica on this broker has had a pending mirror reset since startup.
func (s *Set) WasUncleared() bool { return s.sawMirrorReset.Load() }

// Clear completes a mirror reset on this replica. Apply has already replaced the log, so Clear only syncs the log
// directory to keep a crash from restoring the old log. It returns the partition state whose generation is now durable.
func (s *Set) Clear(topic TopicID, partition int32) (state metadata.PartitionState, err error) {
	t, ok := s.Image().TopicByID(topic)
	if !ok || int(partition) >= len(t.Partitions) {
		return state, errPartitionChanged
	}
	p, err := s.GetByID(topic, t.Name, partition)
	if err != nil {
		return state, err
	}
	state = t.Partitions[partition]
	if p.generation != state.History {
		return state, errPartitionChanged
	}
	return state, p.Log().Dir().SyncNames() // fsync the directory entries
}

// stopOldGenerations takes the partitions with an outdated mirror generation offline, so that Apply reopens them.
func (s *Set) stopOldGenerations(t *metadata.Topic, h *hostedTopic) {
	for n := range min(len(h.partitions), len(t.Partitions)) {
		p := h.partitions[n]
		if p == nil || p.generation >= t.Partitions[n].History {
			continue
		}
		stopped := s.takeOffline(p, p.Log())
		if !stopped {
			stopped = s.takeOffline(p, p.Log()) // a directory move may just have replaced the log
		}
		if !stopped {
			s.needsRetry.Store(true) // the move cannot stop yet
		}
	}
}

// retryMirrorResets stops the outdated partitions that Apply could not. The caller must hold applyMu and reopen them.
func (s *Set) retryMirrorResets() {
	for t := range s.Image().Topics() {
		s.mu.RLock()
		h := s.topics[t.Name]
		s.mu.RUnlock()
		if h != nil {
			s.stopOldGenerations(t, h)
		}
	}
}

// needsGenerationCheck reports whether a log's mirror generation can differ from its partition's, which requires a
// mirror or a metadata restore. Other logs skip the disk read.
func needsGenerationCheck(state metadata.PartitionState) bool {
	mirrored := state.History != 0
	restored := state.LeaderEpoch >= metadata.EpochGap // a restore adds EpochGap to the leader epoch
	return mirrored || restored
}

// openLog opens or creates a replica's log in the partition's current mirror generation. It fails without touching the
// files if the replica is on hold after losing records; see Hold.
func (s *Set) openLog(task openTask) (*logstore.Log, error) {
	state := task.topic.Partitions[task.partition]
	if !needsGenerationCheck(state) || s.isOnHold(task.topic, task.partition) {
		return s.openUnlessOnHold(task)
	}
	if err := s.resolveGenerationMismatch(task); err != nil {
		return nil, err
	}

	log, err := s.openUnlessOnHold(task)
	_, missingRecords := errors.AsType[*logstore.Shortfall](err) // the error type for an incomplete log
	if missingRecords && mirrorResetPending(state.Copy, s.opts.NodeID) {
		// The replica has received no records in this generation, so it can safely start empty.
		if err := task.dir.SetAside(task.topic.Name, task.partition); err != nil {
			return nil, err
		}
		log, err = s.openUnlessOnHold(task)
	}
	if err != nil {
		return nil, err
	}
	if state.History == 0 {
		return log, nil
	}

	stored, err := log.History()
	if err != nil {
		return nil, err
	}
	if stored != state.History {
		if err := log.SetHistory(state.History); err != nil {
			return nil, err
		}
	}
	return log, nil
}

// resolveGenerationMismatch turns a log from a different mirror generation into a stray. It fails instead if the log is
// newer than the metadata and the partition may depend on it.
func (s *Set) resolveGenerationMismatch(task openTask) error {
	state := task.topic.Partitions[task.partition]
	stored, err := task.dir.History(task.topic.Name, task.partition)
	if err != nil {
		return err
	}
	if stored == state.History {
		return nil
	}

	mayBeNeeded := state.Leader == metadata.NoLeader || isElectable(state, s.opts.NodeID)
	if stored > state.History && mayBeNeeded {
		return fmt.Errorf("mirrored log is newer than the cluster metadata: "+
			"stop the node and run `blumfeld recover --replace` or `blumfeld restore --replace`: %w",
			errPartitionChanged)
	}
	if stored != logstore.NoHistory || mirrorResetPending(state.Copy, s.opts.NodeID) {
		return task.dir.SetAside(task.topic.Name, task.partition)
	}
	return nil
}

// openFuture opens the future log for a directory move. A future log left over from a different mirror generation is
// discarded rather than resumed.
func (p *Partition) openFuture(to *logstore.Dir, cfg logstore.Config) (*logstore.Log, error) {
	future, err := to.OpenFuture(p.topic, p.id, p.TopicID(), cfg)
	if err != nil || p.generation == 0 {
		return future, err
	}
	stored, err := future.History()
	if err != nil {
		return nil, errors.Join(err, to.Delete(future))
	}
	if stored == p.generation {
		return future, nil
	}

	if future.Offsets().LogEnd > 0 {
		if err := to.Delete(future); err != nil {
			return nil, err
		}
		return p.openFuture(to, cfg)
	}
	if err := future.SetHistory(p.generation); err != nil {
		return nil, errors.Join(err, to.Delete(future))
	}
	return future, nil
}

// setAsideOldGeneration turns the log of a reassigned replica into a stray if it may be from an earlier mirror
// generation, whose records the new replicas did not copy. If it returns true, the caller must not delete the log.
func (s *Set) setAsideOldGeneration(image *metadata.Image, d *logstore.Dir, l logstore.FoundLog) bool {
	current := image.Edition(l.TopicID, l.Partition).History
	if current == 0 {
		return false
	}
	if d.Offline() != nil {
		return true // the generation is unknown, and the next startup turns the log into a stray
	}
	if stored, err := d.History(l.Topic, l.Partition); err == nil && stored == current {
		return false
	}
	if err := d.SetAside(l.Topic, l.Partition); err != nil {
		s.opts.Logger.Error("failed to rename stray log", "topic", l.Topic, "partition", l.Partition, "err", err)
	}
	return true
}
