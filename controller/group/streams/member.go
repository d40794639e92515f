package streams

import (
	"maps"
	"slices"

	"blumfeld/controller/group/membership"
)

// Task names a task. The task processes one partition of each topic that the subtopology reads: the partition with the number Partition.
type Task struct {
	Subtopology string
	Partition   int32
}

// Tasks is a set of tasks. For an active task of a member, the value is the epoch in which the member got it. Otherwise it is 0. Nobody changes
// Tasks after their first use.
type Tasks map[Task]int32

// Partitions returns the partitions by subtopology, in ascending order.
func (t Tasks) Partitions() map[string][]int32 {
	list := make(map[string][]int32)
	for task := range t {
		list[task.Subtopology] = append(list[task.Subtopology], task.Partition)
	}
	for _, numbers := range list {
		slices.Sort(numbers)
	}
	return list
}

func (t Tasks) overlap(other Tasks) bool {
	for task := range t {
		if _, ok := other[task]; ok {
			return true
		}
	}
	return false
}

// within reports whether `other` has all these tasks.
func (t Tasks) within(other Tasks) bool {
	for task := range t {
		if _, ok := other[task]; !ok {
			return false
		}
	}
	return true
}

func (t Tasks) same(other Tasks) bool {
	return maps.EqualFunc(t, other, func(int32, int32) bool { return true })
}

// Assignment has tasks of one member.
type Assignment struct {
	Active  Tasks
	Standby Tasks // the member only keeps a copy of their state
}

func (a Assignment) empty() bool { return len(a.Active)+len(a.Standby) == 0 }
func (a Assignment) same(other Assignment) bool {
	return a.Active.same(other.Active) && a.Standby.same(other.Standby)
}
func (a Assignment) overlap(other Assignment) bool {
	return a.Active.overlap(other.Active) || a.Standby.overlap(other.Standby)
}

func newAssignment() Assignment { return Assignment{make(Tasks), make(Tasks)} }

// MemberState is the state of a member; see the package comment.
type MemberState uint8

// The states of a member. Their numbers are stored.
const (
	Settled MemberState = iota
	Revoking
	Waiting
)

// Details are the properties that a member sends in its heartbeats.
type Details struct {
	InstanceID           string // "": the member is not static
	Rack                 string // "": unknown
	ClientID, ClientHost string
	RebalanceMs          int32
	TopologyEpoch        int32
	ProcessID            string // the members in one process share the directory with the state of the tasks
	Endpoint             Endpoint
}

// Endpoint is the address at which an application answers queries about its state. The zero value means none.
type Endpoint struct {
	Host string
	Port uint16
}

// Member is the state of a member that has to be stored. It is immutable.
type Member struct {
	ID string
	Details
	Tags []KeyValue // sorted by key

	Epoch, PreviousEpoch int32
	State                MemberState
	Assigned             Assignment // tasks that the member may run
	Revoked              Assignment // tasks that the member must release; only in state Revoking
	Target               Assignment // tasks that the member should have
}

// maxDetails is the largest size of the texts in a Member, in bytes, unless Heartbeat.MaxBytes allows more.
const maxDetails = 64 << 10

// size returns the size of the member's texts in bytes, without its id.
func (m *Member) size() int {
	n := len(m.InstanceID) + len(m.Rack) + len(m.ClientID) + len(m.ProcessID) + len(m.Endpoint.Host)
	for _, t := range m.Tags {
		n += len(t.Key) + len(t.Value) + 4
	}
	return n
}

// Identity implements [membership.Member].
func (m *Member) Identity() membership.Identity {
	return membership.Identity{ID: m.ID, InstanceID: m.InstanceID, Epoch: m.Epoch, PreviousEpoch: m.PreviousEpoch,
		ClientID: m.ClientID, ClientHost: m.ClientHost, RebalanceMs: m.RebalanceMs}
}

// progress tells for each task how much of its state a member has: the sum of the offsets in its changelogs. `ends` has the sum of the end offsets
// of these changelogs. The progress is not stored, because the members report it regularly.
type progress struct{ offsets, ends map[Task]int64 }

// has returns how often the member holds a task: while an active task becomes a standby task, the member holds it twice.
func (m *Member) has(t Task) (n int) {
	for _, tasks := range []Tasks{m.Assigned.Active, m.Assigned.Standby, m.Revoked.Active, m.Revoked.Standby} {
		if _, ok := tasks[t]; ok {
			n++
		}
	}
	return n
}

// moveTo returns the member in its next state. `epoch` is the epoch of the target. The function `free` reports whether the member can get a task
// now. `still` has the tasks that the member owns according to its heartbeat. It is nil if they have not changed since the previous heartbeat.
//
// Deviation: if a standby task of the member becomes active, the member does not have to release the standby task first, so it keeps the state. If
// an active task becomes a standby task, the member keeps the state too, but has to release the active task. Kafka takes the task away first.
func (m *Member) moveTo(epoch int32, free func(t Task, active bool) bool, still *Assignment) *Member {
	if m.State == Settled && m.Epoch == epoch || m.State == Revoking && holds(still, m.Revoked) {
		return m
	}
	n := *m
	n.Assigned, n.Revoked = newAssignment(), Assignment{}
	revoked := Assignment{maps.Clone(m.Assigned.Active), maps.Clone(m.Assigned.Standby)}
	granted := newAssignment()
	complete := true
	for t := range m.Target.Active {
		since, runs := m.Assigned.Active[t]
		_, copies := m.Assigned.Standby[t]
		delete(revoked.Active, t)
		delete(revoked.Standby, t)
		switch {
		case runs:
			n.Assigned.Active[t] = since
			continue
		case free(t, true):
			granted.Active[t] = epoch
		default:
			complete = false
		}
		if copies {
			n.Assigned.Standby[t] = 0 // until the member runs the task
		}
	}
	for t := range m.Target.Standby {
		_, runs := m.Assigned.Active[t]
		_, copies := m.Assigned.Standby[t]
		delete(revoked.Standby, t)
		switch {
		case runs || copies:
			n.Assigned.Standby[t] = 0
		case free(t, false):
			granted.Standby[t] = 0
		default:
			complete = false
		}
	}
	if !revoked.empty() && holds(still, revoked) {
		n.State, n.Revoked, n.PreviousEpoch = Revoking, revoked, m.Epoch
		return &n
	}
	for t := range granted.Active {
		delete(n.Assigned.Standby, t)
	}
	maps.Copy(n.Assigned.Active, granted.Active)
	maps.Copy(n.Assigned.Standby, granted.Standby)
	if m.State == Waiting && !complete && granted.empty() && m.Epoch == epoch && revoked.empty() {
		return m // nothing has changed
	}
	n.State, n.PreviousEpoch, n.Epoch = Settled, m.Epoch, epoch
	if !complete {
		n.State = Waiting
	}
	return &n
}

// holds reports whether the member still owns at least one of the revoked tasks. If `still` is nil, the member owns the same tasks as before, so
// the result is true.
func holds(still *Assignment, revoked Assignment) bool {
	return still == nil || still.overlap(revoked)
}
