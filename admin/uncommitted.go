package admin

import (
	"context"
	"slices"
)

// A consumer commits an offset only after it has read from a partition. So a lag that comes from the commits alone hides the partitions in
// which a group is furthest behind.

// findUncommitted sets Uncommitted. A share group has none, because by default it skips what was written before it came.
func (g *Group) findUncommitted(topics map[string]*Topic) {
	if g.Uncommitted = nil; !g.CommitsOffsets() {
		return
	}
	commits := g.byPlace()
	for _, name := range g.Topics() {
		if t := topics[name]; t != nil {
			for _, p := range t.Partitions {
				if at := commits[p.Place()]; at == nil || at.Offset < 0 {
					g.Uncommitted = append(g.Uncommitted, p)
				}
			}
		}
	}
}

// addUncommitted asks only for the starts of topics in which a group lacks an offset. Usually there are none.
func (c *Client) addUncommitted(ctx context.Context, groups []*Group, topics []*Topic, ends map[Place]int64) {
	byName, needed := make(map[string]*Topic), make(map[string]bool)
	for _, t := range topics {
		byName[t.Name] = t
	}
	for _, g := range groups {
		g.findUncommitted(byName)
		for _, p := range g.Uncommitted {
			needed[p.Topic] = true
		}
	}
	topics = slices.DeleteFunc(slices.Clone(topics), func(t *Topic) bool { return !needed[t.Name] })
	setOffsets(topics, c.ListOffsets(ctx, topics, Earliest), ends)
}

// TotalLag is Lag plus all records of Uncommitted. It is -1 if it would be 0 although a part is unknown.
func (g *Group) TotalLag() int64 {
	if len(g.Uncommitted) == 0 {
		return g.Lag()
	}
	sum, unknown := max(g.Lag(), 0), slices.ContainsFunc(g.Commits, func(c *Commit) bool { return c.End < 0 })
	for _, p := range g.Uncommitted {
		sum, unknown = sum+p.Records(), unknown || p.Start < 0 || p.End < 0
	}
	if sum == 0 && unknown {
		return -1
	}
	return sum
}

// Position is a Commit with its part of Group.TotalLag.
type Position struct {
	Commit
	TotalLag int64 // -1: unknown
}

// Positions returns Commits and Uncommitted as one list, sorted by topic and partition.
func (g *Group) Positions() (all []Position) {
	commits := g.byPlace()
	for _, p := range g.Uncommitted {
		at := Position{Commit{Place: p.Place(), Offset: -1, End: p.End}, -1}
		if p.Start >= 0 && p.End >= 0 {
			at.TotalLag = p.Records()
		}
		if assigned := commits[at.Place]; assigned != nil {
			at.Client = assigned.Client
			delete(commits, at.Place)
		}
		all = append(all, at)
	}
	for _, c := range commits {
		all = append(all, Position{*c, c.Lag()})
	}
	slices.SortFunc(all, func(a, b Position) int { return a.compare(b.Place) })
	return all
}
