package certs

import (
	"bytes"
	"crypto/x509"
	"crypto/x509/pkix"
	"log/slog"
	"math/big"
	"strings"
	"testing"
	"time"
)

func TestSeveralKeys(t *testing.T) {
	a, now := newAuthority("a"), time.Now()
	entry := func(name string, life time.Duration, usages ...x509.ExtKeyUsage) string {
		own := must(a.sign(&x509.Certificate{Subject: pkix.Name{CommonName: name}, ExtKeyUsage: usages}, now, life))
		return own.KeyPEM() + own.CertificatePEM()
	}
	keys := entry("expired", -time.Hour) + entry("client", validFor, x509.ExtKeyUsageClientAuth) +
		entry("old", time.Hour, x509.ExtKeyUsageServerAuth) + entry("new", validFor, x509.ExtKeyUsageServerAuth)
	s := must(NewSource(Settings{Config: Config{Keys: Store{PEM: keys}}}, func() time.Time { return now }, slog.New(slog.DiscardHandler)))
	client := must(Config{Trust: Store{PEM: a.CertificatePEM()}, SkipHostCheck: true}.Client())
	for _, want := range []string{"old", "new"} {
		if state, err := shakeHands(s.Server(), client); err != nil || commonNames(state.PeerCertificates) != want {
			t.Errorf("the server shows %q, want %q: %v", commonNames(state.PeerCertificates), want, err)
		}
		now = now.Add(2 * time.Hour)
	}
	command := must(Config{Keys: Store{PEM: keys}}.Client())
	if got := commonNames([]*x509.Certificate{s.Client().Certificates[0].Leaf, s.Leaves()[0], command.Certificates[0].Leaf}); got != "client client client" {
		t.Errorf("clients show %s", got)
	}
}

func TestUnusableEntriesAreSkippedAndNamed(t *testing.T) {
	a := newAuthority("a")
	negative := must(a.sign(&x509.Certificate{SerialNumber: big.NewInt(0x41424344)}, time.Now(), validFor))
	negative.Certificate.Raw = bytes.Replace(negative.Certificate.Raw, []byte("ABCD"), []byte("\x81BCD"), 1)
	unreadable := Pair{Certificate: &x509.Certificate{Raw: []byte("x")}}.CertificatePEM()
	c := Config{Keys: Store{PEM: a.KeyPEM() + a.storeFor("b", "b")}, Trust: Store{PEM: negative.CertificatePEM() + unreadable + a.CertificatePEM()}}
	var log strings.Builder
	s := must(NewSource(Settings{Config: c}, time.Now, slog.New(slog.NewTextHandler(&log, nil))))
	if _, err := shakeHands(s.Server(), ForHost(s.Client(), "b")); err != nil {
		t.Error(err)
	}
	for _, want := range []string{"ssl.keystore.key: private key 1", "ssl.truststore.certificates: PEM block 2"} {
		if !strings.Contains(log.String(), want) || strings.Count(log.String(), "\n") != 2 {
			t.Errorf("want two lines, one with %q:\n%s", want, &log)
		}
	}
	if _, err := (Config{Trust: Store{PEM: unreadable}}).Client(); err == nil {
		t.Error("a trust store without a usable entry is accepted")
	}
}
