package server

import (
	"errors"
	"fmt"
	"net"

	"github.com/twmb/franz-go/pkg/kerr"

	"blumfeld/broker/api"
	"blumfeld/broker/config"
	"blumfeld/internal/doctor"
	"blumfeld/internal/doctor/evidence"
	"blumfeld/protocol"
	"blumfeld/security/sasl"
)

// clientInfo is what the broker has observed about the application behind a connection.
type clientInfo struct {
	software       api.Software
	evidence       *evidence.Conn // observations that `blumfeld doctor` uses to diagnose the client; nil for nodes
	evidenceOpened bool
}

// addEvidence attaches the connection's evidence collector to a request. Collection starts with the first request other
// than ApiVersions, when the client has had the chance to report its software name and version.
func (c *conn) addEvidence(r *api.Request) {
	if !c.client.evidenceOpened && r.Key != apiVersionsKey {
		c.openEvidence(r)
	}
	r.Evidence = c.client.evidence
	r.Connection = c.id
}

func (c *conn) openEvidence(r *api.Request) {
	_, port, _ := net.SplitHostPort(c.socket.nc.LocalAddr().String())
	c.client.evidence = c.server.opts.Deps.OpenEvidence(r, net.JoinHostPort(c.origin.localHost, port))
	c.client.evidenceOpened = true
}

// recordDisconnect tells the doctor why the broker closes or refuses the connection.
func (c *conn) recordDisconnect(cause error) {
	header, undecodable := rejectedHeader(cause)
	now := c.server.opts.Now()
	if !c.client.evidenceOpened {
		identity := c.auth.identity
		if !c.traffic.hasRequests() {
			identity.Principal = "" // a failed authentication must not be visible to anonymous users
		}
		c.openEvidence(&api.Request{
			Request:    &protocol.Request{Header: header},
			Software:   c.client.software,
			Identity:   identity,
			Listener:   c.origin.listener,
			ClientHost: c.origin.clientHost,
			Sender:     c.sender,
		})
		defer c.client.evidence.Close(now, false /* byClient */) // a refused connection never reaches serve
	}

	// An invalid first frame is more likely to come from a port scanner than from a Kafka client.
	_, oversized := errors.AsType[*protocol.FrameSizeError](cause)
	code := int16(doctor.OtherFailure)
	if undecodable || (oversized && c.traffic.hasRequests()) {
		code = doctor.InvalidRequest
	}
	c.client.evidence.Disconnected(code, c.disconnectReason(cause), now)
}

// rejectedHeader returns the header of the request that err rejects as undecodable, if any.
func rejectedHeader(err error) (protocol.Header, bool) {
	if e, ok := errors.AsType[*protocol.UnsupportedVersionError](err); ok {
		return e.Header, true
	}
	if e, ok := errors.AsType[*protocol.UnknownKeyError](err); ok {
		return e.Header, true
	}
	if e, ok := errors.AsType[*protocol.MalformedError](err); ok {
		return e.Header, true
	}
	return protocol.Header{}, false
}

// disconnectReason describes a cause without naming a user, topic, group or transaction.
func (c *conn) disconnectReason(cause error) string {
	if e, ok := errors.AsType[*protocol.UnsupportedVersionError](cause); ok {
		a := c.server.index.Lookup(e.Key)
		if a != nil && e.Version >= 0 && e.Version < a.Kafka4Min {
			return fmt.Sprintf("%s is not served, because %s is false",
				apiVersionName(e.Key, e.Version), config.LegacyClientsEnable.Name())
		}
	}
	for _, summary := range []error{sasl.ErrFailed, errPanic} {
		if errors.Is(cause, summary) {
			return summary.Error()
		}
	}
	if e, ok := errors.AsType[*kerr.Error](cause); ok {
		return fmt.Sprintf("a request failed with %s, and there is no response that could report it", e.Message)
	}
	return cause.Error()
}
