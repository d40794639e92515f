package server

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"runtime/debug"
	"syscall"

	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/broker/api"
	"blumfeld/internal/lib/oserr"
	"blumfeld/protocol"
	"blumfeld/security/acl"
)

const apiVersionsKey = 18

// errStopping means that the broker ended the connection on purpose. It is not logged as a connection failure.
var errStopping = errors.New("the broker is stopping")

var errPanic = errors.New("panic while handling a request")

// conn is a client connection.
//
// The goal is to serve the common request without a goroutine switch or a copy. One goroutine, the reader, runs serve:
// it splits the read buffer into frames, decodes each frame in place, runs the handler and encodes the response.
// Requests that arrive in one read get their responses in one write. A second goroutine, the writer, starts only when a
// response is delayed; see responseWriter.
//
// Methods take up to two contexts. Handlers receive ctx, which outlives the connection, so a request that has started
// also finishes during a graceful shutdown. Reply.Wait and memory reservations receive waitCtx, which is canceled when
// the reader detects a disconnect, or when the broker stops or closes the connection.
//
// Invariants:
//
//   - Handlers run one at a time on the reader goroutine, in request order.
//   - A frame stays in place in the read buffer until its handler returns.
//   - Other goroutines end a connection only by stopping or closing its socket. The reader then waits for the writer
//     and releases all resources.
//
// A conn has no mutex. The comments below state who may access each component.
type conn struct {
	// Immutable after admission.
	server *Server
	id     uint64
	logger *slog.Logger
	origin origin

	// Used only by the reader goroutine, except that the pointer auth.handshaker is immutable.
	reader frameReader
	auth   authState
	client clientInfo
	sender *api.Sender // the calling broker; nil except on a controller listener

	// Shared by the reader and writer goroutines.
	writer responseWriter

	// Safe for concurrent use.
	socket   socket
	activity activity
	traffic  connTraffic
	http     httpState
	account  api.Account // quota usage; its fault injection state belongs to the reader goroutine

	// Owned by the connTable.
	slot connSlot
}

// origin describes where a connection comes from and where it arrived.
type origin struct {
	listener    string
	clientHost  string // the client's address, without port
	localHost   string // the host at which the client reaches this broker, without port
	loopback    bool   // the listening socket is bound to a loopback address
	controller  bool   // the listener serves api.ControllerTable
	interBroker bool   // see Server.isInterBroker
}

// newConn returns a connection that is ready for admission. cancelWaits cancels the waitCtx that is passed to serve.
func (s *Server) newConn(nc net.Conn, from origin, cancelWaits context.CancelFunc) *conn {
	c := &conn{
		server:   s,
		origin:   from,
		socket:   socket{nc: nc, stream: nc, cancelWaits: cancelWaits},
		activity: activity{now: s.opts.Now, epoch: s.startTime},
	}
	c.reader = frameReader{
		socket:       &c.socket,
		activity:     &c.activity,
		memory:       &s.memory,
		stallTimeout: s.opts.stallTimeout,
		buf:          readBuffer{pool: &s.pool},
	}
	c.writer = responseWriter{
		socket:   &c.socket,
		activity: &c.activity,
		traffic:  &c.traffic,
		complete: c.complete,
		out:      output{chunks: &s.chunks},
		reserved: responseMemory{memory: &s.memory, socket: &c.socket},
	}

	if console, ok := nc.(*consoleConn); ok {
		c.auth.identity = api.Identity{Principal: console.principal, Page: true} // Page marks the web console
		c.traffic.console = true
	} else {
		c.auth.identity = api.Identity{Principal: acl.Anonymous}
		c.auth.handshaker = s.stateOf(from.listener).handshaker
	}
	if from.controller {
		c.sender = new(api.Sender)
	}
	return c
}

// serve runs the connection until the client disconnects or sends an invalid request, or until the socket is stopped or
// closed. When it returns, every response has been written or dropped, and the socket is closed or detached.
func (c *conn) serve(ctx, waitCtx context.Context) {
	c.writer.bindReserveFuncs(waitCtx)
	err := c.serveKafka(ctx, waitCtx)
	if errors.Is(err, errHTTP) {
		c.serveHTTP(waitCtx)
		err = nil
	}

	c.socket.cancelWaits()
	if writeErr := c.writer.drain(); writeErr != nil {
		err = writeErr // the root cause; the reader only saw a closed socket
	}

	if cause := c.socket.abortCause(); cause != nil {
		err = cause
	}
	failed := err != nil && !errors.Is(err, errStopping) && !isDisconnect(err)
	if failed {
		c.recordDisconnect(err)
	}

	closedByClient := errors.Is(err, io.EOF) || oserr.Is(err, syscall.ECONNRESET)
	c.client.evidence.Close(c.server.opts.Now(), closedByClient)
	c.writer.discard()
	c.reader.discard()
	c.socket.closeGracefully()

	if failed && !errors.Is(err, errEvicted) { // the connTable logs evictions
		c.logger.Warn("connection closed", "listener", c.origin.listener, "err", err)
	}
}

// serveKafka performs the handshake and serves Kafka requests. It returns errHTTP if the connection belongs to the HTTP
// server instead.
func (c *conn) serveKafka(ctx, waitCtx context.Context) error {
	if err := c.handshake(ctx, waitCtx); err != nil {
		return err
	}
	if c.onlyRegistry() {
		if c.slot.onProbation { // the file descriptor is reserved for brokers; see descriptorUse
			return errStopping
		}
		return errHTTP
	}
	if c.slot.onProbation && !c.passProbation() {
		return nil
	}
	return c.readLoop(ctx, waitCtx)
}

// readLoop handles every complete frame in the buffer, writes the responses, and reads more bytes.
func (c *conn) readLoop(ctx, waitCtx context.Context) error {
	defer c.reader.endReservation()

	first := true
	limit := min(c.server.opts.MaxRequest, maxFirstFrame)
	for {
		if c.account.Paused() { // the client exceeded a quota
			if err := c.throttle(waitCtx); err != nil {
				return err
			}
		}

		buffered := c.reader.buffered()
		frame, rest, missing, err := protocol.NextFrame(buffered, limit)
		if err != nil {
			if first {
				return c.detectOtherProtocol(err)
			}
			return err
		}
		if missing > 0 {
			if err := c.readMore(waitCtx, len(buffered)+missing); err != nil {
				return err
			}
			continue
		}

		if err := c.handle(ctx, waitCtx, frame); err != nil {
			return err
		}
		c.reader.consume(len(buffered) - len(rest))
		first = false
		limit = c.server.opts.MaxRequest
		if c.socket.isStopping() {
			return c.finishReading()
		}
	}
}

// detectOtherProtocol explains an invalid first frame. It returns errHTTP or errTLS if the client uses one of these
// protocols, and frameErr otherwise.
func (c *conn) detectOtherProtocol(frameErr error) error {
	prefix := c.reader.buffered()
	switch {
	case c.server.http != nil && isHTTP(prefix):
		return errHTTP
	case isTLS(prefix):
		return errTLS
	}
	return frameErr
}

// readMore reads more of the incomplete frame at the start of the buffer. size is the length of the whole frame, or 4
// while its length prefix is incomplete.
func (c *conn) readMore(waitCtx context.Context, size int) error {
	// Send the buffered responses before blocking on the socket or on memory.
	if err := c.writer.flushIfIdle(); err != nil {
		return err
	}
	if err := c.reader.makeRoom(waitCtx, size); err != nil {
		return err
	}

	if err := c.reader.fill(); err != nil {
		if c.socket.isStopping() {
			return c.finishReading()
		}
		if errors.Is(err, os.ErrDeadlineExceeded) {
			return fmt.Errorf("request of %d bytes: no progress for %v after %d bytes",
				size, c.server.opts.stallTimeout, len(c.reader.buffered()))
		}
		return err
	}
	c.activity.touch()
	c.reader.extendReservation()
	return nil
}

// finishReading flushes the responses of a stopping connection and returns the error that ends readLoop.
func (c *conn) finishReading() error {
	if err := c.writer.flushIfIdle(); err != nil {
		return err
	}
	return errStopping
}

// handle decodes one frame, runs its handler and sends the response.
func (c *conn) handle(ctx, waitCtx context.Context, frame []byte) (err error) {
	defer c.recoverPanic(&err)
	c.traffic.requests.Add(1)

	s := c.server
	index := &s.index
	if c.origin.controller {
		index = &s.controllerIndex
	}
	parsed, err := protocol.Check(frame, index.Served)
	if err != nil {
		return c.rejectInvalid(waitCtx, err)
	}
	if parsed.Key == kmsg.ListOffsets.Int16() {
		// The reported end offset must not be behind the records of an earlier Fetch that is still pending. Otherwise
		// the Java consumer computes a negative lag, and Kafka Streams stalls the task until the next record arrives.
		c.writer.awaitIdle()
	}

	free, err := c.reserveHandling(waitCtx, parsed.Memory)
	if err != nil {
		return err
	}
	if err := parsed.Decode(); err != nil {
		return err
	}

	c.client.software.Learn(parsed.Body)
	r := &api.Request{
		Request:    parsed,
		Software:   c.client.software,
		Identity:   c.auth.identity,
		SASL:       c.auth.session,
		Listener:   c.origin.listener,
		ClientHost: c.origin.clientHost,
		LocalHost:  c.origin.localHost,
		Received:   s.opts.Now(),
		Sender:     c.sender,
		Reserve:    c.writer.handlerReserve,
	}
	if err := c.auth.authenticate(s.opts.Deps, r); err != nil {
		if free != nil {
			free()
		}
		return err
	}
	c.addEvidence(r)
	c.setClientPort(r)
	handler := index.Lookup(r.Key)
	if r.Version < handler.Kafka4Min {
		c.recordLegacy(r)
	}

	traced := s.opts.Tap.Request(c.id, r, frame)
	reply := c.execute(r, func() api.Reply { return c.account.Handle(ctx, handler, s.opts.Deps, r) })
	if err := c.send(waitCtx, pendingResponse{request: r, reply: reply, trace: traced, free: free}); err != nil {
		return err
	}
	return c.checkReauthentication()
}

// rejectInvalid handles a request that cannot be decoded. An ApiVersions request with an unsupported version gets a
// response (KIP-511). For any other request it returns err, which closes the connection.
func (c *conn) rejectInvalid(waitCtx context.Context, err error) error {
	var unsupported *protocol.UnsupportedVersionError
	if !errors.As(err, &unsupported) || unsupported.Key != apiVersionsKey {
		return err
	}

	r := &api.Request{Request: &protocol.Request{Header: unsupported.Header}}
	r.Version = 0
	return c.send(waitCtx, pendingResponse{request: r, reply: api.Reply{Response: api.UnsupportedApiVersions()}})
}

// send passes a handler's reply to the responseWriter.
func (c *conn) send(waitCtx context.Context, p pendingResponse) error {
	c.reader.setCatchingUp(recordBytes(p.reply) > copyThreshold)
	return c.writer.send(waitCtx, p)
}

// complete waits for a queued response, if it is delayed, and encodes it. It runs on the writer goroutine.
func (c *conn) complete(waitCtx context.Context, p pendingResponse) (err error) {
	defer c.recoverPanic(&err)
	if p.reply.Wait != nil {
		p.request.Reserve = c.writer.waitReserve
		p.request.Conversion = &c.writer.conversion
		p.reply = c.execute(p.request, func() api.Reply { return p.reply.Wait(waitCtx) })
	}
	return c.writer.respond(p)
}

// execute runs a handler or a Reply.Wait with the idle timeout suspended. If the reply is final, it records the request
// in the metrics and in the evidence, the observations that `blumfeld doctor` uses to diagnose clients.
func (c *conn) execute(r *api.Request, run func() api.Reply) api.Reply {
	c.activity.begin()
	defer c.activity.end()

	reply := run()
	now := c.server.opts.Now()
	c.activity.touchAt(now)
	if reply.Wait != nil {
		return reply
	}

	c.server.counts.Add(r, &reply, now)
	if reply.Fault != "" {
		r.Evidence.Faulted(now)
	}
	if r.Key == kmsg.Produce.Int16() {
		c.server.opts.Deps.Pace.Produced(now, now.Sub(r.Received))
	} else {
		r.Evidence.Answered(r.Body, reply.Response, now)
	}
	return reply
}

// recoverPanic logs a panic and converts it to an error, so that a bug in a handler closes only this connection. It
// must be deferred directly.
func (c *conn) recoverPanic(err *error) {
	if p := recover(); p != nil {
		c.logger.Error("panic while handling a request", "panic", p, "stack", string(debug.Stack()))
		*err = fmt.Errorf("%w: %v", errPanic, p)
	}
}
