package secure

import (
	"crypto/x509"
	"fmt"
	"os"
	"testing"
	"time"

	"blumfeld/broker/config"
	"blumfeld/security/certs"
)

func TestEachHandshakeHasAValidCertificate(t *testing.T) {
	s, other := open(t, config.Properties{"log.dirs": t.TempDir()}), open(t, config.Properties{"log.dirs": t.TempDir()})
	issue := func(by certs.Pair, name string, age time.Duration) *x509.Certificate {
		pair, err := by.Issue(name, s.hosts(), time.Now().Add(-age), certificateLife)
		if err != nil {
			t.Fatal(err)
		}
		return pair.Certificate
	}
	good := issue(s.authority, brokerName, 0)
	if s.reissue(good, "127.0.0.1", "") != nil || s.reissue(issue(other.authority, "the user's own", 0), "127.0.1.1") != nil {
		t.Error("a certificate is replaced without need")
	}
	for name, c := range map[string]struct {
		stored *x509.Certificate
		host   string
	}{
		"an address of no interface": {good, "127.0.1.1"},
		"the name from a join":       {good, "First.example.test"},
		"expired":                    {issue(s.authority, brokerName, 2*certificateLife), "localhost"},
		"the clock has gone back":    {issue(s.authority, brokerName, -10*day), "localhost"},
		"the former authority":       {issue(other.authority, brokerName, 0), "localhost"},
	} {
		got := s.reissue(c.stored, c.host)
		if got == nil || got != s.reissue(c.stored, c.host) {
			t.Fatalf("%s: want one new certificate for both connections", name)
		}
		for _, host := range []string{c.host, "localhost"} {
			if _, err := got.Leaf.Verify(x509.VerifyOptions{Roots: s.TLS().RootCAs, DNSName: host}); err != nil {
				t.Errorf("%s: %v", name, err)
			}
		}
	}
	for i := range 2 * maxSpares {
		s.reissue(good, fmt.Sprint("127.0.2.", i))
	}
	if len(s.spares.list) != maxSpares {
		t.Errorf("the memory has %d certificates", len(s.spares.list))
	}
}

func TestNewBrokersLeaveTheUsersEdits(t *testing.T) {
	s := open(t, config.Properties{"log.dirs": t.TempDir()})
	if s.write(javaFile, "bootstrap.servers=a:1\r\npassword=new") != nil || os.Remove(s.path(rdkafkaFile)) != nil {
		t.Fatal("cannot edit the files")
	}
	s.address = "a:1"
	s.listOthers([]string{"b:2", "[::1]:3"})
	if text, _ := os.ReadFile(s.path(javaFile)); string(text) != "bootstrap.servers=a:1,b:2,[::1]:3\r\npassword=new" || exists(s.path(rdkafkaFile)) {
		t.Errorf("the file has %q; the deleted one is back: %v", text, exists(s.path(rdkafkaFile)))
	}
}
