package server

import (
	"net"

	"blumfeld/broker/api"
)

// addEvidence gives a request the evidence of its connection, which begins when the client has had the chance to name its software.
func (c *conn) addEvidence(r *api.Request) {
	if !c.introduced && r.Key != apiVersionsKey {
		_, port, _ := net.SplitHostPort(c.nc.LocalAddr().String())
		c.introduced, c.evidence = true, c.s.opts.Deps.OpenEvidence(r, net.JoinHostPort(c.local, port))
	}
	r.Evidence, r.Connection = c.evidence, c.id
}
