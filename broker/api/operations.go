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
	"blumfeld/internal/private"
	"blumfeld/security/acl"
)

// operation is something that Kafka's protocol lacks. Its handler is in Deps.Operations.
type operation struct {
	lowest, highest int
	// allowed is the rule of access. If the call names a visitor, the request is this visitor's, and limited by the sender's rights.
	allowed func(*Deps, *Request) error
}

// operations is the only list of what a private.Call can ask for.
func operations() map[private.Op]operation {
	return map[private.Op]operation{
		private.ReadSchemas:    {0, 0, fromFollower},
		private.CompareStray:   {0, 0, fromFollower},
		private.CheckLog:       {0, 0, fromFollower},
		private.ListStrays:     {0, 0, describesCluster},
		private.DescribeTier:   {0, 0, describesCluster},
		private.DeleteStrays:   {0, 0, func(_ *Deps, r *Request) error { return r.Check(acl.Alter, acl.Cluster()) }},
		private.GroupHistory:   {0, 0, describesGroup},
		private.WriteSchemas:   {0, 0, forVisitor},
		private.ReportEvidence: {0, 0, describesSomething},
		private.FindMirror:     {0, 0, describesSomething},
		private.ReportHealth:   {0, 0, describesCluster},
		private.PlanMirror:     {0, 0, changesMirrors},
		private.CreateMirror:   {0, 0, changesMirrors},
		private.ChangeMirror:   {0, 0, changesMirrors},
		private.ResyncMirror:   {0, 0, changesMirrors},
		private.PromoteMirror:  {0, 0, changesMirrors},
		private.DeleteMirror:   {0, 0, changesMirrors},
		private.MirrorFence:    {0, 0, changesMirrors},
		private.MirrorACLs:     {0, 0, listsOrConfirms},
		private.MirrorNames:    {0, 0, fromFollower},
		private.ImportSchemas:  {0, 0, fromFollower},
		private.ListMirrors:    {0, 0, describesCluster},
		private.DescribeMirror: {0, 0, describesCluster},
		private.MirrorOffsets:  {0, 0, fromFollower},
		private.MirrorProgress: {0, 0, fromFollower},
		private.ProbeMirror:    {0, 0, probesSource},
	}
}

func describesCluster(_ *Deps, r *Request) error { return r.Check(acl.Describe, acl.Cluster()) }

// changesMirrors is the rule for calls that let brokers dial out. A visitor of the console is never local: it can come through a proxy.
func changesMirrors(d *Deps, r *Request) error {
	ip, _ := netip.ParseAddr(r.ClientHost)
	if local := ip.IsLoopback() && !r.Page && r.proxy == nil; d.Policy == nil && !local && len(config.MirrorAllowedHosts.Of(d.Config)) == 0 {
		return fmt.Errorf("without an authorizer, mirrors need a client that connects to localhost, or the property blumfeld.mirror.allowed.hosts: %w",
			kerr.ClusterAuthorizationFailed)
	}
	return r.Check(acl.Alter, acl.Cluster())
}

// probesSource is stricter than fromFollower, which any client passes in a cluster from properties without an authorizer.
func probesSource(d *Deps, r *Request) error {
	if err := fromFollower(d, r); err != nil || d.Policy != nil || r.Node {
		return err
	}
	return changesMirrors(d, r)
}

// listsOrConfirms is the rule for a call that changes a mirror only if it has ids.
func listsOrConfirms(d *Deps, r *Request) error {
	if args := new(struct{ IDs []string }); json.Unmarshal(r.call.Args, args) == nil && len(args.IDs) == 0 {
		return describesCluster(d, r)
	}
	return changesMirrors(d, r)
}

// fromFollower is the rule for what another broker asks in its own name.
func fromFollower(d *Deps, r *Request) error {
	if d.alone() || r.proxy != nil || r.Listener != d.InterBrokerListener {
		return kerr.ClusterAuthorizationFailed
	}
	return r.Check(acl.ClusterAction, acl.Cluster())
}

// describesGroup is the rule for a call whose data is a group id.
func describesGroup(_ *Deps, r *Request) error {
	if len(r.call.Data) > math.MaxInt16 {
		return kerr.InvalidGroupID
	}
	return r.Check(acl.Describe, acl.Group(string(r.call.Data)))
}

// describesSomething is the rule for a call whose handler leaves out what the caller may not see.
func describesSomething(_ *Deps, r *Request) error {
	if r.MaySome(acl.Describe) || r.MaySome(acl.Read) || r.MaySome(acl.Write) {
		return nil
	}
	return r.Check(acl.Describe, acl.Cluster())
}

// forVisitor is the rule for what another broker passes on. The handler checks the rights on each item.
func forVisitor(d *Deps, r *Request) error {
	if d.alone() || r.proxy == nil {
		return kerr.ClusterAuthorizationFailed
	}
	return nil
}

// answerCall serves the call in a tagged field of r. `respond` builds the response around the result.
func answerCall(d *Deps, r *Request, field []byte, parse func([]byte) (private.Call, error), respond func(result []byte, refusal error) kmsg.Response) Reply {
	if r.SASL != nil && r.SASL.Login() == nil { // the door answers ApiVersions, which carries the old form
		return answer(respond(nil, kerr.ClusterAuthorizationFailed))
	}
	c, err := parse(field)
	if err != nil {
		return answer(respond(nil, err))
	}
	rights, err := d.admitCall(*r, c)
	if err != nil {
		return answer(respond(nil, err))
	}
	c.Data = bytes.Clone(c.Data) // the connection reuses its buffer
	return Reply{Wait: func(ctx context.Context) Reply {
		return answer(respond(private.Result(d.Operations[c.Op](ctx, c, &rights)), nil))
	}}
}

// admitCall returns the rights with which a call runs. It gets a copy of the request, so that the trace still shows the sender.
func (d *Deps) admitCall(r Request, c private.Call) (Access, error) {
	op, ok := operations()[c.Op]
	if !ok || c.Version < op.lowest || c.Version > op.highest || d.Operations[c.Op] == nil {
		return Access{}, fmt.Errorf("node %d does not serve version %d of the operation %.64q: %w", d.NodeID, c.Version, c.Op, kerr.UnsupportedVersion)
	}
	if c.For != nil {
		p, err := d.newProxy(&r, *c.For)
		if err != nil {
			return Access{}, err
		}
		p.adopt(&r)
	}
	r.Access, r.call = d.AccessOf(r.Identity, r.ClientHost), &c
	r.Access.client = acl.Client{Principal: r.Principal, Host: r.ClientHost} // also without an authorizer
	return r.Access, op.allowed(d, &r)
}
