package api

import (
	"context"
	"slices"
	"weak"

	"github.com/twmb/franz-go/pkg/kerr"

	"blumfeld/controller/metadata"
	"blumfeld/internal/audit"
	"blumfeld/security/acl"
)

// # Authorization
//
// The goal is to enforce Kafka's ACL semantics so that no API can be added without authorization. There are two levels:
//
//  1. Every entry in the API table must specify a rule (access_rules.go), which runs before the handler and can deny
//     the whole request. Extension RPCs have their own rules in operations.go.
//  2. Where topics, groups or transactional IDs succeed or fail individually, the handler checks each through
//     Request.Access. It uses Check for resources that the client named, which logs denials, and May to filter listings
//     silently.
//
// Invariants:
//
//   - Request.Access is a snapshot of the ACLs taken when the handler starts. State that outlives the request must
//     reevaluate permissions; see accessFingerprint and topicFilter.
//   - A denial for a topic name does not reveal whether the topic exists.
//   - A proxied request needs the permissions of both the end user and the sender; see Proxy.
//   - Authenticated nodes bypass the ACLs. Without an authorizer, clients may do everything, except ClusterAction in a
//     joined cluster (one formed with --join).
//
// ACL snapshots are immutable, so decisions need no lock. Recording a denial briefly takes leaf locks.

// Identity identifies the sender of a request. It is set by the connection.
type Identity struct {
	// Principal is the authenticated name, such as User:alice, or acl.Anonymous.
	Principal string
	// ByToken is true if the client authenticated with a delegation token.
	ByToken bool
	// Node is true if the sender authenticated as a node of this cluster. Nodes bypass authorization, since they can
	// read and write all metadata anyway.
	Node bool
	// Page is true if the sender is this broker's web console.
	Page bool
	// HTTP is true if the sender uses the schema registry or another HTTP API.
	HTTP bool

	proxy *Proxy // set if another broker acts on behalf of the principal
}

// Access makes authorization decisions for one client from a snapshot of the ACLs. The zero value allows everything.
type Access struct {
	policy *acl.Policy // nil if there is no authorizer
	acls   *acl.Index
	client acl.Client
	sender *Access // permissions of the proxying broker, if any; see Proxy
	d      *Deps
	// via is the interface for the audit events of denials. If it is empty, Check records none, because the request has
	// more specific events.
	via audit.Via
}

// AccessOf returns the permissions of a client that connects from host.
func (d *Deps) AccessOf(who Identity, host string) Access {
	switch {
	case who.Node, d.Policy == nil && !d.joined():
		return Access{}
	case d.Policy == nil:
		return Access{client: acl.Client{Principal: who.Principal, Host: host}, d: d, via: who.via()}
	}
	image := d.Controller.Image()
	return Access{
		policy: d.Policy,
		acls:   image.ACLIndex(),
		client: acl.Client{Principal: who.Principal, Host: host},
		d:      d,
		sender: d.proxySenderAccess(who),
		via:    who.via(),
	}
}

// sentByBroker reports whether a request comes from another broker. On a listener shared with clients, a broker is
// recognized by its software name together with the ClusterAction permission.
func (d *Deps) sentByBroker(r *Request) bool {
	if r.Node {
		return true
	}
	access := d.AccessOf(r.Identity, r.ClientHost)
	return r.Software.broker && access.May(acl.ClusterAction, acl.Cluster())
}

// unrestricted reports whether authorization can be skipped altogether.
func (a *Access) unrestricted() bool { return a.d == nil }

// accessFingerprint is a comparable summary of an Access: equal fingerprints imply equal decisions. It holds the ACLs
// weakly, so it can outlive the request without retaining them.
type accessFingerprint struct {
	base   Access // with acls and sender cleared
	acls   weak.Pointer[acl.Index]
	sender weak.Pointer[Access]
}

func (a Access) fingerprint() accessFingerprint {
	m := accessFingerprint{base: a, acls: weak.Make(a.acls), sender: weak.Make(a.sender)}
	m.base.acls, m.base.sender = nil, nil
	return m
}

func (a *Access) decide(op acl.Operation, r acl.Resource) acl.Decision {
	if a.sender != nil {
		if d := a.sender.decide(op, r); !d.Allowed {
			return d
		}
	}
	if a.policy == nil {
		// The nodes of a joined cluster authenticate with certificates, so even without an authorizer, clients can be
		// kept from acting as followers or coordinators.
		return acl.Decision{Allowed: a.unrestricted() || op != acl.ClusterAction, Reason: acl.OnlyNodes}
	}
	return a.policy.Decide(a.acls, a.client, op, r)
}

// May reports whether the client may perform an operation, without logging a denial. Use it for resources that the
// client did not name, such as the entries of a listing.
func (a *Access) May(op acl.Operation, r acl.Resource) bool { return a.decide(op, r).Allowed }

// MaySome reports whether the client may perform an operation on at least one topic, existing or not.
func (a *Access) MaySome(op acl.Operation) bool {
	if a.sender != nil && !a.sender.MaySome(op) {
		return false
	}
	return a.policy == nil || a.policy.AllowsAny(a.acls, a.client, op, acl.TopicType)
}

// Check returns nil if the client may perform an operation. Otherwise it logs the denial and returns Kafka's
// authorization error for the resource type.
func (a *Access) Check(op acl.Operation, r acl.Resource) error {
	decision := a.decide(op, r)
	if decision.Allowed {
		return nil
	}
	if a.sender != nil && !a.sender.May(op, r) {
		return a.sender.Check(op, r) // log the principal that is missing the permission
	}
	a.d.Audit.denied(a.client, op, r, decision)
	if a.via != "" {
		a.d.recordDenial(audit.Actor{Principal: a.client.Principal, Address: a.client.Host, Via: a.via}, op, r)
	}
	switch r.Type {
	case acl.TopicType:
		return kerr.TopicAuthorizationFailed
	case acl.GroupType:
		return kerr.GroupAuthorizationFailed
	case acl.TransactionalIDType:
		return kerr.TransactionalIDAuthorizationFailed
	case acl.ClusterType:
		return kerr.ClusterAuthorizationFailed
	}
	return kerr.DelegationTokenAuthorizationFailed
}

// checkTopics returns an error unless the client may describe all these topics.
func (a *Access) checkTopics(names []string) error {
	for _, name := range names {
		if err := a.Check(acl.Describe, acl.Topic(name)); err != nil {
			return err
		}
	}
	return nil
}

// mayDescribeAll is like checkTopics, but does not log denials.
func (a *Access) mayDescribeAll(names []string) bool {
	return !slices.ContainsFunc(names, func(name string) bool { return !a.May(acl.Describe, acl.Topic(name)) })
}

// topicFilter returns a function that reports whether the sender may describe a topic, or nil if there is no
// authorizer. The function outlives the request, so each call consults the current ACLs.
func (d *Deps) topicFilter(r *Request) func(topic string) bool {
	if d.Policy == nil {
		return nil
	}
	who := r.Identity
	host := r.ClientHost
	return func(topic string) bool {
		a := d.AccessOf(who, host)
		return a.May(acl.Describe, acl.Topic(topic))
	}
}

// checkTopicOrCluster requires permission for op on either the topic or the cluster.
func (a *Access) checkTopicOrCluster(op acl.Operation, topic string) error {
	if a.May(op, acl.Cluster()) {
		return nil
	}
	return a.Check(op, acl.Topic(topic))
}

// authorizedOperations returns the client's authorized operations as a bit set indexed by operation code (KIP-430).
func (a *Access) authorizedOperations(r acl.Resource) (bits int32) {
	for _, op := range acl.Operations(r.Type) {
		if a.May(op, r) {
			bits |= 1 << op
		}
	}
	return bits
}

// clusterOperations returns the authorized operations on the cluster, or 0 if the client may not describe it.
func (a *Access) clusterOperations() int32 {
	if !a.May(acl.Describe, acl.Cluster()) {
		return 0
	}
	return a.authorizedOperations(acl.Cluster())
}

// topic looks up a topic by ID or name and authorizes op on it. A lookup by name does not reveal to an unauthorized
// client whether the topic exists.
func (a *Access) topic(
	image *metadata.Image, op acl.Operation, byID bool, name string, id [16]byte,
) (*metadata.Topic, error) {
	t, err := lookupTopic(image, byID, name, id)
	if byID {
		if err != nil {
			return nil, err
		}
		name = t.Name
	}
	if err := a.Check(op, acl.Topic(name)); err != nil {
		return nil, err
	}
	return t, err
}

// topicByName looks up a topic by name and authorizes op on it.
func (a *Access) topicByName(image *metadata.Image, op acl.Operation, name string) (*metadata.Topic, error) {
	return a.topic(image, op, false /* byID */, name, [16]byte{})
}

// topicByID looks up a topic by ID and authorizes op on it.
func (a *Access) topicByID(image *metadata.Image, op acl.Operation, id [16]byte) (*metadata.Topic, error) {
	return a.topic(image, op, true /* byID */, "", id)
}

// serve returns an API table entry that applies the authorization rule before calling the handler.
func serve(key, lowest, highest int16, allowed rule, handle func(context.Context, *Deps, *Request) Reply) API {
	checked := func(ctx context.Context, d *Deps, r *Request) Reply {
		r.Access = d.AccessOf(r.Identity, r.ClientHost)
		if r.auditing != nil {
			r.Access.via = ""
		}
		if !r.unrestricted() {
			if err := allowed(r); err != nil {
				return respond(denyRequest(r.Body, err))
			}
		}
		return handle(ctx, d, r)
	}
	return API{
		Key: key, Min: lowest, Max: highest, Served: lowest, Kafka4Min: lowest,
		Handle: audited(key, checked), unchecked: handle,
	}
}
