package api

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"math"
	"net/netip"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/broker/config"
	"blumfeld/internal/kafka/rpc"
	"blumfeld/security/acl"
)

// operation describes an extension RPC, which provides a feature outside the Kafka protocol. Its handler is in
// Deps.Operations.
type operation struct {
	lowest, highest int // supported versions
	// allowed is the authorization rule. A proxied call runs as the end user, further limited by the sender's
	// permissions.
	allowed func(*Deps, *Request) error
}

// operations returns the table of all extension RPCs. An entry without a version range supports only version 0. See
// docs/reference/glossary.md for terms such as stray and mirror.
func operations() map[rpc.Op]operation {
	return map[rpc.Op]operation{
		rpc.ReadSchemas:    {allowed: fromBroker},
		rpc.CompareStray:   {allowed: fromBroker},
		rpc.CheckLog:       {allowed: fromBroker},
		rpc.FlushMarkers:   {allowed: fromBroker},
		rpc.ListStrays:     {allowed: describesCluster},
		rpc.ReadStray:      {allowed: hasAnyAccess},
		rpc.DescribeTier:   {allowed: describesCluster},
		rpc.TierPlacement:  {allowed: describesCluster},
		rpc.DeleteStrays:   {allowed: altersCluster},
		rpc.GroupHistory:   {allowed: describesGroup},
		rpc.DescribeQueue:  {allowed: describesGroup},
		rpc.WriteSchemas:   {allowed: forwardedByBroker},
		rpc.ReportEvidence: {allowed: hasAnyAccess},
		rpc.FindMirror:     {allowed: hasAnyAccess},
		rpc.ReportHealth:   {allowed: describesCluster},
		rpc.PlanMirror:     {allowed: changesMirrors},
		rpc.CreateMirror:   {allowed: changesMirrors},
		rpc.ChangeMirror:   {allowed: changesMirrors},
		rpc.ResyncMirror:   {allowed: changesMirrors},
		rpc.PromoteMirror:  {allowed: changesMirrors},
		rpc.DeleteMirror:   {allowed: changesMirrors},
		rpc.MirrorFence:    {allowed: changesMirrors},
		rpc.MirrorACLs:     {allowed: mirrorACLsRule},
		rpc.MirrorNames:    {allowed: fromBroker},
		rpc.ImportSchemas:  {allowed: fromBroker},
		rpc.ListMirrors:    {allowed: describesCluster},
		rpc.DescribeMirror: {allowed: describesCluster},
		rpc.MirrorOffsets:  {allowed: fromBroker},
		rpc.MirrorProgress: {allowed: fromBroker},
		rpc.ProbeMirror:    {allowed: probesSource},

		rpc.ReportClientMetrics: {allowed: hasAnyAccess},
		rpc.ReadAudit:           {allowed: readsAudit},
	}
}

func describesCluster(_ *Deps, r *Request) error { return r.Check(acl.Describe, acl.Cluster()) }

func altersCluster(_ *Deps, r *Request) error { return r.Check(acl.Alter, acl.Cluster()) }

// changesMirrors is the rule for RPCs that make brokers open outbound connections. Console users never count as local,
// because they may be behind a reverse proxy.
func changesMirrors(d *Deps, r *Request) error {
	ip, _ := netip.ParseAddr(r.ClientHost)
	fromConsole := r.Page
	local := ip.IsLoopback() && !fromConsole && r.proxy == nil
	if d.Policy == nil && !local && len(config.MirrorAllowedHosts.Of(d.Config)) == 0 {
		return fmt.Errorf("to manage mirrors without an authorizer, connect through localhost "+
			"or set blumfeld.mirror.allowed.hosts: %w", kerr.ClusterAuthorizationFailed)
	}
	return r.Check(acl.Alter, acl.Cluster())
}

// probesSource is the rule for ProbeMirror. fromBroker alone is not enough, because any client passes it in a
// statically configured cluster without an authorizer.
func probesSource(d *Deps, r *Request) error {
	if err := fromBroker(d, r); err != nil {
		return err
	}
	if d.Policy != nil || r.Node {
		return nil
	}
	return changesMirrors(d, r)
}

// mirrorACLsRule is the rule for MirrorACLs, which is read-only unless its arguments include IDs.
func mirrorACLsRule(d *Deps, r *Request) error {
	var args struct{ IDs []string }
	err := json.Unmarshal(r.call.Args, &args)
	if err == nil && len(args.IDs) == 0 {
		return describesCluster(d, r)
	}
	return changesMirrors(d, r)
}

// fromBroker is the rule for RPCs that another broker sends on its own behalf.
func fromBroker(d *Deps, r *Request) error {
	if d.singleNode() || r.proxy != nil || r.Listener != d.InterBrokerListener {
		return kerr.ClusterAuthorizationFailed
	}
	return r.Check(acl.ClusterAction, acl.Cluster())
}

// describesGroup is the rule for RPCs whose payload is a group ID.
func describesGroup(_ *Deps, r *Request) error {
	if len(r.call.Data) > math.MaxInt16 {
		return kerr.InvalidGroupID
	}
	return r.Check(acl.Describe, acl.Group(string(r.call.Data)))
}

// hasAnyAccess is the rule for RPCs whose handlers filter their results by the caller's permissions.
func hasAnyAccess(_ *Deps, r *Request) error {
	if r.MaySome(acl.Describe) || r.MaySome(acl.Read) || r.MaySome(acl.Write) {
		return nil
	}
	return r.Check(acl.Describe, acl.Cluster())
}

// forwardedByBroker is the rule for RPCs that another broker sends on behalf of a user or on its own behalf. The
// handler authorizes each item.
func forwardedByBroker(d *Deps, r *Request) error {
	if r.proxy == nil {
		return fromBroker(d, r)
	}
	if d.singleNode() {
		return kerr.ClusterAuthorizationFailed
	}
	return nil
}

// serveCall serves the extension RPC in a tagged field of r. The build function wraps the result in a Kafka response.
func serveCall(
	d *Deps,
	r *Request,
	field []byte,
	parse func([]byte) (rpc.Call, error),
	build func(result []byte, rejection error) kmsg.Response,
) Reply {
	// The legacy encoding travels in ApiVersions, which is served before authentication.
	if r.SASL != nil && r.SASL.Login() == nil {
		return respond(build(nil, kerr.ClusterAuthorizationFailed))
	}
	c, err := parse(field)
	if err != nil {
		return respond(build(nil, err))
	}

	caller, err := d.authorizeCall(*r, c)
	if err != nil {
		return respond(build(nil, err))
	}
	c.Data = bytes.Clone(c.Data) // the connection reuses its buffer
	return Reply{Wait: func(ctx context.Context) Reply {
		result, data, err := d.Operations[c.Op](ctx, c, &caller.Access)
		d.recordCall(c, caller.actor(), err)
		return respond(build(rpc.Result(result, data, err), nil))
	}}
}

// authorizeCall authorizes an RPC and returns the request with the identity and permissions to run it with. It takes
// the request by value, so that request traces still show the original sender.
func (d *Deps) authorizeCall(r Request, c rpc.Call) (*Request, error) {
	op, ok := operations()[c.Op]
	if !ok || c.Version < op.lowest || c.Version > op.highest || d.Operations[c.Op] == nil {
		return nil, fmt.Errorf("node %d does not support version %d of operation %.64q: %w",
			d.NodeID, c.Version, c.Op, kerr.UnsupportedVersion)
	}
	if c.For != nil { // the call is made on behalf of another user
		p, err := d.newProxy(&r, *c.For)
		if err != nil {
			return nil, err
		}
		p.adopt(&r)
	}
	r.Access = d.AccessOf(r.Identity, r.ClientHost)
	r.call = &c
	// Handlers need the caller's identity even if there is no authorizer.
	r.Access.client = acl.Client{Principal: r.Principal, Host: r.ClientHost}
	err := op.allowed(d, &r)
	return &r, err
}
