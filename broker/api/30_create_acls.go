package api

import (
	"cmp"
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/security/acl"
)

// CreateAcls (key 30), versions 0 to 3. The ACLs take effect on this broker before it responds, and on the others
// shortly after.
//
// Deviation: ANY and MATCH, which are valid only in filters, yield INVALID_REQUEST. Kafka returns UNKNOWN_SERVER_ERROR.

func createACLs(ctx context.Context, d *Deps, r *Request) Reply {
	in := r.Body.(*kmsg.CreateACLsRequest)
	out := in.ResponseKind().(*kmsg.CreateACLsResponse)

	bindings := make([]acl.Binding, len(in.Creations))
	for i, c := range in.Creations {
		if err := checkACLKinds(c.ResourceType, c.ResourcePatternType, c.Operation, c.PermissionType); err != nil {
			return Reply{Hangup: err}
		}
		bindings[i] = acl.Binding{
			Resource:   acl.Resource{Type: c.ResourceType, Name: c.ResourceName},
			Pattern:    c.ResourcePatternType,
			Principal:  c.Principal,
			Host:       c.Host,
			Operation:  c.Operation,
			Permission: c.PermissionType,
		}
	}

	errs := slices.Repeat([]error{errNoAuthorizer}, len(bindings))
	if d.Policy != nil {
		ctx, cancel := withDefaultTimeout(ctx, d)
		defer cancel()
		var revision int64
		errs, revision = d.Controller.CreateACLs(ctx, bindings)
		awaitApplied(ctx, d, revision)
	}

	for _, err := range errs {
		out.Results = append(out.Results, kmsg.CreateACLsResponseResult{
			ErrorCode:    code(err),
			ErrorMessage: cmp.Or(message(err), new("")),
		})
	}
	return respond(out)
}
