package broker

import (
	"cmp"
	"slices"

	"blumfeld/broker/api"
	"blumfeld/broker/network"
	"blumfeld/broker/server"
	"blumfeld/controller/metadata"
)

// bindAdminPorts opens the controller listeners of a single or joined node, where only admin clients use them. Earlier versions never opened
// them, so a port in use does not end the start.
func (n *node) bindAdminPorts() {
	if !n.AdminPorts || n.Values.ListsControllers() {
		return
	}
	local := !slices.ContainsFunc(n.listeners, func(l *server.Listener) bool { return !l.Loopback() })
	for _, configured := range n.configured.Controller {
		if local && !network.IsLoopbackHost(configured.Host) {
			n.Logger.Warn("the controller listener stays closed, because the other listeners are only for this machine", "listener", configured.Name)
		} else if l, err := n.series.Bind(n.Network, configured); err != nil {
			n.Logger.Warn("the controller listener stays closed", "listener", configured.Name, "err", err)
		} else {
			n.adminPorts = append(n.adminPorts, l)
		}
	}
}

// connectAdminPorts lets them serve the APIs of a controller.
func (n *node) connectAdminPorts(deps *api.Deps) {
	for _, l := range n.adminPorts {
		deps.FurtherControllerListeners = append(deps.FurtherControllerListeners, l.Name)
	}
}

// controllerEndpoints returns metadata.Node.ControllerEndpoints.
func (n *node) controllerEndpoints() (endpoints []metadata.Endpoint) {
	for _, l := range n.Values.AdvertisedControllerListeners(n.configured) {
		e := metadata.Endpoint{Listener: l.Name, Protocol: l.Protocol, Host: l.Host, Port: l.Port}
		open := n.Values.ListsControllers()
		if open && len(n.configured.Controller) == 1 {
			e.Host, e.Port = "", 0
		}
		for _, bound := range n.adminPorts {
			if bound.Name == l.Name {
				open, e.Port = true, cmp.Or(e.Port, bound.Port)
			}
		}
		if open {
			endpoints = append(endpoints, e)
		}
	}
	return endpoints
}
