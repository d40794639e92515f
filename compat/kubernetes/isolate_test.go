//go:build helm && linux

package kubernetes

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// The files in testdata/node repeat these values.
const (
	nodeDir      = "/run/node"     // configuration and keys
	nodePrograms = "/run/programs" // what ./install installed
	nodeIP       = "10.244.0.1"
	serviceCIDR  = "10.96.0.0/16"
)

// nodeEnvironment omits the caller's variables, so that no proxy or other cluster is ever used.
func nodeEnvironment() []string {
	return []string{
		fmt.Sprintf("PATH=%[1]s/bin:%[1]s/debian/usr/bin:%s", nodePrograms, os.Getenv("PATH")),
		"HOME=" + nodeDir,
		"KUBECONFIG=" + nodeDir + "/kubeconfig",
		"TMPDIR=/var/lib/tmp",
	}
}

// isolate turns new namespaces into a machine that Kubernetes can manage without affecting the host.
func isolate(state, programs string) error {
	groups, err := currentCgroups()
	if err != nil {
		return err
	}
	var s setup
	s.run("mount", "--make-rprivate", "/")
	s.run("mount", "-t", "proc", "proc", "/proc")
	s.write("/proc/sys/kernel/hostname", "node")
	s.isolateFiles(state, programs)
	s.isolateSys(groups)
	s.isolateSysctls()
	s.run("mount", "-o", "remount,bind,ro", "/")
	s.run("mount", "--make-rshared", "/") // for the kubelet; the mounts are already detached from the host's
	s.createNetwork()
	return s.err
}

// setup runs steps until one fails.
type setup struct{ err error }

func (s *setup) do(step func() error) {
	if s.err == nil {
		s.err = step()
	}
}

func (s *setup) run(line ...string) { s.pipe("", line...) }

func (s *setup) pipe(stdin string, line ...string) {
	s.do(func() error {
		_, err := command(context.Background(), stdin, line...)
		return err
	})
}

func (s *setup) mkdir(path string) {
	s.do(func() error { return os.MkdirAll(path, 0o755) })
}

func (s *setup) write(path, content string) {
	s.do(func() error { return os.WriteFile(path, []byte(content), 0o600) })
}

func (s *setup) isolateFiles(state, programs string) {
	s.run("mount", "-t", "tmpfs", "tmpfs", "/run")
	s.mkdir(nodePrograms)
	s.run("mount", "--bind", "-o", "ro", programs, nodePrograms)
	s.do(func() error { return os.CopyFS(nodeDir, os.DirFS("testdata/node")) })
	for _, dir := range []string{"/var/log", "/var/lib"} {
		s.mkdir(state + dir)
		s.run("mount", "--bind", state+dir, dir)
	}
	s.mkdir(os.TempDir())
	s.run("mount", "--bind", os.DevNull, "/dev/kmsg")
}

// isolateSys mounts a read-only /sys that shows only the node's network devices and cgroups.
func (s *setup) isolateSys(groups cgroups) {
	s.run("umount", "--lazy", "/sys")
	s.run("mount", "-t", "sysfs", "sysfs", "/sys")
	s.run("mount", "-o", "remount,bind,ro", "/sys")
	s.run("mount", "-t", "tmpfs", "tmpfs", cgroupRoot)
	for _, g := range groups {
		options := g.controllers
		if strings.HasPrefix(options, "name=") {
			options = "none," + options
		}
		s.mkdir(g.mountPoint())
		s.run("mount", "-t", "cgroup", "-o", options, "cgroup", g.mountPoint())
		if g.has("cpu") { // otherwise all pods together weigh as much as one thread of kubectl
			s.mkdir(g.mountPoint() + "/k8s.io")
			s.write(g.mountPoint()+"/k8s.io/cpu.shares", "8192")
		}
	}
}

// isolateSysctls makes the kernel settings read-only, except those of the network namespace. The kubelet insists on
// certain global values, so regular files present those to it.
func (s *setup) isolateSysctls() {
	s.run("mount", "--bind", "/proc/sys/net", "/proc/sys/net")
	s.run("mount", "--rbind", "/proc/sys", "/proc/sys")
	s.run("mount", "-o", "remount,bind,ro", "/proc/sys")
	for name, value := range map[string]string{
		"kernel/keys/root_maxbytes": "25000000",
		"kernel/keys/root_maxkeys":  "1000000",
		"kernel/panic":              "10",
		"kernel/panic_on_oops":      "1",
		"vm/overcommit_memory":      "1",
		"vm/panic_on_oom":           "0",
	} {
		file := filepath.Join(nodeDir, filepath.Base(name))
		s.write(file, value)
		s.run("mount", "--bind", file, "/proc/sys/"+name)
	}
}

// createNetwork creates the pods' bridge, which is the node's only interface. There is no default route.
func (s *setup) createNetwork() {
	s.run("ip", "link", "set", "lo", "up")
	// Without a fixed MAC address, the bridge would adopt that of a pod's interface, and change it when the pod stops.
	s.run("ip", "link", "add", "pods", "up", "address", "02:00:00:00:00:01", "type", "bridge")
	s.run("ip", "address", "add", nodeIP+"/16", "dev", "pods")
	s.run("ip", "route", "add", serviceCIDR, "dev", "pods")
}
