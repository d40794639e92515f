package server

import (
	"net/netip"

	"blumfeld/broker/api"
)

// addPort gives the client's port to the requests that need it: a subscription to metrics can match it.
func (c *conn) addPort(r *api.Request) {
	if api.IsTelemetry(r.Key) {
		address, _ := netip.ParseAddrPort(c.nc.RemoteAddr().String())
		r.ClientPort = address.Port()
	}
}
