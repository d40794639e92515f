package door

import (
	"crypto/tls"
	"crypto/x509"
	"io"
	"log/slog"
	"net"
	"strings"
	"testing"
	"time"

	"blumfeld/security/certs"
)

func TestDistrustIsNamed(t *testing.T) {
	own, err := certs.NewAuthority("broker", time.Now(), time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	source, err := certs.NewSource(certs.Settings{Config: certs.Config{Keys: certs.Store{PEM: own.KeyPEM() + own.CertificatePEM()}}}, time.Now, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	for name, plainAlert := range map[string]string{"Go": "", "OpenSSL": "\x15\x03\x03\x00\x02\x02\x30"} {
		client, err := net.Dial("tcp", l.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		defer client.Close()
		failed := make(chan error)
		go func() {
			nc, err := l.Accept()
			if err == nil {
				_, err = (&Door{certificates: source}).shakeHands(nc)
				nc.Close()
			}
			failed <- err
		}()
		tls.Client(client, &tls.Config{InsecureSkipVerify: true, VerifyConnection: func(tls.ConnectionState) error {
			io.WriteString(client, plainAlert)
			return x509.UnknownAuthorityError{}
		}}).Handshake()
		if err := <-failed; err == nil || !strings.Contains(err.Error(), "ssl.ca.location") {
			t.Errorf("%s: %v", name, err)
		}
	}
}
