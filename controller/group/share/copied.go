package share

import (
	"maps"
	"slices"
)

// This file has the part of a group that knows which states a mirror may replace.

// Owns reports whether a state belongs to the clients of this cluster: a member subscribes to its topic or did so, or an administrator has set it.
func (g *Group) Owns(name string, topic TopicID, partition int32) bool {
	has := func(all Partitions) bool {
		_, found := slices.BinarySearch(all[topic], partition)
		return found
	}
	return g.names[name] > 0 || !has(g.head.Copied) && (has(g.head.Initialized) || has(g.head.Unsure))
}

// Copy begins a new epoch for states that come from a mirror. The members can stay, because they read other topics.
func (g *Group) Copy(list []Start) {
	g.head.StateEpoch++
	g.head.Copied, g.changed = with(g.head.Copied, byTopic(list)), true
}

// Claim ends the copying of states.
func (g *Group) Claim(list []Start) { g.claim(byTopic(list)) }

func (g *Group) claim(partitions Partitions) {
	if rest := minus(g.head.Copied, partitions); !maps.EqualFunc(rest, g.head.Copied, slices.Equal) {
		g.head.Copied, g.changed = rest, true
	}
}

func (g *Group) claimTopics(names []string, topics Topics) {
	if len(g.head.Copied) == 0 {
		return
	}
	for _, name := range names {
		if id, _, ok := topics.Topic(name); ok && g.head.Copied[id] != nil {
			g.claim(Partitions{id: g.head.Copied[id]})
		}
	}
}

// DiscardCopies is Discard for single partitions that the group does not own.
func (g *Group) DiscardCopies(list []Start) Partitions {
	gone := byTopic(list)
	g.Copy(list) // so that a failed deletion can be repeated
	g.setStates(minus(g.head.Initialized, gone), with(g.head.Unsure, gone))
	return gone
}
