package broker

import (
	"crypto/tls"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"blumfeld/broker/config"
	"blumfeld/broker/health"
	"blumfeld/broker/peer"
	"blumfeld/security/certs"
)

func TestHealthAndPagesFollowDynamicClientAuth(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		authority, err := certs.NewAuthority("authority", time.Now(), time.Hour)
		check(t, err)
		own, err := authority.Issue("broker", []string{"10.0.0.1"}, time.Now(), time.Hour)
		check(t, err)
		const secured = "10.0.0.1:9093"
		s, p := newRestarts(t), config.Properties{
			"node.id": "1", "listeners": "PLAINTEXT://127.0.0.1:9092,SSL://" + secured, "ssl.truststore.certificates": authority.CertificatePEM(),
			"ssl.keystore.key": own.KeyPEM(), "ssl.keystore.certificate.chain": own.CertificatePEM(),
		}
		r := run(t, s.disk, p, s.store)
		r.dial().alter("broker 1", "listener.name.ssl.ssl.client.auth", "required")
		s.end(r)

		r = run(t, s.disk, p, s.store)
		if err := health.Check(t.Context(), peer.Dialer{Network: r.net}, valuesOf(t, p), secured, io.Discard); err != nil {
			t.Error(err)
		}
		settings, err := valuesOf(t, p).TLS().Client()
		check(t, err)
		r.addr = secured
		c := tls.Client(r.dial().Conn, certs.ForHost(settings, "10.0.0.1"))
		io.WriteString(c, "GET /metrics HTTP/1.1\r\nHost: 10.0.0.1\r\nConnection: close\r\n\r\n")
		if got, err := io.ReadAll(c); !strings.HasPrefix(string(got), "HTTP/1.1 200") {
			t.Errorf("a client with a certificate gets %.40q, %v", got, err)
		}
	})
}
