//go:build synctests && long

package secure

import (
	"crypto/ed25519"
	"crypto/tls"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"blumfeld/integration/rawclient"
	"blumfeld/integration/wait"
)

const (
	withScram     = "sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256,SCRAM-SHA-512"
	carolAndDavid = "blumfeld.bootstrap.users=SCRAM-SHA-256=[name=carol,password=first] SCRAM-SHA-256=[name=david,password=first]"
)

// saslConn connects to the listener SECURE of broker i, and does nothing but TLS.
func (s *site) saslConn(i int) *rawclient.Client {
	nc, err := s.Dial(s.T.Context(), "tcp", s.secureAddrs()[i])
	s.Check(err)
	settings := s.trusting()
	settings.ServerName, _, _ = strings.Cut(s.secureAddrs()[i], ":")
	c := rawclient.New(s.T, tls.Client(nc, settings))
	s.T.Cleanup(func() { nc.Close() })
	return c
}

// saslLogin logs in on a connection, and returns the lifetime of the session.
func (s *site) saslLogin(c *rawclient.Client, m sasl.Mechanism) (lifetime time.Duration, err error) {
	if err := kerr.ErrorForCode(rawclient.Ask[*kmsg.SASLHandshakeResponse](c, &kmsg.SASLHandshakeRequest{Version: 1, Mechanism: m.Name()}).ErrorCode); err != nil {
		return 0, err
	}
	talk, message, err := m.Authenticate(s.T.Context(), "")
	for done := false; err == nil && !done; {
		r := rawclient.Ask[*kmsg.SASLAuthenticateResponse](c, &kmsg.SASLAuthenticateRequest{Version: 2, SASLAuthBytes: message})
		if r.ErrorCode != 0 {
			return 0, fmt.Errorf("%w: %s", kerr.ErrorForCode(r.ErrorCode), *r.ErrorMessage)
		}
		lifetime = time.Duration(r.SessionLifetimeMillis) * time.Millisecond
		done, message, err = talk.Challenge(r.SASLAuthBytes)
	}
	return lifetime, err
}

// awaitLogin waits until each broker accepts, or refuses, a login.
func (s *site) awaitLogin(m sasl.Mechanism, accepted bool) {
	s.T.Helper()
	for i := range s.secureAddrs() {
		wait.For(s.T, func() error {
			c := s.saslConn(i)
			defer c.Conn.Close()
			if _, err := s.saslLogin(c, m); accepted || err != nil && !errors.Is(err, kerr.SaslAuthenticationFailed) {
				return err
			} else if err == nil {
				return fmt.Errorf("broker %d accepts the login", i+1)
			}
			return nil
		})
	}
}

func scram256(user, password string) sasl.Mechanism {
	return scram.Auth{User: user, Pass: password}.AsSha256Mechanism()
}

func TestFirstUsersDoNotComeBack(t *testing.T) {
	run(t, three, func(t *testing.T, s *site) {
		s.awaitLogin(scram256("carol", "first"), true)
		altered, err := kadm.NewClient(s.client(s.as("admin"))).AlterUserSCRAMs(t.Context(),
			[]kadm.DeleteSCRAM{{User: "david", Mechanism: kadm.ScramSha256}},
			[]kadm.UpsertSCRAM{{User: "carol", Mechanism: kadm.ScramSha256, Iterations: 4096, Password: "second"}})
		s.Check(errors.Join(err, altered.Error()))
		s.Stop(1)
		s.Start(1)
		s.awaitLogin(scram256("carol", "second"), true)
		s.awaitLogin(scram256("carol", "first"), false)
		s.awaitLogin(scram256("david", "first"), false)
	}, withScram, carolAndDavid)
}

func TestNothingTellsWhetherAUserExists(t *testing.T) {
	run(t, three, func(t *testing.T, s *site) {
		salt := func(i int, name, extension string) string {
			c := s.saslConn(i)
			rawclient.Ask[*kmsg.SASLHandshakeResponse](c, &kmsg.SASLHandshakeRequest{Version: 1, Mechanism: "SCRAM-SHA-256"})
			r := rawclient.Ask[*kmsg.SASLAuthenticateResponse](c, &kmsg.SASLAuthenticateRequest{SASLAuthBytes: []byte("n,,n=" + name + ",r=x" + extension)})
			_, rest, _ := strings.Cut(string(r.SASLAuthBytes), ",")
			return rest
		}
		for _, name := range []string{"carol", "nobody"} {
			first := salt(0, name, "")
			s.Stop(1)
			s.Start(1)
			if !strings.HasSuffix(first, ",i=4096") || salt(1, name, "") != first || salt(2, name, "") != first || salt(0, name, ",tokenauth=true") == first {
				t.Errorf("%s: %s on broker 1, %s on broker 2, %s as a token", name, first, salt(1, name, ""), salt(0, name, ",tokenauth=true"))
			}
		}
		for _, as := range []func(name string) sasl.Mechanism{
			func(name string) sasl.Mechanism { return scram256(name, "wrong") },
			func(name string) sasl.Mechanism { return plain.Auth{User: name, Pass: "wrong"}.AsMechanism() },
		} {
			refusals := map[string]bool{}
			for _, name := range []string{"alice", "carol", "nobody"} {
				c, began := s.saslConn(0), time.Now()
				_, err := s.saslLogin(c, as(name))
				c.WaitClosed()
				refusals[fmt.Sprint(err, time.Since(began).Round(50*time.Millisecond))] = true
			}
			if len(refusals) != 1 {
				t.Error(refusals)
			}
		}
	}, withScram, carolAndDavid)
}

// kafka-python sends version 0 of the handshake, and then the messages without Kafka's headers.
func TestBareFrames(t *testing.T) {
	run(t, single, func(t *testing.T, s *site) {
		bare := func(m sasl.Mechanism) (c *rawclient.Client, err error) {
			c = s.saslConn(0)
			rawclient.Ask[*kmsg.SASLHandshakeResponse](c, &kmsg.SASLHandshakeRequest{Mechanism: m.Name()})
			talk, message, err := m.Authenticate(t.Context(), "")
			for done := false; err == nil && !done; {
				c.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(message))), message...))
				if message, err = c.Frame(); err == nil {
					done, message, err = talk.Challenge(message)
				}
			}
			return c, err
		}
		for _, m := range []sasl.Mechanism{plain.Auth{User: "alice", Pass: "alice-secret"}.AsMechanism(), scram256("carol", "first")} {
			if c, err := bare(m); err != nil || !c.Answered() {
				t.Errorf("%s: no metadata; error %v", m.Name(), err)
			}
		}
		if _, err := bare(scram256("carol", "wrong")); err == nil {
			t.Error("a wrong password is accepted")
		}
	}, withScram, carolAndDavid)
}

func TestRequestsBeforeTheLogin(t *testing.T) {
	run(t, single, func(t *testing.T, s *site) {
		if s.saslConn(0).Answered() {
			t.Error("a request without a handshake is answered")
		}
		c := s.saslConn(0)
		rawclient.Ask[*kmsg.SASLHandshakeResponse](c, &kmsg.SASLHandshakeRequest{Version: 1, Mechanism: "PLAIN"})
		if c.Answered() {
			t.Error("a request after the handshake is answered")
		}
		c = s.saslConn(0)
		rawclient.Ask[*kmsg.SASLHandshakeResponse](c, &kmsg.SASLHandshakeRequest{Version: 1, Mechanism: "PLAIN"})
		if r := rawclient.Ask[*kmsg.ApiVersionsResponse](c, &kmsg.ApiVersionsRequest{}); r.ErrorCode != kerr.IllegalSaslState.Code || len(r.ApiKeys) > 0 {
			t.Errorf("ApiVersions after the handshake: error %d, %d APIs", r.ErrorCode, len(r.ApiKeys))
		}
		c.WaitClosed()
		c = s.saslConn(0)
		r := rawclient.Ask[*kmsg.SASLHandshakeResponse](c, &kmsg.SASLHandshakeRequest{Version: 1, Mechanism: "GSSAPI"})
		if r.ErrorCode != kerr.UnsupportedSaslMechanism.Code || fmt.Sprint(r.SupportedMechanisms) != "[PLAIN]" {
			t.Errorf("an unknown mechanism: %+v", r)
		}
		c.WaitClosed()
		c = s.saslConn(0)
		c.Write([]byte{0, 8, 0, 1}) // one more than sasl.server.max.receive.size
		began := time.Now()
		if c.WaitClosed(); time.Since(began) > time.Second {
			t.Error("the broker waits for a frame that is too large")
		}
	})
}

func TestFurtherLogins(t *testing.T) {
	run(t, single, func(t *testing.T, s *site) {
		alice, bob := plain.Auth{User: "alice", Pass: "alice-secret"}.AsMechanism(), plain.Auth{User: "bob", Pass: "bob-secret"}.AsMechanism()
		renewing, idle, changing := s.saslConn(0), s.saslConn(0), s.saslConn(0)
		for _, c := range []*rawclient.Client{renewing, idle, changing} {
			if lifetime, err := s.saslLogin(c, alice); lifetime != 5*time.Second || err != nil {
				t.Fatal(lifetime, err)
			}
		}
		if _, err := s.saslLogin(changing, bob); !errors.Is(err, kerr.SaslAuthenticationFailed) {
			t.Errorf("alice becomes bob: %v", err)
		}
		changing.WaitClosed()
		wait.Pass(6 * time.Second)
		if _, err := s.saslLogin(renewing, alice); err != nil || !renewing.Answered() {
			t.Errorf("no metadata after a further login; error %v", err)
		}
		if idle.Answered() {
			t.Error("an expired session is answered")
		}
		s.browser(0, "admin").await("/metrics", 200, `blumfeld_reauthentications_total{listener="SECURE"} 1`+"\n",
			`blumfeld_failed_reauthentications_total{listener="SECURE"} 1`+"\n", `blumfeld_expired_sessions_total{listener="SECURE"} 1`+"\n")
	}, "listener.name.secure.plain.connections.max.reauth.ms=5000")
}

func TestOAuthWithAKeySet(t *testing.T) {
	key, path := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize)), filepath.Join(t.TempDir(), "keys.json")
	set := fmt.Sprintf(`{"keys":[{"kty":"OKP","crv":"Ed25519","x":%q}]}`, base64.RawURLEncoding.EncodeToString(key.Public().(ed25519.PublicKey)))
	if err := os.WriteFile(path, []byte(set), 0o600); err != nil {
		t.Fatal(err)
	}
	run(t, single, func(t *testing.T, s *site) {
		token := func(method jwt.SigningMethod, key any, user string) sasl.Mechanism {
			signed, err := jwt.NewWithClaims(method, jwt.MapClaims{"sub": user, "iss": "we", "aud": "kafka", "exp": time.Now().Unix() + 20}).SignedString(key)
			s.Check(err)
			return oauth.Auth{Token: signed}.AsMechanism()
		}
		for user, want := range map[string]error{"admin": nil, "alice": kerr.TopicAuthorizationFailed} {
			if _, err := kadm.NewClient(s.client(kgo.SASL(token(jwt.SigningMethodEdDSA, key, user)))).CreateTopic(t.Context(), 1, 1, nil, user); !errors.Is(err, want) {
				t.Errorf("%s creates a topic: %v", user, err)
			}
		}
		if _, err := s.saslLogin(s.saslConn(0), token(jwt.SigningMethodNone, jwt.UnsafeAllowNoneSignatureType, "admin")); !errors.Is(err, kerr.SaslAuthenticationFailed) {
			t.Errorf("an unsigned token: %v", err)
		}
		c := s.saslConn(0)
		lifetime, err := s.saslLogin(c, token(jwt.SigningMethodEdDSA, key, "admin"))
		if wait.Pass(lifetime + time.Second); err != nil || lifetime > 20*time.Second || c.Answered() {
			t.Errorf("the session outlives its token: lifetime %v, error %v", lifetime, err)
		}
	}, "sasl.enabled.mechanisms=OAUTHBEARER", "sasl.oauthbearer.jwks.endpoint.url=file://"+path, "sasl.oauthbearer.expected.issuer=we", "sasl.oauthbearer.expected.audience=kafka",
		`listener.name.secure.oauthbearer.sasl.jaas.config=org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required unsecuredLoginStringClaim_sub="unused";`)
}
