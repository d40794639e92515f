package clusterfile

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"blumfeld/security/acl"
)

// exported is in the form that YAML returns.
const exported = `topics:
  '2024': {}
  "no":
    partitions: 3
    replicas: 2
    config:
      cleanup.policy: compact,delete
      max.compaction.lag.ms: '9223372036854775807'
      min.cleanable.dirty.ratio: 0.25
      preallocate: true
      retention.ms: -1
schemas:
  money:
    compatibility: full_transitive
    versions:
      - format: avro
        schema: '"int"'
      - format: avro
        schema: '"long"'
  payment:
    format: protobuf
    references:
      other.proto: other@3
    schema: |
      syntax = "proto3";
      message Payment {}
users:
  alice:
    mechanisms: [SCRAM-SHA-512]
    iterations: 8192
acls:
  - principal: User:*
    allow: [describe]
    resources: [cluster]
  - principal: User:CN=a,O=b
    deny: [read, write]
    resources: ['topic:orders*']
    host: 10.0.0.0/8
  - principal: User:bob
    allow: [read]
    resources: ['group:odd*']
    pattern: literal
quotas:
  - user: <default>
    client-id: '007'
    request_percentage: 12.5
  - ip: 10.0.0.7
    connection_creation_rate: 5
groups:
  billing:
    config:
      share.auto.offset.reset: earliest
`

func TestYAMLRoundTrip(t *testing.T) {
	file := mustParse(t, exported)
	for _, file := range []*File{file, mustParse(t, toJSON(t, file))} {
		if text, err := file.YAML(); err != nil || string(text) != exported {
			t.Errorf("got %v\n%s", err, text)
		}
	}
}

// Kafka accepts ACLs that the abbreviated form would reject or change.
func TestEveryACLCanBeExported(t *testing.T) {
	usual := acl.Binding{
		Resource: acl.Topic("a"), Pattern: acl.Literal, Principal: "User:a", Host: "*", Operation: acl.Read,
		Permission: acl.Allow,
	}
	for _, change := range []func(*acl.Binding){
		func(b *acl.Binding) { b.Name = "a*" },
		func(b *acl.Binding) { b.Name = "a*b" },
		func(b *acl.Binding) { b.Name, b.Pattern = "*", acl.Prefixed },
		func(b *acl.Binding) { b.Resource = acl.Group("a=b: c\n\u202e") },
		func(b *acl.Binding) { b.Resource, b.Pattern = acl.Cluster(), acl.Prefixed },
		func(b *acl.Binding) { b.Resource = acl.Resource{Type: acl.UserType, Name: "bob"} },
		func(b *acl.Binding) { b.Principal = "user:a" },
		func(b *acl.Binding) { b.Principal = "role:a" },
		func(b *acl.Binding) { b.Host = "example" },
		func(b *acl.Binding) { b.Operation = acl.ClusterAction },
		func(b *acl.Binding) { b.Resource, b.Operation = acl.TransactionalID("t"), twoPhaseCommit },
	} {
		b := usual
		change(&b)
		text, err := (&File{ACLs: []ACL{{Binding: b}}}).YAML()
		if err != nil || bytes.ContainsRune(text, '\u202e') {
			t.Fatalf("%q, %v", text, err)
		}
		if got := mustParse(t, string(text)).ACLs; len(got) != 1 || got[0].Binding != b {
			t.Errorf("%v became %v through\n%s", b, got, text)
		}
	}
}

// FuzzParse checks that no input crashes the parser, and that a valid file keeps its meaning when it is written back.
func FuzzParse(f *testing.F) {
	f.Add(exported)
	f.Add("x-a: &a {partitions: 6.0e0}\ntopics: {a: {<<: *a, records: [{key: k, value: {id: 1}}]}, b: {records: r}}")
	f.Add("users: {a: {password: {env: PASSWORD}}, b: {password: {file: r}}}\nschemas: {a-value: s.avsc}")
	f.Add("acls: [{principal: a, allow: [producer, consumer], resources: ['topic:a*', 'group:g']}]")
	f.Fuzz(func(t *testing.T, text string) {
		file, err := parse(text, "r", `{"value":"v"}`, "s.avsc", orderSchema)
		if err != nil {
			if !strings.HasPrefix(err.Error(), "f.yaml") && !strings.HasPrefix(err.Error(), "r:") &&
				!strings.HasPrefix(err.Error(), "s.avsc:") {
				t.Fatalf("the error has no position: %v", err)
			}
			return
		}
		written, err := file.YAML()
		if err != nil {
			t.Fatal(err)
		}
		again := mustParse(t, string(written))
		if toJSON(t, again) != toJSON(t, file) || !slices.Equal(sortedBindings(again), sortedBindings(file)) {
			t.Fatalf("%s became %s", toJSON(t, file), toJSON(t, again))
		}
	})
}

func sortedBindings(f *File) []acl.Binding {
	var bindings []acl.Binding
	for _, a := range f.ACLs {
		bindings = append(bindings, a.Binding)
	}
	slices.SortFunc(bindings, acl.Binding.Compare)
	return bindings
}
