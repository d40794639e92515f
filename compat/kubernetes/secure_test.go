//go:build helm && linux

package kubernetes

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"blumfeld/security/certs"
)

// issuer plays the part of cert-manager for one release.
type issuer struct {
	*release
	authority certs.Pair
	trust     *tls.Config // for clients
}

func newIssuer(r *release) issuer {
	authority, err := certs.NewAuthority("test", time.Now(), 24*time.Hour)
	check(r.t, err)
	roots := x509.NewCertPool()
	roots.AddCert(authority.Certificate)
	return issuer{r, authority, &tls.Config{RootCAs: roots}}
}

func (i issuer) newPair() certs.Pair {
	hosts := []string{i.service(), "*.kafka-pods." + i.namespace + ".svc", nodeIP}
	pair, err := i.authority.Issue("kafka", hosts, time.Now(), 24*time.Hour)
	check(i.t, err)
	return pair
}

// issue writes a new key and certificate to the Secret "certificate".
func (i issuer) issue() *x509.Certificate {
	pair := i.newPair()
	i.putSecret("certificate", map[string]string{
		"tls.key": pair.KeyPEM(), "tls.crt": pair.CertificatePEM(), "ca.crt": i.authority.CertificatePEM(),
		"both.pem": pair.KeyPEM() + pair.CertificatePEM(),
	})
	return pair.Certificate
}

// awaitServed waits until a listener presents a certificate.
func (i issuer) awaitServed(address string, want *x509.Certificate) {
	i.t.Helper()
	eventually(i.t, func() error {
		conn, err := dialTLS(i.trust)(i.t.Context(), "tcp", address)
		if err != nil {
			return err
		}
		defer conn.Close()
		secured := conn.(*tls.Conn)
		if err := secured.HandshakeContext(i.t.Context()); err != nil {
			return err
		}
		if !secured.ConnectionState().PeerCertificates[0].Equal(want) {
			return fmt.Errorf("%s presents another certificate", address)
		}
		return nil
	})
}

func (i issuer) loginAs(user, password string) []kgo.Opt {
	return []kgo.Opt{kgo.Dialer(dialTLS(i.trust)), kgo.SASL(scram.Auth{User: user, Pass: password}.AsSha512Mechanism())}
}

func TestCertificateRenewal(t *testing.T) {
	const (
		values = `
tls: {secret: certificate}
users: {secret: passwords, others: [billing]}
outside: {host: ` + nodeIP + `, type: NodePort, port: 30900}
`
		adminPassword = "first $(secret)"
	)
	r := newRelease(t)
	ca := newIssuer(r)
	ca.issue()
	// The newline is what `kubectl create secret --from-file` stores for a file written by echo.
	r.putSecret("passwords", map[string]string{"admin": adminPassword + "\n", "billing": "second"})
	r.install(chart, withTopic+values)
	r.awaitHealthy(3)
	r.checkMetrics(ca.trust, r.service(), "admin", adminPassword)

	t.Log("an external client needs permissions")
	r.login = append(ca.loginAs("billing", "second"), kgo.SeedBrokers(nodeIP+":30900"))
	err := r.newClient().ProduceSync(t.Context(), &kgo.Record{Topic: topic}).FirstErr()
	if !errors.Is(err, kerr.TopicAuthorizationFailed) && !errors.Is(err, kerr.ClusterAuthorizationFailed) {
		t.Fatalf("a write without permissions: %v", err)
	}
	r.exec(0, "blumfeld acl add billing producer topic:orders")
	r.exec(0, "blumfeld acl add billing consumer topic:orders group:billing")
	w := r.startWriter()
	w.awaitReplicated()

	renew := func() {
		t.Helper()
		checkRestarts := r.expectNoRestart(3)
		renewed := ca.issue()
		for ordinal := range 3 {
			ca.awaitServed(r.podHost(ordinal)+":9092", renewed)
			ca.awaitServed(fmt.Sprint(nodeIP, ":", 30900+ordinal), renewed)
		}
		w.advance()
		checkRestarts()
	}
	renew()
	r.upgrade("tls: {keystore: both.pem}") // a rolling restart
	r.awaitHealthy(3)
	renew()
	w.finish()
}

func TestSecureRunningCluster(t *testing.T) {
	r := newRelease(t)
	r.install(chart, withTopic)
	r.awaitHealthy(3)
	w := r.startWriter()
	w.awaitReplicated()
	w.stop()

	ca := newIssuer(r)
	pair := ca.newPair()
	r.putSecret("certificate", map[string]string{ // without ca.crt, as from `kubectl create secret tls`
		"tls.key": pair.KeyPEM(), "tls.crt": pair.CertificatePEM() + ca.authority.CertificatePEM(),
	})
	r.putSecret("passwords", map[string]string{"admin": "secret"})
	r.upgrade("{tls: {secret: certificate}, users: {secret: passwords}}")
	r.awaitHealthy(3)
	r.must("", "helm", "test", "kafka")
	r.login = ca.loginAs("admin", "secret")
	w.verify()
}
