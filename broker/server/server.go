package server

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"time"

	"blumfeld/broker/api"
	"blumfeld/broker/config"
	"blumfeld/broker/door"
	"blumfeld/broker/network"
	"blumfeld/broker/trace"
	"blumfeld/internal/lib/system"
)

// Options configure a Server.
type Options struct {
	Deps  *api.Deps  // passed to the handlers; New sets its Logger
	APIs  []api.API  // served on client listeners
	Tap   *trace.Tap // traces requests
	Doors door.Doors // the TLS and SASL handshake of each secured listener
	// Web builds the HTTP handler. If it is nil, HTTP connections are closed.
	Web func(*Server) http.Handler

	MaxRequest     int32         // socket.request.max.bytes
	QueuedMaxBytes int64         // queued.max.request.bytes
	MaxIdle        time.Duration // connections.max.idle.ms
	SendBuffer     int           // socket.send.buffer.bytes; -1 for the OS default
	ReceiveBuffer  int           // socket.receive.buffer.bytes; -1 for the OS default
	// ClientDescriptors is the number of file descriptors available to any connection, including HTTP; 0 means no
	// limit. BrokerDescriptors is the number of additional descriptors reserved for other brokers.
	ClientDescriptors, BrokerDescriptors int

	Controllers string // name of the listener that serves api.ControllerTable; empty for none
	InterBroker string // name of the inter-broker listener; empty if it is also the only client listener
	Container   bool   // clients may connect through published container ports; see hostFor
	LookupHost  func(ctx context.Context, host string) ([]string, error)
	Now         func() time.Time
	Logger      *slog.Logger

	stallTimeout time.Duration // 0 means defaultStallTimeout
}

// Server accepts connections and serves their requests.
type Server struct {
	opts       Options
	startTime  time.Time
	logger     *slog.Logger   // rate-limited, because clients can trigger its messages at will
	logLimiter *repeatLimiter // the handler of logger

	index           api.Index   // APIs on client listeners
	controllerIndex api.Index   // APIs on controller listeners
	http            *httpServer // nil without Options.Web
	counts          RequestCounts
	legacy          legacyCounts

	conns            connTable
	overrides        ipOverrides
	rates            connectionRates
	dynamicListeners sync.Map // listener name to listenerState

	pool   bufferPool
	chunks chunkPool
	memory requestMemory

	// ctx is passed to handlers. Stop cancels it only after the last connection is closed or the grace period expires,
	// so that requests can finish.
	ctx     context.Context
	cancel  context.CancelFunc
	stopped chan struct{}  // closed when Stop is called
	wg      sync.WaitGroup // all goroutines of the server
}

// New returns a Server without listeners. The caller must call Stop.
func New(o Options) *Server {
	o.stallTimeout = cmp.Or(o.stallTimeout, defaultStallTimeout)
	repeats := newRepeatLimiter(o.Logger.Handler())
	s := &Server{
		opts:       o,
		startTime:  o.Now(),
		logger:     slog.New(repeats),
		logLimiter: repeats,
		index:      api.NewIndex(o.Deps.Enabled(o.APIs)),
		memory:     newRequestMemory(o.QueuedMaxBytes, o.Deps.Config.ServesLegacyClients()),
		stopped:    make(chan struct{}),
	}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	s.conns = connTable{
		logger:          s.logger,
		wg:              &s.wg,
		listenerChanged: s.listenerChanged,
		open:            make(map[*conn]struct{}),
		descriptors:     descriptorUse{maxClients: o.ClientDescriptors, maxBrokers: o.BrokerDescriptors},
	}
	s.overrides = ipOverrides{lookup: o.LookupHost, apply: s.conns.setOverrides, logger: o.Logger}

	o.Deps.Logger = s.logger
	if o.Controllers != "" {
		s.controllerIndex = api.NewIndex(o.Deps.Enabled(api.ControllerTable()))
	}
	if o.Web != nil {
		s.http = newHTTPServer(o.Web(s), o.Container, o.ClientDescriptors, s.logger)
	}

	s.wg.Go(func() { s.memory.reclaimer.run(s.stopped) })
	s.wg.Go(func() { s.logLimiter.run(s.stopped) })
	if o.MaxIdle > 0 {
		s.wg.Go(s.closeIdleLoop)
	}
	return s
}

// Logger returns a logger that rate-limits repeated messages.
func (s *Server) Logger() *slog.Logger { return s.logger }

// Reclaim returns unused memory to the operating system in the background.
func (s *Server) Reclaim() { s.memory.reclaimer.request() }

// SetOverrides applies max.connections.per.ip.overrides. It must not be called concurrently.
func (s *Server) SetOverrides(v config.Values) { s.overrides.set(v) }

// SetLimits sets max.connections and max.connections.per.ip. It does not affect open connections.
func (s *Server) SetLimits(total, perIP int) { s.conns.setLimits(total, perIP) }

// Serve accepts connections for the named listener in the background until l is closed.
func (s *Server) Serve(l net.Listener, name string) {
	loopback := network.IsLoopback(l.Addr())
	s.wg.Go(func() {
		acceptAll(l, name, s.logger, s.stopped, func(nc net.Conn) {
			if s.throttle(nc, name) {
				s.accept(nc, name, loopback)
			}
		})
	})
}

var errEvicted = errors.New("evicted at the connection limit, to make room for another connection")

// accept starts serving a new connection, or closes it if a limit is reached. loopback is true if the listening socket
// is bound to a loopback address.
func (s *Server) accept(nc net.Conn, listener string, loopback bool) {
	waitCtx, cancelWaits := context.WithCancel(s.ctx)
	c := s.newConn(nc, s.originOf(nc, listener, loopback), cancelWaits)

	evicted, err := s.conns.admit(c)
	if err != nil {
		if !errors.Is(err, errNoDescriptor) {
			s.logger.Warn("connection refused", "peer", nc.RemoteAddr(), "err", err)
		}
		if !errors.Is(err, errStopping) {
			c.recordDisconnect(err)
		}
		c.socket.close()
		return
	}
	if evicted != nil {
		evicted.socket.abort(errEvicted)
	}

	if tcp, ok := socketOf(nc).(*net.TCPConn); ok {
		s.setBufferSizes(tcp)
	}
	if tcp, ok := nc.(*net.TCPConn); ok {
		if raw, err := system.Socket(tcp); err == nil {
			c.reader.useRaw(raw)
		}
	}

	s.wg.Go(func() {
		defer s.conns.remove(c)
		c.serve(s.ctx, waitCtx)
		if c.sender != nil && c.sender.BrokerEpoch != 0 {
			s.opts.Deps.Controller.ConnectionEnded(c.sender.BrokerID, c.sender.BrokerEpoch)
		}
	})
}

func (s *Server) originOf(nc net.Conn, listener string, loopback bool) origin {
	o := origin{
		listener:    listener,
		clientHost:  hostOf(nc.RemoteAddr()),
		localHost:   hostOf(nc.LocalAddr()),
		loopback:    loopback,
		controller:  s.isControllerListener(listener),
		interBroker: s.isInterBroker(nc, listener),
	}
	if s.opts.Container {
		o.localHost = hostFor(o.clientHost, o.localHost, networks(), defaultGateways())
	}
	return o
}

// isControllerListener reports whether a listener serves api.ControllerTable.
func (s *Server) isControllerListener(listener string) bool {
	return s.opts.Controllers != "" && (listener == s.opts.Controllers || s.opts.Deps.ForControllers(listener))
}

// isInterBroker reports whether nc arrived on a dedicated inter-broker listener. The schema registry's port does not
// qualify, even if it uses that listener's name for its security settings.
func (s *Server) isInterBroker(nc net.Conn, listener string) bool {
	_, isRegistry := nc.(registryConn)
	return listener == s.opts.InterBroker && !isRegistry
}

// hostOf returns the address without its port.
func hostOf(a net.Addr) string {
	host, _, err := net.SplitHostPort(a.String())
	if err != nil {
		return a.String()
	}
	return host
}

func (s *Server) setBufferSizes(tcp *net.TCPConn) {
	if s.opts.SendBuffer > 0 {
		tcp.SetWriteBuffer(s.opts.SendBuffer)
	}
	if s.opts.ReceiveBuffer > 0 {
		tcp.SetReadBuffer(s.opts.ReceiveBuffer)
	}
}

// closeIdleLoop enforces connections.max.idle.ms until the server stops. A connection is never idle while one of its
// requests is being handled.
func (s *Server) closeIdleLoop() {
	tick := time.NewTicker(max(s.opts.MaxIdle/10, 10*time.Millisecond))
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
		case <-s.stopped:
			return
		}

		for _, c := range s.conns.all() {
			if c.activity.timedOut(s.opts.MaxIdle) {
				c.logger.Info("connection closed after connections.max.idle.ms")
				c.socket.close()
			}
		}
	}
}

// Background runs f in a new goroutine. The context passed to f carries the values of ctx, but is canceled only when
// the server stops.
func (s *Server) Background(ctx context.Context, f func(context.Context)) {
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	s.wg.Go(func() {
		defer cancel()
		f(ctx)
	})
	s.wg.Go(func() {
		defer cancel()
		select {
		case <-s.stopped:
		case <-ctx.Done():
		}
	})
}

// Stop finishes the requests in progress and returns when all connections are closed. Delayed requests, such as
// fetches, complete immediately with the data available. After the grace period, Stop closes the remaining connections
// and cancels their handlers. The caller must close the listeners first.
func (s *Server) Stop(grace time.Duration) {
	defer s.cancel()
	defer s.overrides.stop()

	s.conns.stopAdmitting()
	close(s.stopped)
	if s.http != nil {
		s.http.conns.Close()
	}
	for _, c := range s.conns.all() {
		c.socket.stop()
	}

	forceClose := time.AfterFunc(grace, func() {
		for _, c := range s.conns.all() {
			c.logger.Warn("connection closed: requests took too long during shutdown")
			c.socket.close()
		}
		s.cancel()
	})
	defer forceClose.Stop()
	s.wg.Wait()

	s.pool.mapped.free()
	s.logLimiter.report()
}
