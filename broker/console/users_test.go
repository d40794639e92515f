package console_test

import (
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"blumfeld/admin"
	"blumfeld/integration/kafkatest"
)

// newUser returns the form for a user with both mechanisms.
func (s *site) newUser(name, password string) url.Values {
	return url.Values{
		"token": {s.token()}, "name": {name}, "password": {password}, "confirmation": {password},
		"mechanism": {"SCRAM-SHA-256", "SCRAM-SHA-512"},
	}
}

// users returns the SCRAM users with their credentials, as a Kafka client sees them.
func (s *site) users() map[string]string {
	s.Helper()
	users, err := admin.New(s.client).Users(s.Context())
	if err != nil {
		s.Fatal(err)
	}
	found := make(map[string]string)
	for _, u := range users {
		found[u.Name] = fmt.Sprint(u.Credentials)
	}
	return found
}

func (s *site) authenticate(mechanism sasl.Mechanism) error {
	return newClient(s.T, s.broker, kgo.DialTLSConfig(s.broker.TLS()), kgo.SASL(mechanism)).Ping(s.Context())
}

func TestCreateUser(t *testing.T) {
	s := openSecure(t)
	const password = " a&b=c+d%20 " // spaces belong to a password
	address := s.change("create-user", s.newUser(" alice ", password))
	if address != "access?q=alice" {
		t.Errorf("redirected to %q", address)
	}
	s.expect(address, "alice SCRAM-SHA-256 4,096 iterations , SCRAM-SHA-512 4,096 iterations")

	s.refuse("create-user", s.newUser("alice", "another"), http.StatusOK, `User "alice" already exists`)
	alice := scram.Auth{User: "alice", Pass: password}
	for _, mechanism := range []sasl.Mechanism{alice.AsSha256Mechanism(), alice.AsSha512Mechanism()} {
		if err := s.authenticate(mechanism); err != nil {
			t.Errorf("%s: %v", mechanism.Name(), err)
		}
	}

	form := s.newUser("bob", password)
	form.Set("mechanism", "SCRAM-SHA-512")
	form.Set("iterations", "8192")
	s.change("create-user", form)
	if got := s.users()["bob"]; got != "[{SCRAM-SHA-512 8192}]" {
		t.Errorf("bob has the credentials %s", got)
	}
}

func TestInvalidUser(t *testing.T) {
	s := open(t)
	const password = "correct-horse"
	for _, c := range []struct{ field, value, want string }{
		{"name", " ", "Enter a user name"},
		{"name", "User:alice", `without "User:"`},
		{"name", "a\nb", "control characters"},
		{"name", strings.Repeat("a", 40_000), "must not exceed"},
		{"password", "", "Enter a password"},
		{"confirmation", password + "s", "do not match"},
		{"mechanism", "PLAIN", "at least one mechanism"},
		{"iterations", "4095", "between 4096 and 16384"},
		{"iterations", "2000000000", "between 4096 and 16384"},
	} {
		form := s.newUser("alice", password)
		form.Set(c.field, c.value)
		_, body := s.post("create-user", form)
		if !strings.Contains(text(body), c.want) || strings.Contains(body, password) {
			t.Errorf("%s=%.20q: want %q and no password:\n%.3000s", c.field, c.value, c.want, text(body))
		}
	}
	if body := s.get("create-user?" + s.newUser("alice", password).Encode()); strings.Contains(body, password) {
		t.Error("the form echoes a password from its address")
	}
	if users := s.users(); len(users) > 0 {
		t.Errorf("created %v", users)
	}
}

func TestDeleteUser(t *testing.T) {
	s := openSecure(t, kafkatest.User("a\nb", "x"), kafkatest.User("a\r\nb", "x"), kafkatest.Allow("a\nb", "read", "topic:t"))
	s.expect("delete-user?name=admin", "This is a super user")
	want, acls := s.users(), len(s.acls())

	const action = "delete-user?name=a%0ab"
	form := s.formOf(s.get(action), action)
	s.change(action, form)
	delete(want, "a\nb")
	if got := s.users(); !maps.Equal(got, want) || len(s.acls()) != acls {
		t.Errorf("users are %q, want %q; ACLs are %v", got, want, s.acls())
	}
	s.refuse(action, form, http.StatusNotFound, "does not exist")
}

func TestDeleteOwnUser(t *testing.T) {
	s := openSecure(t)
	const action = "delete-user?name=root"
	s.expect(action, "You are signed in as this user")
	form := s.formOf(s.get(action), action)
	s.refuse(action, form, http.StatusOK, "You are signed in as this user")
	if s.users()["root"] == "" {
		t.Fatal("the user was deleted without an acknowledgment")
	}
	form.Set("acknowledged", "1")
	s.change(action, form)
	if left := s.users()["root"]; left != "" {
		t.Errorf("root still has the credentials %s", left)
	}
}

func TestAccessWithoutAuthorizer(t *testing.T) {
	s := open(t)
	s.expect("create-user", "You are not authenticated", "no authorizer, so the user will have full access")
	s.expect(s.change("create-user", s.newUser("alice", "x")), "alice", "Delete…", "This broker has no authorizer")
	if strings.Contains(s.get("access"), "create-acls") {
		t.Error("the page offers to create ACLs")
	}
	s.refuse("create-acls", s.newACLs("alice", "read", "topic:t"), http.StatusConflict, "no authorizer")
}

// Describe on the cluster shows users and ACLs, but changes none.
func TestAccessWithoutPermission(t *testing.T) {
	root := openSecure(t, kafkatest.User("viewer", "viewer-secret"), kafkatest.Allow("viewer", "describe", "cluster"))
	s := root.as("viewer")
	const denied = "User:viewer needs the Alter permission on the cluster."
	s.expect("access", "You cannot change users or ACLs: "+denied, "root", "User:root Allow Alter")
	users, acls := s.users(), fmt.Sprint(s.acls())

	page := s.get("access")
	for action, form := range map[string]url.Values{
		"create-user": s.newUser("mallory", "x"),
		"delete-user": {"token": {s.token()}, "name": {"root"}},
		"create-acls": s.newACLs("viewer", "all", "cluster"),
		"delete-acl":  {"token": {s.token()}, "id": {root.formOf(root.get(root.deleteLinks("root")[0]), "delete-acl").Get("id")}},
	} {
		if strings.Contains(page, action) {
			t.Errorf("the page links to %s", action)
		}
		s.refuse(action, form, http.StatusForbidden, denied)
	}
	if !maps.Equal(s.users(), users) || fmt.Sprint(s.acls()) != acls {
		t.Errorf("changed to %v and %v", s.users(), s.acls())
	}
}
