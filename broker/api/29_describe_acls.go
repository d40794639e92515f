package api

import (
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/security/acl"
)

// DescribeAcls (key 29), versions 0 to 3. Without an authorizer it fails with SECURITY_DISABLED. MirrorMaker 2 relies
// on that exact error to continue without ACLs; any other is fatal to it.

func describeACLs(ctx context.Context, d *Deps, r *Request) Reply {
	in := r.Body.(*kmsg.DescribeACLsRequest)
	if err := checkACLKinds(in.ResourceType, in.ResourcePatternType, in.Operation, in.PermissionType); err != nil {
		return Reply{Hangup: err}
	}
	out := in.ResponseKind().(*kmsg.DescribeACLsResponse)
	if d.Policy == nil {
		out.ErrorCode = kerr.SecurityDisabled.Code
		out.ErrorMessage = kmsg.StringPtr("No Authorizer is configured on the broker")
		return respond(out)
	}

	filter := acl.Filter{
		Type:       in.ResourceType,
		Name:       in.ResourceName,
		Pattern:    in.ResourcePatternType,
		Principal:  in.Principal,
		Host:       in.Host,
		Operation:  in.Operation,
		Permission: in.PermissionType,
	}

	// Include changes just made through another broker. If that fails, report the ACLs that this broker enforces.
	d.awaitCurrentMetadata(ctx)
	var found []acl.Binding
	budget := d.responseBudget(r)
	for _, b := range d.Controller.Image().ACLs().All() {
		if filter.Matches(b) {
			if err := budget.take(aclSize(b)); err != nil {
				return Reply{Hangup: err}
			}
			found = append(found, b)
		}
	}

	slices.SortFunc(found, acl.Binding.Compare)
	out.ErrorMessage = kmsg.StringPtr("")
	for i, b := range found {
		if i == 0 || b.Resource != found[i-1].Resource || b.Pattern != found[i-1].Pattern {
			out.Resources = append(out.Resources, kmsg.DescribeACLsResponseResource{
				ResourceType:        b.Type,
				ResourceName:        b.Name,
				ResourcePatternType: b.Pattern,
			})
		}
		o := &out.Resources[len(out.Resources)-1]
		o.ACLs = append(o.ACLs, kmsg.DescribeACLsResponseResourceACL{
			Principal:      b.Principal,
			Host:           b.Host,
			Operation:      b.Operation,
			PermissionType: b.Permission,
		})
	}
	return respond(out)
}

// aclSize estimates the in-memory size of an ACL in a response.
func aclSize(b acl.Binding) int { return errorEntrySize + textSize(b.Name, b.Principal, b.Host) }

// errNoAuthorizer is returned by CreateAcls and DeleteAcls. As in Kafka, DescribeAcls uses a different message.
var errNoAuthorizer = clientError(kerr.SecurityDisabled, "No Authorizer is configured.")

// checkACLKinds returns an error if any of the enums is UNKNOWN (0). Kafka fails to parse such a request and closes the
// connection, although it accepts undefined values such as 99.
func checkACLKinds(
	resource kmsg.ACLResourceType,
	pattern kmsg.ACLResourcePatternType,
	operation kmsg.ACLOperation,
	permission kmsg.ACLPermissionType,
) error {
	if resource == kmsg.ACLResourceTypeUnknown || pattern == kmsg.ACLResourcePatternTypeUnknown ||
		operation == kmsg.ACLOperationUnknown || permission == kmsg.ACLPermissionTypeUnknown {
		return fmt.Errorf("ACL with resource type %d, pattern type %d, operation %d, permission type %d: %w",
			resource, pattern, operation, permission, kerr.InvalidRequest)
	}
	return nil
}
