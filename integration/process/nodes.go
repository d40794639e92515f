package process

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"

	"blumfeld/integration/wait"
)

// Nodes runs the processes of a cluster, or a single node. Calls for different nodes may run at the same time. No start or stop takes longer
// than wait.Limit.
type Nodes struct {
	// Options are for the next start of each node. For a rolling update, change Binary between Stop and Start.
	Options []Options
	// Processes has the latest process of each node, or nil before its first start.
	Processes []*Broker
	// On calls f in the network of a node's host.
	On func(node int, f func() error) error

	test testing.TB // nil outside a test
}

// NewNodes returns nodes that do not run yet. The caller must end them, even if a start fails.
func NewNodes(options ...Options) *Nodes {
	return &Nodes{Options: options, Processes: make([]*Broker, len(options)), On: func(_ int, f func() error) error { return f() }}
}

// Add appends nodes that do not run yet. No other call may run at the same time.
func (n *Nodes) Add(options ...Options) {
	n.Options, n.Processes = append(n.Options, options...), append(n.Processes, make([]*Broker, len(options))...)
}

// ForTest returns nodes that are killed at the end of a test. A data race in a process fails the test, and a failed test shows the latest logs.
func ForTest(t testing.TB, options ...Options) *Nodes {
	n := NewNodes(options...)
	n.test = t
	t.Cleanup(func() {
		if err := n.Kill(n.All()...); err != nil {
			t.Error(err)
		}
		for i, b := range n.Processes {
			n.checkRace(i)
			if b != nil && t.Failed() {
				t.Logf("log of node %d:\n%s", i+1, b.Stderr())
			}
		}
	})
	return n
}

func (n *Nodes) checkRace(i int) {
	if b := n.Processes[i]; n.test != nil && b != nil && strings.Contains(b.Stderr(), "DATA RACE") {
		n.test.Errorf("node %d has a data race:\n%s", i+1, b.Stderr())
	}
}

// All returns the index of each node.
func (n *Nodes) All() (indexes []int) {
	for i := range n.Options {
		indexes = append(indexes, i)
	}
	return indexes
}

// Addrs returns the address of each node.
func (n *Nodes) Addrs() (addrs []string) {
	for _, o := range n.Options {
		addrs = append(addrs, o.Addr())
	}
	return addrs
}

// Form starts a new cluster, and waits until all nodes are ready. Newcomers join one by one, so node i gets the id i+1. They become voters later.
func (n *Nodes) Form(ctx context.Context) error {
	start := func(ctx context.Context, i int) error {
		if err := n.Start(ctx, i); err != nil {
			return err
		}
		return n.AwaitReady(ctx, i)
	}
	if !slices.ContainsFunc(n.Options, func(o Options) bool { return o.Join != "" }) {
		return each(ctx, n.All(), start)
	}
	err := start(ctx, 0)
	if err == nil {
		err = n.WriteToken(ctx, 0)
	}
	for i := 1; err == nil && i < len(n.Options); i++ {
		err = start(ctx, i)
	}
	return err
}

// Start starts some nodes at the same time, and waits until they respond.
func (n *Nodes) Start(ctx context.Context, indexes ...int) error {
	return each(ctx, indexes, func(ctx context.Context, i int) error {
		return n.On(i, func() error {
			b, err := Start(ctx, n.Options[i])
			if err == nil {
				n.checkRace(i)
				n.Processes[i] = b
			}
			return err
		})
	})
}

// AwaitReady waits until some nodes have printed that they are ready. This is later than their first response.
func (n *Nodes) AwaitReady(ctx context.Context, indexes ...int) error {
	return each(ctx, indexes, func(ctx context.Context, i int) error { return n.Processes[i].awaitReady(ctx) })
}

// WriteToken asks a node that is ready for a token, and writes it to its TokenFile.
func (n *Nodes) WriteToken(ctx context.Context, i int) error {
	o, log := n.Options[i], new(strings.Builder)
	return n.On(i, func() error {
		cmd := exec.CommandContext(ctx, o.Binary, "token", "--log-dirs", o.Dir)
		cmd.Stderr = log
		token, err := cmd.Output()
		if err != nil {
			return fmt.Errorf("blumfeld token: %w: %s", err, log)
		}
		return os.WriteFile(o.TokenFile, token, 0o600)
	})
}

// Stop shuts down some nodes at the same time. It fails with the log of a node that has ended before, or whose exit code is not 0.
func (n *Nodes) Stop(indexes ...int) error {
	return each(context.Background(), n.started(indexes), func(ctx context.Context, i int) error {
		b := n.Processes[i]
		select {
		case <-b.exited:
			return fmt.Errorf("node %d ended before it was stopped (%s):\n%s", i+1, b.cmd.ProcessState, b.stderr)
		default:
		}
		code, err := b.Stop(ctx)
		if err == nil && code != 0 {
			err = fmt.Errorf("the exit code of node %d is %d:\n%s", i+1, code, b.stderr)
		}
		return err
	})
}

// Kill ends some nodes with SIGKILL, if they run.
func (n *Nodes) Kill(indexes ...int) error {
	return each(context.Background(), n.started(indexes), func(_ context.Context, i int) error { return n.Processes[i].Kill() })
}

func (n *Nodes) started(indexes []int) []int {
	return slices.DeleteFunc(slices.Clone(indexes), func(i int) bool { return n.Processes[i] == nil })
}

// each calls `do` for some nodes at the same time.
func each(ctx context.Context, indexes []int, do func(context.Context, int) error) error {
	ctx, cancel := context.WithTimeout(ctx, wait.Limit)
	defer cancel()
	errs := make([]error, len(indexes))
	var all sync.WaitGroup
	for at, i := range indexes {
		all.Go(func() { errs[at] = do(ctx, i) })
	}
	all.Wait()
	return errors.Join(errs...)
}

// StartAll starts brokers at the same time and waits until all of them respond. If some brokers fail, it returns the
// error and the brokers that run.
func StartAll(ctx context.Context, options []Options) ([]*Broker, error) {
	n := NewNodes(options...)
	err := n.Start(ctx, n.All()...)
	return slices.DeleteFunc(n.Processes, func(b *Broker) bool { return b == nil }), err
}
