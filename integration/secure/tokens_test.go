//go:build synctests && long

package secure

import (
	"encoding/base64"
	"errors"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"blumfeld/integration/wait"
)

const withTokens = "delegation.token.secret.key=secret"

func byToken(token kadm.DelegationToken) sasl.Mechanism {
	return scram.Auth{User: token.TokenID, Pass: base64.StdEncoding.EncodeToString(token.HMAC), IsToken: true}.AsSha512Mechanism()
}

func TestRightsOnDelegationTokens(t *testing.T) {
	run(t, three, func(t *testing.T, s *site) {
		ctx := t.Context()
		admin, alice, bob := kadm.NewClient(s.client(s.as("admin"))), kadm.NewClient(s.client(s.as("alice"))), kadm.NewClient(s.client(s.as("bob")))
		want := func(what string, want error) func(any, error) {
			return func(_ any, err error) {
				t.Helper()
				if !errors.Is(err, want) {
					t.Errorf("%s: %v, want %v", what, err, want)
				}
			}
		}
		sees := func(who *kadm.Client, count int, owners ...kadm.Principal) {
			t.Helper()
			wait.Until(t, "the client sees its tokens", func() bool {
				tokens, err := who.DescribeDelegationTokens(ctx, owners...)
				return err == nil && len(tokens) == count
			})
		}
		allowBob := func(operation kmsg.ACLOperation) {
			r, err := (&kmsg.CreateACLsRequest{Creations: []kmsg.CreateACLsRequestCreation{{
				ResourceType: kmsg.ACLResourceTypeUser, ResourceName: "User:alice", ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral,
				Principal: "User:bob", Host: "*", Operation: operation, PermissionType: kmsg.ACLPermissionTypeAllow,
			}}}).RequestWith(ctx, s.client(s.as("admin")))
			s.Check(err)
			s.Check(kerr.ErrorForCode(r.Results[0].ErrorCode))
		}
		ofAlice := kadm.CreateDelegationToken{Owner: &kadm.Principal{Name: "alice"}}

		own, err := alice.CreateDelegationToken(ctx, kadm.CreateDelegationToken{})
		s.Check(err)
		want("without a login", kerr.DelegationTokenRequestNotAllowed)(kadm.NewClient(s.Admin).CreateDelegationToken(ctx, ofAlice))
		want("for another owner", kerr.DelegationTokenAuthorizationFailed)(bob.CreateDelegationToken(ctx, ofAlice))
		want("a group as renewer", kerr.InvalidPrincipalType)(alice.CreateDelegationToken(ctx, kadm.CreateDelegationToken{Renewers: []kadm.Principal{{Type: "Group", Name: "g"}}}))
		want("a super user renews", kerr.DelegationTokenOwnerMismatch)(admin.RenewDelegationToken(ctx, own.HMAC, time.Hour))
		want("a stranger expires", kerr.DelegationTokenOwnerMismatch)(bob.ExpireDelegationToken(ctx, own.HMAC, -time.Second))
		want("an unknown HMAC", kerr.DelegationTokenNotFound)(alice.RenewDelegationToken(ctx, []byte("x"), time.Hour))
		sees(alice, 1)
		sees(bob, 0)

		shared, err := alice.CreateDelegationToken(ctx, kadm.CreateDelegationToken{Renewers: []kadm.Principal{{Name: "bob"}}})
		s.Check(err)
		want("a renewer renews", nil)(bob.RenewDelegationToken(ctx, shared.HMAC, time.Hour))
		sees(bob, 1)
		sees(admin, 2)
		sees(admin, 1, kadm.Principal{Type: "User", Name: "bob"})
		allowBob(kmsg.ACLOperationDescribeTokens)
		sees(bob, 2)
		allowBob(kmsg.ACLOperationCreateTokens)
		wait.For(t, func() (err error) { shared, err = bob.CreateDelegationToken(ctx, ofAlice); return err })
		if shared.Owner.Name != "alice" || shared.TokenRequesterPrincipal.Name != "bob" {
			t.Errorf("owner %v, requester %v", shared.Owner, shared.TokenRequesterPrincipal)
		}

		ofAdmin, err := admin.CreateDelegationToken(ctx, kadm.CreateDelegationToken{})
		s.Check(err)
		s.awaitLogin(byToken(ofAdmin), true) // so each broker also has the earlier tokens
		job := kadm.NewClient(s.client(kgo.SASL(byToken(ofAdmin))))
		want("the token of a super user", nil)(job.CreateTopic(ctx, 1, 1, nil, "a"))
		want("the token of alice", kerr.TopicAuthorizationFailed)(kadm.NewClient(s.client(kgo.SASL(byToken(own)))).CreateTopic(ctx, 1, 1, nil, "b"))
		want("a token creates", kerr.DelegationTokenRequestNotAllowed)(job.CreateDelegationToken(ctx, kadm.CreateDelegationToken{}))
		want("a token renews", kerr.DelegationTokenRequestNotAllowed)(job.RenewDelegationToken(ctx, ofAdmin.HMAC, time.Hour))
		want("a token describes", kerr.DelegationTokenRequestNotAllowed)(job.DescribeDelegationTokens(ctx))
		want("the owner deletes", nil)(admin.ExpireDelegationToken(ctx, ofAdmin.HMAC, -time.Second))
		s.awaitLogin(byToken(ofAdmin), false)
	}, withScram, withTokens)
}

func TestDelegationTokensEnd(t *testing.T) {
	run(t, single, func(t *testing.T, s *site) {
		alice := kadm.NewClient(s.client(s.as("alice")))
		token, err := alice.CreateDelegationToken(t.Context(), kadm.CreateDelegationToken{})
		s.Check(err)
		s.Stop(0)
		s.Start(0)
		c := s.saslConn(0)
		lifetime, err := s.saslLogin(c, byToken(token))
		if off := time.Until(token.ExpiryTimestamp) - lifetime; err != nil || off.Abs() > time.Second || !c.Answered() {
			t.Fatalf("after a restart: lifetime %v, error %v", lifetime, err)
		}
		if wait.Pass(lifetime + time.Second); c.Answered() {
			t.Error("the session outlives its token")
		}
		s.awaitLogin(byToken(token), false)
		if _, err := alice.RenewDelegationToken(t.Context(), token.HMAC, time.Hour); !errors.Is(err, kerr.DelegationTokenExpired) {
			t.Errorf("a late renewal: %v", err)
		}
		wait.Pass(time.Minute)
		if left, err := alice.DescribeDelegationTokens(t.Context()); len(left) > 0 || err != nil {
			t.Errorf("%d tokens after the sweep; error %v", len(left), err)
		}
	}, withScram, withTokens, "delegation.token.expiry.time.ms=20000", "delegation.token.expiry.check.interval.ms=60000")
}

func TestNoDelegationTokensWithoutASecret(t *testing.T) {
	run(t, single, func(t *testing.T, s *site) {
		alice := kadm.NewClient(s.client(s.as("alice")))
		_, create := alice.CreateDelegationToken(t.Context(), kadm.CreateDelegationToken{})
		_, renew := alice.RenewDelegationToken(t.Context(), nil, time.Hour)
		_, expire := alice.ExpireDelegationToken(t.Context(), nil, time.Hour)
		_, describe := alice.DescribeDelegationTokens(t.Context())
		for _, err := range []error{create, renew, expire, describe} {
			if !errors.Is(err, kerr.DelegationTokenAuthDisabled) {
				t.Error(err)
			}
		}
	})
}
