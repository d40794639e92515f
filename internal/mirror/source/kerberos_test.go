package source

import (
	"bytes"
	"net"
	"os"
	"strings"
	"testing"

	"blumfeld/broker/network"
	"blumfeld/internal/kerberos/kerberostest"
)

func TestKeytabBecomesValues(t *testing.T) {
	kdc := kerberostest.New(t)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	kdc.Serve(l)
	kdc.Add("kafka/old@" + kerberostest.Realm)
	keytab, conf := kdc.Add("alice@"+kerberostest.Realm), kdc.Conf(l.Addr().String(), "")
	login, err := NewLogin(map[string]string{"security.protocol": "SASL_PLAINTEXT", "sasl.jaas.config": kerberostest.Module("alice", keytab)},
		func(name string) string { return map[string]string{"KRB5_CONFIG": conf}[name] })
	if err != nil || bytes.Contains(login, []byte(keytab)) || os.Remove(keytab) != nil || os.Remove(conf) != nil {
		t.Fatalf("got %s and %v", login, err)
	}
	logIn := func(allowed string) error {
		c, err := Dialer{Network: network.OS{}, Allowed: []string{allowed}}.decode(login)
		if err == nil {
			_, _, err = c.mechanism.Authenticate(t.Context(), "old:9092")
		}
		return err
	}
	if err := logIn("old"); err == nil || !strings.Contains(err.Error(), "allowed.hosts") || kdc.Requests() > 0 {
		t.Errorf("a KDC that is not allowed: %v", err)
	}
	if err := logIn("127.0.0.1"); err != nil {
		t.Error(err)
	}
}

func TestStoredLoginOpensNoKeytab(t *testing.T) {
	keytab := kerberostest.New(t).Add("kafka@R")
	login := `{"sasl":{"mechanism":"GSSAPI","options":{"useKeyTab":"true","principal":"kafka@R","serviceName":"kafka","keyTab":"` + keytab + `"}}}`
	if _, err := (Dialer{}).decode([]byte(login)); err == nil {
		t.Error("a mirror has got the broker's keytab")
	}
}
