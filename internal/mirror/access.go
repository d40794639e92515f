package mirror

import (
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/security/acl"
)

// AccessSettings is the part of a Spec about ACLs and schemas.
type AccessSettings struct {
	Registry  string `json:"from_registry,omitempty"` // the URL from which schemas are copied, instead of the topic _schemas
	NoSchemas string `json:"no_schemas,omitempty"`    // why the plan has left out _schemas, which otherwise comes with any topics
}

// ACLs says which of the source's ACLs a mirror copies.
type ACLs struct {
	Copied       int      `json:"copied"`                  // with those that this cluster had before
	Waiting      []ACL    `json:"waiting,omitempty"`       // for a confirmation
	More         int      `json:"more_waiting,omitempty"`  // only the answer to Confirm lists all
	MissingUsers []string `json:"missing_users,omitempty"` // the first of them
}

// Confirm copies these ACLs, if they still wait. Without IDs it changes nothing.
type Confirm struct {
	Name string   `json:"name"`
	IDs  []string `json:"ids,omitempty"`
}

// ACL is an ACL in the words of `blumfeld acl list`.
type ACL struct {
	ID           string `json:"id,omitempty"` // a hash of the next seven fields
	Principal    string `json:"principal"`
	Permission   string `json:"permission"`
	Operation    string `json:"operation"`
	ResourceType string `json:"resource_type"`
	ResourceName string `json:"resource_name"`
	Pattern      string `json:"pattern"`
	Host         string `json:"host"`
	Reason       string `json:"reason,omitempty"` // why it waits
}

// ACLOf puts an ACL into words.
func ACLOf(b acl.Binding) ACL {
	word := func(constant fmt.Stringer) string {
		return strings.ReplaceAll(strings.ToLower(constant.String()), "_", "-")
	}
	return ACL{
		Principal: b.Principal, Permission: word(b.Permission), Operation: word(b.Operation),
		ResourceType: word(b.Type), ResourceName: b.Name, Pattern: word(b.Pattern), Host: b.Host,
	}
}

// Binding reverses ACLOf. With an unknown word, the result is not valid.
func (a ACL) Binding() (b acl.Binding) {
	b.Name, b.Principal, b.Host = a.ResourceName, a.Principal, a.Host
	b.Type, _ = kmsg.ParseACLResourceType(a.ResourceType)
	b.Pattern, _ = kmsg.ParseACLResourcePatternType(a.Pattern)
	b.Operation, _ = kmsg.ParseACLOperation(a.Operation)
	b.Permission, _ = kmsg.ParseACLPermissionType(a.Permission)
	return b
}

// FenceOf returns the ACL that keeps clients from writing to a topic, or from using a group. They can still read its records or offsets.
func FenceOf(r acl.Resource) acl.Binding {
	b := acl.Binding{Resource: r, Pattern: acl.Literal, Principal: acl.Everyone, Host: acl.Wildcard, Operation: acl.Write, Permission: acl.Deny}
	if r.Type == acl.GroupType {
		b.Operation = acl.Read
	}
	return b
}

// OpeningOf returns the ACL that does what allow.everyone.if.no.acl.found has done before the fence.
func OpeningOf(r acl.Resource) acl.Binding {
	b := FenceOf(r)
	b.Operation, b.Permission = acl.All, acl.Allow
	return b
}

// FenceCall reads and changes the record of the ACLs that a command has added to the source.
type FenceCall struct {
	Name      string   `json:"name"`
	ClusterID string   `json:"cluster_id"` // that the command has reached
	Add       []ACL    `json:"add,omitempty"`
	Forget    []ACL    `json:"forget,omitempty"`
	Survey    bool     `json:"survey,omitempty"` // asks what a fence for Topics covers
	Topics    []string `json:"topics,omitempty"` // none: all
	Probe     *ACL     `json:"probe,omitempty"`  // asks whether the mirror may describe its resource at the source
}

// FenceRecord is the answer to a FenceCall.
type FenceRecord struct {
	Own    []ACL    `json:"own"`    // before the change
	Others []ACL    `json:"others"` // of other mirrors of this source
	Topics []string `json:"topics"`
	Groups []string `json:"groups"`
	Split  []string `json:"split"` // those of Groups that also read topics which stay at the source
	Sees   bool     `json:"sees"`
}

// Schemas says how a mirror copies the source's schemas.
type Schemas struct {
	From   string `json:"from"`   // _schemas, or the URL of a registry
	Copied int    `json:"copied"` // versions of subjects; -1: unknown
}
