package server

import (
	"context"
	"errors"
	"net"

	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/broker/api"
	"blumfeld/broker/door"
	"blumfeld/security/sasl"
)

// authState is the authentication state of a connection.
type authState struct {
	handshaker *door.Door // performs the TLS and SASL handshakes; nil if the client need not authenticate
	identity   api.Identity
	session    *sasl.Session // nil without SASL
	proxy      *api.Proxy    // nil unless the client acts on behalf of a user of the web console
	encrypted  bool
}

// establish records the result of a successful handshake.
func (a *authState) establish(e door.Entry) {
	a.identity = e.Identity
	a.session = e.Session
	a.encrypted = e.Encrypted
}

// authenticate checks that the connection may still send requests, and sets the effective identity of r.
func (a *authState) authenticate(deps *api.Deps, r *api.Request) error {
	if err := a.checkSession(r); err != nil {
		return err
	}
	return a.applyProxy(deps, r)
}

// checkSession returns an error if the client must reauthenticate before sending r.
func (a *authState) checkSession(r *api.Request) error {
	key := kmsg.Key(r.Key)
	if a.session == nil || key == kmsg.SASLHandshake || key == kmsg.SASLAuthenticate {
		return nil
	}
	return a.session.Check(r.Received)
}

// applyProxy handles connections from another broker's console. Once a request has specified a console user, all
// requests on the connection run as that user.
func (a *authState) applyProxy(deps *api.Deps, r *api.Request) error {
	requested, err := deps.ProxyFor(r)
	if err != nil {
		return err
	}
	if requested != nil {
		if a.proxy != nil {
			return errors.New("the connection already acts on behalf of a console user")
		}
		a.proxy = requested
	}

	if a.proxy == nil {
		return nil
	}
	return a.proxy.Apply(r)
}

// admittedConn is a connection that completed its handshake before it reached the Server.
type admittedConn struct {
	net.Conn
	entry door.Entry
}

func (c *admittedConn) handshakeResult() door.Entry { return c.entry }

// nodeConn is a connection passed to ServeNode. It is exempt from the connection limits.
type nodeConn struct{ admittedConn }

// preauthenticated is implemented by admittedConn and nodeConn.
type preauthenticated interface{ handshakeResult() door.Entry }

// ServeNode serves a connection from an authenticated node of a cluster formed with --join. secured is the TLS layer
// over socket. It returns false if the server is stopping, in which case the caller must close the socket.
func (s *Server) ServeNode(socket net.Conn, secured *door.TLSConn, listener string) bool {
	if !s.conns.beginAccept() {
		return false
	}
	defer s.conns.endAccept()

	name := secured.ConnectionState().PeerCertificates[0].Subject.CommonName
	entry := door.Entry{
		Conn:      secured,
		Identity:  api.Identity{Principal: "Node:" + name, Node: true},
		Encrypted: true,
	}
	s.accept(&nodeConn{admittedConn{Conn: socket, entry: entry}}, listener, false /* loopback */)
	return true
}

func (c *conn) isPreauthenticated() bool {
	_, ok := c.socket.nc.(preauthenticated)
	return ok
}

// handshake performs the TLS and SASL handshakes that the listener requires. It returns errHTTP if the client is
// restricted to HTTP.
func (c *conn) handshake(ctx, waitCtx context.Context) (err error) {
	if c.auth.handshaker == nil && !c.isPreauthenticated() {
		return nil
	}
	defer c.recoverPanic(&err)

	entry, err := c.negotiate(ctx, waitCtx)
	c.server.conns.endHandshake(c)
	if err != nil {
		if !isDisconnect(err) {
			c.logger.Warn("connection not admitted", "listener", c.origin.listener, "err", err)
			c.recordDisconnect(err)
		}
		return errStopping
	}
	c.activity.touch()
	if c.socket.isStopping() { // the handshake may have overwritten the deadline that stop set
		return errStopping
	}

	c.socket.stream = entry.Conn
	c.auth.establish(entry)
	c.writer.setEncrypted(entry.Encrypted)
	_, isTLSConn := entry.Conn.(*door.TLSConn)
	if !isTLSConn && entry.Conn != c.socket.nc {
		c.reader.useRaw(nil) // raw reads would bypass the wrapper
	}

	if !entry.OnlyHTTP {
		return nil
	}
	if c.server.http == nil {
		return errStopping
	}
	return errHTTP
}

// negotiate exchanges the handshake messages, or returns the stored result for a preauthenticated connection.
func (c *conn) negotiate(ctx, waitCtx context.Context) (door.Entry, error) {
	if admitted, ok := c.socket.nc.(preauthenticated); ok {
		return admitted.handshakeResult(), nil
	}
	return c.auth.handshaker.Admit(waitCtx, c.socket.nc, func(r *api.Request) api.Reply {
		c.client.software.Learn(r.Body)
		return c.server.index.Lookup(r.Key).Handle(ctx, c.server.opts.Deps, r)
	})
}

// checkReauthentication returns the error of a failed SASL reauthentication, which closes the connection. It flushes
// first, so that the client receives the error response.
func (c *conn) checkReauthentication() error {
	session := c.auth.session
	if session == nil || session.Err() == nil {
		return nil
	}
	c.auth.handshaker.RecordFailedLogin(c.socket.nc, session.Err())
	c.writer.flushIfIdle()
	return session.Err()
}
