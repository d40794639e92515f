//go:build system

package mirror

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"blumfeld/integration/process"
	"blumfeld/integration/wait"
	"blumfeld/internal/mirror"
	"blumfeld/security/certs"
)

func TestMain(m *testing.M) {
	// The package kafka expects the module's folder.
	if err := errors.Join(os.Chdir("../.."), os.Setenv("KAFKA_HEAP_OPTS", "-Xms256m -Xmx512m"), os.Setenv("KAFKA_OPTS", "-XX:-UseG1GC "+cheapJVM)); err != nil {
		panic(err)
	}
	m.Run()
}

const cheapJVM = "-XX:+UseSerialGC -XX:TieredStopAtLevel=1"

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// must ends the test if a call has failed, and else returns its value: must(os.Open(path))(t).
func must[T any](value T, err error) func(*testing.T) T {
	return func(t *testing.T) T {
		t.Helper()
		check(t, err)
		return value
	}
}

// step runs a subtest on which the later ones depend.
func step(t *testing.T, name string, f func(*testing.T)) {
	if !t.Run(name, f) {
		t.FailNow()
	}
}

// A site is the folder of a test, with the certificates and the logs.
type site struct {
	t     *testing.T // outlives the steps
	dir   string
	trust *tls.Config
}

func newSite(t *testing.T) *site {
	s := &site{t, must(os.MkdirTemp(cmp.Or(os.Getenv("KEEP"), t.TempDir()), t.Name()))(t), &tls.Config{RootCAs: x509.NewCertPool(), ServerName: "127.0.0.1"}}
	authority := must(certs.NewAuthority("authority", time.Now(), time.Hour))(t)
	node := must(authority.Issue("node", []string{"127.0.0.1"}, time.Now(), time.Hour))(t)
	s.trust.RootCAs.AddCert(authority.Certificate)
	s.write(t, "ca.pem", authority.CertificatePEM())
	s.write(t, "node.pem", node.KeyPEM(), node.CertificatePEM())
	return s
}

func (s *site) path(name string) string { return filepath.Join(s.dir, name) }

func (s *site) write(t *testing.T, name string, lines ...string) string {
	check(t, os.WriteFile(s.path(name), []byte(strings.Join(lines, "\n")), 0o600))
	return s.path(name)
}

// launch runs a process until the test ends.
func (s *site) launch(t *testing.T, name string, cmd *exec.Cmd) {
	log := must(os.Create(s.path(name + ".log")))(t)
	defer log.Close()
	cmd.Stderr = log
	check(t, cmd.Start())
	s.t.Cleanup(func() { _, _ = cmd.Process.Kill(), cmd.Wait() })
}

// form starts Blumfelds that run until the test ends.
func (s *site) form(t *testing.T, options ...process.Options) *process.Nodes {
	nodes := process.NewNodes(options...)
	s.t.Cleanup(func() {
		check(s.t, nodes.Kill(nodes.All()...))
		for i, p := range nodes.Processes {
			if p != nil {
				s.write(s.t, filepath.Base(options[i].Dir)+".log", p.Stderr())
			}
		}
	})
	check(t, nodes.Form(t.Context()))
	return nodes
}

func jvm(args ...string) *exec.Cmd {
	program := "java"
	if home := os.Getenv("JAVA_HOME"); home != "" {
		program = filepath.Join(home, "bin", program)
	}
	return exec.Command(program, append(strings.Fields("-Xmx512m "+cheapJVM), args...)...)
}

func output(t *testing.T, script string, args ...string) string {
	return strings.TrimSpace(string(must(exec.CommandContext(t.Context(), script, args...).Output())(t)))
}

func freeAddr(t *testing.T) string { return process.Options{Port: must(process.FreePort())(t)}.Addr() }

// An entry is a user's way into a cluster. Without a user it has no TLS either.
type entry struct {
	site  *site
	addrs []string
	user  string
}

func (e entry) as(user string) entry { return entry{e.site, e.addrs, user} }
func (e entry) bootstrap() string    { return strings.Join(e.addrs, ",") }

func (e entry) properties(library string) []string {
	all := []string{"bootstrap.servers=" + e.bootstrap()}
	if e.user == "" {
		return all
	}
	all = append(all, "security.protocol=SASL_SSL")
	if library == librdkafka {
		return append(all, "sasl.mechanism=PLAIN", "ssl.ca.location="+e.site.path("ca.pem"), "sasl.username="+e.user, "sasl.password="+e.user+"-secret")
	}
	mechanism, module := "PLAIN", plainModule
	if e.user == "mirror" {
		mechanism, module = "SCRAM-SHA-512", scramModule
	}
	return append(all, "sasl.mechanism="+mechanism, "ssl.truststore.type=PEM", "ssl.truststore.location="+e.site.path("ca.pem"),
		fmt.Sprintf("sasl.jaas.config=%s username=%q password=%q;", module, e.user, e.user+"-secret"))
}

const (
	plainModule = "org.apache.kafka.common.security.plain.PlainLoginModule required"
	scramModule = "org.apache.kafka.common.security.scram.ScramLoginModule required"
)

func (e entry) file(t *testing.T) string {
	return e.site.write(t, e.user+"@"+e.addrs[0]+".properties", e.properties(java)...)
}

func (e entry) options(more ...kgo.Opt) []kgo.Opt {
	all := []kgo.Opt{kgo.SeedBrokers(e.addrs...), kgo.Dialer(process.DialKilled), kgo.MetadataMinAge(pause), kgo.RecordPartitioner(kgo.ManualPartitioner())}
	if e.user != "" {
		all = append(all, kgo.Dialer(process.DialKilledTLS(e.site.trust)), kgo.SASL(plain.Auth{User: e.user, Pass: e.user + "-secret"}.AsMechanism()))
	}
	return append(all, more...)
}

// A cluster is an entry with the test's own client.
type cluster struct {
	entry
	client *kgo.Client
	admin  *kadm.Client
}

func (e entry) connect(t *testing.T, more ...kgo.Opt) cluster {
	client := must(kgo.NewClient(e.options(more...)...))(t)
	e.site.t.Cleanup(client.Close)
	return cluster{e, client, kadm.NewClient(client)}
}

// command runs `blumfeld mirror`, and decodes its answer.
func command[T any](t *testing.T, c cluster, args ...string) (answer T, _ error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), wait.Limit)
	defer cancel()
	cmd := exec.CommandContext(ctx, os.Getenv("BLUMFELD"), slices.Concat([]string{"mirror"}, args, []string{"--json", "--command-config", c.file(t), "-b", c.bootstrap()})...)
	var stdout, stderr, short bytes.Buffer
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	err := errors.Join(cmd.Run(), json.Unmarshal(stdout.Bytes(), &answer), json.Compact(&short, stdout.Bytes()))
	c.site.write(t, time.Now().Format("15.04.05-")+args[0]+".log", stderr.String(), short.String())
	if err != nil {
		return answer, fmt.Errorf("mirror %v: %w\n%s%.2000s", args, err, &stderr, &short)
	}
	return answer, nil
}

func (c cluster) mirror(t *testing.T, args ...string) {
	t.Helper()
	must(command[any](t, c, args...))(t)
}

// promote compares the proof with the source.
func (c cluster) promote(t *testing.T, source cluster, args ...string) mirror.Proof {
	t.Helper()
	proof := must(command[mirror.Proof](t, c, append([]string{"promote", "old"}, args...)...))(t)
	if !proof.Done || len(proof.Partitions) == 0 {
		t.Fatalf("the proof is %+v", proof)
	}
	ends := must(source.admin.ListEndOffsets(t.Context()))(t)
	for _, p := range proof.Partitions {
		if end := ends[p.Topic][p.Partition]; end.Err != nil || p.End != end.Offset || p.SourceEnd != end.Offset || p.Forced || p.Aborts > 0 {
			t.Errorf("the proof has %+v, but the source ends at %+v", p, end)
		}
	}
	return proof
}

func (c cluster) create(t *testing.T, topic string, partitions int32, configs ...string) {
	t.Helper()
	values := make(map[string]*string)
	for _, config := range configs {
		key, value, _ := strings.Cut(config, "=")
		values[key] = &value
	}
	wait.For(t, func() error { // brokers register, and topics are deleted, in the background
		_, err := c.admin.CreateTopic(t.Context(), partitions, -1, values, topic)
		return err
	})
}

func (c cluster) configure(t *testing.T, topic, key, value string) {
	t.Helper()
	check(t, must(c.admin.AlterTopicConfigs(t.Context(), []kadm.AlterConfig{{Name: key, Value: &value}}, topic))(t)[0].Err)
	c.awaitConfig(t, topic, key, value)
}

func (c cluster) awaitConfig(t *testing.T, topic, key, value string) {
	t.Helper()
	wait.Until(t, topic+" has "+key+"="+value, func() bool {
		all, err := c.admin.DescribeTopicConfigs(t.Context(), topic)
		return err == nil && slices.ContainsFunc(all[0].Configs, func(c kadm.Config) bool { return c.Key == key && c.MaybeValue() == value })
	})
}

// awaitReplicas waits until each partition has three replicas in sync.
func (c cluster) awaitReplicas(t *testing.T) {
	t.Helper()
	wait.For(t, func() error {
		topics, err := c.admin.ListTopicsWithInternal(t.Context())
		topics.EachPartition(func(p kadm.PartitionDetail) {
			if len(p.ISR) != 3 {
				err = fmt.Errorf("not in sync: %+v", p)
			}
		})
		return err
	})
}

// awaitIdleSession waits until Kafka's log of requests has several that match `pattern`.
func awaitIdleSession(t *testing.T, path, pattern string) {
	t.Helper()
	log, idle, found := must(os.Open(path))(t), regexp.MustCompile(pattern), 0
	defer log.Close()
	must(log.Seek(0, io.SeekEnd))(t)
	wait.Until(t, "the mirror's fetches continue a session, and name no partition", func() bool {
		found += len(idle.FindAll(must(io.ReadAll(log))(t), -1))
		return found >= 5
	})
}
