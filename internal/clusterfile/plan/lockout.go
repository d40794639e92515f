package plan

import (
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/admin"
	"blumfeld/internal/clusterfile"
	"blumfeld/security/acl"
)

// This file ensures that a change of ACLs leaves the caller able to apply the file again, and so to undo the change.
//
// No request tells a client its principal, its address as the broker sees it, or whether it is a super user. The broker
// does report the caller's permissions on the cluster. So the planner lists every identity for which the current ACLs
// yield exactly those permissions, and protects all of them. If there is none and the caller has every permission, it
// is a super user, whom ACLs do not affect.

// identity is a possible combination of the caller and the authorizer's settings.
type identity struct {
	acl.Client
	allowIfNone bool
}

func (who identity) decide(index *acl.Index, n need) acl.Decision {
	return acl.Policy{AllowIfNone: who.allowIfNone}.Decide(index, who.Client, n.operation, n.resource)
}

// need is a permission that applying the file requires.
type need struct {
	operation acl.Operation
	resource  acl.Resource
}

// protectCaller keeps the ACLs that the caller relies on, and rejects new ones that would lock it out. It orders the
// caller's new permissions first, in case the run is interrupted between two requests.
func (p *planner) protectCaller(added []clusterfile.ACL, deleted []acl.Binding) ([]clusterfile.ACL, []acl.Binding) {
	before := acl.NewIndex(slices.Values(p.state.Access.ACLs))
	identities := p.possibleIdentities(before, added)
	principals := make(map[string]bool)
	for _, who := range identities {
		principals[who.Principal] = true
	}

	kept := make(map[acl.Binding]bool)
	for _, b := range deleted {
		kept[b] = b.Permission == acl.Allow && principals[b.Principal]
	}
	for _, l := range p.losses(identities, before, p.indexAfter(added, deleted, kept)) {
		if l.before.ACL != nil {
			kept[*l.before.ACL] = true // it grants the permission to all users
		}
	}
	if losses := p.losses(identities, before, p.indexAfter(added, deleted, kept)); len(losses) > 0 {
		p.rejectLoss(losses[0], added)
	}

	for _, b := range deleted {
		if kept[b] {
			p.keep("acl", describeACL(b), "the caller may depend on it")
		}
	}
	deleted = slices.DeleteFunc(deleted, func(b acl.Binding) bool { return kept[b] })
	added = stablePartition(added, func(a clusterfile.ACL) bool {
		isOwn := principals[a.Principal] || a.Principal == acl.Everyone
		return len(identities) > 0 && isOwn && a.Permission == acl.Allow
	})
	return added, deleted
}

func (p *planner) indexAfter(added []clusterfile.ACL, deleted []acl.Binding, kept map[acl.Binding]bool) *acl.Index {
	after := make(map[acl.Binding]bool)
	for _, b := range p.state.Access.ACLs {
		after[b] = true
	}
	for _, a := range added {
		after[a.Binding] = true
	}
	for _, b := range deleted {
		if !kept[b] {
			delete(after, b)
		}
	}
	return acl.NewIndex(maps.Keys(after))
}

func (p *planner) possibleIdentities(current *acl.Index, added []clusterfile.ACL) []identity {
	access := p.state.Access
	if slices.Contains(access.SuperUsers, p.Caller.Principal) {
		return nil
	}
	all := p.distinctIdentities(added)
	operations := acl.Operations(acl.ClusterType)
	consistent := slices.DeleteFunc(slices.Clone(all), func(who identity) bool {
		return slices.ContainsFunc(operations, func(op acl.Operation) bool {
			return who.decide(current, need{op, acl.Cluster()}).Allowed != slices.Contains(access.ClusterOperations, op)
		})
	})

	isRestricted := slices.ContainsFunc(operations, func(op acl.Operation) bool {
		return !slices.Contains(access.ClusterOperations, op)
	})
	if len(consistent) == 0 && isRestricted { // the authorizer has other rules than Kafka's
		return all
	}
	return consistent
}

// distinctIdentities returns one identity for each principal and host that the ACLs distinguish. An empty principal or
// host stands for those that no ACL names.
func (p *planner) distinctIdentities(added []clusterfile.ACL) []identity {
	bindings := slices.Clone(p.state.Access.ACLs)
	for _, a := range added {
		bindings = append(bindings, a.Binding)
	}
	hosts := map[string][]string{p.Caller.Principal: {""}}
	var commonHosts []string
	for _, b := range bindings {
		address, _, _ := strings.Cut(strings.TrimPrefix(b.Host, acl.Wildcard), "/")
		if b.Principal == acl.Everyone {
			commonHosts = append(commonHosts, address)
		} else if p.Caller.Principal == "" || p.Caller.Principal == b.Principal {
			hosts[b.Principal] = append(hosts[b.Principal], "", address)
		}
	}
	commonHosts = slices.Compact(slices.Sorted(slices.Values(commonHosts)))

	var all []identity
	for _, principal := range slices.Sorted(maps.Keys(hosts)) {
		for _, host := range slices.Compact(slices.Sorted(slices.Values(append(hosts[principal], commonHosts...)))) {
			for _, allowIfNone := range p.state.Access.AllowIfNone {
				all = append(all, identity{acl.Client{Principal: principal, Host: host}, allowIfNone})
			}
		}
	}
	return all
}

// needs lists what the next run requires to read the state and to repair the ACLs. A file may deny everything else,
// for example the deletion of a topic, to all users.
func (p *planner) needs() []need {
	needs := []need{{acl.Alter, acl.Cluster()}, {acl.Describe, acl.Cluster()}, {acl.DescribeConfigs, acl.Cluster()}}
	for _, t := range p.file.Topics {
		needs = append(needs, need{acl.Describe, acl.Topic(t.Name)}, need{acl.DescribeConfigs, acl.Topic(t.Name)})
	}
	for _, g := range p.file.Groups {
		needs = append(needs, need{acl.DescribeConfigs, acl.Group(g.Name)})
	}
	return needs
}

// loss is a permission that the plan would take from a possible identity of the caller.
type loss struct {
	need
	before, after acl.Decision
}

func (p *planner) losses(identities []identity, before, after *acl.Index) []loss {
	var losses []loss
	for _, n := range p.needs() {
		granting := make(map[*acl.Binding]bool)
		for _, who := range identities {
			l := loss{n, who.decide(before, n), who.decide(after, n)}
			if l.before.Allowed && !l.after.Allowed && !granting[l.before.ACL] {
				granting[l.before.ACL] = true
				losses = append(losses, l)
			}
		}
	}
	return losses
}

func (p *planner) rejectLoss(l loss, added []clusterfile.ACL) {
	caller := p.Caller.Principal
	if caller == "" {
		caller = "the caller, whose principal only the broker knows"
	}
	permission := admin.Word(l.operation) + " on " + clusterfile.PatternName(l.resource, acl.Literal)

	matchesResource := admin.AllACLs()
	matchesResource.Type, matchesResource.Name = l.resource.Type, &l.resource.Name
	matchesResource.Pattern = kmsg.ACLResourcePatternTypeMatch
	for _, a := range added {
		if l.after.ACL != nil && *l.after.ACL == a.Binding {
			p.rejectf(a.Position, "this ACL could lock out %s: it denies %s", caller, permission)
			return
		}
		if l.after.ACL == nil && matchesResource.Matches(a.Binding) {
			p.rejectf(a.Position,
				"this ACL could lock out %s: allow.everyone.if.no.acl.found stops granting %s once the "+
					"resource has an ACL; add one that allows it", caller, permission)
			return
		}
	}
	p.rejectf(p.file.ACLs[0].Position, "these ACLs could lock out %s: it would lose %s", caller, permission)
}
