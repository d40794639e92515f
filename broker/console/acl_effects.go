package console

import (
	"slices"

	"blumfeld/security/acl"
)

// maxLost is how many lost permissions a warning lists.
const maxLost = 8

// lostAccess has the permissions that a change of ACLs would take from the user who makes it.
type lostAccess struct {
	Permissions []acl.Binding // only the operation, the resource and the pattern are set
	More        int           // how many permissions are not listed
	LockedOut   bool          // the user loses Alter on the cluster, and so cannot undo the change
}

// Any reports whether the user loses a permission.
func (l lostAccess) Any() bool { return len(l.Permissions) > 0 }

func (v *visit) lostAccess(before, after []acl.Binding) lostAccess {
	if v.console.Policy == nil {
		return lostAccess{}
	}
	return compareAccess(*v.console.Policy, acl.Client{Principal: v.Principal, Host: v.Host}, before, after)
}

// acknowledged reports whether the user has accepted the warning that a change affects the user's own access.
func (v *visit) acknowledged() bool { return v.form.Has("acknowledged") }

// compareAccess evaluates the ACLs before and after a change. Decisions differ only between the resource patterns that
// the ACLs name, so it tries one resource for each pattern. This includes the ACLs of other principals: with
// allow.everyone.if.no.acl.found, the first ACL of a resource denies everyone else.
func compareAccess(policy acl.Policy, who acl.Client, before, after []acl.Binding) (lost lostAccess) {
	old := acl.NewIndex(slices.Values(before))
	changed := acl.NewIndex(slices.Values(after))
	loses := func(op acl.Operation, r acl.Resource) bool {
		return policy.Decide(old, who, op, r).Allowed && !policy.Decide(changed, who, op, r).Allowed
	}

	patterns := []acl.Binding{{Resource: acl.Cluster(), Pattern: acl.Literal}}
	for _, b := range slices.Concat(before, after) {
		if b.Type != acl.ClusterType {
			patterns = append(patterns, acl.Binding{Resource: b.Resource, Pattern: b.Pattern})
		}
	}
	slices.SortFunc(patterns, acl.Binding.Compare)
	for _, p := range slices.Compact(patterns) {
		for _, p.Operation = range acl.Operations(p.Type) {
			if loses(p.Operation, exampleOf(p)) {
				lost.Permissions = append(lost.Permissions, p)
			}
		}
	}

	listed := min(len(lost.Permissions), maxLost)
	lost.More = len(lost.Permissions) - listed
	lost.Permissions = lost.Permissions[:listed]
	lost.LockedOut = loses(acl.Alter, acl.Cluster())
	return lost
}

// exampleOf returns a resource that the pattern of an ACL covers, and that no narrower pattern covers.
func exampleOf(b acl.Binding) acl.Resource {
	r := b.Resource
	if b.Pattern == acl.Prefixed && b.Type != acl.ClusterType {
		r.Name += "\x00"
	}
	return r
}

// isOpen reports whether everyone has full access to the resource of b, because none of the ACLs covers it.
func isOpen(policy acl.Policy, bindings []acl.Binding, b acl.Binding) bool {
	d := policy.Decide(acl.NewIndex(slices.Values(bindings)), acl.Client{}, b.Operation, exampleOf(b))
	return d.Allowed && d.Reason == acl.NoACL
}
