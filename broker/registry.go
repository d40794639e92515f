package broker

import (
	"fmt"
	"net/http"

	"blumfeld/broker/api"
	"blumfeld/broker/config"
	"blumfeld/broker/peer"
	"blumfeld/broker/registry"
	"blumfeld/broker/server"
	"blumfeld/protocol"
)

// bindRegistry opens the schema registry's own port, if it has one.
func (n *node) bindRegistry() error {
	l, ok, err := n.Values.RegistryListener(n.configured)
	if !ok {
		return err
	}
	if n.registryPort, err = n.series.Bind(n.Network, l); err != nil {
		return fmt.Errorf("%s: %w", config.SchemaRegistryPort.Name(), err)
	}
	return nil
}

// addRegistry gives the handlers a schema registry.
func (n *node) addRegistry(deps *api.Deps, brokers *peer.Brokers) *registry.Service {
	s := registry.New(registry.Options{
		NodeID: deps.NodeID, Values: n.Values, Controller: n.controller, Store: n.store, Set: deps.Partitions, Brokers: brokers, Alone: n.cluster.Alone,
		VisitorOf: server.VisitorOf, Now: n.Now, Logger: n.Logger,
		RightsOf: func(v protocol.Visitor) registry.Rights {
			return new(deps.AccessOf(api.Identity{Principal: v.Principal}, v.Host))
		},
	})
	n.parts.push(s.Close)
	n.schemaBatches = s.Batches
	deps.Schemas, deps.Operations = s, s.Operations()
	n.addReport(deps, s)
	return s
}

// registryRoutes returns nil if the routes are turned off.
func (n *node) registryRoutes(s *registry.Service) http.Handler {
	if !config.SchemaRegistryEnable.Of(n.Values) {
		return nil
	}
	return s
}
