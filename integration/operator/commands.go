package operator

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
)

const login = "client/client.properties"

// run runs a command, and returns its standard output. The journal gets the arguments without the flags.
func (w *world) run(where, binary string, args, flags []string) (string, error) {
	ctx, cancel := context.WithTimeout(w.ctx, recipeTime)
	defer cancel()
	var stdout, stderr strings.Builder
	cmd := exec.CommandContext(ctx, binary, slices.Concat(args, flags)...)
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	err := cmd.Run()
	if !slices.Contains(args, "--json") && (args[0] != "token" || err != nil) {
		w.logf("%s$ blumfeld %s\n\t%s", where, strings.Join(args, " "), strings.ReplaceAll(strings.TrimSpace(stdout.String()+stderr.String()), "\n", "\n\t"))
	}
	const incomplete = 7
	if args[0] == "mirror" && exitCode(err) == incomplete { // the promotion is done, and the laws judge what it lacks
		err = nil
	}
	if err != nil {
		err = fmt.Errorf("%w: %s", err, strings.TrimSpace(stderr.String()))
	}
	if strings.Contains("\n"+stderr.String(), "\npanic: ") {
		w.fail(err)
	}
	return stdout.String(), err
}

// runOn runs a command on the machine of a node, with its flags.
func (w *world) runOn(n *node, args ...string) (out string, err error) {
	if n.thaw != nil {
		return "", errors.New("its disk hangs") // the command could not even be killed
	}
	err = w.site.On(n.host, func() (err error) {
		out, err = w.run(n.String(), n.binary, args, w.options(n).Flags())
		return err
	})
	return out, err
}

// query runs a command for the cluster.
func (w *world) query(args ...string) (out string, err error) {
	nodes := filter(w.members(), func(n *node) bool { return n.running() && !n.forced && (!w.secure || n.has(login)) })
	if len(nodes) == 0 {
		return "", errors.New("no node runs")
	}
	flags := []string{"-b", w.addresses(nodes), "--timeout", "5s"}
	if !w.secure {
		return w.run("", w.Binary, args, flags)
	}
	// A stale disk can have another CA. Its file then causes a failed login, or a timeout if its own node is not ready.
	const unreachable, loginFailed = 3, 6
	unreachableWith := make(map[string]bool)
	for _, n := range nodes { // the load demands that the file of each node works
		ca, _ := os.ReadFile(n.path("client/ca.pem")) // the command reports a missing file
		if unreachableWith[string(ca)] {
			continue
		}
		out, err = w.run("", w.Binary, args, append(flags, "--command-config", n.path(login)))
		if exitCode(err) == unreachable {
			unreachableWith[string(ca)] = true
		} else if exitCode(err) != loginFailed {
			break
		}
	}
	return out, err
}

func exitCode(err error) int {
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		return exit.ExitCode()
	}
	return 0
}

func (w *world) ask(args ...string) error {
	_, err := w.query(args...)
	return err
}

func (w *world) create(topic string, nodes []*node) error {
	spec := fmt.Sprintf("%s:2:%d", topic, len(nodes))
	if w.tiers(topic) {
		spec += "," + tierConfig
	}
	if err := w.ask("topic", "create", spec); err != nil || len(nodes) == len(w.members()) {
		return err
	}
	return w.move(topic, nodes)
}

func (w *world) delete(topic string, _ []*node) error {
	defer w.load.delete(topic)
	return w.ask("topic", "delete", topic, "--yes")
}

func (w *world) move(topic string, nodes []*node) error {
	var ids []int
	for _, n := range nodes {
		ids = append(ids, n.id)
	}
	return w.ask("cluster", "move", topic, "--to", list(ids, ","), "--replicas", fmt.Sprint(len(ids)), "--yes", "--detach")
}

// drain first lowers the replication factors if too few brokers remain.
func (w *world) drain(n *node) error {
	if left := len(w.members()) - 1; left < 3 {
		if err := w.ask("cluster", "move", "--all", "--replicas", fmt.Sprint(left), "--yes"); err != nil {
			return err
		}
	}
	n.draining = true // also a command that fails can have begun it
	return w.ask("cluster", "drain", fmt.Sprint(n.id), "--yes", "--detach")
}
