//go:build synctests && long

package commands

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"blumfeld/cli/call"
	"blumfeld/integration/wait"
	"blumfeld/security/certs"
)

// aliceLogin returns the client configuration of alice, and the properties of a single node with SASL_SSL at the port 9094.
func aliceLogin(t *testing.T) (file string, properties []string) {
	fakeNow := time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC)
	authority, err := certs.NewAuthority("test", fakeNow, time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	broker, err := authority.Issue("broker", []string{"10.0.0.1"}, fakeNow, time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	file = filepath.Join(t.TempDir(), "client.properties")
	if err := os.WriteFile(file, []byte("security.protocol=SASL_SSL\nsasl.mechanism=SCRAM-SHA-256\n"+
		`sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username="alice" password="apples";`+
		"\nssl.truststore.type=PEM\nssl.truststore.certificates="+strings.ReplaceAll(authority.CertificatePEM(), "\n", `\n`)), 0o600); err != nil {
		t.Fatal(err)
	}
	return file, []string{
		"listeners=PLAINTEXT://HOST:9092,SASL_SSL://HOST:9094", "sasl.enabled.mechanisms=SCRAM-SHA-256",
		"listener.name.sasl_ssl.scram-sha-256.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;",
		"blumfeld.bootstrap.users=SCRAM-SHA-256=[name=alice,password=apples]",
		"ssl.keystore.type=PEM", "ssl.keystore.key=" + broker.KeyPEM(), "ssl.keystore.certificate.chain=" + broker.CertificatePEM(),
		"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:ANONYMOUS",
	}
}

func (c *target) allowAlice(topic string, operations ...kadm.ACLOperation) {
	c.t.Helper()
	right := kadm.NewACLs().Allow("User:alice").Topics(topic).ResourcePatternType(kadm.ACLPatternLiteral).Operations(operations...)
	if results, err := kadm.NewClient(c.client()).CreateACLs(c.t.Context(), right); err != nil || results[0].Err != nil {
		c.t.Fatal(results, err)
	}
}

// The search logs in like the other commands, and needs the right to read.
func TestSearchWithLogin(t *testing.T) {
	file, properties := aliceLogin(t)
	own(t, true, func(t *testing.T, c *target) {
		topic := c.recordsTopic("orders", 1)
		c.writeWith(c.writer(topic), &kgo.Record{Value: []byte("Praha")})
		search := []string{"search", topic, "praha", "-b", "10.0.0.1:9094", "--command-config", file}
		c.allowAlice(topic, kadm.OpDescribe)
		wait.For(t, func() error {
			return c.run(search...).check(call.Denied, `User:alice needs the Read permission on topic`)
		})
		c.allowAlice(topic, kadm.OpRead)
		c.until(search, `Praha`)
	}, properties...)
}
