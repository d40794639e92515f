package share

import (
	"maps"
	"slices"
)

// This file has the part of a group that knows the states of the share coordinator.

// AllInitialized returns the partitions whose state is initialized.
func (g *Group) AllInitialized() Partitions { return g.head.Initialized }

// States returns all partitions that may have a state.
func (g *Group) States() Partitions { return with(g.head.Initialized, g.head.Unsure) }

// Missing returns the partitions whose state the caller has to initialize. Each heartbeat updates this list.
func (g *Group) Missing() []Start { return g.view.missing }

// StateEpoch returns the epoch of the states that the caller initializes now.
func (g *Group) StateEpoch() int32 { return g.head.StateEpoch }

// Reinitialize begins a new epoch, so that states can be initialized again. The group must have no members.
func (g *Group) Reinitialize() {
	g.head.StateEpoch++
	g.nextEpoch()
	g.head.AssignmentEpoch = g.head.Epoch
}

// Initialize notes that the share coordinator will initialize the state of partitions. The caller stores this change before it asks the share
// coordinator.
func (g *Group) Initialize(list []Start) {
	g.setStates(g.head.Initialized, with(g.head.Unsure, minus(byTopic(list), g.head.Initialized)))
}

// Initialized notes that the share coordinator has initialized the state of partitions. It leaves out topics that were deleted since the call of
// Initialize.
func (g *Group) Initialized(list []Start) {
	added := byTopic(list)
	added = minus(added, minus(added, g.States()))
	g.setStates(with(g.head.Initialized, added), minus(g.head.Unsure, added))
}

// Discard begins to delete the states of topics, and returns their partitions. From now on the group cannot assign these partitions. If a member
// needs them later, the group initializes them again. The caller stores this change before it asks the share coordinator to delete the states.
// Otherwise, after a failure, the group could assign partitions that have no state any more.
func (g *Group) Discard(topics []TopicID) Partitions {
	gone, all, rest := make(Partitions), g.States(), maps.Clone(g.head.Initialized)
	for _, id := range topics {
		if list, ok := all[id]; ok {
			gone[id] = list
			delete(rest, id)
		}
	}
	if len(gone) > 0 {
		g.head.StateEpoch++
		g.changed = true
		g.setStates(rest, with(g.head.Unsure, gone))
	}
	return gone
}

// Discarded notes that the share coordinator has no state of the partitions any more.
func (g *Group) Discarded(gone Partitions) {
	g.setStates(g.head.Initialized, minus(g.head.Unsure, gone))
	g.claim(gone)
}

// Add adds partitions whose states the share coordinator has. The argument `epoch` is the highest epoch of these states. The group does not know
// these partitions if its own stored state was lost.
func (h *Head) Add(epoch int32, partitions Partitions) {
	h.StateEpoch = max(h.StateEpoch, epoch)
	h.Initialized, h.Unsure = with(h.Initialized, partitions), minus(h.Unsure, partitions)
}

func (g *Group) setStates(initialized, unsure Partitions) {
	same := func(a, b Partitions) bool { return maps.EqualFunc(a, b, slices.Equal) }
	if !same(initialized, g.head.Initialized) {
		g.head.Initialized, g.changed, g.view = initialized, true, view{revision: -1}
	}
	if !same(unsure, g.head.Unsure) {
		g.head.Unsure, g.changed = unsure, true
	}
}

func byTopic(list []Start) Partitions {
	all := make(Partitions)
	for _, s := range list {
		all[s.Topic] = append(all[s.Topic], s.Partition)
	}
	return with(nil, all)
}

// with returns the partitions of both arguments.
func with(a, b Partitions) Partitions {
	all := make(Partitions, len(a)+len(b))
	maps.Copy(all, a)
	for topic, partitions := range b {
		if merged := slices.Concat(all[topic], partitions); len(merged) > 0 {
			slices.Sort(merged)
			all[topic] = slices.Compact(merged)
		}
	}
	return all
}

// minus returns the partitions of a that are not in b.
func minus(a, b Partitions) Partitions {
	rest := make(Partitions, len(a))
	for topic, partitions := range a {
		left := slices.DeleteFunc(slices.Clone(partitions), func(p int32) bool {
			_, found := slices.BinarySearch(b[topic], p)
			return found
		})
		if len(left) > 0 {
			rest[topic] = left
		}
	}
	return rest
}
