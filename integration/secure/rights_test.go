//go:build synctests && long

package secure

import (
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl"

	"blumfeld/integration/rawclient"
	"blumfeld/integration/wait"
	"blumfeld/security/certs"
)

func TestSharedSubjectIsNoNode(t *testing.T) {
	for name, subject := range map[string]pkix.Name{"empty": {}, "organization": {Organization: []string{"Acme"}}} {
		t.Run(name, func(t *testing.T) {
			now, nodes := time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC), []string{"10.0.0.1", "10.0.0.2", "10.0.0.3"}
			authority, err := certs.NewAuthority("test", now, time.Hour)
			if err != nil {
				t.Fatal(err)
			}
			issue := func(hosts ...string) certs.Pair {
				p, err := authority.Issue("", hosts, now, time.Hour)
				if err != nil {
					t.Fatal(err)
				}
				p.Certificate.Subject, p.Certificate.RawSubject = subject, nil
				raw, err := x509.CreateCertificate(rand.Reader, p.Certificate, authority.Certificate, p.Key.Public(), authority.Key)
				if err == nil {
					p.Certificate, err = x509.ParseCertificate(raw)
				}
				if err != nil {
					t.Fatal(err)
				}
				return p
			}
			own, renewed, shop := issue(nodes...), issue(nodes...), issue("shop.test")
			run(t, three, func(t *testing.T, s *site) {
				s.authority = authority
				create := func(p certs.Pair) error {
					settings := s.trusting()
					settings.Certificates = []tls.Certificate{{Certificate: [][]byte{p.Certificate.Raw}, PrivateKey: p.Key}}
					_, err := kadm.NewClient(s.client(s.dialer(settings))).CreateTopic(t.Context(), 1, 3, nil, "orders")
					return err
				}
				if err := create(shop); !errors.Is(err, kerr.TopicAuthorizationFailed) {
					t.Errorf("a client with the subject of the nodes: %v", err)
				}
				s.Check(create(renewed))
				s.awaitLine("give node certificates a common name")
			}, onlyTLS, "ssl.client.auth=required", "inter.broker.listener.name=SECURE", "ssl.truststore.certificates="+authority.CertificatePEM(),
				"ssl.keystore.key="+own.KeyPEM(), "ssl.keystore.certificate.chain="+own.CertificatePEM())
		})
	}
}

// Carol is a super user, so she has no ACLs that could be deleted. David only gets a new password.
func TestRightsEndWithTheUser(t *testing.T) {
	run(t, three, func(t *testing.T, s *site) {
		tokenOf := func(cl *kgo.Client, owner string) sasl.Mechanism {
			token, err := kadm.NewClient(cl).CreateDelegationToken(t.Context(), kadm.CreateDelegationToken{Owner: &kadm.Principal{Name: owner}})
			s.Check(err)
			return byToken(token)
		}
		connect := func(m sasl.Mechanism) *rawclient.Client {
			s.awaitLogin(m, true)
			c := s.saslConn(1)
			_, err := s.saslLogin(c, m)
			s.Check(err)
			return c
		}
		admin, carol := s.client(s.as("admin")), s.client(kgo.SASL(scram256("carol", "first")))
		ending := []*rawclient.Client{connect(scram256("carol", "first")), connect(tokenOf(admin, "carol")), connect(tokenOf(carol, "admin"))}
		staying := []*rawclient.Client{connect(scram256("david", "first")), connect(tokenOf(admin, "david"))}
		for range 300 { // more than one transaction deletes
			tokenOf(carol, "carol")
		}
		page := s.browser(0, "carol")
		page.password = "first"
		trace := page.open(http.MethodGet, "/console/exchanges?api=CreateTopics", nil)
		defer trace.Body.Close()
		create := func(topic string) {
			wait.Pass(11 * time.Second)
			_, err := (&kmsg.CreateTopicsRequest{Topics: []kmsg.CreateTopicsRequestTopic{{Topic: topic}}}).RequestWith(t.Context(), admin.Broker(1))
			s.Check(err)
			wait.Pass(time.Second)
		}
		create("earlier-topic")

		altered, err := kadm.NewClient(admin).AlterUserSCRAMs(t.Context(), []kadm.DeleteSCRAM{{User: "carol", Mechanism: kadm.ScramSha256}},
			[]kadm.UpsertSCRAM{{User: "david", Mechanism: kadm.ScramSha256, Iterations: 4096, Password: "second"}})
		s.Check(errors.Join(err, altered.Error()))
		create("later-topic")
		for i, c := range append(ending, staying...) {
			if want := i >= len(ending); c.Answered() != want {
				t.Errorf("connection %d: want an answer: %v", i, want)
			}
		}
		if left, err := kadm.NewClient(admin).DescribeDelegationTokens(t.Context()); len(left) != 1 {
			t.Errorf("%d tokens are left, want that of david; error %v", len(left), err)
		}
		defer time.AfterFunc(time.Minute, func() { trace.Body.Close() }).Stop()
		body, err := io.ReadAll(trace.Body)
		if seen := string(body); !strings.Contains(seen, "earlier-topic") || strings.Contains(seen, "later-topic") || !strings.Contains(seen, "session for User:carol has expired") {
			t.Errorf("the trace ends with %v:\n%s", err, seen)
		}
	}, withScram, withTokens, carolAndDavid, "super.users=User:admin;User:carol;User:ANONYMOUS")
}

// allow.everyone.if.no.acl.found opens no route of the console to a resource that has an ACL.
func TestConsoleRoutesIfEveryoneIsAllowed(t *testing.T) {
	run(t, single, func(t *testing.T, s *site) {
		createOnAll(s.Cluster, s.Client(), browserRights("User:other", kadm.OpAll).Clusters().Topics("*").Groups("*"))
		testConsoleRoutes(t, s)
	}, "allow.everyone.if.no.acl.found=true")
}

func TestMatrixOfPages(t *testing.T) {
	for _, open := range []bool{false, true} {
		t.Run(fmt.Sprint("open=", open), func(t *testing.T) {
			run(t, single, func(t *testing.T, s *site) {
				check := func(user string, allowed ...bool) {
					t.Helper()
					for i, route := range []string{"GET /metrics", "GET /console/trace", "GET /console/drain?id=1", "DELETE /config", "GET /subjects/a-value/versions"} {
						method, path, _ := strings.Cut(route, " ")
						if status, _ := s.browser(0, "").ask(method, path, nil); status != http.StatusUnauthorized {
							t.Errorf("%s without a login: status %d", route, status)
						}
						if status, _ := s.browser(0, user).ask(method, path, nil); (status != http.StatusForbidden) != allowed[i] {
							t.Errorf("%s as %s: status %d", route, user, status)
						}
					}
				}
				check("alice", open, open, open, open, open)
				createOnAll(s.Cluster, s.Client(), browserRights("User:alice", kadm.OpAlterConfigs, kadm.OpDescribe).Clusters().Topics("a"))
				check("alice", true, false, false, true, true)
				check("bob", false, false, false, false, false)
				createOnAll(s.Cluster, s.Client(), browserRights("User:*", kadm.OpAlter).Clusters())
				check("alice", true, true, true, true, true)
				check("bob", true, true, false, false, false)
			}, fmt.Sprint("allow.everyone.if.no.acl.found=", open))
		})
	}
}
