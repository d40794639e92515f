//go:build history

package promises

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/integration/process"
	"blumfeld/integration/wait"
)

// nodes are a cluster or a single node, as its clients see it. The brokers come first.
type nodes struct {
	*process.Nodes
	t        *testing.T
	replicas int16    // the number of brokers
	addrs    []string // for other goroutines, which must not copy Options while they change
	secure   bool
	login    []kgo.Opt // of the user admin
	web      *http.Transport
}

// startNodes starts a cluster that ends with the test.
func startNodes(t *testing.T, options []process.Options) *nodes {
	n := &nodes{Nodes: process.ForTest(t, options...), t: t, replicas: int16(min(len(options), 3)),
		secure: slices.Contains(options[0].Args, "--secure"), web: new(http.Transport)}
	n.addrs = n.Addrs()
	t.Cleanup(n.web.CloseIdleConnections)
	check(t, n.Form(t.Context()))
	if n.secure {
		n.login = must(options[0].AdminLogin())(t)
		n.web.TLSClientConfig = &tls.Config{RootCAs: x509.NewCertPool()}
		n.web.TLSClientConfig.RootCAs.AppendCertsFromPEM([]byte(readFile(t, options[0].Dir, "client/ca.pem")))
	}
	if options[len(options)-1].Join != "" {
		n.awaitVoters()
	}
	return n
}

// awaitVoters waits until a joined cluster can lose a node.
func (n *nodes) awaitVoters() {
	wait.For(n.t, func() error {
		out, err := n.command(n.t.Context(), n.Options[0].Binary, 0, "", "cluster controllers")
		if err == nil && len(matches(`"id":(\d+),"state":"(active|standby)"`, out)) != 3 {
			err = fmt.Errorf("the voters are %s", out)
		}
		return err
	})
}

func singleNode(t *testing.T, binary string, args ...string) []process.Options {
	return []process.Options{{Binary: binary, Dir: t.TempDir(), Port: must(process.FreePort())(t), Args: args}}
}

// limited returns a context that ends after wait.Limit.
func limited(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), wait.Limit)
	t.Cleanup(cancel)
	return ctx
}

// crash kills all nodes, and starts them with today's program.
func (n *nodes) crash() {
	n.t.Helper()
	check(n.t, n.Kill(n.All()...))
	n.web.CloseIdleConnections()
	for i := range n.Options {
		n.Options[i].Binary, n.Options[i].Join = today.binary, "" // a member finds its cluster in its data
	}
	check(n.t, n.Start(n.t.Context(), n.All()...))
	check(n.t, n.AwaitReady(n.t.Context(), n.All()...))
}

func (n *nodes) brokers() []string { return n.addrs[:n.replicas] }

// command runs a command of a program with --json against a node, as the user admin. It returns the standard output.
func (n *nodes) command(ctx context.Context, binary string, node int, input, line string) (string, error) {
	cmd := exec.CommandContext(ctx, binary, append(strings.Fields(line), "--json", "-b", n.addrs[node], "--timeout", wait.Limit.String())...)
	var config string
	if n.secure {
		config = filepath.Join(n.Options[0].Dir, "client/client.properties")
	}
	var log strings.Builder
	cmd.Env, cmd.Stdin, cmd.Stderr = append(os.Environ(), "BLUMFELD_COMMAND_CONFIG="+config), strings.NewReader(input), &log
	out, err := cmd.Output()
	if err != nil {
		err = fmt.Errorf("blumfeld %s: %w: %s", line, err, &log)
	}
	return string(out), err
}

// run is a command of the first node's program that must succeed.
func (n *nodes) run(input, line string) string {
	n.t.Helper()
	return must(n.command(limited(n.t), n.Options[0].Binary, 0, input, line))(n.t)
}

// registry sends a request to the schema registry of a node, as the user shop. Each status from 300 on is also an error.
func (n *nodes) registry(ctx context.Context, node int, method, path, body string) (status int, answer string, err error) {
	ctx, cancel := context.WithTimeout(ctx, wait.Limit)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, method, "http://"+n.addrs[node]+path, strings.NewReader(body))
	if err != nil {
		return 0, "", err
	}
	req.Header.Set("Content-Type", "application/vnd.schemaregistry.v1+json")
	if n.secure {
		req.URL.Scheme = "https"
		req.SetBasicAuth(shop.User, shop.Pass)
	}
	resp, err := n.web.RoundTrip(req)
	if err != nil {
		return 0, "", err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if resp.StatusCode >= 300 {
		err = fmt.Errorf("%s %s on node %d: %s: %s", method, path, node+1, resp.Status, text)
	}
	return resp.StatusCode, string(text), err
}

// ask repeats a request to a registry while this is unavailable. The answer must have the status `want`.
func (n *nodes) ask(want, node int, method, path, body string) (answer string) {
	n.t.Helper()
	var status int
	wait.For(n.t, func() (err error) {
		if status, answer, err = n.registry(n.t.Context(), node, method, path, body); status/100 == 4 {
			return nil
		}
		return err
	})
	if status != want {
		n.t.Fatalf("%s %s on node %d: status %d, want %d: %s", method, path, node+1, status, want, answer)
	}
	return answer
}

func (n *nodes) client(opts ...kgo.Opt) *kgo.Client {
	cl := must(kgo.NewClient(slices.Concat(process.ClientOptions(n.brokers()...), n.login, opts)...))(n.t)
	n.t.Cleanup(cl.Close)
	return cl
}

// createTopic creates a topic with a replica on each broker. The configurations are pairs of name and value.
func (n *nodes) createTopic(cl *kgo.Client, name string, partitions int32, configs ...string) (id [16]byte) {
	n.t.Helper()
	topic := kmsg.CreateTopicsRequestTopic{Topic: name, NumPartitions: partitions, ReplicationFactor: n.replicas}
	for i := 0; i < len(configs); i += 2 {
		topic.Configs = append(topic.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: configs[i], Value: &configs[i+1]})
	}
	n.awaitInSync(cl)
	req := &kmsg.CreateTopicsRequest{Topics: []kmsg.CreateTopicsRequestTopic{topic}, TimeoutMillis: 60_000}
	created := must(req.RequestWith(limited(n.t), cl))(n.t).Topics[0]
	check(n.t, kerr.ErrorForCode(created.ErrorCode))
	return created.TopicID
}

// awaitInSync waits until all brokers are in the cluster, and all replicas are in sync.
func (n *nodes) awaitInSync(cl *kgo.Client) {
	n.t.Helper()
	wait.For(n.t, func() error {
		ctx, cancel := context.WithTimeout(n.t.Context(), 5*time.Second)
		defer cancel()
		all, err := kmsg.NewPtrMetadataRequest().RequestWith(ctx, cl)
		if err != nil {
			return err
		}
		if len(all.Brokers) < int(n.replicas) {
			return fmt.Errorf("the cluster has %d brokers", len(all.Brokers))
		}
		for _, topic := range all.Topics {
			for _, p := range topic.Partitions {
				if len(p.ISR) < len(p.Replicas) || p.Leader < 0 {
					return fmt.Errorf("%s-%d has the leader %d and the ISR %v", *topic.Topic, p.Partition, p.Leader, p.ISR)
				}
			}
		}
		return nil
	})
}
