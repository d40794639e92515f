// Package rest implements the Confluent Schema Registry REST API. It owns the HTTP routes and does not depend on record
// storage, authentication or cross-origin checks.
package rest

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"strconv"
	"time"

	"blumfeld/internal/audit"
	"blumfeld/schema/registry"
)

const (
	// ContentType is the type of a response, unless the caller of the Handler has set another.
	ContentType = "application/vnd.schemaregistry.v1+json"
	// MaxBody is the maximum size in bytes of the body of a request.
	MaxBody = 2 << 20

	// maxParsing is how many requests parse or compare schemas at once, besides the one that writes.
	maxParsing = 4
	// maxComparing ends a transitive check in which each comparison stays just within its budget. Other writes wait
	// meanwhile, and give up after 10 s.
	maxComparing = 5 * time.Second
	// maxWaiting is how long a request waits until it may parse.
	maxWaiting = 2 * maxComparing
	// maxFields is the maximum size in bytes of a body without the text of its schema. Decoded, these fields can be 50
	// times as large.
	maxFields = 256 << 10
)

// ErrNotLeader is the error of Backend.Write if another broker must decide.
var ErrNotLeader = errors.New("this broker is not the leader of the schemas topic")

// Decision decides on a write. It can run again on a newer State; its last run counts.
type Decision func(*registry.State, registry.Floor) (registry.Change, error)

// Backend stores a registry. The client gets an error that wraps a *registry.Error with its code, and any other with
// registry.StoreFailed.
type Backend interface {
	// State returns the state, which is empty if there is no topic. If `current` is set, it has all writes that were
	// acknowledged before the call. Otherwise it can be old, and the call must be cheap.
	State(ctx context.Context, current bool) (*registry.State, error)
	// Write runs one Decision at a time on the current State, and returns when its records are committed. It returns
	// the Decision's error.
	Write(ctx context.Context, decide Decision) error
	// Forward sends a request to the leader after Write has returned ErrNotLeader, and returns the answer. The body of
	// `r` has been read.
	Forward(r *http.Request, body []byte) (status int, answer []byte, err error)
}

// Action is what a caller wants to do with a subject.
type Action int

// The actions.
const (
	Read   Action = iota // see its versions, config and mode; look up and test a schema
	Write                // register a version
	Delete               // delete versions
	// Configure changes its config or mode. With the subject "", it changes those of the registry or a context, or
	// enters the mode IMPORT, in which the caller chooses ids.
	Configure
)

// Access says whether one caller may do something. The subject can have a context: see registry.SplitSubject.
type Access func(action Action, subject string) bool

// Handler serves the routes.
type Handler struct {
	// Audit, if set, is called before the response to each request that has changed the registry or failed to.
	Audit func(*http.Request, audit.Event)

	backend Backend
	access  func(*http.Request) Access
	routes  []route
	parsing chan struct{}
}

// New returns a Handler. `access` returns the rights of the caller of a request, who has logged in already.
func New(backend Backend, access func(*http.Request) Access) *Handler {
	return &Handler{backend: backend, access: access, routes: routes(), parsing: make(chan struct{}, maxParsing)}
}

func (h *Handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	c := &call{Handler: h, r: r, may: h.access(r), context: registry.DefaultContext}
	if r.URL.RawQuery != "" {
		c.query = r.URL.Query()
	}
	result, err := c.serve(w)
	if e, ok := c.event(result, err); ok && h.Audit != nil {
		h.Audit(r, e)
	}
	if errors.Is(err, ErrNotLeader) {
		var status int
		var answer []byte
		if status, answer, err = h.backend.Forward(r, c.body); err == nil {
			respond(w, status, answer)
			return
		}
		err = withCode(err, registry.ForwardingFailed)
	}
	if err != nil {
		WriteError(w, err)
		return
	}
	switch result := result.(type) {
	case nil:
		w.WriteHeader(http.StatusNoContent)
	case plain:
		respond(w, http.StatusOK, []byte(result))
	case *registry.Stored:
		respond(w, http.StatusOK, result.JSON())
	case entries:
		result.stream(w)
	default:
		respondJSON(w, http.StatusOK, result)
	}
}

// plain is a result that is sent as it is.
type plain string

// entries is a result that can be as large as the registry, so it is not encoded at once.
type entries []listed

type listed struct {
	registry.Entry
	Aliases []string `json:"aliases,omitempty"`
}

func (list entries) stream(w http.ResponseWriter) {
	setType(w.Header())
	io.WriteString(w, "[")
	encoder := json.NewEncoder(w)
	for i, e := range list {
		if i > 0 {
			io.WriteString(w, ",")
		}
		if encoder.Encode(e) != nil {
			return // the client has gone
		}
	}
	io.WriteString(w, "]")
}

// WriteError answers with an error in the form that clients expect. The code of a plain HTTP error is its status, such
// as 401.
func WriteError(w http.ResponseWriter, err error) {
	code := registry.StoreFailed
	if errors.Is(err, context.DeadlineExceeded) {
		code = registry.TimedOut
	}
	e := withCode(err, code)
	respondJSON(w, e.Code.Status(), e)
}

func withCode(err error, fallback registry.Code) *registry.Error {
	if e, ok := errors.AsType[*registry.Error](err); ok {
		fallback = e.Code
	}
	return &registry.Error{Code: fallback, Message: err.Error()}
}

func respondJSON(w http.ResponseWriter, status int, v any) {
	body, err := json.Marshal(v)
	if err != nil {
		WriteError(w, err)
		return
	}
	respond(w, status, body)
}

func respond(w http.ResponseWriter, status int, body []byte) {
	setType(w.Header())
	w.Header()["Content-Length"] = []string{strconv.Itoa(len(body))}
	w.WriteHeader(status)
	w.Write(body)
}

func setType(h http.Header) {
	if h["Content-Type"] == nil {
		h["Content-Type"] = []string{ContentType}
	}
	h["X-Content-Type-Options"] = []string{"nosniff"} // a schema is a user's text, and the console has the same origin
}
