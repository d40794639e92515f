package consumer

import (
	"maps"
	"slices"

	"blumfeld/controller/group/assignor"
	"blumfeld/controller/group/membership"
)

// TopicID is the id of a topic (KIP-516).
type TopicID = assignor.TopicID

// Partition names a partition of a topic.
type Partition struct {
	Topic  TopicID
	Number int32
}

// Owned has partitions of a member. The value is the epoch in which the member got the partition. Nobody changes an Owned after its first use.
type Owned map[Partition]int32

// Topics returns the partitions by topic, in ascending order.
func (o Owned) Topics() assignor.Assignment {
	list := make(assignor.Assignment)
	for p := range o {
		list[p.Topic] = append(list[p.Topic], p.Number)
	}
	for _, numbers := range list {
		slices.Sort(numbers)
	}
	return list
}

// MemberState is the state of a member; see the package comment.
type MemberState uint8

// The states of a member. Their numbers are stored.
const (
	Settled MemberState = iota
	Revoking
	Waiting
)

// Details are the properties that a member sends in its heartbeats, except for the topics.
type Details struct {
	InstanceID           string // "": the member is not static
	Rack                 string // "": unknown
	ClientID, ClientHost string
	RebalanceMs          int32
	Assignor             string // "": the member has no preference
	Pattern              string // a regular expression for topics; "": none
}

// Member is the state of a member that has to be stored. It is immutable.
type Member struct {
	ID string
	Details
	Topics  []string // the subscribed topics, sorted
	Classic *Classic // nil: the member uses the consumer protocol

	Epoch, PreviousEpoch int32
	State                MemberState
	Assigned             Owned               // partitions that the member may read
	Revoked              Owned               // partitions that the member must release; only in state Revoking
	Target               assignor.Assignment // partitions that the member should have
}

// maxSubscription is the largest size of the texts in a Member, in bytes, unless Heartbeat.MaxBytes allows more. Most of them are names of topics.
const maxSubscription = 256 << 10

// size returns the size of the member's texts in bytes, without its id.
func (m *Member) size() int {
	n := len(m.InstanceID) + len(m.Rack) + len(m.ClientID) + len(m.Pattern)
	for _, t := range m.Topics {
		n += len(t) + 1
	}
	if m.Classic != nil {
		for _, p := range m.Classic.Protocols {
			n += len(p.Name) + len(p.Metadata)
		}
	}
	return n
}

// Identity implements [membership.Member].
func (m *Member) Identity() membership.Identity {
	return membership.Identity{ID: m.ID, InstanceID: m.InstanceID, Epoch: m.Epoch, PreviousEpoch: m.PreviousEpoch,
		ClientID: m.ClientID, ClientHost: m.ClientHost, RebalanceMs: m.RebalanceMs}
}

// updated returns the member with the properties of a heartbeat. If nothing changes, it returns m itself.
func (r *Heartbeat) updated(m *Member) *Member {
	d := m.Details
	for _, f := range []struct {
		to   *string
		from *string
	}{{&d.InstanceID, r.InstanceID}, {&d.Rack, r.Rack}, {&d.Assignor, r.Assignor}, {&d.Pattern, r.Pattern}} {
		if f.from != nil {
			*f.to = *f.from
		}
	}
	d.ClientID, d.ClientHost = r.ClientID, r.ClientHost
	if r.RebalanceMs >= 0 {
		d.RebalanceMs = r.RebalanceMs
	}
	topics := m.Topics
	if r.Topics != nil {
		topics = slices.Compact(slices.Sorted(slices.Values(r.Topics)))
	}
	if d == m.Details && slices.Equal(topics, m.Topics) && r.Classic.equal(m.Classic) {
		return m
	}
	n := *m
	n.Details, n.Topics, n.Classic = d, topics, r.Classic
	return &n
}

// moveTo returns the member in its next state. `epoch` is the epoch of the target assignment. The map `owners` has the owner of each partition.
// `still` has the partitions that the member owns according to its heartbeat. It is nil if they have not changed since the previous heartbeat.
func (m *Member) moveTo(epoch int32, owners map[Partition]string, still []Partition) *Member {
	if m.State == Settled && m.Epoch == epoch || m.State == Revoking && holds(still, m.Revoked) {
		return m
	}
	n := *m
	n.Assigned, n.Revoked = make(Owned, len(m.Assigned)), nil
	revoked := maps.Clone(m.Assigned)
	complete := true
	var free []Partition
	for topic, numbers := range m.Target {
		for _, number := range numbers {
			p := Partition{topic, number}
			if since, ok := m.Assigned[p]; ok {
				n.Assigned[p] = since
				delete(revoked, p)
			} else if owner := owners[p]; owner == "" || owner == m.ID { // if the member itself is the owner, p is in m.Revoked
				free = append(free, p)
			} else {
				complete = false
			}
		}
	}
	if len(revoked) > 0 && holds(still, revoked) {
		n.State, n.Revoked, n.PreviousEpoch = Revoking, revoked, m.Epoch
		return &n
	}
	for _, p := range free {
		n.Assigned[p] = epoch
	}
	if m.State == Waiting && !complete && len(free) == 0 && m.Epoch == epoch && len(revoked) == 0 {
		return m // nothing has changed
	}
	n.State, n.PreviousEpoch, n.Epoch = Settled, m.Epoch, epoch
	if !complete {
		n.State = Waiting
	}
	return &n
}

// holds reports whether the member still owns at least one of the revoked partitions. If `still` is nil, the member owns the same partitions
// as before, so the result is true.
func holds(still []Partition, revoked Owned) bool {
	if still == nil {
		return true
	}
	return slices.ContainsFunc(still, func(p Partition) bool { _, ok := revoked[p]; return ok })
}
