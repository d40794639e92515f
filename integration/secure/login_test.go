//go:build synctests && long

package secure

import (
	"crypto/tls"
	"errors"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"
)

func TestPlainOverTLS(t *testing.T) {
	run(t, single, func(t *testing.T, s *site) {
		admin := kadm.NewClient(s.client(s.as("admin")))
		if _, err := admin.CreateTopic(t.Context(), 1, 1, nil, "orders"); err != nil {
			t.Fatal(err)
		}
		write := func(opts ...kgo.Opt) error {
			return s.client(append(opts, kgo.DisableIdempotentWrite(), kgo.RecordRetries(0))...).
				ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Value: make([]byte, 200<<10)}).FirstErr()
		}
		if err := write(s.as("alice")); !errors.Is(err, kerr.TopicAuthorizationFailed) {
			t.Errorf("without an ACL: %v", err)
		}
		if _, err := admin.CreateACLs(t.Context(), kadm.NewACLs().Allow("User:alice").Topics("orders").ResourcePatternType(kadm.ACLPatternLiteral).Operations(kadm.OpAll)); err != nil {
			t.Fatal(err)
		}
		if err := write(s.as("alice"), kgo.ProducerBatchCompression(kgo.NoCompression())); err != nil {
			t.Errorf("with an ACL: %v", err)
		}
		if got := s.client(s.as("alice"), kgo.ConsumeTopics("orders")).PollFetches(t.Context()).Records(); len(got) != 1 {
			t.Errorf("alice reads %d records", len(got))
		}
		wrong := kgo.SASL(plain.Auth{User: "alice", Pass: "admin-secret"}.AsMechanism())
		if err := s.client(wrong).Ping(t.Context()); !errors.Is(err, kerr.SaslAuthenticationFailed) {
			t.Errorf("with a wrong password: %v", err)
		}
		if _, err := kadm.NewClient(s.client(kgo.RequestRetries(0))).ListTopics(t.Context()); err == nil {
			t.Error("a client without a login gets metadata")
		}
		if err := s.client(s.as("alice"), s.dialer(&tls.Config{})).Ping(t.Context()); err == nil {
			t.Error("a client trusts a foreign authority")
		}
	})
}
