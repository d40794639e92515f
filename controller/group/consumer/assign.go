package consumer

import (
	"maps"
	"slices"
	"time"

	"blumfeld/controller/group/assignor"
)

// preferredAssignor returns the assignor that most members prefer. If several have the most votes, the order in the configuration decides.
func (g *Group) preferredAssignor(cfg *Config) string {
	votes := make(map[string]int)
	for m := range g.members.All() {
		if m.Assignor != "" {
			votes[m.Assignor]++
		}
	}
	best := cfg.Assignors[0]
	for _, name := range cfg.Assignors {
		if votes[name] > votes[best] {
			best = name
		}
	}
	return best
}

// nextTarget returns the end of the pause after the last target.
func (g *Group) nextTarget(cfg *Config) time.Time {
	return g.assignedAt.Add(g.members.Pause(cfg.Assignment))
}

// assignIfDue computes a new target if the group has a new epoch, and the pause after the last target is over.
func (g *Group) assignIfDue(topics Topics, cfg *Config, now time.Time) {
	if g.head.AssignmentEpoch < g.head.Epoch && !now.Before(g.nextTarget(cfg)) {
		g.assign(topics, cfg, now)
	}
}

// assign computes the target for the current epoch.
func (g *Group) assign(topics Topics, cfg *Config, now time.Time) {
	g.resolvePatterns(topics, false)
	list := g.members.Sorted()
	members := make([]assignor.Member, len(list))
	racks := false
	for i, m := range list {
		members[i] = assignor.Member{ID: m.ID, InstanceID: m.InstanceID, Rack: m.Rack, Topics: g.ids(m, topics), Assigned: m.Target, Delay: g.delay(m, cfg, now)}
		racks = racks || m.Rack != ""
	}
	result := assignor.ByName(g.preferredAssignor(cfg))(g.assignorTopics(topics, racks), members)
	for i, m := range list {
		if !maps.EqualFunc(m.Target, result[i], slices.Equal) {
			n := *m
			n.Target = result[i]
			g.replace(m.ID, &n)
		}
	}
	g.head.AssignmentEpoch, g.head.Metadata, g.assignedAt, g.changed = g.head.Epoch, g.hash(topics), now, true
}

// delay returns the expected time until the next heartbeat of the member. Only then the member learns that it must release partitions. If the
// heartbeat is late, the client has perhaps stopped. Then its partitions become free only at the end of its session, so the result is the session
// timeout.
func (g *Group) delay(m *Member, cfg *Config, now time.Time) time.Duration {
	timeout := m.sessionTimeout(cfg)
	next := g.members.SessionEnd(m.ID).Add(cfg.Heartbeat - timeout)
	if next.Before(now) {
		return timeout
	}
	return next.Sub(now)
}
