//go:build synctests && long

package commands

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"blumfeld/cli/call"
	"blumfeld/integration/wait"
	"blumfeld/security/certs"
)

// guarded is a cluster with an authorizer. Its usual listener is for the super user, and port 9094 has SASL_SSL.
type guarded struct {
	*target
	authority certs.Pair
}

func eachGuarded(t *testing.T, test func(*testing.T, guarded)) {
	t.Parallel()
	fakeNow := time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC)
	authority, err := certs.NewAuthority("test", fakeNow, 1000*time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	broker, err := authority.Issue("broker", []string{"10.0.0.1", "10.0.0.2", "10.0.0.3"}, fakeNow, 1000*time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	for name, controller := range map[string]string{"one node": "", "three nodes": ",CONTROLLER://HOST:9093"} {
		t.Run(name, func(t *testing.T) {
			own(t, controller == "", func(t *testing.T, c *target) {
				// A new cluster stores ACLs only when all nodes have announced their formats.
				wait.For(t, func() error { return c.do("acl add nobody describe topic:none").check(0) })
				test(t, guarded{c, authority})
			},
				"listeners=PLAINTEXT://HOST:9092,SASL_SSL://HOST:9094"+controller, "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SASL_SSL:SASL_SSL",
				"ssl.keystore.type=PEM", "ssl.keystore.key="+broker.KeyPEM(), "ssl.keystore.certificate.chain="+broker.CertificatePEM(),
				"sasl.enabled.mechanisms=SCRAM-SHA-256,SCRAM-SHA-512",
				"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:ANONYMOUS")
		})
	}
}

// do runs a command line whose words have no spaces.
func (c *target) do(line string) result {
	c.t.Helper()
	return c.run(strings.Fields(line)...)
}

func writeFile(t *testing.T, lines ...string) string {
	path := filepath.Join(t.TempDir(), "client.properties")
	if err := os.WriteFile(path, []byte(strings.Join(lines, "\n")), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// login returns a file for --command-config. Further lines override the usual ones.
func (g guarded) login(name, password string, more ...string) string {
	host, _, _ := net.SplitHostPort(g.brokers[0])
	return writeFile(g.t, append([]string{
		"bootstrap.servers=" + host + ":9094", "security.protocol=SASL_SSL", "sasl.mechanism=SCRAM-SHA-512",
		fmt.Sprintf("sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required \\\n username=%q password=%q;", name, password),
		"ssl.truststore.type=PEM", "ssl.truststore.location=" + writeFile(g.t, g.authority.CertificatePEM()),
	}, more...)...)
}

func TestUsers(t *testing.T) {
	eachGuarded(t, func(t *testing.T, c guarded) {
		list := func(file string) result { return c.run("topic", "list", "--command-config", file) }
		c.do("user list").want(0, `No users found`)
		if r := c.do("user create ann first-secret").want(call.Usage, `not accepted on the command line`); strings.Contains(r.err, "first-secret") {
			t.Errorf("the error has the password: %s", r.err)
		}
		c.do("user create ann").want(call.Usage, `the password is empty`)
		c.runAs(types("one\ntwo\n"), "user", "create", "ann").want(call.Failed, `do not match`)
		c.runAs(types("first secret\nfirst secret\n"), "user", "create", "ann").want(0, `Created user ann`)
		c.runAs(pipes("other\n"), "user", "create", "ann").want(call.Failed, `exists`, `blumfeld user set`)
		c.do("user list").want(0, `^ann +SCRAM-SHA-256,SCRAM-SHA-512 +4096,4096$`)
		list(c.login("ann", "first secret")).want(0)

		c.runAs(pipes("second\r\n"), "user", "set", "ann", "--mechanism", "scram-sha-512", "--iterations", "5000").want(0, `Changed`)
		c.do("user list --json").want(0, `^\[\{"name":"ann","mechanisms":\{"SCRAM-SHA-512":5000\}\}\]$`)
		list(c.login("ann", "second")).want(0)
		list(c.login("ann", "first secret", "sasl.mechanism=SCRAM-SHA-256")).want(call.Denied, `Check the user name and password`)
		c.run("user", "list", "--command-config", c.login("ann", "second")).want(call.Denied, `Permission denied`)

		c.do("user delete ann bob --yes").want(call.NotFound, `bob does not exist`)
		c.do("user delete ann").want(call.Usage, `--yes`)
		c.do("user delete ann --yes").want(0, `Deleted user ann`)
		list(c.login("ann", "second")).want(call.Denied)
	})
}

func TestACLs(t *testing.T) {
	eachGuarded(t, func(t *testing.T, c guarded) {
		c.do("topic create orders").want(0)
		c.runAs(pipes("secret"), "user", "create", "ann").want(0)
		ann := c.login("ann", "secret")
		produce := func() result { return c.runAs(pipes("apple\n"), "produce", "orders", "--command-config", ann) }
		consume := func() result { return c.do("consume orders --exit --group billing --command-config " + ann) }

		produce().want(call.Denied, `blumfeld acl add`)
		c.do("topic describe orders --command-config " + ann).want(call.Denied)
		c.do("acl check ann write topic:orders").want(call.Denied, `^Denied: the resource has no ACL\nblumfeld`)
		c.do("acl add ann producer topic:ord*").want(0, `^User:ann +allow +write,create,describe +topic:ord\* +\*$`)
		produce().want(0)
		c.do("acl check ann write topic:orders").want(0, `^Allowed: the ACL User:ann allow write topic:ord\* from \*$`)
		c.do("acl check ANONYMOUS alter cluster").want(0, `^Allowed: super.users$`)

		c.do("acl add ann consumer topic:orders").want(0)
		consume().want(call.Denied, `Permission denied`)
		c.do("acl add ann consumer group:billing").want(0)
		tool := "kafka-console-consumer --topic orders --from-beginning --max-messages 1 --bootstrap-server 10.0.0.1:9094 --consumer.config "
		c.tool(tool+c.login("ann", "secret", "group.id=billing", "max.poll.records=1")).want(0, `^apple$`, `max.poll.records has no effect`)
		c.tool(tool+c.login("ann", "wrong")).want(1, `Check the user name and password`)

		c.do("acl add * write topic:orders --deny --host 10.9.9.9").want(0)
		c.do("acl check ann write topic:orders").want(0, `unless the client connects from 10.9.9.9`)
		c.do("acl check ann write topic:orders --host 10.9.9.9 --json").want(call.Denied, `"allowed":false.*"principal":"User:\*"`)
		c.do("acl list ann --resource topic:ordinary").want(0, `\APRINCIPAL.*\nUser:ann .* topic:ord\* +\*\n\z`)

		c.do("acl delete * --yes").want(call.NotFound, `--deny`)
		c.do("acl delete * --deny --yes").want(0, `Deleted 1 ACL:`)
		c.do("acl delete ann producer topic:ord*").want(call.Usage, `--yes`)
		c.do("acl delete ann producer topic:ord* --yes").want(0, `Deleted 3 ACLs`)
		produce().want(call.Denied)
		c.do("acl delete ann --yes").want(0, `Deleted 3 ACLs`)
		c.do("acl list ann --json").want(0, `^\[\]$`)

		for line, pattern := range map[string]string{
			"acl add ann read orders":                      `invalid resource`,
			"acl add ann write group:g":                    `invalid \S+ operation "write"`,
			"acl add ann producer group:g":                 `needs no permissions`,
			"acl add ann read topic:*-eu":                  `only at the end`,
			"acl add ann read topic:t --host example.test": `not an IP address`,
			"acl add ann read topic:t --host=":             `not an IP address`,
			"acl delete ann --host= --yes":                 `not an IP address`,
			"acl delete ann producer,consumer cluster -y":  `needs no permissions`,
			"acl delete ann read --yes":                    `requires a user, an operation and a resource`,
		} {
			c.do(line).want(call.Usage, pattern)
		}
	})
}

func TestACLsWithoutAuthorizer(t *testing.T) {
	each(t, func(t *testing.T, c *target) {
		c.do("acl list").want(call.Failed, `authorizer.class.name`)
		c.do("acl check ann read topic:t").want(0, `^Allowed: the cluster has no authorizer$`)
	})
}

func TestQuotas(t *testing.T) {
	eachGuarded(t, func(t *testing.T, c guarded) {
		c.do("quota list").want(0, `No quotas found`)
		c.do("quota set user=CN=ann,O=shop,client-id producer_byte_rate=1.5KiB request_percentage=12.5").want(0)
		c.do("quota set ip=10.9.9.9 connection_creation_rate=5").want(0)
		c.do("quota list").want(0, `^user=CN=ann,O=shop,client-id=<default> +producer_byte_rate +1536$`, `^ip=10.9.9.9 +connection_creation_rate +5$`)
		c.do("quota set user= producer_byte_rate=1").want(call.Usage, `invalid quota entity`)
		c.do("quota set user=ann producer_byte_rate=NaN").want(call.Usage, `invalid limit`)
		c.do("quota set user=ann speed=1").want(call.Failed, `speed`)
		c.do("quota delete ip --yes").want(call.NotFound)
		c.do("quota delete ip=10.9.9.9 --yes").want(0, `Deleted 1 limit`)
		c.do("quota delete user=CN=ann,O=shop,client-id=<default> producer_byte_rate --yes").want(0)
		c.do("quota list --json").want(0, `^\[\{"entity":\{"client_id":null,"user":"CN=ann,O=shop"\},"values":\{"request_percentage":12.5\}\}\]$`)
	})
}

func TestCommandConfig(t *testing.T) {
	eachGuarded(t, func(t *testing.T, c guarded) {
		c.runAs(pipes("top-secret"), "user", "create", "ann").want(0)
		file := c.login("ann", "${env:WORD}", "config.providers=env", "config.providers.env.class=org.apache.kafka.common.config.provider.EnvVarConfigProvider")
		c.runAs(user{env: []string{"WORD=top-secret", call.ConfigVariable + "=" + file}}, "topic", "list", "-b", "10.0.0.1:9094").want(0)

		stranger, err := certs.NewAuthority("stranger", time.Now(), time.Hour)
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range []struct {
			line    string
			code    call.Code
			pattern string
		}{
			{"ssl.truststore.location=" + writeFile(t, stranger.CertificatePEM()), call.Denied, `Set ssl.truststore.location`},
			{"security.protocol=SSL", call.Unreachable, `security.protocol`},
			{"security.protocol=TLS", call.Usage, `must be PLAINTEXT`},
			{"ssl.ca.location=ca.pem", 0, `"ssl.ca.location" has no effect`},
			{"ssl.engine.factory.class=com.example.Engine", call.Usage, `ssl.engine.factory.class`},
			{"sasl.login.callback.handler.class=com.example.Handler", call.Usage, `sasl.login.callback.handler.class`},
			{"sasl.mechanism=GSSAPI", call.Usage, `Kerberos`},
			{`sasl.jaas.config=Module required password=top-secret"`, call.Usage, `sasl.jaas.config`},
		} {
			r := c.run("topic", "list", "--command-config", c.login("ann", "top-secret", m.line)).want(m.code, m.pattern)
			if strings.Contains(r.err, "top-secret") {
				t.Errorf("the error has the password: %s", r.err)
			}
		}
	})
}
