package broker

import (
	"context"

	"blumfeld/broker/config"
	"blumfeld/broker/internal/startfile"
	"blumfeld/broker/registry"
	"blumfeld/broker/server"
	"blumfeld/broker/settings"
)

// newInitializer returns the component that applies Config.Init. It must be called before the broker registers.
func (n *node) newInitializer(s *server.Server, schemas *registry.Service) *startfile.Initializer {
	if n.Init == nil {
		return &startfile.Initializer{}
	}

	_, registered := n.controller.Image().Broker(settings.NodeID(n.Values))
	restarted := registered && n.beforeReset == nil
	// The node that bootstraps a joined cluster is a single node until the others arrive.
	expectsOthers := n.Join.Shared || len(n.Join.Addresses) > 0
	target := startfile.Target{
		DialSelf:   s.DialSelf,
		Peers:      n.cluster.Peers(),
		Registry:   schemas.Transport(),
		Standalone: n.cluster.Alone() && !expectsOthers,
		Restarted:  restarted,
		Logger:     n.Logger,
	}
	return &startfile.Initializer{
		Apply:      func(ctx context.Context) error { return target.CreateMissing(ctx, n.Init) },
		SingleNode: n.cluster.Alone(),
		Standalone: target.Standalone,
		Restarted:  restarted,
		Logger:     n.Logger,
	}
}

// startTopics returns the topics for package starttopics. After a reset they include those of Config.Init, which then
// keep their IDs, so that running clients can continue to use them. That is not possible with Config.Mirror, which must
// be able to claim its topics first.
func (n *node) startTopics() []config.NewTopic {
	if n.Init == nil || n.beforeReset == nil || n.Mirror != nil {
		return n.Topics
	}
	return startfile.WithTopics(n.Topics, n.Init, int(config.DefaultReplicationFactor.Of(n.Values)))
}
