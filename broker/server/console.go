package server

import (
	"context"
	"errors"
	"net"

	"blumfeld/broker/api"
	"blumfeld/broker/web"
	"blumfeld/protocol"
	"blumfeld/security/acl"
)

// httpConnKey is the context key for the *httpConn on which an HTTP request arrived.
type httpConnKey struct{}

var errNoConsoleUser = errors.New("the request does not come from a console user of this broker")

// VisitorOf returns the console user who sent an HTTP request. It fails unless package web has authorized the request.
func VisitorOf(request context.Context) (protocol.Visitor, error) {
	browser, ok := request.Value(httpConnKey{}).(*httpConn)
	principal := web.PrincipalOf(request)
	if !ok || principal == "" {
		return protocol.Visitor{}, errNoConsoleUser
	}
	return protocol.Visitor{
		Principal: principal,
		Host:      hostOf(browser.RemoteAddr()),
		Listener:  browser.owner.origin.listener,
	}, nil
}

// Allows reports whether the user who sent an HTTP request currently has permission for an operation.
func (s *Server) Allows(request context.Context, op acl.Operation, r acl.Resource) bool {
	access, err := s.accessOf(request)
	return err == nil && access.May(op, r)
}

// Grants is like Allows, but logs a denial.
func (s *Server) Grants(request context.Context, op acl.Operation, r acl.Resource) bool {
	access, err := s.accessOf(request)
	return err == nil && access.Check(op, r) == nil
}

func (s *Server) accessOf(request context.Context) (*api.Access, error) {
	v, err := VisitorOf(request)
	if err != nil {
		return nil, err
	}
	who := api.Identity{Principal: v.Principal, Page: web.FromConsole(request), HTTP: true}
	return new(s.opts.Deps.AccessOf(who, v.Host)), nil
}

// DialFor opens an in-memory Kafka connection to this broker on behalf of the console user in ctx. The connection has
// the user's principal, and the addresses and listener of the browser's connection. The console is therefore subject to
// the same limits and ACLs as that user's Kafka clients.
func (s *Server) DialFor(ctx context.Context) (net.Conn, error) {
	v, err := VisitorOf(ctx)
	if err != nil {
		return nil, err
	}

	browser := ctx.Value(httpConnKey{}).(*httpConn)
	from := browser.owner.origin
	clientEnd, serverEnd := net.Pipe()
	s.accept(&consoleConn{Conn: serverEnd, browser: browser, principal: v.Principal}, from.listener, from.loopback)
	return clientEnd, nil
}

// consoleConn is the server's end of a connection opened by DialFor.
type consoleConn struct {
	net.Conn
	browser   net.Conn
	principal string
}

// LocalAddr implements net.Conn.
func (c *consoleConn) LocalAddr() net.Addr { return c.browser.LocalAddr() }

// RemoteAddr implements net.Conn.
func (c *consoleConn) RemoteAddr() net.Addr { return c.browser.RemoteAddr() }
