//go:build synctests && long

package secure

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/sasl/plain"
)

func TestLoginsAreCounted(t *testing.T) {
	run(t, single, func(t *testing.T, s *site) {
		s.awaitLogin(plain.Auth{User: "bob", Pass: "guess"}.AsMechanism(), false)
		admin := s.browser(0, "admin")
		admin.await("/metrics", 200, `blumfeld_logins_total{listener="SECURE"} 0`+"\n")
		s.awaitLogin(plain.Auth{User: "bob", Pass: "bob-secret"}.AsMechanism(), true)
		admin.await("/metrics", 200, `blumfeld_logins_total{listener="SECURE"} 1`+"\n", `blumfeld_failed_reauthentications_total{listener="SECURE"} 0`)
	})
}

func TestMetricsOfSecurity(t *testing.T) {
	run(t, single, func(t *testing.T, s *site) {
		admin := s.browser(0, "admin")
		admin.await("/metrics", 200, `blumfeld_failed_logins_total{listener="SECURE"} 0`,
			`blumfeld_certificate_expiry_timestamp_seconds{listener="SECURE"} 9.502848e+08`) // 1000 hours after the year 2000 began
		right, wrong := plain.Auth{User: "bob", Pass: "bob-secret"}.AsMechanism(), plain.Auth{User: "bob", Pass: "guess"}.AsMechanism()
		s.awaitLogin(wrong, false)
		again := s.saslConn(0)
		_, err := s.saslLogin(again, right)
		s.Check(err)
		s.saslLogin(again, wrong)
		browser := admin
		browser.password = "guess"
		browser.await("/metrics", 401)
		if _, failed, _ := strings.Cut(admin.await("/metrics", 200), `blumfeld_failed_logins_total{listener="SECURE"} `); !strings.HasPrefix(failed, "3\n") {
			t.Errorf("%.2s logins have failed, want 3", failed)
		}

		cl := manualClient(s)
		fillConsole(s, cl)
		admin.await("/metrics", 200, `blumfeld_group_lag_records{group="accountants",topic="payroll"} 0`, `blumfeld_throttled_seconds_total{api="Produce"} 0`+"\n")
		createOnAll(s.Cluster, cl, browserRights("User:alice", kadm.OpDescribe).Clusters().Topics("payroll"))
		if page := s.browser(0, "alice").await("/metrics", 200, `topic="payroll"`); strings.Contains(page, "accountants") {
			t.Errorf("alice sees the metrics of a group:\n%s", page)
		}

		s.setQuota("user", "admin", "producer_byte_rate", 100)
		s.timeWrites(s.quotaProducer("admin"), 5)
		page := admin.await("/metrics", 200, `blumfeld_throttled_requests_total{api="Produce"}`)
		if strings.Contains(page, `blumfeld_throttled_requests_total{api="Produce"} 0`) || strings.Contains(page, `blumfeld_throttled_seconds_total{api="Produce"} 0`+"\n") {
			t.Errorf("no produce was throttled:\n%s", page)
		}
	}, "listener.name.secure.plain.connections.max.reauth.ms=3600000")
}
