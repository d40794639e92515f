package clientconfig

import (
	"strings"
	"testing"

	"blumfeld/broker/config"
)

func TestProtocols(t *testing.T) {
	for file, want := range map[string]string{
		"ssl.protocol=TLS":     "TLSv1.2,TLSv1.3",
		"ssl.protocol=TLSv1.2": "TLSv1.2,TLSv1.3",
		"ssl.protocol=TLSv1.2\nssl.enabled.protocols=TLSv1.2": "TLSv1.2",
		"ssl.secure.random.implementation=SHA1PRNG":           "TLSv1.2,TLSv1.3",
	} {
		p, err := config.ReadProperties(strings.NewReader(file))
		if err != nil {
			t.Fatal(err)
		}
		if c, err := TLS(p); err != nil || strings.Join(c.Protocols, ",") != want {
			t.Errorf("%q allows %v, want %s; error %v", file, c.Protocols, want, err)
		}
	}
}
