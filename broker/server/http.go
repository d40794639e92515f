package server

import (
	"bytes"
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"blumfeld/broker/network"
	"blumfeld/broker/web"
	"blumfeld/security/acl"
)

// Client listeners also serve HTTP. The first four bytes of a connection identify the protocol: a Kafka request starts
// with the frame length, and an HTTP request with a method name. Interpreted as a length, every method name exceeds
// maxFirstFrame. The server looks for a method name only after the first frame length turns out to be invalid, so
// detection costs Kafka clients nothing.

// maxFirstFrame limits the first frame of a connection, even if socket.request.max.bytes is larger.
const maxFirstFrame = 1 << 30

// errHTTP signals that a connection must be passed to the HTTP server.
var errHTTP = errors.New("the connection begins with an HTTP request")

// isHTTP reports whether a connection starts with an HTTP method name.
func isHTTP(prefix []byte) bool {
	if len(prefix) < 4 {
		return false
	}
	switch string(prefix[:4]) {
	case "GET ", "HEAD", "POST", "PUT ", "PATC", "DELE", "OPTI":
		return true
	}
	return false
}

// These limits bound the memory and file descriptors that slow or idle HTTP clients can hold.
const (
	maxHTTPConns            = 100
	maxPendingRegistryConns = 1000 // schema registry connections without an authorized request
	maxHTTPHeader           = 16 << 10
	httpHeaderTimeout       = 10 * time.Second
	httpIdleTimeout         = time.Minute
	httpTimeout             = 30 * time.Second // applies separately to reading a request and writing its response
)

// httpState is the HTTP-specific state of a conn. It is safe for concurrent use.
type httpState struct {
	consoleAccess atomic.Bool // a request has been granted access to the console
	responded     atomic.Bool // the response to the latest request has been sent
}

// httpServer serves HTTP connections, and starts when the first one arrives. Each connection remains owned by a conn,
// so it counts toward the connection limits and is closed at shutdown.
type httpServer struct {
	http.Server
	start sync.Once
	conns *Inbox

	// A connection joins the registry pool if its first request is for the schema registry, and the general pool
	// otherwise. Once the registry authorizes a request, the connection leaves its pool and is subject only to the
	// limits for Kafka clients.
	general, registry httpPool
}

// httpPool is a bounded set of connections.
type httpPool struct {
	limit int

	mu   sync.Mutex
	open []*conn // oldest first
}

// add adds a connection. If the pool is full, it evicts the oldest one, so that slow clients cannot block new
// connections such as health checks. Connections without console access are evicted first, so that unauthenticated
// peers cannot disconnect console users.
func (h *httpPool) add(c *conn) {
	var oldest *conn
	h.mu.Lock()
	if len(h.open) == h.limit {
		at := slices.IndexFunc(h.open, func(c *conn) bool { return !c.http.consoleAccess.Load() })
		if at < 0 {
			at = 0
		}
		oldest = h.open[at]
		h.open = slices.Delete(h.open, at, at+1)
	}
	h.open = append(h.open, c)
	h.mu.Unlock()

	if oldest != nil {
		oldest.logger.Warn("connection closed: too many HTTP connections, evicted the oldest", "limit", h.limit)
		oldest.socket.close()
	}
}

func (h *httpPool) remove(c *conn) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.open = slices.DeleteFunc(h.open, func(other *conn) bool { return other == c })
}

// addToPool adds c to the appropriate pool. It returns that pool and the bytes already read from c.
func (h *httpServer) addToPool(c *conn) (pool *httpPool, prefix []byte) {
	prefix = bytes.Clone(c.reader.buffered())
	if c.onlyRegistry() || web.IsForRegistry(prefix) {
		h.registry.add(c)
		return &h.registry, prefix
	}
	h.general.add(c)
	if len(prefix) > 0 {
		return &h.general, prefix
	}

	// The handshake detected HTTP, so the start of the request is still in the stream.
	prefix = make([]byte, web.BeginOfRequest)
	c.socket.stream.SetReadDeadline(time.Now().Add(httpHeaderTimeout))
	n, err := io.ReadFull(c.socket.stream, prefix)
	if err != nil {
		c.socket.nc.Close()
		return &h.general, prefix[:n]
	}
	if !web.IsForRegistry(prefix) {
		return &h.general, prefix
	}
	h.general.remove(c)
	h.registry.add(c)
	return &h.registry, prefix
}

// registryConn is a connection to the schema registry's dedicated port.
type registryConn struct{ net.Conn }

func (c *conn) onlyRegistry() bool {
	_, ok := c.socket.nc.(registryConn)
	return ok
}

// ServeRegistry is like Serve, but l serves only the schema registry, with the security settings of the named listener.
func (s *Server) ServeRegistry(l net.Listener, name string) {
	s.wg.Go(func() {
		acceptAll(l, name, s.logger, s.stopped, func(accepted net.Conn) {
			nc := registryConn{accepted}
			if s.throttle(nc, name) {
				s.accept(nc, name, false /* loopback */)
			}
		})
	})
}

func newHTTPServer(h http.Handler, container bool, descriptors int, logger *slog.Logger) *httpServer {
	registryLimit := maxPendingRegistryConns
	if descriptors > 0 { // unauthenticated peers must not exhaust the file descriptors
		descriptorLimit := max(descriptors/4, 1)
		registryLimit = min(registryLimit, descriptorLimit)
	}
	return &httpServer{
		conns:    NewInbox(nil),
		general:  httpPool{limit: maxHTTPConns},
		registry: httpPool{limit: registryLimit},
		Server: http.Server{
			Handler:           h,
			MaxHeaderBytes:    maxHTTPHeader,
			ReadHeaderTimeout: httpHeaderTimeout,
			ReadTimeout:       httpTimeout,
			WriteTimeout:      httpTimeout,
			IdleTimeout:       httpIdleTimeout,
			ErrorLog:          slog.NewLogLogger(logger.Handler(), slog.LevelError),
			ConnState:         trackHTTPState,
			ConnContext: func(ctx context.Context, nc net.Conn) context.Context {
				return nc.(*httpConn).newContext(ctx, container)
			},
		},
	}
}

// serveHTTP passes the connection to the HTTP server and waits until that server is done with it. Canceling waitCtx
// closes the connection, even during a request.
func (c *conn) serveHTTP(waitCtx context.Context) {
	cancelClose := context.AfterFunc(waitCtx, c.socket.closeUnlessDetached)
	defer cancelClose()

	h := c.server.http
	pool, prefix := h.addToPool(c)
	leavePool := sync.OnceFunc(func() { pool.remove(c) })
	defer leavePool()

	// The HTTP server enforces its own idle timeout.
	c.activity.begin()
	defer c.activity.end()

	nc := &httpConn{
		Conn:     &replayConn{Conn: c.socket.stream, prefix: prefix},
		owner:    c,
		waitCtx:  waitCtx,
		security: c.httpSecurity(leavePool),
		done:     make(chan struct{}),
	}
	c.reader.discard()

	h.start.Do(func() {
		c.server.wg.Go(func() { h.Serve(h.conns) })
	})
	if h.conns.Put(nc) {
		<-nc.done
	}
}

// httpSecurity describes the result of the handshake to package web, which calls onRegistryAccess after it authorizes a
// schema registry request.
func (c *conn) httpSecurity(onRegistryAccess func()) web.Connection {
	security := web.Connection{
		Listener:     c.origin.listener,
		Encrypted:    c.auth.encrypted,
		OnlyRegistry: c.onlyRegistry(),
		Admitted:     func() { c.http.consoleAccess.Store(true) },
		UsesRegistry: onRegistryAccess,
		AuditLog:     c.server.opts.Deps.AuditLog,
	}
	if c.auth.session != nil {
		security.Session = c.auth.session.Check
	}
	if c.auth.session != nil || c.auth.identity.Principal != acl.Anonymous {
		security.Principal = c.auth.identity.Principal
	}
	return security
}

// httpConn is a connection as seen by the HTTP server.
type httpConn struct {
	net.Conn
	owner    *conn
	waitCtx  context.Context // canceled when the connection ends or the broker shuts down
	security web.Connection
	done     chan struct{} // closed when the HTTP server is done with the connection
}

// newContext returns the base context for the requests on c.
func (c *httpConn) newContext(ctx context.Context, container bool) context.Context {
	ctx = web.Over(ctx, c.security) // attach the handshake result
	if c.owner.origin.loopback {
		ctx = web.OnLoopback(ctx) // only this host can reach the listener
	} else if !container && network.IsLoopback(c.LocalAddr()) && network.IsLoopback(c.RemoteAddr()) {
		ctx = web.OverLoopback(ctx) // the listener is public, but this client is local
	}

	// net/http does not notice when the broker closes a connection whose request is only partly read, so cancel the
	// handler explicitly.
	ctx, cancel := context.WithCancel(context.WithValue(ctx, httpConnKey{}, c))
	context.AfterFunc(c.waitCtx, cancel)
	return ctx
}
