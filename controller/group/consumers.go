package group

import (
	"iter"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"blumfeld/controller/group/classic"
	"blumfeld/controller/group/consumer"
	"blumfeld/internal/grouphistory"
)

// The names of package consumer that the users of a Coordinator need.
type (
	// Topics are the topics of the cluster at one moment.
	Topics = consumer.Topics
	// ConsumerConfig has the settings of a consumer group.
	ConsumerConfig = consumer.Config
	// ConsumerMember is the state of a member of a consumer group.
	ConsumerMember = consumer.Member
	// ConsumerPartition names a partition by the id of its topic.
	ConsumerPartition = consumer.Partition
)

// ConsumerHeartbeatRequest is a ConsumerGroupHeartbeat request.
type ConsumerHeartbeatRequest struct {
	Group string
	consumer.Heartbeat
	Origin
}

// ConsumerHeartbeatResponse is the response to a ConsumerHeartbeatRequest.
type ConsumerHeartbeatResponse struct {
	Err error
	consumer.Answer
}

// ConsumerDescription is a group in ConsumerGroupDescribe.
type ConsumerDescription struct {
	Err error
	consumer.Description
}

// HeartbeatConsumer handles ConsumerGroupHeartbeat. Kafka checks some fields of the request before it looks for the group. The caller of
// HeartbeatConsumer makes these checks.
func (c *Coordinator) HeartbeatConsumer(r ConsumerHeartbeatRequest) <-chan ConsumerHeartbeatResponse {
	if r.MemberID == "" { // possible only in version 0 of the request
		r.MemberID = newUUID()
	}
	return sendHeartbeat(c, r.Group, &r)
}

// DescribeConsumers handles ConsumerGroupDescribe for one group.
func (c *Coordinator) DescribeConsumers(group string) (d ConsumerDescription) {
	d.Err = queryKind(c, group, "consumer", func(k *consumerKind) { d.Description = k.Describe(k.config()) })
	return d
}

func (r *ConsumerHeartbeatRequest) failed(err error) ConsumerHeartbeatResponse {
	return ConsumerHeartbeatResponse{Err: err}
}

func (r *ConsumerHeartbeatRequest) handle(s *core, w *waiter[ConsumerHeartbeatResponse]) {
	r.MaxBytes, r.RevokeBy = s.maxBytes, s.beforeHeartbeat(r.Group, r.MemberID, r.Epoch, r.Origin)
	create := func(g *group) (*consumerKind, error) { return s.newConsumers(g, r) }
	g := stepHeartbeat(s, w, r.Group, create, func(k *consumerKind) (reply, error) {
		answer, err := k.Heartbeat(&r.Heartbeat, s.opts.Topics(), k.config(), s.now)
		return w.with(ConsumerHeartbeatResponse{err, answer}), err
	})
	if k, ok := kindOf[*consumerKind](g); ok && r.Epoch < 0 {
		s.apply(g, k.maybeDowngrade(s.now))
	}
}

// newConsumers returns the kind for a new consumer group, or for a classic group that becomes a consumer group. The argument g is the
// existing group with this id, or nil.
func (s *core) newConsumers(g *group, r *ConsumerHeartbeatRequest) (*consumerKind, error) {
	joins := r.Epoch == 0
	m, classic := kindOf[*classicKind](g)
	switch {
	case s.crossesOver(g, r.Epoch):
		return nil, kerr.UnknownMemberID
	case g == nil && r.Epoch < 0:
		return nil, notFound("Group %s not found.", r.Group)
	case g == nil && !joins:
		return nil, notFound("Consumer group %s not found.", r.Group)
	case classic && r.Epoch > 0 && g.evicted(r.MemberID):
		return nil, kerr.UnknownMemberID // the group has become classic without this member, whose client would stop after the next error
	case g != nil && (!joins || !classic):
		return nil, notFound("Group %s is not a consumer group.", r.Group)
	case s.recovering():
		return nil, kerr.CoordinatorNotAvailable
	case classic && m.hasMembers():
		return s.upgrade(r.Group, m)
	}
	return &consumerKind{Group: consumer.New(r.Group), id: r.Group, opts: s.opts}, nil
}

// consumerKind is the kind of a consumer group.
type consumerKind struct {
	heartbeatRules
	*consumer.Group
	id   string
	opts *Options
}

func (k *consumerKind) config() *consumer.Config { return k.opts.Consumers(k.id) }

func (k *consumerKind) names() (typ, protocolType, state string) {
	return "consumer", classic.ConsumerProtocol, k.State()
}

func (k *consumerKind) hasMembers() bool    { return !k.Empty() }
func (k *consumerKind) mayChange() bool     { return k.Empty() }
func (k *consumerKind) acceptsJoin() bool   { return !k.Empty() }
func (k *consumerKind) mayExpire() bool     { return k.Empty() }
func (k *consumerKind) wakeTime() time.Time { return k.WakeAt() }

func (k *consumerKind) settled() bool { return k.State() == "Stable" }

func (k *consumerKind) observe(id string) grouphistory.Member { return k.Observe(id, k.opts.Topics()) }

func (k *consumerKind) remove(id string, cause grouphistory.Cause, reason string, _ time.Time) effects {
	k.Remove(id, cause, reason)
	return effects{changes: k.changes()}
}

func (k *consumerKind) step(ev event, now time.Time) effects {
	switch ev := ev.(type) {
	case joinEvent:
		return k.onJoin(ev, now)
	case syncEvent:
		return k.onSync(ev, now)
	case heartbeatEvent:
		return k.onHeartbeat(ev, now)
	case tickEvent:
		k.Tick(k.config(), now)
	case leaveEvent:
		list := make([]LeftMember, len(ev.req.Members))
		for i, m := range ev.req.Members {
			list[i] = LeftMember{MemberID: m.MemberID, InstanceID: m.InstanceID, Err: k.LeaveAs(m)}
		}
		return k.maybeDowngrade(now, ev.to.with(LeaveResponse{Members: list}))
	case tooLargeEvent:
		return effects{reload: true}
	}
	return k.maybeDowngrade(now)
}

func (k *consumerKind) checkCommit(r *CommitRequest, transactional bool, _ time.Time) error {
	return k.CheckCommit(r.ofMember(transactional), k.opts.Topics())
}

func (k *consumerKind) checkFetch(r *FetchRequest) error {
	return k.CheckFetch(r.MemberID, r.MemberEpoch)
}

func (k *consumerKind) subscribed(topic string) bool { return k.Subscribes(topic) }

func (k *consumerKind) retentionStart(topic string, committed time.Time) (from time.Time, ok bool) {
	return committed, !k.Subscribes(topic)
}

// DefaultConsumerConfig returns Apache Kafka's defaults.
func DefaultConsumerConfig() ConsumerConfig {
	return ConsumerConfig{Session: 45 * time.Second, Heartbeat: 5 * time.Second, Assignment: time.Second, MaxSize: 1<<31 - 1, Assignors: []string{"uniform", "range"}}
}

// noTopics is a cluster without topics.
type noTopics struct{}

func (noTopics) Revision() int64                      { return 0 }
func (noTopics) Topic(string) ([16]byte, int32, bool) { return [16]byte{}, 0, false }
func (noTopics) Racks(string) [][]string              { return nil }
func (noTopics) Names() iter.Seq[string]              { return func(func(string) bool) {} }
func (noTopics) Count() int                           { return 0 }
