package registry

import (
	"bytes"
	"context"
	"fmt"
	"net/http"

	"blumfeld/broker/peer"
	"blumfeld/broker/registry/journal"
	"blumfeld/broker/registry/rest"
	"blumfeld/internal/audit"
	"blumfeld/internal/kafka/rpc"
)

// forwarded is a write for the leader, which checks the rights of the visitor again.
type forwarded struct {
	Method, URI string
	Actor       audit.Actor

	rights      Rights
	misdirected bool // this broker does not lead either
}

type forwardedKey struct{}

// Forward implements rest.Backend. It never repeats a request whose outcome is unknown, because that could undo a later write.
func (s *Service) Forward(r *http.Request, body []byte) (status int, response []byte, err error) {
	if f, ok := r.Context().Value(forwardedKey{}).(*forwarded); ok { // the first broker looks for the leader, so no request runs in a circle
		f.misdirected = true
		return 0, nil, rest.ErrNotLeader
	}
	visitor, rights, err := s.caller(r.Context())
	if err != nil {
		return 0, nil, err
	}
	ctx, cancel := context.WithTimeout(r.Context(), requestTimeout)
	defer cancel()
	err = retry(ctx, func() error {
		if err := s.copy.CatchUp(ctx, requestTimeout); err != nil { // it also shows that the leader is alive
			return err
		}
		f := &forwarded{Method: r.Method, URI: r.URL.RequestURI(), Actor: s.actorOf(ctx), rights: rights}
		_, at := s.copy.Newest()
		if !at.Term.Exists() || at.Term.Leader == s.o.NodeID {
			status, response, err = s.serveForwarded(ctx, f, body)
			return err
		}
		call := rpc.New(rpc.WriteSchemas, 0, f, body)
		call.For = visitor
		var a answer
		a, response, err = s.ask(ctx, at.Term.Leader, peer.SchemaWriteLane, call)
		if _, unchanged := err.(again); err != nil && !unchanged {
			return fmt.Errorf("%w: %v", journal.ErrUnknown, err)
		}
		status = a.Status
		return err
	})
	if s.copy.Outdate(); err == nil && status < http.StatusBadRequest {
		s.readBack(ctx)
	}
	return status, response, err
}

// serveForwarded returns an error only if it has written nothing.
func (s *Service) serveForwarded(ctx context.Context, f *forwarded, body []byte) (status int, response []byte, err error) {
	r, err := http.NewRequestWithContext(context.WithValue(ctx, forwardedKey{}, f), f.Method, "http://leader"+f.URI, bytes.NewReader(body))
	if err != nil {
		return 0, nil, err
	}
	r.Header.Set("Content-Type", rest.ContentType)
	w := &recorder{header: http.Header{}, status: http.StatusOK}
	if s.handler().ServeHTTP(w, r); f.misdirected {
		return 0, nil, again{rest.ErrNotLeader}
	}
	return w.status, w.Bytes(), nil
}

// recorder keeps a response.
type recorder struct {
	bytes.Buffer
	header http.Header
	status int
}

func (r *recorder) Header() http.Header    { return r.header }
func (r *recorder) WriteHeader(status int) { r.status = status }
