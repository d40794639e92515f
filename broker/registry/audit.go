package registry

import (
	"cmp"
	"context"
	"fmt"
	"net/http"

	"blumfeld/internal/audit"
	"blumfeld/protocol"
)

// record adds a request to the audit log. The leader records a forwarded request, because only it knows the outcome.
func (s *Service) record(r *http.Request, e audit.Event) {
	e.Actor = s.actorOf(r.Context())
	s.o.AuditLog.Record(e)
}

func (s *Service) actorOf(request context.Context) audit.Actor {
	if f, ok := request.Value(forwardedKey{}).(*forwarded); ok {
		return f.Actor
	}
	actor := audit.Actor{Via: audit.HTTP}
	if visitor, _, err := s.caller(request); visitor != nil {
		actor = withVisitor(actor, *visitor)
	} else if err == nil {
		actor.Principal = fmt.Sprintf("Node:%d", s.o.NodeID)
	}
	if s.o.FromConsole != nil && s.o.FromConsole(request) {
		actor.Via = audit.Console
	}
	return actor
}

func withVisitor(a audit.Actor, v protocol.Visitor) audit.Actor {
	return audit.Actor{Principal: v.Principal, Address: v.Host, Listener: v.Listener, Via: cmp.Or(a.Via, audit.HTTP)}
}
