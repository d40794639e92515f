package web

import (
	"context"
	"encoding/json"
	"net/http"
	"net/netip"
	"strings"

	"blumfeld/internal/audit"
)

// FromConsole reports whether a request is for a console page, or was made by one.
func FromConsole(request context.Context) bool { return request.Value(consoleKey{}) != nil }

type consoleKey struct{}

func markConsole(h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		h.ServeHTTP(w, r.WithContext(context.WithValue(r.Context(), consoleKey{}, true)))
	})
}

func actorOf(r *http.Request) audit.Actor {
	actor := audit.Actor{
		Principal: PrincipalOf(r.Context()),
		Via:       audit.HTTP,
		Listener:  connectionOf(r.Context()).Listener,
	}
	if peer, err := netip.ParseAddrPort(r.RemoteAddr); err == nil {
		actor.Address = peer.Addr().Unmap().String()
	}
	if FromConsole(r.Context()) {
		actor.Via = audit.Console
	}
	return actor
}

func recordFailedLogin(r *http.Request, cause error) {
	connectionOf(r.Context()).AuditLog.Record(audit.FailedAuthentication(actorOf(r), cause))
}

// auditControl wraps one of Options.Controls, and records every request that can change the broker.
func auditControl(h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodGet || r.Method == http.MethodHead {
			h.ServeHTTP(w, r)
			return
		}
		response := &controlResponse{ResponseWriter: w}
		h.ServeHTTP(response, r)

		e := audit.Event{
			Action:       "post",
			ResourceType: "test-control",
			Resource:     strings.Trim(r.URL.Path, "/"),
			Result:       audit.Success,
			Actor:        actorOf(r),
		}
		if r.Method == http.MethodDelete {
			e.Action = "delete"
		}
		if response.rule != "" {
			e.Values = map[string]string{"rule": response.rule}
		}
		if response.status >= http.StatusBadRequest {
			e.Result = audit.Failed
			e.Error = http.StatusText(response.status)
		}
		connectionOf(r.Context()).AuditLog.Record(e)
	})
}

// controlResponse observes the response of a control.
type controlResponse struct {
	http.ResponseWriter
	status int    // 0 if the handler has accepted the request and responds later
	rule   string // the fault rule that was added
}

func (c *controlResponse) WriteHeader(status int) {
	c.status = status
	c.ResponseWriter.WriteHeader(status)
}

func (c *controlResponse) Write(body []byte) (int, error) {
	var added struct{ Rule string }
	if json.Unmarshal(body, &added) == nil {
		c.rule = added.Rule
	}
	return c.ResponseWriter.Write(body)
}

// Unwrap lets http.ResponseController hijack the connection.
func (c *controlResponse) Unwrap() http.ResponseWriter { return c.ResponseWriter }
