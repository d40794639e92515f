package admin

import (
	"cmp"
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/security/acl"
)

// AllACLs returns the filter that selects every ACL.
func AllACLs() acl.Filter {
	return acl.Filter{
		Type: kmsg.ACLResourceTypeAny, Pattern: kmsg.ACLResourcePatternTypeAny, Operation: kmsg.ACLOperationAny, Permission: kmsg.ACLPermissionTypeAny,
	}
}

// ACLs returns the ACLs that a filter selects, sorted. Without an authorizer, the error is kerr.SecurityDisabled.
func (c *Client) ACLs(ctx context.Context, f acl.Filter) ([]acl.Binding, error) {
	answer, err := c.askHome(ctx, describeACLs(f))
	if err != nil {
		return nil, err
	}
	return readACLs(answer.(*kmsg.DescribeACLsResponse))
}

func describeACLs(f acl.Filter) *kmsg.DescribeACLsRequest {
	return &kmsg.DescribeACLsRequest{
		ResourceType: f.Type, ResourceName: f.Name, ResourcePatternType: f.Pattern,
		Principal: f.Principal, Host: f.Host, Operation: f.Operation, PermissionType: f.Permission,
	}
}

func readACLs(out *kmsg.DescribeACLsResponse) (found []acl.Binding, err error) {
	for _, r := range out.Resources {
		for _, a := range r.ACLs {
			found = append(found, acl.Binding{
				Resource: acl.Resource{Type: r.ResourceType, Name: r.ResourceName}, Pattern: r.ResourcePatternType,
				Principal: a.Principal, Host: a.Host, Operation: a.Operation, Permission: a.PermissionType,
			})
		}
	}
	slices.SortFunc(found, acl.Binding.Compare)
	return found, refused(out.ErrorCode, out.ErrorMessage)
}

// AddACLs creates ACLs. One that exists is no error. It returns the first refusal.
func (c *Client) AddACLs(ctx context.Context, bindings []acl.Binding) error {
	in := kmsg.NewPtrCreateACLsRequest()
	for _, b := range bindings {
		in.Creations = append(in.Creations, kmsg.CreateACLsRequestCreation{
			ResourceType: b.Type, ResourceName: b.Name, ResourcePatternType: b.Pattern,
			Principal: b.Principal, Host: b.Host, Operation: b.Operation, PermissionType: b.Permission,
		})
	}
	out, err := in.RequestWith(ctx, c.kafka)
	if err != nil {
		return err
	}
	for _, r := range out.Results {
		err = cmp.Or(err, refused(r.ErrorCode, r.ErrorMessage))
	}
	if err == nil {
		c.awaitACLs(ctx, bindings, true)
	}
	return err
}

// DeleteACLs deletes exactly these ACLs. It returns the first refusal.
func (c *Client) DeleteACLs(ctx context.Context, bindings []acl.Binding) error {
	in := kmsg.NewPtrDeleteACLsRequest()
	for _, b := range bindings {
		in.Filters = append(in.Filters, kmsg.DeleteACLsRequestFilter{
			ResourceType: b.Type, ResourceName: &b.Name, ResourcePatternType: b.Pattern,
			Principal: &b.Principal, Host: &b.Host, Operation: b.Operation, PermissionType: b.Permission,
		})
	}
	out, err := in.RequestWith(ctx, c.kafka)
	if err != nil {
		return err
	}
	for _, r := range out.Results {
		err = cmp.Or(err, refused(r.ErrorCode, r.ErrorMessage))
		for _, m := range r.MatchingACLs {
			err = cmp.Or(err, refused(m.ErrorCode, m.ErrorMessage))
		}
	}
	if err == nil {
		c.awaitACLs(ctx, bindings, false)
	}
	return err
}

func (c *Client) awaitACLs(ctx context.Context, bindings []acl.Binding, exist bool) {
	if _, err := c.Metadata(ctx, []string{}); err != nil {
		return
	}
	await(ctx, c, func() kmsg.Request { return describeACLs(AllACLs()) }, func(out *kmsg.DescribeACLsResponse) bool {
		known, err := readACLs(out)
		return err != nil || !slices.ContainsFunc(bindings, func(b acl.Binding) bool {
			_, found := slices.BinarySearchFunc(known, b, acl.Binding.Compare)
			return found != exist
		})
	})
}
