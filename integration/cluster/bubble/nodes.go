//go:build synctests

package bubble

import (
	"context"
	"flag"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"runtime/pprof"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/broker"
	"blumfeld/broker/config"
	"blumfeld/broker/network"
	"blumfeld/controller/store"
	"blumfeld/integration/cluster"
	"blumfeld/integration/memnet"
	"blumfeld/integration/wait"
	"blumfeld/logstore/vfs"
)

var seed = flag.Uint64("seed", 1, "seed of the random choices; 0: a random seed")

// ConsolePassword opens the console of each node.
const ConsolePassword = "for tests only"

const (
	topic   = cluster.Topic
	dataDir = "/memory/data"
	// latency is how long each message travels. It also paces the clients that send one request after the other: a shorter latency costs
	// more CPU for each second of fake time.
	latency = 5 * time.Millisecond
)

func inBubble(t *testing.T, test func(*testing.T)) {
	t.Parallel()
	runBubble(t, test)
}

func runBubble(t *testing.T, test func(*testing.T)) {
	synctest.Test(t, func(t *testing.T) {
		t.Cleanup(func() { wait.Pass(time.Minute) }) // a closed client can leave goroutines that wait for a timer
		test(t)
	})
}

// nodes is a cluster in memory.
type nodes struct {
	*cluster.Cluster
	*machines
}

// machines implements cluster.Nodes. Each node has a machine of its own.
type machines struct {
	test    *testing.T
	net     *memnet.Network
	subnet  int
	client  *memnet.Host
	quorum  *quorum
	node    []*node
	joined  bool // the nodes come with --join, and have no list of voters
	running sync.WaitGroup
}

// node is a machine. A change of its properties, topics or disk takes effect at the next start.
type node struct {
	voter      bool
	properties []string // key=value; the last value of a key counts
	topics     []config.NewTopic
	disk       *vfs.Mem
	inject     vfs.Injector // nil for a disk without faults
	join       broker.JoinOptions
	skew       time.Duration // of its clock
	own        *store.Mem    // the metadata of a node that is alone, and has not begun the joined cluster
	*process                 // the latest one

	filter func(network.Network) network.Network // nil without a firewall

	beforeVoter func(context.Context, broker.VoterOptions) error // can be nil
	adjust      func(*broker.Config)                             // can be nil
}

// process is one call of broker.Run.
type process struct {
	host   *memnet.Host
	member *member
	log    *logBuffer
	ready  atomic.Bool
	killed atomic.Bool
	cancel context.CancelFunc
	ended  chan struct{}
	err    error // of Run
}

// ip returns the address of a node's machine, or of the test's.
func ip(i int) string {
	if i == cluster.Test {
		return "10.0.0.100"
	}
	return fmt.Sprint("10.0.0.", i+1)
}

// newNodes returns three nodes with both roles that do not run yet.
func newNodes(t *testing.T, properties ...string) *nodes {
	return nodesWith(t, []int{0, 1, 2}, properties)
}

// newSingleNode returns a node without a list of voters. It does not run yet.
func newSingleNode(t *testing.T, properties ...string) *nodes {
	c := nodesWith(t, []int{0}, nil)
	c.node[0].properties = append([]string{"log.dirs=" + dataDir, "listeners=PLAINTEXT://" + c.Addrs()[0]}, properties...)
	return c
}

// newNodesWithControllers returns three brokers and three controllers that do not run yet.
func newNodesWithControllers(t *testing.T, properties ...string) *nodes {
	return nodesWith(t, []int{3, 4, 5}, properties)
}

func nodesWith(t *testing.T, voters []int, properties []string) *nodes {
	return nodesIn(t, memnet.New(), 0, voters, properties)
}

// ip is like the function, in the subnet of this cluster. All clusters share the machine of the test.
func (m *machines) ip(i int) string {
	if i == cluster.Test {
		return ip(i)
	}
	return fmt.Sprintf("10.0.%d.%d", m.subnet, i+1)
}

func nodesIn(t *testing.T, network *memnet.Network, subnet int, voters []int, properties []string) *nodes {
	m := &machines{test: t, net: network, subnet: subnet, quorum: newQuorum(voters)}
	m.net.SetLatency(latency)
	m.client = m.net.Host(m.ip(cluster.Test))
	var list []string
	for _, v := range voters {
		list = append(list, fmt.Sprintf("%d@%s:9093", v+1, m.ip(v)))
	}
	for i := range slices.Max(voters) + 1 {
		n := &node{voter: slices.Contains(voters, i), disk: vfs.NewMem(nil)}
		var roles, listeners []string
		if i < 3 {
			roles, listeners = append(roles, "broker"), append(listeners, "PLAINTEXT://"+m.ip(i)+":9092")
		}
		if n.voter {
			roles, listeners = append(roles, "controller"), append(listeners, "CONTROLLER://"+m.ip(i)+":9093")
		}
		n.properties = append([]string{
			fmt.Sprint("node.id=", i+1), "log.dirs=" + dataDir, "process.roles=" + strings.Join(roles, ","),
			"listeners=" + strings.Join(listeners, ","), "controller.quorum.voters=" + strings.Join(list, ","),
		}, properties...)
		m.node = append(m.node, n)
		m.net.Host(m.ip(i)) // from now on the machine refuses connections
	}
	t.Cleanup(func() {
		for i, n := range m.node {
			if n.process != nil {
				if t.Failed() {
					t.Logf("log of node %d at %s:\n%s", i+1, m.ip(i), n.log)
				}
				m.end(i, func(disk *vfs.Mem) *vfs.Mem { return disk })
			}
		}
		m.running.Wait()
		m.quorum.data.Close()
		for _, n := range m.node {
			if n.own != nil {
				n.own.Close()
			}
		}
	})
	return &nodes{cluster.New(t, m, *seed), m}
}

// config returns the configuration of a node for a command that needs no network.
func (m *machines) config(i int) broker.Config {
	m.test.Helper()
	n, given := m.node[i], config.Properties{}
	for _, p := range n.properties {
		key, value, _ := strings.Cut(p, "=")
		given[key] = strings.ReplaceAll(value, "://HOST:", "://"+m.ip(i)+":")
	}
	values, _, err := config.Parse(given)
	if err != nil {
		m.test.Fatal(err)
	}
	c := broker.Config{Values: values, Topics: n.topics, FS: n.disk, Now: time.Now, Logger: slog.New(slog.DiscardHandler), LogLevel: new(slog.LevelVar)}
	if skew := n.skew; skew != 0 {
		c.Now = func() time.Time { return time.Now().Add(skew) }
	}
	if n.inject != nil {
		c.FS = vfs.Inject(n.disk, n.inject)
	}
	return c
}

// launch begins to start a node.
func (m *machines) launch(i int) {
	m.test.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	p := &process{host: m.net.Host(m.ip(i)), member: m.quorum.newMember(i), log: new(logBuffer), cancel: cancel, ended: make(chan struct{})}
	c := m.config(i)
	c.Network, c.Logger = p.host, slog.New(slog.NewTextHandler(p.log, nil))
	if filter := m.node[i].filter; filter != nil {
		c.Network = filter(c.Network)
	}
	c.ConsolePassword = func() (string, error) { return ConsolePassword, nil }
	c.Ready = func(broker.Started) { p.ready.Store(true) }
	c.OpenStore = func(ctx context.Context, _ string, _ int32, _ *slog.Logger) (store.Store, error) {
		return p.member, p.member.open(ctx)
	}
	c.OpenVoter = func(ctx context.Context, _ broker.VoterOptions) (broker.Voter, error) {
		return p.member, p.member.open(ctx)
	}
	c.OpenRemote = func(ctx context.Context, _ broker.ClusterStoreOptions) (broker.ClusterStore, error) {
		return p.member, p.member.open(ctx)
	}
	if m.joined {
		m.manageStore(m.node[i], p, &c)
	}
	if before, open := m.node[i].beforeVoter, c.OpenVoter; before != nil {
		c.OpenVoter = func(ctx context.Context, o broker.VoterOptions) (broker.Voter, error) {
			if err := before(ctx, o); err != nil {
				return nil, err
			}
			return open(ctx, o)
		}
	}
	if adjust := m.node[i].adjust; adjust != nil {
		adjust(&c)
	}
	if c.Bucket != nil {
		c.Bucket = whileAlive{c.Bucket, &p.killed}
	}
	m.node[i].process = p
	m.running.Go(func() {
		defer close(p.ended)
		defer p.host.Kill()
		if m.joined {
			defer p.member.Close()
			if p.err = broker.Enter(ctx, c); p.err != nil {
				return
			}
		}
		p.err = broker.Run(ctx, c)
	})
}

func (p *process) hasEnded() bool {
	select {
	case <-p.ended:
		return true
	default:
		return false
	}
}

func (m *machines) Start(indexes ...int) {
	m.test.Helper()
	for _, i := range indexes {
		m.launch(i)
	}
	for _, i := range indexes {
		cl, err := kgo.NewClient(kgo.SeedBrokers(m.Addrs()[i]), kgo.Dialer(m.Dial))
		if err != nil {
			m.test.Fatal(err)
		}
		defer cl.Close()
		wait.For(m.test, func() error {
			if n := m.node[i]; n.hasEnded() {
				m.test.Fatalf("node %d has ended: %v", i+1, n.err)
			}
			_, err := cl.SeedBrokers()[0].Request(m.test.Context(), kmsg.NewPtrApiVersionsRequest())
			return err
		})
	}
}

// wantRefusal starts a node that must end at once, with one line.
func (m *machines) wantRefusal(i int, reason string) {
	m.test.Helper()
	m.launch(i)
	n := m.node[i]
	wait.Until(m.test, "the node has ended", n.hasEnded)
	if n.err == nil || !strings.Contains(n.err.Error(), reason) || strings.Contains(n.err.Error(), "\n") || strings.Contains(n.log.String(), "level=ERROR") {
		m.test.Errorf("node %d ends with the error %v, want one line with %q, and no error in the log:\n%s", i+1, n.err, reason, n.log)
	}
}

func (m *machines) Stop(i int) {
	m.test.Helper()
	n := m.node[i]
	n.cancel()
	wait.Until(m.test, "the node has stopped", n.hasEnded)
	if n.err != nil {
		m.test.Fatalf("node %d ends with the error %v", i+1, n.err)
	}
}

func (m *machines) Kill(i int) { m.end(i, (*vfs.Mem).Clone) }

// end ends a node at once. Its goroutines still clean up, but they reach neither the network, nor the quorum, nor the bucket, nor the disk of the next
// start: `left` makes this disk.
func (m *machines) end(i int, left func(*vfs.Mem) *vfs.Mem) {
	n := m.node[i]
	n.killed.Store(true)
	n.host.Kill()
	n.member.leave(electionTimeout)
	n.disk = left(n.disk)
	n.cancel()
}

// Pause stops the messages of a node. Unlike SIGSTOP, it does not stop its timers.
func (m *machines) Pause(i int) {
	m.node[i].host.Pause()
	m.node[i].member.setPaused(true)
}

func (m *machines) Resume(i int) {
	m.node[i].member.setPaused(false)
	m.node[i].host.Resume()
}

func (m *machines) Cut(l cluster.Link) {
	m.net.Cut(m.ip(l.From), m.ip(l.To))
	m.quorum.change(electionTimeout, func() { m.quorum.cut[l] = true })
}

func (m *machines) Heal(l cluster.Link) {
	m.net.Heal(m.ip(l.From), m.ip(l.To))
	m.quorum.change(latency, func() { delete(m.quorum.cut, l) })
}

func (m *machines) Addrs() (addrs []string) {
	for i := range m.node {
		port := ":9092"
		if i >= 3 && !m.joined {
			port = ":9093"
		}
		addrs = append(addrs, m.ip(i)+port)
	}
	return addrs
}

// Dial gives up after the same time as the dialer of kgo.
func (m *machines) Dial(ctx context.Context, kind, address string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	nc, err := m.client.Dial(ctx, kind, address)
	if err != nil {
		return nil, err
	}
	return resetAtEnd{nc}, nil
}

// resetAtEnd reports the end of a connection as a reset, for the reason that process.DialKilled has.
type resetAtEnd struct{ net.Conn }

func (c resetAtEnd) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if err == io.EOF {
		err = &net.OpError{Op: "read", Net: "tcp", Err: os.NewSyscallError("read", syscall.ECONNRESET)}
	}
	return n, err
}

func (m *machines) Dir(i int) (vfs.FS, string) { return m.node[i].disk, dataDir }

// Log returns what a node that runs has logged.
func (m *machines) Log(i int) string { return m.node[i].log.String() }

func (m *machines) Explain() {
	var stacks strings.Builder
	pprof.Lookup("goroutine").WriteTo(&stacks, 1)
	m.test.Log(&stacks)
}

type logBuffer struct {
	mu   sync.Mutex
	text strings.Builder
}

func (l *logBuffer) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(p)
}

func (l *logBuffer) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.String()
}
