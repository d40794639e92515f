//go:build synctests && long

package commands

import (
	"context"
	"errors"
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"blumfeld/cli"
	"blumfeld/cli/call"
	"blumfeld/cli/kafkatools"
	"blumfeld/internal/lib/system"
)

// home is a user with a home folder, and without BLUMFELD_BROKERS.
type home struct {
	c   *target
	dir string
}

func (h home) do(line string, env ...string) result { return h.pipe("", line, env...) }

func (h home) pipe(input, line string, env ...string) result {
	u := pipes(input)
	u.env = append(env, "HOME="+h.dir, call.BrokersVariable+"=")
	return h.c.runAs(u, strings.Fields(line)...)
}

func (h home) file(name string) string {
	return filepath.Join(h.dir, ".config/blumfeld/profiles", name)
}

func wantPrivate(t *testing.T, path string) {
	t.Helper()
	if public, err := system.IsPublic(path); err != nil || public {
		t.Errorf("%s is missing, or others have access: %v", path, err)
	}
	if info, err := os.Stat(path); err == nil && !system.Windows && info.Mode().Perm()&0o077 != 0 {
		t.Errorf("%s has mode %v, want access only for the owner", path, info.Mode())
	}
}

// oddPassword has what properties, JAAS and config providers would misread.
const oddPassword = ` hush "\n" ${env:A} ü😀;\`

func TestProfiles(t *testing.T) {
	eachGuarded(t, func(t *testing.T, c guarded) {
		h, ca := home{c.target, t.TempDir()}, writeFile(t, c.authority.CertificatePEM())
		c.runAs(pipes(oddPassword), "user", "create", "ann").want(0)
		h.do("profile list").want(0, `No profiles found`)
		h.do("profile add open -b 10.0.0.1", call.ConfigVariable+"=missing").want(0, `profile use open`)
		h.pipe(oddPassword+"\r\n", "profile add ann -b 10.0.0.1:9094 --user ann --mechanism scram-sha-256 --ca "+ca).want(0)
		os.Remove(ca)
		wantPrivate(t, h.file(""))
		wantPrivate(t, h.file("ann.properties"))
		h.do("profile use ann", call.BrokersVariable+"=x").want(0, `BLUMFELD_BROKERS is set and takes precedence`)
		h.do("profile list").want(0, `^ann +yes +10.0.0.1:9094 +SASL_SSL +ann\nopen +- +10.0.0.1:9092 +PLAINTEXT +-\n\z`)
		h.do("profile list --json").want(0, `^\[\{"name":"ann","current":true,"brokers":"10.0.0.1:9094","protocol":"SASL_SSL","user":"ann","file":"[^"]+"\},`)
		h.do("__complete topic list --profile o").want(0, `^open$`)

		// Only the open listener lets a client list the users, and it would refuse ann's TLS.
		open := call.BrokersVariable + "=10.0.0.1"
		h.do("user list").want(call.Denied, `Permission denied`, `Profile ann`)
		h.do("user list --profile ann -b 10.0.0.1:9094").want(call.Denied, `Permission denied`)
		h.do("--profile open user list").want(0)
		h.do("user list -b 10.0.0.1").want(0)
		h.do("user list", open).want(0)
		h.do("user list", call.ConfigVariable+"="+h.file("open.properties")).want(0)
		h.do("user list --profile ann -b 10.0.0.1").want(0, `ignoring profile ann because -b`)
		h.do("user list --profile ann", open).want(0, `ignoring profile ann because BLUMFELD_BROKERS`)
		h.do("user delete ann --yes --profile ann", open).want(call.Usage, `ambiguous target cluster`)

		c.do("topic create orders").want(0)
		h.do("__complete topic delete --profile open o").want(0, `^orders$`)
		h.do("topic delete orders", open).want(call.Usage, `^Cluster: 10.0.0.1:9092$`)
		h.do("topic delete orders --profile open").want(call.Usage, `^Cluster: 10.0.0.1:9092 \(profile open\)$`)
		h.do("topic delete orders --profile open --yes").want(0, `^Cluster: 10.0.0.1:9092 \(profile open\)$`)

		h.do("profile add open -b 10.0.0.1 --tls").want(call.Failed, `--replace`)
		h.do("profile add open -b 10.0.0.1 --tls --replace").want(0)
		h.pipe("x", "profile add weak -b 10.0.0.1 --user bob --tls=false").want(0)
		h.do("profile delete ann").want(0, `Cleared the default profile`)
		h.do("profile use ann").want(call.NotFound)
		h.do("profile use weak").want(0)
		h.do("profile use --none").want(0)
		h.do("profile list").want(0, `\ANAME.*\nopen +- .* SSL +-\nweak +- .* SASL_PLAINTEXT +bob$`)
		h.do("profile list", "XDG_CONFIG_HOME="+t.TempDir()).want(0, `No profiles found`)
		for line, pattern := range map[string]string{
			"topic list --profile ann":                    `does not exist`,
			"topic list --profile=":                       `invalid profile name`,
			"profile use":                                 `--none`,
			"profile add ../p -b h":                       `invalid profile name`,
			"profile add p":                               `no brokers specified`,
			"profile add p -b h:x":                        `invalid broker address`,
			"profile add p -b h --user=":                  `--user is empty`,
			"profile add p -b h --user u":                 `password is empty`,
			"profile add p -b h --user u --mechanism md5": `must be SCRAM`,
			"profile add p -b h --ca missing":             `--ca missing: .*` + syscall.ENOENT.Error(),
		} {
			h.do(line).want(call.Usage, pattern)
		}
	})
}

// The current profile is damaged, so each command that looks at it fails.
func TestWhoIgnoresTheProfile(t *testing.T) {
	own(t, true, func(t *testing.T, c *target) {
		h := home{c, t.TempDir()}
		h.do("profile add prod -b 10.0.0.1").want(0)
		h.do("profile use prod").want(0)
		if err := os.Truncate(h.file("prod.properties"), 0); err != nil {
			t.Fatal(err)
		}
		h.do("topic list").want(call.Usage, `bootstrap.servers is not set`, `--replace`)
		h.do("topic list -b 10.0.0.1").want(0)
		h.do("topic list", call.BrokersVariable+"=10.0.0.1").want(0)
		h.do("topic list --command-config " + writeFile(t, "bootstrap.servers=10.0.0.1")).want(0)

		u := user{env: []string{"HOME=" + h.dir, call.BrokersVariable + "="}, program: kafkatools.Find("kafka-console-producer")}
		c.runAs(u, "--topic", "t", "--bootstrap-server", c.brokers[0]).want(0)
		c.runAs(u, "--topic", "t").want(1, `--bootstrap-server must be specified`)
		u.program = func(ctx context.Context, c *call.Call, args []string) int {
			c.Dial = func(context.Context, string, string) (net.Conn, error) { return nil, errors.New("no network") }
			return cli.Execute(ctx, c, args)
		}
		c.runAs(u, "topic", "list", "-b", "").want(call.Unreachable, `localhost:9092`)
	})
}

func TestClientFile(t *testing.T) {
	eachGuarded(t, func(t *testing.T, c guarded) {
		h := home{c.target, t.TempDir()}
		file := filepath.Join(h.dir, "bob.properties")
		c.runAs(pipes("own-secret"), "user", "create", "ann").want(0)
		c.do("acl add ann describe cluster").want(0)
		trust := writeFile(t, c.authority.CertificatePEM(), c.authority.KeyPEM())
		flags := " --client-file " + file + " --command-config " + c.login("ann", "own-secret", "ssl.truststore.location="+trust)

		h.pipe("x", "user create bob -b 10.0.0.1 --client-file "+file).want(call.Usage, `SASL listener`)
		h.pipe("x", "user create bob"+flags).want(call.Denied) // and leaves no file in the way
		c.do("acl add ann alter cluster").want(0)
		h.pipe("M\xfcller", "user create bob"+flags).want(call.Failed, `UTF-8`)
		h.pipe(oddPassword, "user create bob --mechanism SCRAM-SHA-256"+flags).want(0, `bob.properties`)
		h.pipe("x", "user create eve"+flags).want(call.Failed, `file exists`)
		c.do("user list").want(0, `\ANAME.*\nann .*\nbob .*\n\z`)

		wantPrivate(t, file)
		data, _ := os.ReadFile(file)
		if text := string(data); strings.Contains(text, "own-secret") || strings.Contains(text, "PRIVATE") || strings.Count(text, ":9094") != len(c.brokers) {
			t.Errorf("want all brokers, and no secret of ann:\n%s", text)
		}
		os.Remove(trust)
		h.do("topic list --command-config " + file).want(0)
		h.do("profile add bob --command-config " + file).want(0)
		h.do("topic list --profile bob").want(0)
	})
}

func TestWordsOfAccess(t *testing.T) {
	eachGuarded(t, func(t *testing.T, c guarded) {
		c.runAs(pipes("x"), "user", "create", "billing").want(0)
		for name, warns := range map[string]bool{"biling": true, "user=billing": true, "billing": false, "*": false, "CN=shop": false} {
			r := c.run("acl", "add", name, "read", "topic=orders").want(0, ` topic:orders `)
			if strings.Contains(r.err, "no SCRAM user "+name) != warns {
				t.Errorf("acl add %s: %s", name, r.err)
			}
		}
		c.do("acl add billing read group:a=b group=c:d").want(0, ` group:a=b `, ` group:c:d `)
		c.do("quota set User:CN=a,O=b:c,client-id:d request_percentage=1").want(0, `^user=CN=a,O=b:c,client-id=d `)
	})
}

// The broker's own registry stands in for a foreign one.
func TestProfileAndForeignRegistry(t *testing.T) {
	own(t, true, func(t *testing.T, c *target) {
		var sent text
		tapped := *c
		tapped.dial = func(ctx context.Context, network, address string) (net.Conn, error) {
			conn, err := c.dial(ctx, network, address)
			return tap{conn, &sent}, err
		}
		h, registry := home{&tapped, t.TempDir()}, " --registry http://10.0.0.1:9092"
		h.do("profile add p -b 10.0.0.1").want(0)
		if err := os.Rename(writeFile(t, "bootstrap.servers=10.0.0.1", "basic.auth.user.info=a:b"), h.file("p.properties")); err != nil {
			t.Fatal(err)
		}
		h.do("schema delete s --yes --profile p"+registry).want(call.NotFound, `^Registry: 10.0.0.1:9092$`)
		if strings.Contains(sent.String(), "Authorization") {
			t.Errorf("the registry has got the profile's password:\n%s", &sent)
		}
		h.do("schema list --command-config " + h.file("p.properties") + registry)
		if !strings.Contains(sent.String(), "Authorization") {
			t.Error("the registry has not got the password of --command-config")
		}
	})
}

type tap struct {
	net.Conn
	sent *text
}

func (t tap) Write(p []byte) (int, error) {
	t.sent.Write(p)
	return t.Conn.Write(p)
}

func TestClientFilesOfOthers(t *testing.T) {
	eachGuarded(t, func(t *testing.T, c guarded) {
		h := home{c.target, t.TempDir()}
		c.runAs(pipes("\ufeffpears\r\n"), "user", "create", "ann").want(0)
		for _, line := range []string{"ssl.protocol=TLSv1.2", "ssl.protocol=TLS", "ssl.client.auth=true", "bootstrap.servers=10.0.0.1:9094\t",
			"security.protocol=PLAINTEXT\n\u200bsecurity.protocol\u00a0=SASL_SSL"} {
			h.do("profile add ann --replace --command-config " + c.login("ann", "pears", line)).want(0)
			h.do("topic list --profile ann").want(0)
		}
		exported := writeFile(t, "export security.protocol=SASL_SSL\n")
		h.do("profile add open -b 10.0.0.1 --command-config "+exported).want(0, `the file has no effect`, `neither TLS nor authentication`)
		h.do("topic list -b 10.0.0.1 --command-config "+exported).want(0, `the file has no effect`)
	})
}
