package certs

import (
	"crypto/tls"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

func TestSourceFollowsADirectory(t *testing.T) {
	dir, now := t.TempDir(), time.Now()
	first, second := newAuthority("first"), newAuthority("second")
	old := must(first.Issue("b", []string{"b"}, now, validFor/2))
	renewed := must(second.Issue("b", []string{"b"}, now, validFor))
	store := func(key, certificate, authority Pair) {
		write(t, filepath.Join(dir, "tls.key"), strings.TrimSpace(key.KeyPEM()))
		write(t, filepath.Join(dir, "tls.crt"), certificate.CertificatePEM())
		write(t, filepath.Join(dir, "ca.crt"), authority.CertificatePEM())
	}
	store(old, old, first)
	var log strings.Builder
	config := Config{Keys: Store{Location: dir}, Trust: Store{Location: filepath.Join(dir, "ca.crt")}}
	settings := Settings{Config: config, ClientAuth: tls.RequireAndVerifyClientCert}
	source := must(NewSource(settings, func() time.Time { return now }, slog.New(slog.NewTextHandler(&log, nil))))

	for _, step := range []struct {
		name                              string
		key, certificate, authority, want Pair
		line                              string
	}{
		{"only the key is new", renewed, old, first, old, "no certificate matches the private key"},
		{"all files are new", renewed, renewed, second, renewed, "reloaded the key store"},
		{"only the certificate is new", renewed, old, second, renewed, "no certificate matches the private key"},
	} {
		store(step.key, step.certificate, step.authority)
		now = now.Add(lookEvery)
		// Each side verifies the other, so the handshake also needs the matching trust store.
		state, err := shakeHands(source.Server(), ForHost(source.Client(), "b"))
		if err != nil {
			t.Fatalf("%s: %v", step.name, err)
		}
		if !state.PeerCertificates[0].Equal(step.want.Certificate) {
			t.Errorf("%s: the server presents the wrong certificate", step.name)
		}
		if got := source.Expiry(); !got.Equal(step.want.Certificate.NotAfter) {
			t.Errorf("%s: the expiry is %v, want %v", step.name, got, step.want.Certificate.NotAfter)
		}
		if !strings.Contains(log.String(), step.line) {
			t.Errorf("%s: the log has %q, want %q", step.name, &log, step.line)
		}
		log.Reset()
	}
}

func TestDirectoryErrorsNameTheFile(t *testing.T) {
	dir, pair := t.TempDir(), newAuthority("a")
	expect := func(want string) {
		t.Helper()
		_, err := Config{Keys: Store{Location: dir}}.Server(tls.NoClientCert)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	}
	certificate := filepath.Join(dir, "tls.crt")
	write(t, filepath.Join(dir, "tls.key"), pair.KeyPEM())
	expect(certificate)
	write(t, certificate, string(pair.Certificate.Raw))
	expect("tls.crt has no PEM block")
	if err := os.Truncate(certificate, 0); err != nil {
		t.Fatal(err)
	}
	expect("tls.crt has no PEM block")
}

func TestTextOverridesADirectory(t *testing.T) {
	keys := Store{Location: t.TempDir(), PEM: newAuthority("a").storeFor("b", "b")}
	if _, err := (Config{Keys: keys}).Server(tls.NoClientCert); err != nil {
		t.Error(err)
	}
}
