//go:build synctests && long

package secure

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"net"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"blumfeld/integration/cluster"
	"blumfeld/integration/cluster/bubble"
	"blumfeld/integration/wait"
	"blumfeld/security/certs"
)

// The sizes of a site.
const (
	single = true
	three  = false
)

// securePort is the port of the listener SECURE. The nodes also have their usual listeners, so that the methods of Cluster work.
const securePort = "9094"

// site is a cluster whose listener SECURE has SASL_SSL with PLAIN, and an authorizer. The users are admin, who is a super user, alice and bob.
// The password of each is NAME-secret.
type site struct {
	*cluster.Cluster
	authority certs.Pair
}

// run runs a test with a site. The properties have the form key=value, and override those of the site.
func run(t *testing.T, single bool, test func(*testing.T, *site), properties ...string) {
	fakeNow := time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC)
	authority, err := certs.NewAuthority("test", fakeNow, 1000*time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	broker, err := authority.Issue("broker", []string{"10.0.0.1", "10.0.0.2", "10.0.0.3"}, fakeNow, 1000*time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	listeners := "listeners=PLAINTEXT://HOST:9092,SECURE://HOST:" + securePort
	if !single {
		listeners += ",CONTROLLER://HOST:9093"
	}
	bubble.Run(t, single, append([]string{
		listeners, "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SECURE:SASL_SSL",
		"ssl.keystore.type=PEM", "ssl.keystore.key=" + broker.KeyPEM(), "ssl.keystore.certificate.chain=" + broker.CertificatePEM(),
		"ssl.truststore.type=PEM", "ssl.truststore.certificates=" + authority.CertificatePEM(),
		"sasl.enabled.mechanisms=PLAIN", "listener.name.secure.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required " +
			`username="admin" password="admin-secret" user_admin="admin-secret" user_alice="alice-secret" user_bob="bob-secret";`,
		"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:admin;User:ANONYMOUS",
	}, properties...), func(t *testing.T, c *cluster.Cluster) {
		wait.Pass(2 * time.Second) // all brokers have registered, and the first users are stored
		test(t, &site{c, authority})
	})
}

// trusting returns the TLS settings of a client that trusts the site.
func (s *site) trusting() *tls.Config {
	roots := x509.NewCertPool()
	roots.AddCert(s.authority.Certificate)
	return &tls.Config{RootCAs: roots}
}

// dialer makes a client use TLS with these settings.
func (s *site) dialer(settings *tls.Config) kgo.Opt {
	return kgo.Dialer(func(ctx context.Context, network, address string) (net.Conn, error) {
		nc, err := s.Dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		own := settings.Clone()
		own.ServerName, _, _ = net.SplitHostPort(address)
		secured := tls.Client(nc, own)
		if err := secured.HandshakeContext(ctx); err != nil {
			nc.Close()
			return nil, err
		}
		return secured, nil
	})
}

// secureAddrs returns the address of each broker's listener SECURE.
func (s *site) secureAddrs() (addrs []string) {
	for _, address := range s.Brokers() {
		host, _, _ := net.SplitHostPort(address)
		addrs = append(addrs, net.JoinHostPort(host, securePort))
	}
	return addrs
}

// client returns a client of the listener SECURE. It has TLS, but no login.
func (s *site) client(opts ...kgo.Opt) *kgo.Client {
	return s.Client(append([]kgo.Opt{kgo.SeedBrokers(s.secureAddrs()...), s.dialer(s.trusting())}, opts...)...)
}

// as makes a client log in as one of the site's users.
func (s *site) as(user string) kgo.Opt {
	return kgo.SASL(plain.Auth{User: user, Pass: user + "-secret"}.AsMechanism())
}
