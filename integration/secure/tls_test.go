//go:build synctests && long

package secure

import (
	"crypto/tls"
	"errors"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"blumfeld/integration/rawclient"
	"blumfeld/integration/wait"
	"blumfeld/security/certs"
)

// onlyTLS takes SASL away from the listener SECURE.
const onlyTLS = "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SECURE:SSL"

// showing makes a client show a certificate of an authority.
func (s *site) showing(authority certs.Pair, name string) kgo.Opt {
	own, err := authority.Issue(name, nil, time.Now(), time.Hour)
	s.Check(err)
	settings := s.trusting()
	settings.Certificates = []tls.Certificate{{Certificate: [][]byte{own.Certificate.Raw}, PrivateKey: own.Key}}
	return s.dialer(settings)
}

// firstLog returns the log of the first node.
func (s *site) firstLog() string { return s.Nodes.(interface{ Log(int) string }).Log(0) }

// awaitLine waits for a line with all these parts in the log of the first node.
func (s *site) awaitLine(parts ...string) {
	s.T.Helper()
	wait.Until(s.T, "the log has "+strings.Join(parts, " and "), func() bool {
		for line := range strings.Lines(s.firstLog()) {
			found := 0
			for _, part := range parts {
				found += min(1, strings.Count(line, part))
			}
			if found == len(parts) {
				return true
			}
		}
		return false
	})
}

// rawConn connects to an address, and sends these bytes.
func (s *site) rawConn(address, begin string) net.Conn {
	nc, err := s.Dial(s.T.Context(), "tcp", address)
	s.Check(err)
	s.T.Cleanup(func() { nc.Close() })
	_, err = io.WriteString(nc, begin)
	s.Check(err)
	return nc
}

func TestMutualTLS(t *testing.T) {
	run(t, single, func(t *testing.T, s *site) {
		create := func(topic string, opts ...kgo.Opt) error {
			_, err := kadm.NewClient(s.client(append(opts, kgo.RequestRetries(0))...)).CreateTopic(t.Context(), 1, 1, nil, topic)
			return err
		}
		if err := create("a", s.showing(s.authority, "ADMIN.staff")); err != nil {
			t.Errorf("the super user: %v", err)
		}
		if err := create("b", s.showing(s.authority, "alice.staff")); !errors.Is(err, kerr.TopicAuthorizationFailed) {
			t.Errorf("a user without ACLs: %v", err)
		}
		forger, err := certs.NewAuthority("test", time.Now(), time.Hour)
		s.Check(err)
		for line, opts := range map[string][]kgo.Opt{
			"didn't provide a certificate":                 nil,
			`CN=admin.staff\" rejected`:                    {s.showing(forger, "admin.staff")},
			"no rule in ssl.principal.mapping.rules match": {s.showing(s.authority, "admin")},
		} {
			if create("c", opts...) == nil {
				t.Errorf("a client gets in: %s", line)
			}
			s.awaitLine("connection not admitted", "listener=SECURE", line)
		}
	}, onlyTLS, "ssl.client.auth=required", `ssl.principal.mapping.rules=RULE:^CN=(.*)\.staff$/$1/L`)
}

func TestWrongProtocolIsInTheLog(t *testing.T) {
	run(t, single, func(t *testing.T, s *site) {
		kafka := rawclient.New(t, s.rawConn(s.secureAddrs()[0], ""))
		kafka.Send(rawclient.Metadata())
		s.awaitLine("listener=SECURE", "requires TLS, but the client connected without it")
		if tls.Client(s.rawConn(s.Brokers()[0], ""), certs.ForHost(s.trusting(), "10.0.0.1")).Handshake() == nil {
			t.Error("a plain listener shakes hands")
		}
		s.awaitLine("listener=PLAINTEXT", "the client speaks TLS")
	})
}

func TestStrangersDoNotLockClientsOut(t *testing.T) {
	for name, limit := range map[string]string{"memory": "max.connections=100000", "places": "max.connections=100"} {
		t.Run(name, func(t *testing.T) {
			run(t, single, func(t *testing.T, s *site) {
				before := s.client(s.as("admin"))
				s.Check(before.Ping(t.Context()))
				// Each has begun a record of 16 KiB. All connect at once, because a connection takes fake time.
				const count = 3000
				begin, strangers := "\x16\x03\x01\x40\x00"+strings.Repeat("x", 4000), make(chan net.Conn, count)
				for range count {
					go func() {
						nc, err := s.Dial(t.Context(), "tcp", s.secureAddrs()[0])
						if err == nil {
							io.WriteString(nc, begin) // fails if the broker has closed it
						}
						strangers <- nc
					}()
				}
				wait.Pass(time.Second)
				s.Check(before.Ping(t.Context()))
				s.Check(s.client(s.as("alice")).Ping(t.Context()))
				s.awaitLine(map[string]string{"memory": "using 64 MiB", "places": "evicted to make room for a new connection"}[name])
				end := time.Now().Add(10 * time.Second)
				for range count {
					if nc := <-strangers; nc != nil {
						nc.SetReadDeadline(end)
						if _, err := io.ReadAll(nc); errors.Is(err, os.ErrDeadlineExceeded) {
							t.Error("a stranger is still connected")
						}
						nc.Close()
					}
				}
				if lines := strings.Count(s.firstLog(), "\n"); lines > 100 {
					t.Errorf("the log has %d lines", lines)
				}
			}, limit)
		})
	}
}

func TestStopDoesNotWaitForHandshakes(t *testing.T) {
	run(t, single, func(t *testing.T, s *site) {
		s.rawConn(s.secureAddrs()[0], "\x16\x03")
		wait.Pass(time.Second)
		began := time.Now()
		if s.Stop(0); time.Since(began) > time.Second {
			t.Errorf("the stop takes %v", time.Since(began))
		}
	})
}

func TestNewCertificateWithoutRestart(t *testing.T) {
	path := filepath.Join(t.TempDir(), "keys.pem")
	run(t, single, func(t *testing.T, s *site) {
		issue := func(name string) *certs.Pair {
			own, err := s.authority.Issue(name, []string{"10.0.0.1", "10.0.0.2", "10.0.0.3"}, time.Now(), time.Hour)
			s.Check(err)
			s.Check(os.WriteFile(path, []byte(own.KeyPEM()+own.CertificatePEM()), 0o600))
			return &own
		}
		shows := func(own *certs.Pair) bool {
			secured := tls.Client(s.rawConn(s.secureAddrs()[0], ""), certs.ForHost(s.trusting(), "10.0.0.1"))
			s.Check(secured.Handshake())
			return secured.ConnectionState().PeerCertificates[0].Equal(own.Certificate)
		}
		old := s.client(s.as("admin"))
		announce := func() error {
			results, err := kadm.NewClient(old).AlterBrokerConfigs(t.Context(), []kadm.AlterConfig{
				{Name: "listener.name.secure.ssl.keystore.location", Value: &path}, {Name: "listener.name.secure.ssl.keystore.key", Value: new("")},
			}, 1)
			s.Check(err)
			if r := results[0]; r.Err != nil {
				return errors.Join(r.Err, errors.New(r.ErrMessage))
			}
			return nil
		}
		if err := announce(); !errors.Is(err, kerr.InvalidRequest) || !strings.Contains(err.Error(), syscall.ENOENT.Error()) {
			t.Errorf("a missing file: %v", err)
		}
		for _, step := range []string{"a new name", "the same name"} {
			own := issue("broker")
			if s.Check(announce()); !shows(own) {
				t.Errorf("the old certificate is in use after %s", step)
			}
		}
		own := issue("broker")
		wait.Until(t, "the broker has seen the file", func() bool { return shows(own) })
		issue("somebody")
		if err := announce(); err == nil || !strings.Contains(err.Error(), "ssl.allow.dn.changes") || !shows(own) {
			t.Errorf("another distinguished name: %v", err)
		}
		s.Check(old.Ping(t.Context()))
	})
}
