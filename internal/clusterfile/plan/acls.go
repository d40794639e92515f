package plan

import (
	"fmt"
	"slices"
	"strings"

	"blumfeld/admin"
	"blumfeld/internal/clusterfile"
	"blumfeld/security/acl"
)

func (p *planner) planACLs() {
	if len(p.file.ACLs) == 0 {
		return
	}
	if !p.state.Access.Enabled {
		p.plan.Warnf("the cluster has no authorizer, so the ACLs are skipped and every client has full access")
		return
	}

	undeclared := make(map[acl.Binding]bool)
	for _, b := range p.state.Access.ACLs {
		undeclared[b] = true
	}
	var added []clusterfile.ACL
	for _, want := range p.file.ACLs {
		if !undeclared[want.Binding] {
			added = append(added, want)
		}
		delete(undeclared, want.Binding)
	}

	var deleted []acl.Binding
	for _, b := range p.state.Access.ACLs {
		switch {
		case !p.Prune || !undeclared[b]:
		case IsStandIn(b):
			p.keep("acl", describeACL(b), "it stands in for a corrupt ACL")
		case b.Operation == acl.ClusterAction && b.Permission == acl.Allow:
			p.keep("acl", describeACL(b), "brokers may need it")
		default:
			deleted = append(deleted, b)
		}
	}

	if !p.CreateOnly && len(added)+len(deleted) > 0 {
		added, deleted = p.protectCaller(added, deleted)
	}
	for _, a := range added {
		p.add(Change{Action: Create, Kind: "acl", Name: describeACL(a.Binding)})
		p.plan.Steps.AddACLs = append(p.plan.Steps.AddACLs, a.Binding)
	}
	for _, b := range deleted {
		p.add(Change{Action: Delete, Kind: "acl", Name: describeACL(b)})
		if impliesClusterAction(b) { // keeping it would make every administrator irrevocable
			p.plan.Warnf("%s loses ClusterAction; if brokers authenticate as this principal, declare its ACL", b.Principal)
		}
	}
	p.plan.Steps.DeleteACLs = deleted
}

func impliesClusterAction(b acl.Binding) bool {
	return b.Operation == acl.All && b.Type == acl.ClusterType && b.Permission == acl.Allow
}

// IsStandIn reports whether a described ACL is the placeholder for a corrupt one. The protocol has no field for that.
func IsStandIn(b acl.Binding) bool {
	b.Damaged = true
	return b == acl.StandIn(strings.TrimPrefix(b.Name, acl.StandIn("").Name))
}

func describeACL(b acl.Binding) string {
	text := fmt.Sprintf("%s %s %s %s", admin.Word(b.Permission), b.Principal, clusterfile.OperationName(b.Operation),
		clusterfile.PatternName(b.Resource, b.Pattern))
	if b.Host != acl.Wildcard {
		text += " from " + b.Host
	}
	return text
}

// stablePartition moves the elements that satisfy first to the front.
func stablePartition[T any](list []T, first func(T) bool) []T {
	front := slices.DeleteFunc(slices.Clone(list), func(v T) bool { return !first(v) })
	return append(front, slices.DeleteFunc(slices.Clone(list), first)...)
}
