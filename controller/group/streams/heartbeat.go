package streams

import (
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"blumfeld/controller/group/membership"
	"blumfeld/internal/grouphistory"
)

// Config has the settings of a group.
type Config struct {
	Session   time.Duration // a member without a heartbeat for this time is removed
	Heartbeat time.Duration // the time between two heartbeats of a member
	// Initial is the time that an empty group waits for more members after the first one, before it computes the first target.
	Initial time.Duration
	// Assignment is the minimum time between two computations of the target after the first one; see [membership.List.Pause].
	Assignment time.Duration
	MaxSize    int // the maximum number of members
	Standbys   int // the number of standby tasks for each task with state
	Settings
	// Tags are the names of the tags that each member should have. No assignor of Apache Kafka uses them yet.
	Tags []string
}

// Settings are settings that only the members use. The group passes them on in each Answer.
type Settings struct {
	OffsetInterval time.Duration // the time between two reports of the offsets in a Heartbeat
	RecoveryLag    int64         // a member that lacks at most so many records of a task's state can run the task; -1: unknown
}

// Heartbeat is a request of a member. If a field is nil, its value has not changed since the previous request.
type Heartbeat struct {
	MemberID             string
	Epoch                int32 // 0: the member joins; -1: it leaves; -2: a static member leaves, but will come back
	InstanceID, Rack     *string
	ClientID, ClientHost string
	RebalanceMs          int32     // -1: unchanged
	Topology             *Topology // not nil if the member joins
	ProcessID            *string
	Endpoint             *Endpoint
	Tags                 []KeyValue
	Owned                *Assignment // the tasks that the member owns now
	// The state of a task is in changelog topics. Offsets tells for each task how much of these topics the member has copied to its disk: the sum of
	// the offsets that it has reached. Ends has the sum of the end offsets of the same topics.
	Offsets, Ends map[Task]int64
	Shutdown      bool                // the member asks all members to stop
	EndpointEpoch int32               // the EndpointEpoch of the last Answer
	MaxBytes      membership.MaxBytes // the coordinator sets it
	RevokeBy      string              // the name of a rule that takes all tasks from the member, which is AtWork; "": none
}

// Answer is the response to a Heartbeat.
type Answer struct {
	MemberID string
	Epoch    int32
	Interval time.Duration // time until the next heartbeat
	Settings
	Status        []Status
	Assigned      *Assignment     // nil: unchanged
	Create        []InternalTopic // topics that the broker has to create, so that the tasks can run
	EndpointEpoch int32
	Endpoints     []EndpointPartitions // nil: unchanged
}

// EndpointPartitions has the partitions whose state an application can query at an Endpoint. They are sorted and grouped by topic.
type EndpointPartitions struct {
	Endpoint
	Active, Standby map[string][]int32
}

// Heartbeat handles a heartbeat. The caller stores the result of TakeChanges before it sends the answer.
func (g *Group) Heartbeat(r *Heartbeat, topics Topics, cfg *Config, now time.Time) (Answer, error) {
	if r.Epoch < 0 {
		return g.leave(r)
	}
	old, err := g.sender(r, cfg)
	if err != nil {
		return Answer{}, err
	}
	m := r.updated(old)
	if m != old || r.Epoch == 0 {
		err = r.MaxBytes.Check("member", r.MemberID, m.size(), maxDetails)
	}
	if err == nil && r.Topology != nil {
		err = r.MaxBytes.Check("topology", r.MemberID, r.Topology.size(), maxTopology)
	}
	if err != nil {
		return Answer{}, err
	}
	p, err := g.planFor(r.Topology, topics)
	if err == nil {
		err = p.check(r, old)
	}
	if err != nil {
		return Answer{}, err
	}

	// From here on the heartbeat cannot fail, so it may change the group.
	if g.Empty() {
		g.delayedTo = now.Add(cfg.Initial)
	}
	joins := g.members.Get(old.ID) == nil
	if joins || m != old || old.Epoch == membership.LeftForNow {
		g.admit(old, m, r.MemberID)
	}
	sameTopics := g.plan != nil && g.plan.hash == p.hash && g.plan.problem == nil && p.problem == nil
	moved := g.use(p, topics, cfg)
	changed := m.TopologyEpoch != old.TopologyEpoch || m.Rack != old.Rack || m.ProcessID != old.ProcessID || !slices.Equal(m.Tags, old.Tags)
	if joins || moved || changed {
		g.nextEpoch()
	}
	switch {
	case joins || old.Epoch == membership.LeftForNow:
		g.members.Note(g.members.Get(r.MemberID), grouphistory.Joined, "", "")
	case changed:
		g.members.Note(m, grouphistory.Rebalance, grouphistory.SettingsChanged, "")
	case moved && sameTopics:
		g.members.Note(nil, grouphistory.Rebalance, grouphistory.SettingsChanged, "")
	case moved:
		g.members.Note(nil, grouphistory.Rebalance, grouphistory.TopicsChanged, "")
	}
	g.report(r)
	if r.Shutdown && g.shutdown == "" {
		g.shutdown = r.MemberID
	}
	if next, _ := g.nextTarget(cfg); g.head.AssignmentEpoch < g.head.Epoch && !now.Before(next) {
		g.assign(cfg, now)
	}
	before := g.members.Get(r.MemberID)
	free := func(t Task, active bool) bool { return g.free(before, t, active) }
	after := before.moveTo(g.head.AssignmentEpoch, free, r.Owned)
	if r.RevokeBy != "" {
		after = g.revoked(before, r.RevokeBy)
	}
	if after != before {
		g.replace(after.ID, after)
	}
	g.beginSession(after, after != before, cfg, now)
	return g.answer(r, old, after, cfg, now), nil
}

func (g *Group) answer(r *Heartbeat, old, m *Member, cfg *Config, now time.Time) Answer {
	a := Answer{MemberID: m.ID, Epoch: m.Epoch, Interval: g.interval(m, cfg, now), Settings: cfg.Settings, Status: g.status(m, cfg), Create: g.plan.missing}
	changed := !old.Assigned.same(m.Assigned)
	// If the member owns other tasks than the assigned ones, it has missed the last response, or has not stopped and started all tasks yet.
	if r.Epoch == 0 || changed || r.Owned != nil && !r.Owned.same(m.Assigned) {
		a.Assigned = &m.Assigned
	}
	if m.Endpoint != old.Endpoint || changed && m.Endpoint != (Endpoint{}) {
		g.endpointEpoch++
	}
	if a.EndpointEpoch = g.endpointEpoch; a.EndpointEpoch != r.EndpointEpoch {
		a.Endpoints = g.endpoints()
	}
	return a
}

// nextTarget returns the time before which the group does not compute a target, and the setting that causes the delay.
func (g *Group) nextTarget(cfg *Config) (at time.Time, setting string) {
	at = g.assignedAt.Add(g.members.Pause(cfg.Assignment))
	if g.delayedTo.After(at) {
		return g.delayedTo, "initial rebalance delay"
	}
	return at, "assignment interval"
}

// planFor returns the plan for the group's topology. The parameter `joining` is the topology of a member that joins. As in Kafka, the topology of a
// group never changes. But a member with a lower topology epoch may join.
func (g *Group) planFor(joining *Topology, topics Topics) (*plan, error) {
	t := g.topology
	switch {
	case t == nil && joining == nil:
		return nil, membership.Refuse(kerr.InvalidRequest, "The group has no topology.")
	case t == nil:
		t = joining
	case joining != nil && joining.Epoch >= t.Epoch && !joining.equal(t):
		return nil, membership.Refuse(kerr.InvalidRequest, "Topology updates are not supported yet.")
	}
	if g.plan != nil && g.seen == topics.Revision() {
		return g.plan, nil
	}
	return newPlan(t, topics)
}

// use makes p the plan of the group. It reports whether the group needs a new target.
func (g *Group) use(p *plan, topics Topics, cfg *Config) bool {
	if g.topology == nil {
		g.setTopology(p.topology)
		g.unsaved, g.changed = p.topology, true
	}
	g.plan, g.seen = p, topics.Revision()
	var metadata uint64
	if p.problem == nil {
		metadata = p.hash ^ uint64(cfg.Standbys)<<1 | 1 // never 0
	}
	if metadata == g.head.Metadata {
		return false
	}
	g.head.Metadata, g.changed = metadata, true
	return true
}

// assign computes the target for the current epoch.
func (g *Group) assign(cfg *Config, now time.Time) {
	members := g.members.Sorted()
	for i, target := range assign(g.plan.work(), members, g.progress, cfg.Standbys) {
		if m := members[i]; !target.same(m.Target) {
			n := *m
			n.Target = target
			g.replace(m.ID, &n)
		}
	}
	g.head.AssignmentEpoch, g.assignedAt, g.changed = g.head.Epoch, now, true
}

// admit adds the new member m, or replaces the state `old` of a member by m. A static member that comes back gets the member id of its request.
func (g *Group) admit(old, m *Member, id string) {
	if old.Epoch == membership.LeftForNow {
		g.members.Note(old, grouphistory.Removed, grouphistory.Replaced, "")
		g.replace(old.ID, nil)
		n := *m
		n.ID, n.Epoch, n.PreviousEpoch = id, 0, 0
		m = &n
	}
	g.replace(id, m)
}

// report remembers how much state the sender of a heartbeat has.
func (g *Group) report(r *Heartbeat) {
	if r.Offsets == nil && r.Ends == nil {
		return
	}
	p := g.progress[r.MemberID]
	if r.Offsets != nil {
		p.offsets = r.Offsets
	}
	if r.Ends != nil {
		p.ends = r.Ends
	}
	g.progress[r.MemberID] = p
}

// interval returns the time until the next heartbeat. A member asks again soon while it waits for tasks or for a new target.
func (g *Group) interval(m *Member, cfg *Config, now time.Time) time.Duration {
	switch {
	case g.head.AssignmentEpoch < g.head.Epoch:
		next, _ := g.nextTarget(cfg)
		return g.members.Soon(next.Sub(now), cfg.Heartbeat)
	case m.State == Waiting:
		return g.members.Soon(0, cfg.Heartbeat)
	}
	return cfg.Heartbeat
}

// status returns the messages for a member.
func (g *Group) status(m *Member, cfg *Config) (list []Status) {
	add := func(s *Status) { list = append(list, *s) }
	if m.TopologyEpoch < g.topology.Epoch {
		add(status(StaleTopology, "The member's topology epoch %d is behind the group's topology epoch %d.", m.TopologyEpoch, g.topology.Epoch))
	}
	if g.head.AssignmentEpoch < g.head.Epoch {
		_, setting := g.nextTarget(cfg)
		add(status(AssignmentDelayed, "Assignment delayed due to the configured %s.", setting))
	}
	if g.plan.problem != nil {
		add(g.plan.problem)
	}
	if g.shutdown != "" {
		add(status(ShutdownApplication, "Streams group member %s encountered a fatal error and requested a shutdown for the entire application.", g.shutdown))
	}
	missing := slices.DeleteFunc(slices.Clone(cfg.Tags), func(name string) bool {
		return slices.ContainsFunc(m.Tags, func(t KeyValue) bool { return t.Key == name })
	})
	if len(missing) > 0 {
		add(status(MissingClientTags, "Missing required client tags for rack-aware standby assignment: [%s]. "+
			"Configure them via 'client.tag.<tagKey>' in your Streams config.", strings.Join(missing, ", ")))
	}
	return list
}
