package server

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"sync/atomic"
	"syscall"
	"time"

	"blumfeld/broker/door"
	"blumfeld/internal/lib/oserr"
)

// socket holds the network connection of a conn and its shutdown state. Any goroutine may stop or close it.
type socket struct {
	nc          net.Conn           // as accepted
	stream      net.Conn           // for reads and writes: nc, or the wrapper that the handshake installed, such as TLS
	cancelWaits context.CancelFunc // cancels the connection's waitCtx

	stopping atomic.Bool           // the reader must not start another request
	detached atomic.Bool           // Detach took over nc
	cause    atomic.Pointer[error] // see abort
}

// stop ends the connection gracefully: requests in progress get their responses, and no new ones are read.
func (s *socket) stop() {
	s.stopping.Store(true)
	s.cancelWaits()
	s.interruptReads()
}

func (s *socket) isStopping() bool { return s.stopping.Load() }

// close ends the connection immediately, without waiting for requests in progress.
func (s *socket) close() {
	s.cancelWaits()
	s.closeUnlessDetached()
}

// abort is like close, and records why the broker disconnects the client.
func (s *socket) abort(cause error) {
	s.cause.CompareAndSwap(nil, &cause)
	s.close()
}

// abortCause returns the error that was passed to abort, or nil.
func (s *socket) abortCause() error {
	if cause := s.cause.Load(); cause != nil {
		return *cause
	}
	return nil
}

// abortAfterHoldTimeout starts the time limit for a connection that holds reserved memory.
func (s *socket) abortAfterHoldTimeout() *time.Timer {
	return time.AfterFunc(holdTimeout, func() {
		s.abort(fmt.Errorf("a large request or response has held reserved memory for %v", holdTimeout))
	})
}

// closeGracefully sends the TLS close_notify alert, if applicable, and closes the network connection. Only the reader
// goroutine may call it.
func (s *socket) closeGracefully() {
	if secured, ok := s.stream.(*door.TLSConn); ok && !s.detached.Load() {
		secured.CloseWrite()
	}
	s.closeUnlessDetached()
}

// detach transfers the responsibility for closing the network connection to the caller.
func (s *socket) detach() { s.detached.Store(true) }

func (s *socket) closeUnlessDetached() {
	if !s.detached.Load() {
		s.nc.Close()
	}
}

// setReadDeadline sets the read deadline without undoing a concurrent stop.
func (s *socket) setReadDeadline(t time.Time) {
	s.nc.SetReadDeadline(t)
	if s.isStopping() {
		s.interruptReads()
	}
}

// interruptReads makes the current read and all later reads fail.
func (s *socket) interruptReads() { s.nc.SetReadDeadline(time.Unix(1, 0)) }

// isDisconnect reports whether err only means that one side closed the connection.
func isDisconnect(err error) bool {
	return errors.Is(err, io.EOF) ||
		errors.Is(err, net.ErrClosed) ||
		errors.Is(err, io.ErrClosedPipe) ||
		oserr.Is(err, syscall.ECONNRESET) ||
		oserr.Is(err, syscall.EPIPE) ||
		errors.Is(err, context.Canceled)
}
