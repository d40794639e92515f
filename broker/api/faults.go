package api

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/internal/fault"
	"blumfeld/internal/fault/injector"
)

// handleWithFaults attaches the matching fault rules to a request, for use by the hooks in fault_hooks.go. After the
// handler has run, it applies their connection-level effects: delays and disconnects.
func (a *Account) handleWithFaults(ctx context.Context, api *API, d *Deps, r *Request) Reply {
	if a.hangup != nil {
		// The connection is still draining earlier responses. No request may overtake the one that was dropped.
		return Reply{Hangup: a.hangup, Fault: a.hangup.Error()}
	}

	// Fetches always take the slow path, because a rule can be added while they wait.
	isFetch := r.Key == kmsg.Fetch.Int16() || r.Key == kmsg.ShareFetch.Int16()
	needsRules := d.Faults.Armed() || isFetch || len(a.rejectedFirst) > 0
	if !needsRules || exemptFromFaults(d, r) {
		return a.handle(ctx, api, d, r)
	}

	rules, err := d.Faults.Begin(faultSender(r))
	if err != nil {
		a.hangup = err
		return Reply{Hangup: err, Fault: err.Error()}
	}

	r.faults = &requestFaults{Request: rules, connection: a}
	reply := a.handle(ctx, api, d, r)
	a.hangup = rules.Hangup()
	finish := func(ctx context.Context) Reply {
		done := reply
		if done.Wait != nil {
			done = done.Wait(ctx)
		}
		var hangup error
		done.Fault, hangup = rules.Finish(ctx)
		if hangup == nil {
			return done
		}
		for _, topic := range done.Records {
			for _, s := range topic {
				s.Release()
			}
		}
		return Reply{Hangup: hangup, Fault: done.Fault}
	}
	if reply.Wait == nil && !rules.Delayed() {
		return finish(ctx)
	}
	// Records is set so that the connection releases them if it closes before calling Wait.
	return Reply{Wait: finish, Records: reply.Records}
}

// requestFaults holds the fault rules that apply to one request.
type requestFaults struct {
	*injector.Request
	connection *Account
}

// exemptFromFaults reports whether a request is part of the connection handshake or originates within the cluster.
func exemptFromFaults(d *Deps, r *Request) bool {
	if key := kmsg.Key(r.Key); key == kmsg.ApiVersions || key == kmsg.SASLHandshake || key == kmsg.SASLAuthenticate {
		return true
	}
	fromConsole := r.Page
	return fromConsole || r.onControllerListener() || r.proxy != nil || d.sentByBroker(r)
}

// faultSender returns the client attributes that fault rules match on.
func faultSender(r *Request) fault.Sender {
	s := fault.Sender{Client: r.ClientID, User: r.Principal}
	switch kmsg.Key(r.Key) {
	case kmsg.OffsetCommit, kmsg.TxnOffsetCommit, kmsg.JoinGroup, kmsg.SyncGroup, kmsg.Heartbeat, kmsg.LeaveGroup,
		kmsg.ConsumerGroupHeartbeat, kmsg.StreamsGroupHeartbeat, kmsg.ShareGroupHeartbeat,
		kmsg.ShareFetch, kmsg.ShareAcknowledge:
		s.Group = groupOf(r.Body)
	}

	switch in := r.Body.(type) {
	case *kmsg.ProduceRequest:
		s.TransactionalID = valueOf(in.TransactionID)
	case *kmsg.InitProducerIDRequest:
		s.TransactionalID = valueOf(in.TransactionalID)
	case *kmsg.AddPartitionsToTxnRequest:
		s.TransactionalID = in.TransactionalID
	case *kmsg.AddOffsetsToTxnRequest:
		s.TransactionalID = in.TransactionalID
	case *kmsg.TxnOffsetCommitRequest:
		s.TransactionalID = in.TransactionalID
	case *kmsg.EndTxnRequest:
		s.TransactionalID = in.TransactionalID
	}
	return s
}
