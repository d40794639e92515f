package broker

import (
	"fmt"
	"maps"
	"net/http"

	"blumfeld/broker/api"
	"blumfeld/broker/config"
	"blumfeld/broker/peer"
	"blumfeld/broker/registry"
	"blumfeld/broker/server"
	"blumfeld/broker/web"
	"blumfeld/protocol"
)

// bindRegistry binds the schema registry's dedicated port, if one is configured.
func (n *node) bindRegistry() error {
	l, ok, err := n.Values.RegistryListener(n.configured)
	if !ok {
		return err
	}
	n.registryPort, err = n.series.Bind(n.Network, l)
	if err != nil {
		return fmt.Errorf("%s: %w", config.SchemaRegistryPort.Name(), err)
	}
	return nil
}

// addRegistry creates the schema registry.
func (n *node) addRegistry(deps *api.Deps, brokers *peer.Brokers) *registry.Service {
	s := registry.New(registry.Options{
		NodeID:      deps.NodeID,
		Values:      n.Values,
		Controller:  n.controller,
		Store:       n.store,
		Set:         deps.Partitions,
		Brokers:     brokers,
		Alone:       n.cluster.Alone,
		VisitorOf:   server.VisitorOf,
		FromConsole: web.FromConsole,
		AuditLog:    n.auditLog,
		Now:         n.Now,
		Logger:      n.Logger,
		RightsOf: func(v protocol.Visitor) registry.Rights {
			return new(deps.AccessOf(api.Identity{Principal: v.Principal, HTTP: true}, v.Host))
		},
	})
	n.parts.push(s.Close)
	n.schemaBatches = s.Batches
	deps.Schemas = s
	maps.Copy(deps.Operations, s.Operations())
	n.addReport(deps, s)
	return s
}

// registryRoutes returns the schema registry's REST API, or nil if it is disabled.
func (n *node) registryRoutes(s *registry.Service) http.Handler {
	if !config.SchemaRegistryEnable.Of(n.Values) {
		return nil
	}
	return s
}
