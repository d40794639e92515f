package group

import (
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"blumfeld/controller/group/classic"
	"blumfeld/controller/group/consumer"
)

// This file handles the requests of classic members in a consumer group. Package consumer explains such members.

// onJoin handles a JoinGroup request.
func (k *consumerKind) onJoin(ev joinEvent, now time.Time) effects {
	r, cfg, topics := ev.req, k.config(), k.opts.Topics()
	id, isNew := r.MemberID, r.MemberID == ""
	if isNew {
		id = r.NewMemberID
	}
	// As in Kafka, a response with an error has no member id. The only exception is MEMBER_ID_REQUIRED.
	refuse := func(id string, err error) effects {
		return effects{replies: []reply{ev.to.with(JoinResponse{Err: err, Generation: -1, MemberID: id})}}
	}
	if !k.opts.Config.Upgrade && !k.opts.Config.Downgrade || r.ProtocolType != classic.ConsumerProtocol || len(r.Protocols) == 0 {
		return refuse("", kerr.InconsistentGroupProtocol)
	}
	h := &consumer.Heartbeat{
		MemberID: id, InstanceID: r.InstanceID, ClientID: r.ClientID, ClientHost: r.ClientHost, RebalanceMs: r.RebalanceTimeoutMs, Pattern: new(""),
		Classic: &consumer.Classic{SessionMs: r.SessionTimeoutMs, Protocols: r.Protocols}, MaxBytes: k.opts.maxBytes, Reason: r.Reason,
	}
	if err := k.CheckJoin(h, cfg); err != nil {
		return refuse("", err)
	}
	if isNew && r.InstanceID == nil && r.RequireKnownMemberID {
		return refuse(id, kerr.MemberIDRequired)
	}
	subscription, err := classic.ParseSubscription(r.Protocols[0].Metadata)
	if err != nil {
		return refuse("", kerr.InconsistentGroupProtocol)
	}
	h.Rack, h.Topics, h.Owned = &subscription.Rack, subscription.Topics, partitionsOf(subscription.Owned, topics)
	a, err := k.Join(h, isNew, topics, cfg, now)
	if err != nil {
		return refuse("", err)
	}
	leader := ""
	if r.SupportsSkipAssignment { // a client with an older version would compute an assignment, which a Stable group ignores
		leader = id
	}
	protocol, successor := r.Protocols[0].Name, k.downgrade(leader, now)
	if successor != nil {
		if successor.State() == classic.Stable {
			return k.replacedBy(successor, ev.to.with(successor.ResponseToLeader()))
		}
		protocol = successor.NextProtocol() // the response must name the protocol that the new classic group has chosen
	}
	return k.replacedBy(successor, ev.to.with(JoinResponse{Generation: a.Epoch, ProtocolType: new(classic.ConsumerProtocol), Protocol: &protocol, MemberID: id}))
}

// onSync handles a SyncGroup request.
func (k *consumerKind) onSync(ev syncEvent, now time.Time) effects {
	r := ev.req
	if r.ProtocolType != nil && *r.ProtocolType != classic.ConsumerProtocol {
		return effects{replies: []reply{ev.to.with(SyncResponse{Err: kerr.InconsistentGroupProtocol})}}
	}
	m, partitions, err := k.Sync(&classic.Sender{MemberID: r.MemberID, InstanceID: r.InstanceID, Generation: r.Generation}, r.Protocol, k.opts.Topics(), k.config(), now)
	if err != nil {
		return effects{replies: []reply{ev.to.with(SyncResponse{Err: err})}}
	}
	assignment := classic.EncodeAssignment(m.Classic.Protocols[0].Metadata, partitions)
	return effects{replies: []reply{ev.to.with(SyncResponse{ProtocolType: r.ProtocolType, Protocol: r.Protocol, Assignment: assignment})}}
}

// onHeartbeat handles a Heartbeat request.
func (k *consumerKind) onHeartbeat(ev heartbeatEvent, now time.Time) effects {
	if ev.rebalanceBy != "" {
		k.Revoke(ev.req.MemberID, ev.rebalanceBy)
	}
	err := k.ClassicHeartbeat(&ev.req.Sender, k.opts.Topics(), k.config(), now)
	return effects{changes: k.changes(), replies: []reply{ev.to.with(err)}}
}
