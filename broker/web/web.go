// Package web implements a node's HTTP endpoints. It owns request routing and access control, and does not depend on
// how connections are accepted or where the node stores its state.
package web

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"blumfeld/security/acl"
)

// Options configure a handler.
type Options struct {
	// Ready returns nil if the node can serve clients, otherwise the reason.
	Ready func() error
	// Readiness returns the same for programs: the body of /readyz?json. It can be nil.
	Readiness func() any
	// InSync returns nil if the replicas of a ready broker have caught up, otherwise the reason. It can be nil.
	InSync func() error
	// Metrics has the metrics of the node. AddHealth does not use it.
	Metrics prometheus.Collector
	// Console serves the pages for browsers. AddHealth does not use it.
	Console http.Handler
	// Registry serves the schema registry. It can be nil. AddHealth does not use it.
	Registry http.Handler
	// Controls are the routes with which a test changes the broker, by the first part of their path. AddHealth does not
	// use them.
	Controls map[string]http.Handler
	// Login has the password for the console and the metrics. If it is nil, only programs on this machine can see them.
	// AddHealth does not use it.
	Login *Login

	// The remaining fields are only for NewHandler, and only with security.
	Listeners map[string]Listener // by name; PLAINTEXT listeners can be missing
	// Added returns a listener that was opened after the start. It replaces one in Listeners. It can be nil.
	Added  func(name string) (Listener, bool)
	Hosts  []string // the host names in advertised.listeners
	Rights Rights   // nil without an authorizer
	Now    func() time.Time
	Warn   func(message string, args ...any) // like Login.Warn
}

// Rights decides what the visitor of a request may do.
type Rights interface {
	Allows(request context.Context, op acl.Operation, r acl.Resource) bool
	// Grants is like Allows, but writes a refusal to the log.
	Grants(request context.Context, op acl.Operation, r acl.Resource) bool
}

// about is the response for `/` if the client cannot see the console.
const about = "This is the port of a Kafka broker (Blumfeld). Kafka clients connect to this address. It also serves /healthz and /readyz over HTTP.\n" + howToOpen

const consolePath = "/console/"

// NewHandler returns the handler for the listeners that serve clients.
func NewHandler(o Options) http.Handler {
	access := newAccess(o)
	mux := http.NewServeMux()
	mux.HandleFunc("GET /{$}", func(w http.ResponseWriter, r *http.Request) {
		if access.isLocal(r) || o.Login != nil || o.listener(connectionOf(r.Context()).Listener).Authenticates() {
			http.Redirect(w, r, consolePath, http.StatusFound)
			return
		}
		plain(w, http.StatusOK, about)
	})
	handleHealth(mux, o) // so that another method gets 405
	mux.Handle("GET /metrics", access.protect(metricsHandler(o.Metrics, o.Rights)))
	mux.Handle(consolePath, markConsole(access.protect(http.StripPrefix(strings.TrimSuffix(consolePath, "/"), o.Console))))
	return AddHealth(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if c := connectionOf(r.Context()); o.listener(c.Listener).TLS && !c.Encrypted {
			plain(w, http.StatusBadRequest, "This Kafka broker port (Blumfeld) requires TLS. Use https:// instead of http://.\n")
			return
		}
		if h := o.controlOf(r); h != nil {
			access.serveControl(h, o.Rights, w, r)
			return
		}
		if o.Registry != nil && wantsRegistry(r) { // not through the mux, which would redirect some paths
			access.serveRegistry(o.Registry, w, r)
			return
		}
		mux.ServeHTTP(w, r)
	}), o)
}

// NewStartHandler returns the handler of a node that has not finished its start. It can check no login, so each page
// says only what /readyz does.
func NewStartHandler(o Options) http.Handler {
	return AddHealth(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Refresh", "2")
		plain(w, http.StatusServiceUnavailable, fmt.Sprintln(cmp.Or(o.Ready(), errors.New("the node is still starting"))))
	}), o)
}

// AddHealth returns a handler that answers the health checks, and passes all other requests to h.
func AddHealth(h http.Handler, o Options) http.Handler {
	health := http.NewServeMux()
	handleHealth(health, o)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.Contains(r.URL.Path, "healthz") || strings.Contains(r.URL.Path, "readyz") { // a miss of the mux is slow
			if _, pattern := health.Handler(r); pattern != "" {
				health.ServeHTTP(w, r)
				return
			}
		}
		h.ServeHTTP(w, r)
	})
}

// handleHealth adds the two pages for health checks. Every client can read them without authentication, because they
// only tell whether the node runs and is ready.
func handleHealth(mux *http.ServeMux, o Options) {
	mux.HandleFunc("GET /healthz", func(w http.ResponseWriter, _ *http.Request) { plain(w, http.StatusOK, "ok\n") })
	mux.HandleFunc("GET /readyz", func(w http.ResponseWriter, r *http.Request) {
		err := o.Ready()
		if err == nil && o.InSync != nil && r.URL.Query().Has("in-sync") {
			err = o.InSync()
		}
		status, text := http.StatusOK, "ok"
		if err != nil {
			status, text = http.StatusServiceUnavailable, err.Error()
		}
		if o.Readiness != nil && r.URL.Query().Has("json") {
			line, _ := json.Marshal(o.Readiness()) // it has only numbers and texts
			text = string(line)
		}
		plain(w, status, text+"\n")
	})
}

// plain writes a response of plain text. Its headers tell browsers not to guess another type, and not to cache the
// response.
func plain(w http.ResponseWriter, status int, text string) {
	if registry, ok := w.(registryErrors); ok {
		registry.refuse(status, text)
		return
	}
	h := w.Header()
	h.Set("Content-Type", "text/plain; charset=utf-8")
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Cache-Control", "no-store")
	w.WriteHeader(status)
	io.WriteString(w, text)
}
