package broker

import (
	"crypto/tls"
	"crypto/x509"
	"testing"
	"testing/synctest"
	"time"

	"blumfeld/broker/config"
	"blumfeld/security/certs"
)

// A listener on all interfaces advertises the address at which a connection has arrived.
func TestCertificateForTheAddressOfAConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		own, err := certs.NewAuthority("authority", time.Now(), time.Hour)
		if err != nil {
			t.Fatal(err)
		}
		r := startWith(t, config.Properties{
			"listeners": "SSL://:9093", "inter.broker.listener.name": "SSL", "ssl.keystore.key": own.KeyPEM(), "ssl.keystore.certificate.chain": own.CertificatePEM(),
		}, func(c *Config) {
			c.Reissue = func(_ *x509.Certificate, hosts ...string) *tls.Certificate {
				pair, err := own.Issue("broker", hosts, time.Now(), time.Hour)
				if err != nil {
					t.Error(err)
					return nil
				}
				return &tls.Certificate{Certificate: [][]byte{pair.Certificate.Raw}, PrivateKey: pair.Key}
			}
		})
		r.addr = "10.0.0.1:9093"
		roots := x509.NewCertPool()
		roots.AddCert(own.Certificate)
		if err := tls.Client(r.dial().Conn, &tls.Config{RootCAs: roots, ServerName: "10.0.0.1"}).Handshake(); err != nil {
			t.Error(err)
		}
	})
}
