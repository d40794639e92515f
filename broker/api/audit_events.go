package api

import (
	"context"
	"errors"
	"iter"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/broker/internal/adminevents"
	"blumfeld/controller"
	"blumfeld/internal/audit"
	"blumfeld/internal/kafka/rpc"
	"blumfeld/security/acl"
)

// # Audit log
//
// The goal is that no handler has to remember the audit log. The API table wraps the handler of every API that package
// adminevents can describe, and serveCall does the same for extension RPCs. Other handlers, such as those of Produce
// and Fetch, are not wrapped: only their denials are recorded, by Access.Check.
//
// Invariant: once a wrapped handler has run, its events are recorded before the response is sent, and even if the
// client disconnects; see Request.Abandon.

type handler = func(context.Context, *Deps, *Request) Reply

// audited wraps the handler of an API that makes administrative changes.
func audited(key int16, handle handler) handler {
	describe := adminevents.ForAPI(kmsg.Key(key))
	if describe == nil {
		return handle
	}
	return func(ctx context.Context, d *Deps, r *Request) Reply {
		if d.AuditLog == nil || !isAdministrative(d, r) {
			return handle(ctx, d, r)
		}
		r.auditing = &auditing{describe: describe}
		return d.recordWhenDone(r, handle(ctx, d, r))
	}
}

// auditing is the state of a request whose changes are recorded.
type auditing struct {
	describe adminevents.Describer
	resource string                      // set by a handler whose request and response do not name the resource
	wait     func(context.Context) Reply // the Reply.Wait that has yet to record the events
	delayed  bool                        // the handler began a change, and then waited for it
}

// isAdministrative excludes the requests of consumers and coordinators that share an API with admin clients.
func isAdministrative(d *Deps, r *Request) bool {
	if r.Key == kmsg.WriteTxnMarkers.Int16() {
		return !d.sentByBroker(r)
	}
	return !adminevents.ByConsumer(r.Body)
}

// recordWhenDone records the events of a request as soon as its reply is final.
func (d *Deps) recordWhenDone(r *Request, reply Reply) Reply {
	if wait := reply.Wait; wait != nil {
		reply.Wait = func(ctx context.Context) Reply { return d.recordWhenDone(r, wait(ctx)) }
		r.auditing.wait = reply.Wait
		r.auditing.delayed = true
		return reply
	}
	r.auditing.wait = nil
	d.AuditLog.RecordAll(d.eventsOf(r, reply.Response))
	return reply
}

// Abandon must be called instead of Reply.Wait if the connection has failed. A client could otherwise hide a change by
// disconnecting.
func (r *Request) Abandon() {
	if r.auditing == nil || r.auditing.wait == nil {
		return
	}
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	r.auditing.wait(ctx)
}

func (d *Deps) eventsOf(r *Request, response kmsg.Response) iter.Seq[audit.Event] {
	routine := r.isRoutine()
	if response == nil {
		// The handler hung up because it had no memory for the response. CreateTopics can do so before authorization.
		response = ErrorResponse(r.Body, kerr.UnknownServerError.Code)
		mayCreate := r.May(acl.Create, acl.Cluster()) || r.MaySome(acl.Create)
		routine = r.Key == kmsg.CreateTopics.Int16() && !mayCreate
	}

	return func(yield func(audit.Event) bool) {
		for e := range r.auditing.describe(r.Body, response) {
			e.Actor = r.actor()
			e.Routine = e.Routine || routine
			if r.auditing.delayed && adminevents.Interrupted(e) {
				e.Result = audit.Unknown
			}
			if e.Resource == "" {
				e.Resource = r.auditing.resource
			}
			adminevents.NameTopic(e, d.Controller.Image())
			if !yield(e) {
				return
			}
		}
	}
}

// isRoutine reports whether a change needs no more permissions than any application has, and its sender shows no sign
// of being an administrator. Such a client must not be able to displace administrative changes.
func (r *Request) isRoutine() bool {
	switch kmsg.Key(r.Key) {
	case kmsg.OffsetCommit: // a consumer with manually assigned partitions commits in the same way as a tool
		fromTool := r.Software.resetsOffsets || r.Identity.via() == audit.Console
		return !fromTool || !r.May(acl.Delete, acl.Group(groupOf(r.Body)))
	case kmsg.LeaveGroup, kmsg.AlterShareGroupOffsets:
		return !r.May(acl.Delete, acl.Group(groupOf(r.Body)))
	case kmsg.CreateDelegationToken, kmsg.RenewDelegationToken, kmsg.ExpireDelegationToken:
		return !r.May(acl.Alter, acl.Cluster())
	}
	return false
}

// actor returns the sender of a request.
func (r *Request) actor() audit.Actor {
	return audit.Actor{
		Principal: r.Principal,
		Address:   r.ClientHost,
		Via:       r.Identity.via(),
		Listener:  r.Listener,
		ClientID:  r.ClientID,
	}
}

func (who Identity) via() audit.Via {
	switch {
	case who.Page, who.proxy != nil:
		return audit.Console
	case who.HTTP:
		return audit.HTTP
	}
	return audit.Kafka
}

// recordAutomaticTopics records the topics that a request created as a side effect.
func (d *Deps) recordAutomaticTopics(r *Request, results []controller.TopicResult) {
	d.AuditLog.RecordAll(func(yield func(audit.Event) bool) {
		for _, res := range results {
			if errors.Is(res.Err, kerr.TopicAlreadyExists) {
				continue
			}
			e := adminevents.AutomaticTopic(res.Name, code(res.Err))
			e.Actor = r.actor()
			if !yield(e) {
				return
			}
		}
	})
}

// recordCall records an extension RPC if it is a change.
func (d *Deps) recordCall(c rpc.Call, caller audit.Actor, err error) {
	if e, ok := adminevents.OfCall(c, d.NodeID, err); ok {
		e.Actor = caller
		d.AuditLog.Record(e)
	}
}

// recordDenial records that a client lacks a permission.
func (d *Deps) recordDenial(client audit.Actor, op acl.Operation, r acl.Resource) {
	d.AuditLog.Record(audit.Event{
		Action:       adminevents.Word(op),
		ResourceType: adminevents.Word(r.Type),
		Resource:     r.Name,
		Result:       audit.Denied,
		Actor:        client,
	})
}
