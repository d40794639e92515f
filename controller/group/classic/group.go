package classic

import (
	"time"

	"blumfeld/internal/grouphistory"
)

// newMemberJoinTimeout is the longest time that the first JoinGroup of a new member waits. Kafka calls it
// classicGroupNewMemberJoinTimeoutMs.
const newMemberJoinTimeout = 5 * time.Minute

// Group is a classic group. The package comment describes its states.
//
// Invariants:
//   - `members` is in the order in which the members joined. byID and staticMembers help to find a member in `members`.
//   - All members have the protocol type protocolType.
//   - supported[p] counts the members that support protocol p. If there are members, at least one protocol is supported by all
//     of them.
//   - waitingJoins counts the members whose JoinGroup waits. A SyncGroup waits only in CompletingRebalance.
//   - In CompletingRebalance and Stable there are members, `leader` is one of them, and all of them support `protocol`.
//   - wakeAt is never after the earliest deadline of the group.
type Group struct {
	cfg *Config

	state, previous State
	generation      int32
	since           time.Time // time of the last transition
	protocolType    string    // "": the group never had members and only stores offsets
	protocol        string    // "": none is chosen
	leader          string    // member id; "": none
	members         []*member
	byID            map[string]*member
	staticMembers   map[string]string    // instance id to member id
	pendingMembers  map[string]time.Time // unused ids from MEMBER_ID_REQUIRED, and the time when each id expires
	pendingSyncs    map[string]struct{}  // members of this generation that have not sent SyncGroup
	supported       map[string]int
	waitingJoins    int
	topics          map[string]struct{} // the members' subscribed topics, if topicsKnown
	topicsKnown     bool

	joinTimer      joinTimer
	syncTimer      time.Time // zero: not set
	newMemberAdded bool      // a member was added after the last extension of the initial delay

	restored bool // the sessions of the stored members begin with the next call of Tick

	wakeAt  time.Time // when the group needs the next call of Tick; zero: never
	now     time.Time // the argument `now` of the current call
	answers []Answer
	events  []grouphistory.Event
	unsaved *Snapshot // the state that has to be stored; nil: the store has it already
}

// New returns an Empty group of generation 0.
func New(cfg *Config, now time.Time) *Group {
	return &Group{cfg: cfg, previous: Dead, since: now}
}

// TakeAnswers returns the answers since the last call of TakeAnswers.
func (g *Group) TakeAnswers() []Answer {
	answers := g.answers
	g.answers = nil
	return answers
}

// TakeChanges returns the state of the group if this state has to be stored. Otherwise it returns nil.
func (g *Group) TakeChanges() *Snapshot {
	changes := g.unsaved
	g.unsaved = nil
	return changes
}

func (g *Group) answer(to, response any) { g.answers = append(g.answers, Answer{to, response}) }

func (g *Group) persist() { g.unsaved = g.Snapshot() }

func (g *Group) transition(to State) {
	if !to.follows(g.state) {
		panic("group: invalid transition from " + g.state.String() + " to " + to.String())
	}
	g.previous, g.state, g.since = g.state, to, g.now
}

// State returns the state of the group.
func (g *Group) State() State { return g.state }

// ProtocolType returns the protocol type of the members. It is "" if the group has never had members.
func (g *Group) ProtocolType() string { return g.protocolType }

// MayExpire reports whether the group has no members, and no client that is about to join.
func (g *Group) MayExpire() bool { return g.state == Empty && len(g.pendingMembers) == 0 }

// Size returns the number of members.
func (g *Group) Size() int { return len(g.members) }

// WakeAt returns the time at which Tick must be called next. The time can be earlier than necessary. The zero time means never.
func (g *Group) WakeAt() time.Time { return g.wakeAt }

// FailWaiting answers all waiting requests with an error. The caller must not use the group afterwards.
func (g *Group) FailWaiting(err error) {
	for _, m := range g.members {
		g.answerJoin(m, JoinResponse{Err: err, Generation: -1, MemberID: m.ID})
		g.answerSync(m, SyncResponse{Err: err})
	}
}

// Description is the state of a group for administrators.
type Description struct {
	State        string
	ProtocolType string
	Protocol     string // only in state Stable
	Members      []DescribedMember
}

// DescribedMember is a member in a Description. Metadata is empty unless the group is Stable. During a rebalance, Assignment is the
// assignment from before the rebalance, because the member can still use it.
type DescribedMember struct {
	ID                   string
	InstanceID           *string
	ClientID, ClientHost string
	Metadata, Assignment []byte
}

// Describe describes the group.
func (g *Group) Describe() Description {
	d := Description{State: g.state.String(), ProtocolType: g.protocolType, Members: make([]DescribedMember, len(g.members))}
	for i, m := range g.members {
		d.Members[i] = DescribedMember{ID: m.ID, InstanceID: m.InstanceID, ClientID: m.ClientID, ClientHost: m.ClientHost, Assignment: m.Assignment}
		if g.state == Stable {
			d.Members[i].Metadata = m.Metadata(g.protocol)
		}
	}
	if g.state == Stable {
		d.Protocol = g.protocol
	}
	return d
}
