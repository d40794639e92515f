package group

import (
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"blumfeld/controller/group/streams"
	"blumfeld/internal/grouphistory"
)

// StreamsConfig has the settings of a streams group.
type StreamsConfig = streams.Config

// StreamsHeartbeatRequest is a StreamsGroupHeartbeat request.
type StreamsHeartbeatRequest struct {
	Group string
	streams.Heartbeat
	Origin
}

// StreamsHeartbeatResponse is the response to a StreamsHeartbeatRequest.
type StreamsHeartbeatResponse struct {
	Err error
	streams.Answer
}

// StreamsDescription is a group in StreamsGroupDescribe.
type StreamsDescription struct {
	Err error
	streams.Description
}

// HeartbeatStreams handles StreamsGroupHeartbeat. Kafka checks some fields before it looks for the group. The caller has to check these fields.
// The caller also has to create the missing topics that the response names.
func (c *Coordinator) HeartbeatStreams(r StreamsHeartbeatRequest) <-chan StreamsHeartbeatResponse {
	return sendHeartbeat(c, r.Group, &r)
}

// DescribeStreams handles StreamsGroupDescribe for one group.
func (c *Coordinator) DescribeStreams(group string) (d StreamsDescription) {
	d.Err = queryKind(c, group, "streams", func(k *streamsKind) { d.Description = k.Describe(k.opts.Topics()) })
	return d
}

func (r *StreamsHeartbeatRequest) failed(err error) StreamsHeartbeatResponse {
	return StreamsHeartbeatResponse{Err: err}
}

func (r *StreamsHeartbeatRequest) handle(s *core, w *waiter[StreamsHeartbeatResponse]) {
	r.MaxBytes, r.RevokeBy = s.maxBytes, s.beforeHeartbeat(r.Group, r.MemberID, r.Epoch, r.Origin)
	create := func(g *group) (*streamsKind, error) { return s.newStreams(g, r) }
	stepHeartbeat(s, w, r.Group, create, func(k *streamsKind) (reply, error) {
		answer, err := k.Heartbeat(&r.Heartbeat, s.opts.Topics(), k.config(), s.now)
		return w.with(StreamsHeartbeatResponse{err, answer}), err
	})
}

// newStreams returns the kind for a new streams group, or for an empty classic group that becomes a streams group. The argument g is the
// existing group with this id, or nil.
func (s *core) newStreams(g *group, r *StreamsHeartbeatRequest) (*streamsKind, error) {
	joins := r.Epoch == 0
	_, classic := kindOf[*classicKind](g)
	switch {
	case s.crossesOver(g, r.Epoch):
		return nil, kerr.UnknownMemberID
	case g == nil && r.Epoch < 0:
		return nil, notFound("Group %s not found.", r.Group)
	case g == nil && !joins:
		return nil, notFound("Streams group %s not found.", r.Group)
	case g != nil && (!joins || !classic || !g.kind.mayChange()):
		return nil, notFound("Group %s is not a streams group.", r.Group)
	case s.recovering():
		return nil, kerr.CoordinatorNotAvailable
	}
	return &streamsKind{Group: streams.New(r.Group), id: r.Group, opts: s.opts}, nil
}

// streamsKind is the kind of a streams group.
type streamsKind struct {
	heartbeatRules
	*streams.Group
	id   string
	opts *Options
}

func (k *streamsKind) config() *streams.Config { return k.opts.Streams(k.id) }

func (k *streamsKind) names() (typ, protocolType, state string) {
	return "streams", "streams", k.State()
}

func (k *streamsKind) hasMembers() bool    { return !k.Empty() }
func (k *streamsKind) mayChange() bool     { return k.Empty() }
func (k *streamsKind) mayExpire() bool     { return k.Empty() }
func (k *streamsKind) wakeTime() time.Time { return k.WakeAt() }

func (k *streamsKind) settled() bool { return k.State() == "Stable" }

func (k *streamsKind) observe(id string) grouphistory.Member { return k.Observe(id, k.opts.Topics()) }

func (k *streamsKind) remove(id string, cause grouphistory.Cause, reason string, _ time.Time) effects {
	k.Remove(id, cause, reason)
	return effects{changes: k.changes()}
}

func (k *streamsKind) step(ev event, now time.Time) effects {
	return stepWithoutLeave(k, ev, func() { k.Tick(k.config(), now) })
}

func (k *streamsKind) checkCommit(r *CommitRequest, transactional bool, _ time.Time) error {
	return k.CheckCommit(r.ofMember(transactional))
}

func (k *streamsKind) checkFetch(r *FetchRequest) error {
	return k.CheckFetch(r.MemberID, r.MemberEpoch)
}

func (k *streamsKind) subscribed(topic string) bool { return k.Subscribes(topic) }

func (k *streamsKind) retentionStart(topic string, committed time.Time) (from time.Time, ok bool) {
	return committed, !k.Subscribes(topic)
}

// DefaultStreamsConfig returns Apache Kafka's defaults, except for the assignment interval; see the method Pause of package membership.
func DefaultStreamsConfig() StreamsConfig {
	return StreamsConfig{Session: 45 * time.Second, Heartbeat: 5 * time.Second, Initial: 3 * time.Second, Assignment: -1, MaxSize: 1<<31 - 1,
		Settings: streams.Settings{OffsetInterval: time.Minute, RecoveryLag: 10_000}}
}
