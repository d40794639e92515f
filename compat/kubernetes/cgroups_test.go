//go:build helm && linux

package kubernetes

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

const cgroupRoot = "/sys/fs/cgroup"

// cgroup is a process's group in one cgroup v1 hierarchy.
type cgroup struct {
	controllers string // such as "cpu,cpuacct" or "name=systemd"
	path        string
}

type cgroups []cgroup

func currentCgroups() (cgroups, error) {
	text, err := os.ReadFile("/proc/self/cgroup")
	if err != nil {
		return nil, err
	}
	var all cgroups
	for line := range strings.Lines(string(text)) {
		fields := strings.SplitN(strings.TrimSpace(line), ":", 3)
		if fields[1] != "" { // the v2 hierarchy lists no controllers
			all = append(all, cgroup{fields[1], fields[2]})
		}
	}
	return all, nil
}

func (g cgroup) mountPoint() string {
	return filepath.Join(cgroupRoot, strings.TrimPrefix(g.controllers, "name="))
}

func (g cgroup) dir() string { return filepath.Join(g.mountPoint(), g.path) }

func (g cgroup) has(controller string) bool {
	return slices.Contains(strings.Split(g.controllers, ","), controller)
}

// enter moves this process into a new child of each group. The pods' groups are created below these children, so the
// caller's limits apply to them, and leave finds them.
func (all cgroups) enter(child string) error {
	for _, g := range all {
		dir := filepath.Join(g.dir(), child)
		if err := os.Mkdir(dir, 0o755); err != nil {
			return err
		}
		if err := g.configure(dir); err != nil {
			return err
		}
		if err := joinCgroup(dir); err != nil {
			return err
		}
	}
	return nil
}

func (g cgroup) configure(child string) error {
	if g.has("cpuset") { // a new group has no CPUs and no memory nodes
		for _, file := range []string{"cpuset.cpus", "cpuset.mems"} {
			value, err := os.ReadFile(filepath.Join(g.dir(), file))
			if err != nil {
				return err
			}
			if err := os.WriteFile(filepath.Join(child, file), value, 0); err != nil {
				return err
			}
		}
	}
	if g.has("cpu") { // by default, a whole group gets the CPU time of a single thread on a busy host
		return os.WriteFile(filepath.Join(child, "cpu.shares"), []byte("4096"), 0)
	}
	return nil
}

// leave undoes enter, even a partial one.
func (all cgroups) leave(child string) (err error) {
	for _, g := range all {
		err = errors.Join(err, joinCgroup(g.dir()))
		err = errors.Join(err, removeCgroup(filepath.Join(g.dir(), child)))
	}
	return err
}

func joinCgroup(dir string) error {
	return os.WriteFile(filepath.Join(dir, "cgroup.procs"), []byte(strconv.Itoa(os.Getpid())), 0)
}

// removeCgroup removes a group and its descendants. Unlike os.RemoveAll, it does not try to delete the control files.
func removeCgroup(dir string) error {
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	for _, entry := range entries {
		if entry.IsDir() {
			err = errors.Join(err, removeCgroup(filepath.Join(dir, entry.Name())))
		}
	}
	return errors.Join(err, os.Remove(dir))
}
