package console

import (
	"fmt"
	"strings"
	"testing"

	"blumfeld/admin"
	"blumfeld/security/acl"
)

// parseACLs reads lines of the form "allow|deny USER OPERATIONS RESOURCE [HOST]", separated by semicolons.
func parseACLs(t *testing.T, text string) (all []acl.Binding) {
	for line := range strings.SplitSeq(text, ";") {
		f := strings.Fields(line)
		if len(f) == 0 {
			continue
		}
		grant := admin.Grant{Deny: f[0] == "deny", User: f[1], Operations: f[2], Resources: f[3:4], Host: strings.Join(f[4:], "")}
		bindings, err := grant.ACLs()
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, bindings...)
	}
	return all
}

func TestCompareAccess(t *testing.T) {
	open := acl.Policy{AllowIfNone: true}
	for _, c := range []struct {
		name, before, after string
		policy              acl.Policy
		want                string
		lockedOut           bool
	}{
		{name: "another user", before: "allow bob all cluster"},
		{name: "own ACL", before: "allow me read topic:a", want: "READ TOPIC:a, DESCRIBE TOPIC:a"},
		{name: "redundant ACL", before: "allow me read topic:a; allow * read topic:*", after: "allow * read topic:*"},
		{name: "super user", before: "allow me all cluster", policy: acl.Policy{SuperUsers: []string{"User:me"}}},
		{name: "another host", before: "allow me all cluster 10.0.0.2"},
		{
			name: "own network", before: "allow * alter cluster 10.0.0.0/8",
			want: "ALTER CLUSTER:kafka-cluster, DESCRIBE CLUSTER:kafka-cluster", lockedOut: true,
		},
		{
			name: "a prefix that a literal name hides", before: "allow me describe group:a*; allow me describe group:a",
			after: "allow me describe group:a", want: "DESCRIBE GROUP:a",
		},
		{
			name: "a wider deny", before: "allow me write topic:ab", after: "allow me write topic:ab; deny * write topic:a*",
			want: "WRITE TOPIC:ab",
		},
		{
			name: "the first ACL of an open resource", policy: open, after: "allow bob write transactional-id:t",
			want: "WRITE TRANSACTIONAL_ID:t, DESCRIBE TRANSACTIONAL_ID:t",
		},
	} {
		me := acl.Client{Principal: "User:me", Host: "10.0.0.1"}
		lost := compareAccess(c.policy, me, parseACLs(t, c.before), parseACLs(t, c.after))
		var got []string
		for _, p := range lost.Permissions {
			got = append(got, fmt.Sprint(p.Operation, " ", p.Resource))
		}
		if strings.Join(got, ", ") != c.want || lost.LockedOut != c.lockedOut {
			t.Errorf("%s: lost %q, locked out %t; want %q, %t", c.name, got, lost.LockedOut, c.want, c.lockedOut)
		}
	}
}

func TestIsOpen(t *testing.T) {
	deleted := parseACLs(t, "allow bob read topic:ab")[0]
	for _, c := range []struct {
		rest              string
		allowIfNone, want bool
	}{
		{"", true, true},
		{"", false, false},
		{"allow eve read topic:b", true, true},
		{"allow eve read topic:a*", true, false},
		{"allow * read topic:ab", true, false},
	} {
		if got := isOpen(acl.Policy{AllowIfNone: c.allowIfNone}, parseACLs(t, c.rest), deleted); got != c.want {
			t.Errorf("%+v: got %t", c, got)
		}
	}
}
