//go:build synctests && long

package secure

import (
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"blumfeld/admin"
	"blumfeld/internal/audit"
	"blumfeld/internal/audit/collect"
)

func TestAuditLog(t *testing.T) {
	run(t, three, func(t *testing.T, s *site) {
		root, alice := s.client(s.as("admin")), s.client(s.as("alice"))
		s.CreateTopic(root, "orders", 1)
		createOnAll(s.Cluster, root, browserRights("User:bob", kadm.OpAll).Topics("*"))

		// Refusals.
		_, err := kadm.NewClient(alice).DeleteTopic(t.Context(), "orders")
		if !errors.Is(err, kerr.TopicAuthorizationFailed) {
			t.Fatal(err)
		}
		if _, err := collect.Events(t.Context(), admin.New(alice), audit.Query{}); !errors.Is(err, kerr.ClusterAuthorizationFailed) {
			t.Errorf("alice reads the audit log: %v", err)
		}
		if s.client(kgo.SASL(plain.Auth{User: "mallory", Pass: "guess-secret"}.AsMechanism())).Ping(t.Context()) == nil {
			t.Fatal("a wrong password is accepted")
		}
		s.browser(0, "eve").await("/console/", http.StatusUnauthorized)

		// Changes through each broker, some of which must be forwarded.
		for i := range 3 {
			bob := s.browser(i, "bob")
			form := url.Values{"token": {bob.token()}, "name": {fmt.Sprint("made-", i)}, "partitions": {"1"}}
			if status, body := bob.ask(http.MethodPost, "/console/create", form); status != http.StatusSeeOther {
				t.Fatal(status, body)
			}
			s.registerSchema(i, "bob", fmt.Sprint("made-", i, "-value"))
		}

		page, err := collect.Events(t.Context(), admin.New(root), audit.Query{})
		if err != nil || len(page.Missing) > 0 {
			t.Fatal(err, page.Missing)
		}
		var lines []string
		for _, e := range page.Events {
			if e.Address != browserHost || strings.Contains(fmt.Sprint(e), "-secret") {
				t.Errorf("wrong address, or a password: %+v", e)
			}
			lines = append(lines, fmt.Sprintf("%s %s %s %s:%s %s", e.Principal, e.Via, e.Action, e.ResourceType, e.Resource, e.Result))
		}
		want := []string{
			"User:admin kafka create topic:orders success",
			"User:admin kafka create acl:* success",
			"User:alice kafka delete topic:orders denied",
			"User:alice kafka alter cluster:kafka-cluster denied",
			" kafka authenticate listener:SECURE denied",
			" console authenticate listener:SECURE denied",
		}
		for i := range 3 {
			want = append(want,
				fmt.Sprintf("User:bob console create topic:made-%d success", i),
				fmt.Sprintf("User:bob http register subject:made-%d-value success", i))
		}
		for _, line := range want {
			if !slices.Contains(lines, line) {
				t.Errorf("no event %q in\n%s", line, strings.Join(lines, "\n"))
			}
		}
	})
}

func (s *site) registerSchema(broker int, user, subject string) {
	b := s.browser(broker, user)
	address := b.origin + "/subjects/" + subject + "/versions"
	r, err := http.NewRequestWithContext(s.T.Context(), http.MethodPost, address, strings.NewReader(`{"schema":"\"int\""}`))
	s.Check(err)
	r.SetBasicAuth(b.user, b.password)
	response, err := (&http.Transport{DialContext: b.Dial, TLSClientConfig: b.tls, DisableKeepAlives: true}).RoundTrip(r)
	s.Check(err)
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		s.T.Fatal(response.Status)
	}
}
