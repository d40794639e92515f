// Package registry implements the broker's schema registry service. It owns the _schemas topic, schema ID allocation,
// writes through the leader, and subject authorization. It does not contain schema rules, HTTP routes or
// authentication.
package registry

import (
	"context"
	"log/slog"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"blumfeld/broker/config"
	"blumfeld/broker/peer"
	"blumfeld/broker/registry/journal"
	"blumfeld/broker/registry/rest"
	"blumfeld/broker/registry/validate"
	"blumfeld/broker/replica"
	"blumfeld/controller"
	"blumfeld/controller/store"
	"blumfeld/internal/audit"
	"blumfeld/protocol"
	"blumfeld/protocol/batch"
	"blumfeld/schema/registry"
)

// Options connect a Service with its broker.
type Options struct {
	NodeID     int32
	Values     config.Values
	Controller *controller.Controller
	Store      store.Store
	Set        *replica.Set
	Brokers    *peer.Brokers
	Alone      func() bool // there is no other node
	// VisitorOf returns who has sent an HTTP request to this broker.
	VisitorOf func(request context.Context) (protocol.Visitor, error)
	// FromConsole reports whether a console page has made the request. It can be nil.
	FromConsole func(request context.Context) bool
	RightsOf    func(protocol.Visitor) Rights
	AuditLog    *audit.Log // can be nil
	Now         func() time.Time
	Logger      *slog.Logger
}

// requestTimeout is how long a read or a write waits for the cluster. It outlasts a failover.
const requestTimeout = 10 * time.Second

// Thousands of connections can each send a body. So only maxLarge requests of more than smallBody bytes are read at
// once.
const (
	smallBody = 32 << 10
	maxLarge  = 32
)

// Service is the schema registry of one broker. It reads nothing and has no goroutine until somebody asks.
type Service struct {
	o       Options
	journal *journal.Journal
	copy    *journal.Copy[*registry.State]
	checks  validate.Memory
	handler func() *rest.Handler
	large   chan struct{} // has an element for each large request
	skipped atomic.Int64  // how many skipped records the log has mentioned

	turn   chan struct{}  // has an element during a write, and guards `floors`
	floors map[string]int // the store has at least these highest ids
}

// New returns a Service. The caller must call Close.
func New(o Options) *Service {
	s := &Service{o: o, large: make(chan struct{}, maxLarge), turn: make(chan struct{}, 1), floors: make(map[string]int)}
	s.journal = journal.New(journal.Options{NodeID: o.NodeID, Controller: o.Controller, Set: o.Set, Alone: o.Alone, Fetch: s.fetch})
	s.copy = journal.NewCopy(s.journal, registry.NewState, func(state *registry.State, r batch.Record) { state.Apply(r.Offset, r.Key, r.Value) })
	s.handler = sync.OnceValue(func() *rest.Handler {
		h := rest.New(s, s.access)
		h.Audit = s.record
		return h
	})
	return s
}

// Close ends the reading of the topic.
func (s *Service) Close() { s.copy.Close() }

// Owns reports whether a path can be a route.
func (s *Service) Owns(path string) bool { return rest.Owns(path) }

func (s *Service) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.ContentLength < 0 || r.ContentLength > smallBody {
		select {
		case s.large <- struct{}{}:
			defer func() { <-s.large }()
		case <-time.After(requestTimeout):
			rest.WriteError(w, registry.Errorf(registry.TimedOut, "The broker is busy with %d large requests: try again", maxLarge))
			return
		case <-r.Context().Done():
			return
		}
	}
	s.handler().ServeHTTP(w, r)
}

// State implements rest.Backend.
func (s *Service) State(ctx context.Context, current bool) (*registry.State, error) {
	read := s.copy.Load
	if current {
		read = s.copy.CatchUp
	}
	if err := read(ctx, requestTimeout); err != nil {
		return nil, err
	}
	state, _ := s.copy.Newest()
	if n := int64(state.Skipped()); n != s.skipped.Load() && s.skipped.Swap(n) < n {
		s.o.Logger.Warn("schema registry skipped unreadable records", "topic", registry.Topic, "records", n)
	}
	return state, nil
}
