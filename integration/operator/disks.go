package operator

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

const metadataFolder = "__cluster_metadata-0"

// holdings searches the segments of some nodes for the values of the load. The load compresses nothing.
func (w *world) holdings(nodes ...*node) holdings {
	found := make(holdings)
	for _, n := range nodes {
		segments, _ := filepath.Glob(n.path("*", "*.log"))
		aside, _ := filepath.Glob(n.path("*", "*", "*.log"))
		for _, segment := range append(segments, aside...) {
			if folder := strings.TrimPrefix(filepath.Dir(segment), w.Dir+"/"); !strings.HasSuffix(folder, "-delete") {
				data, _ := os.ReadFile(segment) // a running node may just have removed it
				for _, number := range numbersIn(data) {
					found[number] = append(found[number], folder)
				}
			}
		}
	}
	return found
}

func (n *node) files() string {
	var text strings.Builder
	_ = filepath.Walk(n.path(), func(path string, info fs.FileInfo, err error) error {
		if err == nil && !info.IsDir() {
			fmt.Fprintln(&text, strings.TrimPrefix(path, n.path()), info.Size())
		}
		return nil
	})
	return text.String()
}

// replaceDisk kills a node, and gives it a copy of a folder, or with "" nothing. Only here does the operator destroy records.
func (w *world) replaceDisk(n *node, with string) error {
	err := w.kill(n)
	had := w.holdings(n)
	n.replaced, n.unjoined, w.wentBack = true, false, true
	w.must(os.RemoveAll(n.path()))
	if with != "" {
		w.must(copyFolder(with, n.path()))
	}
	left := w.withUploads(w.holdings(filter(w.nodes, func(n *node) bool { return !n.gone })...))
	w.load.destroyed(had, left)
	for number := range had {
		w.lostLast = w.lostLast || !(n.forced && n.outside) && len(left[number]) == 0
	}
	return err
}

// ifJoined guards an action that destroys a disk. The generator assumes that every join succeeds. If none has, the
// action would destroy the whole cluster, and leave no node to issue a token.
func ifJoined(destroy func(*world, *node) error) func(*world, *node) error {
	return func(w *world, n *node) error {
		others := except(w.members(), n)
		hasJoined := func(m *node) bool { return !m.blank() || m.replaced }
		if len(others) > 0 && !slices.ContainsFunc(others, hasJoined) {
			return errors.New("no other node has joined")
		}
		return destroy(w, n)
	}
}

func (w *world) empty(n *node) error { return w.replaceDisk(n, "") }

func (w *world) lose(n *node) error {
	n.gone = true
	return w.empty(n)
}

func (w *world) reinstall(n *node) error {
	w.must(w.empty(n))
	n.outside, n.reinstalled = true, true
	w.launch(n)
	_ = w.await(n) // it should refuse to serve
	return nil
}

func (w *world) copyDisk(n *node) error { return w.snapshot(n, n.disk+"-copy") }

func (w *world) putBack(n *node) error {
	if _, err := os.Stat(n.disk + "-copy"); err != nil {
		return err
	}
	err := errors.Join(w.stop(n), w.replaceDisk(n, n.disk+"-copy"))
	// A disk from before the first join is a single node, which cannot verify the calls of the others. Law (b) does not hold for it.
	if !w.script.Setup.Static && len(w.members()) > 1 && !n.blank() && !n.has("cluster/node.json") {
		n.forced = slices.ContainsFunc(w.members(), func(m *node) bool { return m.has("cluster/node.json") })
		n.reinstalled, n.unjoined = n.forced, n.forced
	}
	err = errors.Join(err, w.start(n))
	n.copyRan = n.running() || n.process != nil && n.process.Stdout() != ""
	// A copy that knows no address of a running member serves until one calls it. Only then does law (b) hold.
	known, _ := os.ReadFile(n.path("cluster/node.json"))
	others := filter(except(w.members(), n), (*node).running)
	knows := func(m *node) bool { return bytes.Contains(known, fmt.Appendf(nil, "%q", w.site.Addresses()[m.host])) }
	if len(known) > 0 && len(others) > 0 && !slices.ContainsFunc(others, knows) {
		for began := time.Now(); n.running() && time.Since(began) < recipeTime && pause(w.ctx, 50*time.Millisecond); {
		}
	}
	return err
}

// snapshot copies the files that a node has at one moment.
func (w *world) snapshot(n *node, to string) error {
	if !n.has(".") {
		return errors.New("its disk is empty")
	}
	if n.running() && n.thaw == nil && n.process.Pause() == nil {
		defer n.process.Resume()
		for n.running() && !paused(n.process.PID()) && pause(w.ctx, time.Millisecond) {
		}
	}
	w.must(errors.Join(os.RemoveAll(to), copyFolder(n.path(), to)))
	return nil
}

// paused reports whether SIGSTOP has reached all threads of a process.
func paused(pid int) bool {
	threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/stat", pid))
	return !slices.ContainsFunc(threads, func(path string) bool {
		stat, _ := os.ReadFile(path)
		return !bytes.Contains(stat, []byte(") T "))
	})
}

func copyFolder(from, to string) error {
	if out, err := exec.Command("cp", "-a", "--sparse=always", from, to).CombinedOutput(); err != nil {
		return fmt.Errorf("cp: %w: %s", err, out)
	}
	return nil
}

func (w *world) clone(n *node, drill bool) error {
	c := w.addNode(n.id, fmt.Sprint("clone", w.load.step))
	c.original, c.outside, c.binary = n, true, n.binary
	c.forced = drill || !w.script.Setup.Static && !n.has("cluster/node.json") // the copy of a single node knows nobody to ask
	err := w.snapshot(n, c.path())
	if err == nil && drill {
		_, err = w.runOn(c, "recover-quorum", fmt.Sprint(n.id))
	}
	if err != nil {
		return errors.Join(err, w.lose(c))
	}
	w.launch(c)
	_ = w.await(c) // it may refuse
	return nil
}

// restartClones is a service manager that tries again, at the worst moment.
func (w *world) restartClones() {
	for _, c := range w.nodes {
		if c.original != nil && !c.gone && !c.running() && !c.original.running() {
			w.launch(c)
			_ = w.await(c)
		}
	}
}

// endOutsiders discards the clones, and stops a reinstalled node, so that it can join.
func (w *world) endOutsiders() {
	for _, n := range filter(w.nodes, func(n *node) bool { return n.outside && !n.gone }) {
		if n.fromBucket && n.running() && !w.storeDown { // the owner has replaced the manifests meanwhile
			w.readDrill(n)
		}
		if n.original != nil {
			w.must(w.lose(n))
		} else {
			w.stopAll(n)
			n.outside, n.stale = false, true
		}
	}
}
