package metadata

import (
	"slices"
	"strconv"

	"blumfeld/controller/store"
)

// This file has the states of a cluster whose metadata was rebuilt; see controller.Controller.Undecide.

// EpochGap is added to leader epochs after changes were lost, because logs, clients and share groups can know later ones.
const EpochGap = 100_000

const skippedKey = Prefix + "skipped"

// Age orders Images like their revisions, but also after the store has gone back and SkipRevisions has answered that.
func (i *Image) Age() int64 { return i.revision + i.skipped }

// SkipRevisions returns the write after which Age is at least `floor` above the revision.
func (i *Image) SkipRevisions(floor int64) store.Op {
	return store.Put(skippedKey, strconv.AppendInt(nil, max(i.skipped, floor), 10))
}

// noProcess is the incarnation of an awaited broker. Those of processes are random.
const noProcess = "awaited at start"

// AwaitedBroker returns the registration that stands for a broker until it has named its logs.
func AwaitedBroker(id int32) Broker {
	return Broker{ID: id, Incarnation: [16]byte([]byte(noProcess)), Fenced: true, Unclean: true}
}

// Awaited reports whether the registration comes from AwaitedBroker.
func (b Broker) Awaited() bool { return string(b.Incarnation[:]) == noProcess }

// AwaitedBrokers returns the brokers that can have logs of which the metadata does not know.
func (i *Image) AwaitedBrokers() (ids []int32) {
	for _, b := range i.Brokers() {
		if b.Awaited() {
			ids = append(ids, b.ID)
		}
	}
	return ids
}

// Undecided reports whether the partition has had no leader since the metadata was rebuilt.
func (p PartitionState) Undecided() bool {
	return p.Leader == NoLeader && len(p.ISR)+len(p.ELR)+len(p.LastKnownELR) == 0 && !p.Damaged
}

// Undecided reports whether any partition is.
func (i *Image) Undecided() bool {
	for t := range i.Topics() {
		if slices.ContainsFunc(t.Partitions, PartitionState.Undecided) {
			return true
		}
	}
	return false
}
