package acls

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/security/acl"
)

type aclsOfTopic []kmsg.DescribeACLsResponseResourceACL

func (a aclsOfTopic) Request(context.Context, kmsg.Request) (kmsg.Response, error) {
	return &kmsg.DescribeACLsResponse{Resources: []kmsg.DescribeACLsResponseResource{
		{ResourceType: acl.TopicType, ResourceName: "orders", ResourcePatternType: acl.Literal, ACLs: a},
	}}, nil
}

func TestReadACLsChecksTheAnswer(t *testing.T) {
	one := func(permission acl.Permission, op acl.Operation, host string) aclsOfTopic {
		return aclsOfTopic{{Principal: "User:ann", Host: host, Operation: op, PermissionType: permission}}
	}
	for name, c := range map[string]struct {
		answer        aclsOfTopic
		kept, skipped int // neither: an error
	}{
		"twice":             {slices.Repeat(one(acl.Allow, acl.Read, "*"), 2), 1, 0},
		"unknown operation": {one(acl.Deny, 99, "*"), 0, 1},
		"no UTF-8":          {one(acl.Allow, acl.Read, "\xff"), 0, 1},
		"unusable Deny":     {one(acl.Deny, acl.Read, "10/8"), 0, 0},
		"too large":         {slices.Repeat(one(acl.Allow, acl.Read, strings.Repeat("x", 30_000)), 600), 0, 0},
	} {
		if all, skipped, err := readACLs(t.Context(), c.answer); len(all) != c.kept || skipped != c.skipped || (err != nil) != (c.kept+c.skipped == 0) {
			t.Errorf("%s: %d ACLs, %d skipped, error %v", name, len(all), skipped, err)
		}
	}
}
