package adminevents

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/security/acl"
)

func aclChange(action string, b acl.Binding) change {
	return change{action: action, resourceType: "acl", resource: b.Resource.Name, values: values{
		"resource_type": Word(b.Resource.Type),
		"pattern":       Word(b.Pattern),
		"principal":     b.Principal,
		"host":          b.Host,
		"operation":     Word(b.Operation),
		"permission":    Word(b.Permission),
	}}
}

func createACLs(in *kmsg.CreateACLsRequest, out *kmsg.CreateACLsResponse, emit emit) {
	var codes results[int]
	for i, r := range out.Results {
		codes.set(i, r.ErrorCode)
	}
	for i, c := range in.Creations {
		emit(aclChange("create", acl.Binding{
			Resource:   acl.Resource{Type: c.ResourceType, Name: c.ResourceName},
			Pattern:    c.ResourcePatternType,
			Principal:  c.Principal,
			Host:       c.Host,
			Operation:  c.Operation,
			Permission: c.PermissionType,
		}), codes.of(i))
	}
}

// deleteACLs reports the ACLs that each filter matched, or the filter itself if it failed.
func deleteACLs(in *kmsg.DeleteACLsRequest, out *kmsg.DeleteACLsResponse, emit emit) {
	var codes results[int]
	for i, r := range out.Results {
		codes.set(i, r.ErrorCode)
		for _, m := range r.MatchingACLs {
			emit(aclChange("delete", acl.Binding{
				Resource:   acl.Resource{Type: m.ResourceType, Name: m.ResourceName},
				Pattern:    m.ResourcePatternType,
				Principal:  m.Principal,
				Host:       m.Host,
				Operation:  m.Operation,
				Permission: m.PermissionType,
			}), m.ErrorCode)
		}
	}

	const anything = "(any)"
	for i, f := range in.Filters {
		if codes.of(i) == 0 {
			continue
		}
		emit(aclChange("delete", acl.Binding{
			Resource:   acl.Resource{Type: f.ResourceType, Name: orElse(f.ResourceName, anything)},
			Pattern:    f.ResourcePatternType,
			Principal:  orElse(f.Principal, anything),
			Host:       orElse(f.Host, anything),
			Operation:  f.Operation,
			Permission: f.PermissionType,
		}), codes.of(i))
	}
}

func alterCredentials(
	in *kmsg.AlterUserSCRAMCredentialsRequest, out *kmsg.AlterUserSCRAMCredentialsResponse, emit emit,
) {
	var codes results[string]
	for _, r := range out.Results {
		codes.set(r.User, r.ErrorCode)
	}
	for _, d := range in.Deletions {
		c := change{action: "delete-password", resourceType: "user", resource: d.Name}
		c.values = values{"mechanism": scramMechanism(d.Mechanism)}
		emit(c, codes.of(d.Name))
	}
	for _, u := range in.Upsertions {
		c := change{action: "set-password", resourceType: "user", resource: u.Name}
		c.values = values{"mechanism": scramMechanism(u.Mechanism), "iterations": fmt.Sprint(u.Iterations)}
		emit(c, codes.of(u.Name))
	}
}

func scramMechanism(id int8) string {
	switch id {
	case 1:
		return "SCRAM-SHA-256"
	case 2:
		return "SCRAM-SHA-512"
	}
	return fmt.Sprint(id)
}

func alterQuotas(in *kmsg.AlterClientQuotasRequest, out *kmsg.AlterClientQuotasResponse, emit emit) {
	if in.ValidateOnly {
		return
	}
	var codes results[string]
	for _, e := range out.Entries {
		codes.set(quotaEntity(e.Entity), e.ErrorCode)
	}
	for _, e := range in.Entries {
		c := change{action: "alter", resourceType: "quota", resource: quotaEntity(e.Entity), values: values{}}
		for _, op := range e.Ops {
			c.values[op.Key] = strconv.FormatFloat(op.Value, 'f', -1, 64)
			if op.Remove {
				c.values[op.Key] = defaultValue
			}
		}
		emit(c, codes.of(c.resource))
	}
}

type quotaEntityPart interface {
	kmsg.AlterClientQuotasRequestEntryEntity | kmsg.AlterClientQuotasResponseEntryEntity
}

// quotaEntity returns a name such as client-id=billing,user=alice.
func quotaEntity[Part quotaEntityPart](entity []Part) string {
	var parts []string
	for _, p := range entity {
		part := kmsg.AlterClientQuotasRequestEntryEntity(p)
		parts = append(parts, part.Type+"="+orElse(part.Name, defaultValue))
	}
	slices.Sort(parts)
	return strings.Join(parts, ",")
}

func createToken(in *kmsg.CreateDelegationTokenRequest, out *kmsg.CreateDelegationTokenResponse, emit emit) {
	c := tokenChange("create", out.ExpiryTimestamp, out.ErrorCode)
	c.resource = out.TokenID
	c.values["owner"] = out.PrincipalType + ":" + out.PrincipalName
	var renewers []string
	for _, r := range in.Renewers {
		renewers = append(renewers, r.PrincipalType+":"+r.PrincipalName)
	}
	if len(renewers) > 0 {
		c.values["renewers"] = strings.Join(renewers, ",")
	}
	emit(c, out.ErrorCode)
}

// renewToken and expireToken leave the resource empty, because their requests identify a token only by its secret.
func renewToken(_ *kmsg.RenewDelegationTokenRequest, out *kmsg.RenewDelegationTokenResponse, emit emit) {
	emit(tokenChange("renew", out.ExpiryTimestamp, out.ErrorCode), out.ErrorCode)
}

func expireToken(_ *kmsg.ExpireDelegationTokenRequest, out *kmsg.ExpireDelegationTokenResponse, emit emit) {
	emit(tokenChange("expire", out.ExpiryTimestamp, out.ErrorCode), out.ErrorCode)
}

func tokenChange(action string, expiresMs int64, code int16) change {
	c := change{action: action, resourceType: "delegation-token", values: values{}}
	if code == 0 {
		c.values["expires"] = time.UnixMilli(expiresMs).UTC().Format(time.RFC3339)
	}
	return c
}
