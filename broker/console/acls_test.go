package console_test

import (
	"html"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"

	"blumfeld/admin"
	"blumfeld/integration/kafkatest"
	"blumfeld/security/acl"
)

func (s *site) newACLs(principal, operations string, resources ...string) url.Values {
	return url.Values{
		"token": {s.token()}, "principal": {principal}, "operation": strings.Split(operations, ","),
		"resources": {strings.Join(resources, "\r\n")},
	}
}

// acls returns the ACLs as a Kafka client sees them.
func (s *site) acls() []acl.Binding {
	s.Helper()
	all, err := admin.New(s.client).ACLs(s.Context(), admin.AllACLs())
	if err != nil {
		s.Fatal(err)
	}
	return all
}

// deleteLinks returns the addresses of the confirmation pages for the ACLs that match a filter, in the page's order.
func (s *site) deleteLinks(filter string) (links []string) {
	s.Helper()
	for _, m := range regexp.MustCompile(`href="(delete-acl[^"]*)"`).FindAllStringSubmatch(s.get("access?q="+filter), -1) {
		links = append(links, html.UnescapeString(m[1]))
	}
	return links
}

func TestCreateACLs(t *testing.T) {
	s := openSecure(t, kafkatest.Topic("shop-orders", 1), kafkatest.User("alice", "alice-secret"),
		kafkatest.Allow("alice", "read", "group:billing"))
	before := len(s.acls())
	preview := "create-acls?" + s.newACLs("alice", "consumer", "topic:shop-*", "", "group:billing").Encode()
	s.expect(preview, "1 ACL already exists.", "User:alice Allow Read Topic with prefix shop- *",
		"User:alice Allow Describe Topic with prefix shop- *", "Create 2 ACLs")
	if len(s.acls()) != before {
		t.Fatal("the preview has created ACLs")
	}
	s.expect(s.change("create-acls", s.formOf(s.get(preview), "create-acls")), "Read Topic with prefix shop-")
	s.as("alice").expect("topics", "shop-orders")
	s.expect(preview, "3 ACLs already exist. There is nothing to create.")

	form := s.newACLs("alcie", "read", "group:a*")
	form.Set("permission", "deny")
	form.Set("host", "10.0.0.0/8")
	form.Set("literal", "1")
	preview = "create-acls?" + form.Encode()
	s.expect(preview, "There is no SCRAM user with this name")
	s.change("create-acls", s.formOf(s.get(preview), "create-acls"))
	want := acl.Binding{
		Resource: acl.Group("a*"), Pattern: acl.Literal, Principal: "User:alcie", Host: "10.0.0.0/8",
		Operation: acl.Read, Permission: acl.Deny,
	}
	if all := s.acls(); !slices.Contains(all, want) || len(all) != before+3 {
		t.Errorf("want %v and two more ACLs, got %v", want, all)
	}
}

func TestInvalidACLs(t *testing.T) {
	s := openSecure(t)
	for _, c := range []struct{ field, value, want string }{
		{"principal", " ", "requires a user"},
		{"principal", strings.Repeat("a", 40_000), "longer than"},
		{"operation", "any", "Select at least one operation"},
		{"operation", "cluster-action", "Invalid topic operation"},
		{"resources", "orders", "expected topic:NAME"},
		{"resources", "topic:", "expected topic:NAME"},
		{"resources", "topic:a*b", "would match no topic"},
		{"resources", strings.Repeat("topic:a\n", 51), "at most 50 resources"},
		{"host", "example.com", "not an IP address"},
		{"permission", "deny", "cannot be used in a deny ACL"},
	} {
		form := s.newACLs("alice", "producer", "topic:orders")
		form.Set(c.field, c.value)
		s.refuse("create-acls", form, http.StatusOK, c.want)
	}
	if all := s.acls(); len(all) != 1 {
		t.Errorf("want only the ACL of root, got %v", all)
	}
}

// Each ACL differs from the first in one field, in a way that a filter or a form could overlook.
func TestDeleteExactlyOneACL(t *testing.T) {
	s := openSecure(t)
	base := acl.Binding{
		Resource: acl.Group("*"), Pattern: acl.Literal, Principal: "User:*", Host: "*",
		Operation: acl.All, Permission: acl.Allow,
	}
	similar := slices.Repeat([]acl.Binding{base}, 12)
	similar[1].Name = "g"
	similar[2].Name = "g\n"
	similar[3].Name = "g\r\n"
	similar[4].Name = " "
	similar[5].Pattern = acl.Prefixed
	similar[6].Principal = "User:"
	similar[7].Principal = "User:" + script
	similar[8].Host = "10.0.0.1"
	similar[9].Operation = acl.Read
	similar[10].Permission = acl.Deny
	similar[11].Type = acl.TopicType
	if err := admin.New(s.client).AddACLs(t.Context(), similar); err != nil {
		t.Fatal(err)
	}

	all, links := s.acls(), s.deleteLinks("")
	if len(links) != len(similar)+1 {
		t.Fatalf("%d links for %v", len(links), all)
	}
	for i, b := range all {
		if b.Principal == "User:root" {
			continue
		}
		page := s.get(links[i])
		if strings.Contains(page, "<script>alert") {
			t.Errorf("the page has a script:\n%s", page)
		}
		form := s.formOf(page, "delete-acl")
		form.Set("acknowledged", "1")
		s.change("delete-acl", form)
		if got, want := s.acls(), slices.Delete(slices.Clone(all), i, i+1); !slices.Equal(got, want) {
			t.Fatalf("after deleting %q, the ACLs are\n%q, want\n%q", b, got, want)
		}
		s.refuse("delete-acl", form, http.StatusNotFound, "no longer exists")
		if err := admin.New(s.client).AddACLs(t.Context(), all[i:i+1]); err != nil {
			t.Fatal(err)
		}
	}
	s.refuse("delete-acl", url.Values{"token": {s.token()}}, http.StatusNotFound, "no longer exists")
}

func TestACLChangeThatLocksOut(t *testing.T) {
	s := openSecure(t)
	const warning = "You will no longer be able to manage users and ACLs"
	deny := s.newACLs("*", "all", "cluster")
	deny.Set("permission", "deny")
	s.refuse("create-acls", deny, http.StatusOK, warning)

	link := s.deleteLinks("root")[0]
	s.expect(link, warning, "Alter on Cluster", "Describe on Cluster")
	form := s.formOf(s.get(link), "delete-acl")
	s.refuse("delete-acl", form, http.StatusOK, warning)
	if all := s.acls(); len(all) != 1 {
		t.Fatalf("changed without an acknowledgment: %v", all)
	}
	form.Set("acknowledged", "1")
	s.expect(s.change("delete-acl", form), "You cannot change users or ACLs")
}
