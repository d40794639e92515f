package source

import (
	"bytes"
	"reflect"
	"testing"

	"blumfeld/internal/kafka/clientconfig"
)

func TestStoresBecomeValues(t *testing.T) {
	const stores = "../../../security/certs/testdata/"
	for file, password := range map[string]string{"both.jks": "key-secret", "openssl.p12": "store-secret", "aes256.pem": "key-secret"} {
		p := map[string]string{
			"security.protocol": "SSL", "ssl.keystore.location": stores + file, "ssl.keystore.password": "store-secret", "ssl.key.password": password,
			"ssl.truststore.location": stores + "trust.p12", "ssl.truststore.password": "store-secret",
		}
		login, err := NewLogin(p, nil)
		if err != nil || bytes.Contains(login, []byte("-secret")) {
			t.Fatalf("%s: got %s and %v", file, login, err)
		}
		got, _ := Dialer{}.decode(login)
		ofCommand, _ := clientconfig.TLS(p)
		if want, _ := ofCommand.Client(); !got.tls.RootCAs.Equal(want.RootCAs) || !reflect.DeepEqual(got.tls.Certificates[0].Certificate, want.Certificates[0].Certificate) {
			t.Errorf("%s: the broker has other certificates than the command", file)
		}
	}
}
