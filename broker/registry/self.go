package registry

import (
	"context"
	"io"
	"net/http"

	"blumfeld/security/acl"
)

// selfKey marks the context of a request that the broker makes on its own behalf. Only Transport sets it, so no request
// from the network can have it.
type selfKey struct{}

// Transport returns an in-memory connection to the REST API, with this node's own permissions.
func (s *Service) Transport() http.RoundTripper { return selfTransport{s} }

type selfTransport struct{ service *Service }

// RoundTrip implements http.RoundTripper.
func (t selfTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	r = r.WithContext(context.WithValue(r.Context(), selfKey{}, true))
	if r.Body == nil {
		r.Body = http.NoBody // handlers expect a body, as in every request that a server has read
	}
	defer r.Body.Close()

	w := &recorder{header: http.Header{}, status: http.StatusOK}
	t.service.ServeHTTP(w, r)
	if err := r.Context().Err(); err != nil {
		return nil, err // the handler may not have responded
	}
	return &http.Response{StatusCode: w.status, Header: w.header, Body: io.NopCloser(w), Request: r}, nil
}

// nodeRights allow everything, like the permissions of a node in the Kafka protocol.
type nodeRights struct{}

func (nodeRights) May(acl.Operation, acl.Resource) bool    { return true }
func (nodeRights) Check(acl.Operation, acl.Resource) error { return nil }
func (nodeRights) MaySome(acl.Operation) bool              { return true }
