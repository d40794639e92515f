// Package service assembles a broker's share group components: the share coordinator, the router, the share partition
// leader and the dead letter writer. It owns their wiring and does not contain their logic.
package service

import (
	"log/slog"
	"time"

	"blumfeld/broker/api"
	"blumfeld/broker/config"
	"blumfeld/broker/peer"
	"blumfeld/broker/replica"
	"blumfeld/broker/settings"
	"blumfeld/broker/share"
	"blumfeld/broker/share/coordinator"
	"blumfeld/broker/share/deadletter"
	"blumfeld/broker/share/leader"
	"blumfeld/broker/share/router"
	"blumfeld/controller"
	"blumfeld/controller/group"
	"blumfeld/protocol/batch"
)

// Options configure a Service.
type Options struct {
	NodeID     int32
	Values     config.Values
	Live       *settings.Live
	Controller *controller.Controller
	Set        *replica.Set
	Brokers    *peer.Brokers
	Now        func() time.Time
	Logger     *slog.Logger
}

// Service has the parts of a broker for share groups, except the group coordinator.
type Service struct {
	States *coordinator.Coordinator // the states that this broker coordinates; it refuses all requests until its Start
	Router *router.Router           // asks the coordinators on all brokers
	Leader *leader.Leader           // the share partitions whose records this broker delivers
	opts   Options
}

// New returns a Service. The caller must call Close.
func New(o Options) *Service {
	s, v := &Service{opts: o}, o.Values
	s.States = coordinator.New(coordinator.Options{
		Partitions:  o.Set,
		PartitionOf: func(k share.Key) int32 { return api.ShareStatePartition(v, o.Set.Image(), k) },
		// The group coordinator uses the controller's image too. So when it begins a state for a new topic, the share
		// coordinator also knows the topic.
		Exists:             func(k share.Key) bool { return api.HasShareTopic(o.Controller.Image(), k) },
		LeaderEpoch:        s.leaderEpoch,
		UpdatesPerSnapshot: config.ShareCoordinatorSnapshotUpdateRecordsPerSnapshot.Of(v),
		Codec:              batch.Codec(config.ShareCoordinatorStateTopicCompressionCodec.Of(v)),
		PruneInterval:      config.Millis(config.ShareCoordinatorStateTopicPruneIntervalMs.Of(v)),
		Now:                o.Now,
		Logger:             o.Logger,
	})
	s.Router = router.New(router.Options{NodeID: o.NodeID, Local: s.States, Find: s.findCoordinator, Ask: s.askCoordinator})
	delivery := o.Live.Delivery()
	s.Leader = leader.New(leader.Options{
		Store:  s.Router,
		Config: func(group string) leader.Config { return *delivery(group) },
		DeadLetters: deadletter.New(deadletter.Options{
			Queue:  func(group string) deadletter.Queue { return o.Live.DeadLetterQueue(o.Set.Image(), group) },
			Create: s.createDeadLetterTopic,
			Append: s.appendToLeader,
			Now:    o.Now,
			Pause:  time.Second, // as in Kafka
		}),
		MaxSessions:      config.GroupShareMaxShareSessions.Of(v),
		QueueMemoryBytes: config.ShareQueueMemoryBytes.Of(v),
		Now:              o.Now,
		Logger:           o.Logger,
	})
	return s
}

// ForGroups returns the states as the group coordinator uses them.
func (s *Service) ForGroups() group.ShareStates { return groupShares{s.Router} }

// Close stops all parts. Call it when all connections are closed.
func (s *Service) Close() {
	s.Leader.Close()
	s.Router.Close()
	s.States.Close()
}
