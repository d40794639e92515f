//go:build synctests && long

package commands

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"regexp"
	"strings"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"blumfeld/cli"
	"blumfeld/cli/call"
	"blumfeld/cli/terminal"
	"blumfeld/integration/cluster"
	"blumfeld/integration/cluster/bubble"
	"blumfeld/integration/process"
	"blumfeld/integration/wait"
)

var against = flag.String("against", "", "run the tests against the brokers at these addresses, with commas between them")

// consolePassword is the password of the console of each node in memory.
const consolePassword = bubble.ConsolePassword

// target is a cluster for commands. With -against, all tests share it, so a test takes the names of its topics and groups from `name`.
type target struct {
	t       *testing.T
	brokers []string
	dial    func(ctx context.Context, network, address string) (net.Conn, error)
	nodes   *cluster.Cluster // for faults; nil with -against
	suffix  string
}

// each runs a test against one node and against three, or against the cluster of -against.
func each(t *testing.T, test func(*testing.T, *target)) {
	if *against == "" {
		eachOwn(t, test)
		return
	}
	t.Parallel()
	t.Run("against", func(t *testing.T) { // compat/commands reports the tests that have this subtest
		test(t, &target{t: t, brokers: strings.Split(*against, ","), dial: new(net.Dialer).DialContext, suffix: fmt.Sprintf("-%08x", rand.Uint32())})
	})
}

// eachOwn is like `each`, but always starts nodes of its own. It is for what Apache Kafka cannot serve.
func eachOwn(t *testing.T, test func(*testing.T, *target), properties ...string) {
	t.Parallel()
	t.Run("one node", func(t *testing.T) { own(t, true, test, properties...) })
	t.Run("three nodes", func(t *testing.T) { own(t, false, test, properties...) })
}

// own runs a test against a single node or three nodes of its own, which it may kill.
func own(t *testing.T, single bool, test func(*testing.T, *target), properties ...string) {
	if *against != "" {
		return // this test says nothing about that cluster
	}
	bubble.Run(t, single, properties, func(t *testing.T, nodes *cluster.Cluster) {
		c := &target{t: t, brokers: nodes.Brokers(), dial: nodes.Dial, nodes: nodes}
		for i := range c.brokers {
			admin := kadm.NewClient(c.client(kgo.SeedBrokers(c.brokers[i])))
			wait.Until(t, "all brokers have registered", func() bool {
				m, err := admin.BrokerMetadata(t.Context())
				return err == nil && len(m.Brokers) == len(c.brokers)
			})
		}
		test(t, c)
	})
}

// name returns a name that no other test uses in this cluster.
func (c *target) name(prefix string) string { return prefix + c.suffix }

// client returns a client that lives until the end of the test.
func (c *target) client(opts ...kgo.Opt) *kgo.Client {
	c.t.Helper()
	client, err := kgo.NewClient(append(append(process.ClientOptions(c.brokers...), kgo.Dialer(c.dial)), opts...)...)
	if err != nil {
		c.t.Fatal(err)
	}
	c.t.Cleanup(client.Close)
	return client
}

// user describes the surroundings of a command.
type user struct {
	input    io.Reader
	terminal bool                                            // all three streams are a terminal
	env      []string                                        // besides BLUMFELD_BROKERS
	program  func(context.Context, *call.Call, []string) int // nil: blumfeld
}

// types returns a user at a terminal who types a text.
func types(text string) user { return user{input: strings.NewReader(text), terminal: true} }

// pipes returns a script that gives a text to the command.
func pipes(text string) user { return user{input: strings.NewReader(text)} }

// running is a command that has started.
type running struct {
	t         *testing.T
	args      []string
	out, err  text
	interrupt context.CancelFunc // like Ctrl-C
	done      chan struct{}
	code      int
}

// start starts a command. It is interrupted at the end of the test.
func (c *target) start(u user, args ...string) *running {
	ctx, cancel := context.WithCancel(c.t.Context())
	r := &running{t: c.t, args: args, interrupt: cancel, done: make(chan struct{})}
	if u.input == nil {
		u.input = strings.NewReader("")
	}
	if u.program == nil {
		u.program = cli.Execute
	}
	go func() {
		defer close(r.done)
		r.code = u.program(ctx, &call.Call{
			Terminal: &terminal.Terminal{In: u.input, Out: &r.out, Err: &r.err, InIsTerminal: u.terminal, OutIsTerminal: u.terminal, ErrIsTerminal: u.terminal},
			Env:      append(u.env, call.BrokersVariable+"="+strings.Join(c.brokers, ",")), Dial: c.dial,
		}, args)
	}()
	c.t.Cleanup(func() { <-r.done })
	return r
}

// result is what a command has left.
type result struct {
	t        *testing.T
	args     []string
	code     call.Code
	out, err string
}

func (r *running) wait() result {
	r.t.Helper()
	wait.Receive(r.t, r.done)
	r.interrupt()
	return result{r.t, r.args, call.Code(r.code), r.out.String(), r.err.String()}
}

// run runs a command as a script without input does.
func (c *target) run(args ...string) result {
	c.t.Helper()
	return c.runAs(user{}, args...)
}

func (c *target) runAs(u user, args ...string) result {
	c.t.Helper()
	return c.start(u, args...).wait()
}

// until repeats a command that changes nothing, until it succeeds and matches all patterns. A change needs time to reach all brokers.
func (c *target) until(args []string, patterns ...string) (last result) {
	c.t.Helper()
	wait.For(c.t, func() error {
		last = c.run(args...)
		return last.check(0, patterns...)
	})
	return last
}

// check returns an error unless the command has this exit code, and its output matches all regular expressions. The output is the standard
// output, followed by the standard error. In a pattern, ^ and $ match at each line.
func (r result) check(code call.Code, patterns ...string) error {
	if r.code != code {
		return fmt.Errorf("%q: exit code %d, want %d\n%s%s", r.args, r.code, code, r.out, r.err)
	}
	for _, p := range patterns {
		if !regexp.MustCompile("(?m)" + p).MatchString(r.out + r.err) {
			return fmt.Errorf("%q: nothing matches %s in\n%s%s", r.args, p, r.out, r.err)
		}
	}
	return nil
}

// want ends the test if `check` fails.
func (r result) want(code call.Code, patterns ...string) result {
	r.t.Helper()
	if err := r.check(code, patterns...); err != nil {
		r.t.Fatal(err)
	}
	return r
}

// decode reads the standard output of a successful command as JSON.
func (r result) decode(into any) {
	r.t.Helper()
	if err := json.Unmarshal([]byte(r.want(0).out), into); err != nil {
		r.t.Fatalf("%q: %v in\n%s", r.args, err, r.out)
	}
}

// text is an output stream that a test can read while the command runs.
type text struct {
	mu      sync.Mutex
	written strings.Builder
}

func (t *text) Write(p []byte) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.written.Write(p)
}

func (t *text) String() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.written.String()
}
