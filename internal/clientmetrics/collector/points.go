package collector

import (
	"cmp"
	"math"
	"slices"
	"time"

	"blumfeld/internal/clientmetrics"
)

// maxPoints bounds the series of one client.
const maxPoints = 2000

// keep makes a push the last one of its instance.
func (c *Collector) keep(n *instance, p push, points []clientmetrics.Point, now time.Time) {
	c.forget(n)
	room := c.room()
	n.client.Dropped = p.dropped + max(len(points)-room, 0)
	n.client.Group, n.client.Member, n.client.Closed, n.kept = cmp.Or(p.group, n.client.Group), cmp.Or(p.member, n.client.Member), n.terminating, now
	n.client.Points = append([]clientmetrics.Point(nil), points[:min(len(points), room)]...)
	c.series, c.pushers = c.series+len(n.client.Points), c.pushers+1
}

// merge returns the points after a push, the most useful first. Sums stay, because franz-go leaves out those that have not changed.
func merge(before []clientmetrics.Point, p push) []clientmetrics.Point {
	bySeries := make(map[clientmetrics.Series]clientmetrics.Point, len(p.points))
	for _, old := range before {
		if old.Sum {
			bySeries[old.Series] = old
		}
	}
	for _, s := range p.points {
		if s.delta {
			s.Value += bySeries[s.Series].Value
		}
		if !math.IsInf(s.Value, 0) {
			bySeries[s.Series] = s.Point
		}
	}
	standard := standardNames()
	var ranks [3][]clientmetrics.Point
	for s, point := range bySeries {
		switch {
		case standard[s.Name] && s.Topic == "":
			ranks[0] = append(ranks[0], point)
		case s == clientmetrics.Series{Name: s.Name}:
			ranks[1] = append(ranks[1], point)
		default:
			ranks[2] = append(ranks[2], point)
		}
	}
	for _, points := range ranks {
		slices.SortFunc(points, func(a, b clientmetrics.Point) int {
			if a.Name != b.Name {
				return cmp.Compare(a.Name, b.Name)
			}
			return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition), cmp.Compare(a.Node, b.Node), cmp.Compare(a.Other, b.Other))
		})
	}
	return slices.Concat(ranks[:]...)
}

func standardNames() map[string]bool {
	names := make(map[string]bool)
	for _, m := range clientmetrics.Standard() {
		names[m.Name] = true
	}
	return names
}

// room returns how many series a further instance may have: half of what is free, or else an equal share that leaves one for the next
// client. So a new client finds room, at the latest when the others have pushed again.
func (c *Collector) room() int {
	free := c.MaxSeries - c.series
	return min(maxPoints, free, max(free/2, c.MaxSeries/(c.pushers+2), 1))
}

// forget drops the last push of an instance.
func (c *Collector) forget(n *instance) {
	if !n.kept.IsZero() {
		c.series, c.pushers = c.series-len(n.client.Points), c.pushers-1
		n.client.Points, n.kept = nil, time.Time{}
	}
}
