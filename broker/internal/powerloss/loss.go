package powerloss

import (
	"encoding/hex"
	"slices"

	"blumfeld/controller/metadata"
)

// loss has the last leader epochs before a power loss. They tell earlier records and commits from later ones.
type loss struct {
	// Exposed has the replicas that may have lost records, by topic id and partition.
	Exposed map[string]map[int32]int32 `json:"exposed"`
	// Commits has the partitions of __consumer_offsets.
	Commits map[int32]int32 `json:"commits"`
}

// newLoss describes a power loss that has ended the current leader epochs.
func (s *Start) newLoss() loss {
	o := s.o
	l := loss{Exposed: make(map[string]map[int32]int32), Commits: make(map[int32]int32)}
	for t := range o.Image().Topics() {
		epochs := make(map[int32]int32)
		for i, p := range t.Partitions {
			copiedAgain := p.Copy.Foreign()
			if slices.Contains(p.Replicas, o.NodeID) && !copiedAgain {
				epochs[int32(i)] = p.LeaderEpoch
			}
		}
		if t.Name == metadata.ConsumerOffsetsTopic {
			l.Commits = epochs
		}
		survives := o.FlushMessages(t) == 1 && len(s.corrupt) == 0
		if t.Name != metadata.TransactionStateTopic && !survives { // transactions are in the store
			l.Exposed[hex.EncodeToString(t.ID[:])] = epochs
		}
	}
	return l
}

func (l loss) lastEpoch(t *metadata.Topic, partition int32) (epoch int32, exposed bool) {
	epoch, exposed = l.Exposed[hex.EncodeToString(t.ID[:])][partition]
	return epoch, exposed
}

// cameAfterCommit reports whether the loss came after a leader epoch of a partition of __consumer_offsets.
func (l loss) cameAfterCommit(partition, epoch int32) bool {
	last, existed := l.Commits[partition]
	return existed && epoch <= last
}
