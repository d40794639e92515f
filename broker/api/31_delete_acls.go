package api

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/controller"
	"blumfeld/security/acl"
)

// DeleteAcls (key 31), versions 0 to 3. As in Kafka, the response lists an ACL under each filter that selects it.

func deleteACLs(ctx context.Context, d *Deps, r *Request) Reply {
	in := r.Body.(*kmsg.DeleteACLsRequest)
	out := in.ResponseKind().(*kmsg.DeleteACLsResponse)

	filters := make([]acl.Filter, len(in.Filters))
	for i, f := range in.Filters {
		if err := checkACLKinds(f.ResourceType, f.ResourcePatternType, f.Operation, f.PermissionType); err != nil {
			return Reply{Hangup: err}
		}
		filters[i] = acl.Filter{
			Type:       f.ResourceType,
			Name:       f.ResourceName,
			Pattern:    f.ResourcePatternType,
			Principal:  f.Principal,
			Host:       f.Host,
			Operation:  f.Operation,
			Permission: f.PermissionType,
		}
	}

	var deleted []controller.DeletedACL
	err := errNoAuthorizer
	if d.Policy != nil {
		ctx, cancel := withDefaultTimeout(ctx, d)
		defer cancel()
		var revision int64
		deleted, revision, err = d.Controller.DeleteACLs(ctx, filters)
		awaitApplied(ctx, d, revision)
	}

	budget := d.responseBudget(r)
	for _, f := range filters {
		err := err
		if invalid := f.Validate(); invalid != nil && err == nil {
			err = invalidRequest("%v.", invalid)
		}
		o := kmsg.DeleteACLsResponseResult{ErrorCode: code(err), ErrorMessage: message(err)}
		for _, b := range deleted {
			if !f.Matches(b.Binding) {
				continue
			}
			if err := budget.take(aclSize(b.Binding)); err != nil {
				return Reply{Hangup: err}
			}
			o.MatchingACLs = append(o.MatchingACLs, kmsg.DeleteACLsResponseResultMatchingACL{
				ErrorCode:           code(b.Err),
				ErrorMessage:        message(b.Err),
				ResourceType:        b.Type,
				ResourceName:        b.Name,
				ResourcePatternType: b.Pattern,
				Principal:           b.Principal,
				Host:                b.Host,
				Operation:           b.Operation,
				PermissionType:      b.Permission,
			})
		}
		out.Results = append(out.Results, o)
	}
	return respond(out)
}
