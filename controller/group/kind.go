package group

import (
	"context"
	"maps"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"blumfeld/controller/group/classic"
	"blumfeld/controller/group/membership"
	"blumfeld/internal/grouphistory"
)

// kind is the part of a group that depends on the protocol of its members: the state machine of the members, and the rules for requests that
// any group can get. The kinds are classicKind, consumerKind, shareKind and streamsKind. The rest of the package treats all groups alike. Only the
// handlers of a protocol's own requests ask for the type of a kind.
//
// A kind uses no clock, no store and no goroutine.
type kind interface {
	// names returns Kafka's names of the group's type, its protocol type and its state.
	names() (typ, protocolType, state string)
	hasMembers() bool
	// Size returns the number of members.
	Size() int
	// mayChange reports whether the group can get another kind, because a member joins with another protocol.
	mayChange() bool
	// mayExpire reports whether the group is deleted when it has no offsets.
	mayExpire() bool

	// step applies an event. Each kind handles a leaveEvent, a tickEvent and a tooLargeEvent. The next step may reuse the slice of replies, so the
	// caller must use the replies before the next step.
	step(ev event, now time.Time) effects
	// wakeTime returns the time of the next tickEvent that the kind needs. An earlier time does no harm. The zero time means never.
	wakeTime() time.Time
	// failWaiting answers all waiting requests with an error. The caller must not use the kind afterwards.
	failWaiting(err error) []reply
	// cleanup is called when an administrator deletes a group that has no members. If it returns a function, the caller first stores the returned
	// changes, and then calls this function. The group is deleted only if the function succeeds. The function can take long.
	cleanup() (*changes, func(context.Context) error)

	offsetRules
	memberRules
}

// memberRules are what the history and the faults need of a kind.
type memberRules interface {
	TakeEvents() []grouphistory.Event
	MemberIDs() []string
	// AtWork reports whether a member has this generation or epoch, and takes part in no rebalance.
	AtWork(id string, epoch int32) bool
	// settled reports whether all members have their partitions.
	settled() bool
	// observe and remove need a member that exists.
	observe(id string) grouphistory.Member
	remove(id string, cause grouphistory.Cause, reason string, now time.Time) effects
}

// offsetRules are the rules of a kind for the group's offsets.
type offsetRules interface {
	// epochsStored reports whether the store has each generation or member epoch that a member knows. If the result is true, a member's commit does
	// not have to wait until the group's changes are stored. It must not wait either: during the wait the member could release its partitions, and
	// the group would then refuse the commit.
	epochsStored() bool
	// checkCommit returns an error if the request must not commit offsets now.
	checkCommit(r *CommitRequest, transactional bool, now time.Time) error
	// checkFetch returns an error if the request must not fetch offsets now.
	checkFetch(r *FetchRequest) error
	// checkDeleteOffsets returns an error if no offset of the group may be deleted now. Without an error, all offsets may be deleted except the
	// offsets of subscribed topics.
	checkDeleteOffsets() error
	subscribed(topic string) bool
	// retentionStart returns the time at which the retention of an offset begins. The parameter `committed` is the time of the offset's
	// commit. If ok is false, the offset cannot expire in the group's current state.
	retentionStart(topic string, committed time.Time) (from time.Time, ok bool)
}

// joinable is a kind whose members can send JoinGroup, SyncGroup and Heartbeat.
type joinable interface {
	kind
	// acceptsJoin reports whether the kind handles JoinGroup now. Otherwise the group first becomes a classic group.
	acceptsJoin() bool
}

// event is something that happens to a group.
type event interface{ event() }

type (
	leaveEvent struct {
		to  *waiter[LeaveResponse]
		req *LeaveRequest
	}
	// tooLargeEvent: the last changes are too large for the store. The store has no part of them.
	tooLargeEvent struct{}
	// tickEvent: the wake time of the kind has passed.
	tickEvent struct{}
)

func (leaveEvent) event()    {}
func (tooLargeEvent) event() {}
func (tickEvent) event()     {}

// effects are the result of a step. The replies may be sent as soon as the store has the changes.
type effects struct {
	changes *changes // nil: the stored state is still valid
	replies []reply
	reload  bool // the kind cannot be used any more, and the group has to be read from the store again
	// successor is the new kind of the group, or nil if the kind does not change. If there is a successor, `changes` has its whole state.
	successor kind
}

// changes are the changes of a group that the store does not have yet. The store has a key `head` for the group, and a key for each member.
type changes struct {
	// classic is the whole state of a classic group, or nil. Its values are built later, because they depend on the format of the cluster.
	classic *classic.Snapshot
	head    pieces
	// members has the members that were changed, by the last part of their keys. If the function is nil, the member was removed. Otherwise the
	// function returns the new value.
	members map[string]func() pieces
	all     bool // the group has no other members than these
}

// merge returns the changes c, followed by the changes `later`. It can modify c.
func (c *changes) merge(later *changes) *changes {
	if c == nil || later.all {
		return later
	}
	c.head = later.head
	maps.Copy(c.members, later.members)
	return c
}

// kindOf returns the kind of a group if it has the type K. The group can be nil.
func kindOf[K kind](g *group) (k K, ok bool) {
	if g != nil {
		k, ok = g.kind.(K)
	}
	return k, ok
}

// queryKind calls `read` in a query, with the result of findKind.
func queryKind[K kind](c *Coordinator, id, typ string, read func(K)) (failed error) {
	c.query(func(s *core, err error) {
		var k K
		if err == nil {
			k, err = findKind[K](s, id, typ)
		}
		if failed = err; err == nil {
			read(k)
		}
	})
	return failed
}

// findKind returns the kind of a group for a description. The group must have the kind K, which Kafka calls `typ`.
func findKind[K kind](s *core, id, typ string) (k K, err error) {
	_, g, err := s.lookup(id)
	if err != nil {
		return k, err
	}
	if g == nil || g.dead {
		return k, notFound("Group %s not found.", id)
	}
	k, ok := kindOf[K](g)
	if !ok {
		err = notFound("Group %s is not a "+typ+" group.", id)
	}
	return k, err
}

func notFound(format, group string) error {
	return membership.Refuse(kerr.GroupIDNotFound, format, group)
}
