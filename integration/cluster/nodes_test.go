//go:build system

package cluster

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"net"
	"os"
	"testing"

	"blumfeld/integration/process"
	"blumfeld/logstore/vfs"
)

var (
	rounds = flag.Int("rounds", 1, "number of kills in each test; make torture sets more")
	seed   = flag.Uint64("seed", 1, "seed of the random choices; 0: a random seed")
)

// binary is the path of the broker that TestMain builds.
var binary string

// binaryVariable passes the binary on to a test in its own namespaces.
const binaryVariable = "BLUMFELD_TEST_BINARY"

func TestMain(m *testing.M) {
	flag.Parse()
	os.Exit(func() int {
		if binary = os.Getenv(binaryVariable); binary != "" {
			return m.Run()
		}
		dir, err := os.MkdirTemp("", "blumfeld-cluster")
		if err == nil {
			defer os.RemoveAll(dir)
			binary, err = process.Build(context.Background(), dir)
		}
		if err == nil {
			err = os.Setenv(binaryVariable, binary)
		}
		if err != nil {
			fmt.Fprintln(os.Stderr, err)
			return 1
		}
		return m.Run()
	}())
}

const topic = Topic

// nodes is a cluster of processes.
type nodes struct {
	*Cluster
	*processes
}

// processes implements Nodes.
type processes struct {
	test    *testing.T
	network network
	run     *process.Nodes

	// Short names for the two slices of `run`.
	options []process.Options
	brokers []*process.Broker
}

// network connects the hosts of the brokers with each other and with the test.
type network interface {
	// Addresses returns the IP address of each host.
	Addresses() []string
	// On calls a function on a host.
	On(host int, f func() error) error
	// Cut drops all packets from one host to another until Heal. If the second host is -1, Cut drops the packets
	// to the test.
	Cut(from, to int) error
	Heal(from, to int) error
}

// loopback is the network of brokers that all run on the host of the test. It cannot cut a link.
type loopback struct{}

func (loopback) Addresses() []string            { return []string{"127.0.0.1", "127.0.0.1", "127.0.0.1"} }
func (loopback) On(_ int, f func() error) error { return f() }
func (loopback) Cut(_, _ int) error             { return errors.ErrUnsupported }
func (loopback) Heal(_, _ int) error            { return errors.ErrUnsupported }

// newNodes returns three nodes that do not run yet. The parameter `args` has additional arguments for each
// broker.
func newNodes(t *testing.T, args ...string) *nodes {
	t.Helper()
	return newNodesOn(t, loopback{}, args...)
}

// newNodesOn is like newNodes, but the brokers run on the hosts of a network.
func newNodesOn(t *testing.T, network network, args ...string) *nodes {
	t.Helper()
	options, err := process.ClusterOn(network.Addresses(), binary, t.TempDir(), append([]string{"--log-level", "info"}, args...)...)
	if err != nil {
		t.Fatal(err)
	}
	return nodesWith(t, network, options)
}

// newNodesWithControllers returns three brokers and three controllers that do not run yet.
func newNodesWithControllers(t *testing.T) *nodes {
	t.Helper()
	options, err := process.ClusterWithControllers(binary, t.TempDir(), 3, 3, "--log-level", "info")
	if err != nil {
		t.Fatal(err)
	}
	return nodesWith(t, loopback{}, options)
}

func nodesWith(t *testing.T, network network, options []process.Options) *nodes {
	p := &processes{test: t, network: network, run: process.ForTest(t)}
	p.run.On = network.On
	p.add(options...)
	return &nodes{New(t, p, *seed), p}
}

func (p *processes) add(options ...process.Options) {
	p.run.Add(options...)
	p.options, p.brokers = p.run.Options, p.run.Processes
}

func (p *processes) must(err error) {
	p.test.Helper()
	if err != nil {
		p.test.Fatal(err)
	}
}

func (p *processes) Dial(ctx context.Context, kind, address string) (net.Conn, error) {
	return process.DialKilled(ctx, kind, address)
}

func (p *processes) Addrs() []string            { return p.run.Addrs() }
func (p *processes) Dir(i int) (vfs.FS, string) { return vfs.OS{}, p.options[i].Dir }
func (p *processes) Kill(i int)                 { p.must(p.run.Kill(i)) }
func (p *processes) Pause(i int)                { p.must(p.brokers[i].Pause()) }
func (p *processes) Resume(i int)               { p.must(p.brokers[i].Resume()) }
func (p *processes) Cut(l Link)                 { p.must(p.network.Cut(l.From, l.To)) }
func (p *processes) Heal(l Link)                { p.must(p.network.Heal(l.From, l.To)) }

func (p *processes) Start(indexes ...int) {
	p.test.Helper()
	p.must(p.run.Start(p.test.Context(), indexes...))
}

func (p *processes) Stop(i int) {
	p.test.Helper()
	p.must(p.run.Stop(i))
}

// Explain makes each node write the stacks of its goroutines to its log. The failed test shows these logs.
func (p *processes) Explain() {
	for _, b := range p.brokers {
		if b != nil {
			p.must(b.Abort())
		}
	}
}

// awaitReady waits until a node has printed that it is ready. This is later than its first response.
func (c *nodes) awaitReady(i int) {
	c.T.Helper()
	c.Check(c.run.AwaitReady(c.T.Context(), i))
}

var overrides = process.Overrides
