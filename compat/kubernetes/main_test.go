//go:build helm && linux

package kubernetes

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"
)

var (
	programsDir = flag.String("programs", "", "the first directory that ./install prints")
	releasedDir = flag.String("released", "", "the second directory that ./install prints")
	imageDir    = flag.String("image", "", "the directory in which ./save-image saved the current image")
)

// stateEnv names the cluster's directory. It is set only for the process in the namespaces.
const stateEnv = "BLUMFELD_TEST_KUBERNETES_STATE"

func TestMain(m *testing.M) {
	flag.Parse()
	var err error
	if state := os.Getenv(stateEnv); state != "" {
		err = runOnNode(m, state)
	} else {
		err = runInNamespaces()
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// runInNamespaces runs this binary again in new namespaces, and removes what it leaves behind.
func runInNamespaces() (err error) {
	if err := checkHost(); err != nil {
		return err
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	defer stop()
	if err := outliveParent(); err != nil {
		return err
	}
	state, err := os.MkdirTemp("", "blumfeld-kubernetes-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(state)) }()
	groups, err := currentCgroups()
	if err != nil {
		return err
	}
	name := filepath.Base(state)
	defer func() { err = errors.Join(err, groups.leave(name)) }()
	if err := groups.enter(name); err != nil {
		return err
	}

	// The shell is process 1, and reaps the runtime's orphans.
	args := append([]string{"-c", `"$@"; exit $?`, "sh"}, os.Args...)
	cmd := exec.CommandContext(ctx, "/bin/sh", args...)
	cmd.Env = append(nodeEnvironment(), stateEnv+"="+state)
	cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{
		Cloneflags: syscall.CLONE_NEWNS | syscall.CLONE_NEWNET | syscall.CLONE_NEWPID |
			syscall.CLONE_NEWIPC | syscall.CLONE_NEWUTS | syscall.CLONE_NEWCGROUP,
		Pdeathsig: syscall.SIGKILL,
	}
	return cmd.Run()
}

// outliveParent lets this process clean up even if the caller's process group is killed: it gets SIGTERM instead.
func outliveParent() error {
	if err := unix.Prctl(unix.PR_SET_PDEATHSIG, uintptr(unix.SIGTERM), 0, 0, 0); err != nil {
		return err
	}
	return unix.Setpgid(0, 0)
}

func runOnNode(m *testing.M, state string) error {
	if err := isolate(state, *programsDir); err != nil {
		return fmt.Errorf("isolate the node: %w", err)
	}
	if err := startCluster(); err != nil {
		return fmt.Errorf("start Kubernetes: %w", err)
	}
	if m.Run() != 0 {
		return errors.New("a test failed")
	}
	return nil
}

// checkHost lists everything that this host lacks.
func checkHost() error {
	var missing []string
	if *programsDir == "" || *releasedDir == "" || *imageDir == "" {
		missing = append(missing, "the flags that ./run passes")
	}
	if os.Geteuid() != 0 {
		missing = append(missing, "root")
	}
	if _, err := os.Stat(cgroupRoot + "/memory/cgroup.procs"); err != nil {
		missing = append(missing, "cgroups v1 (boot with systemd.unified_cgroup_hierarchy=0)")
	}
	for _, program := range []string{"ip", "nft", "mount"} {
		if _, err := exec.LookPath(program); err != nil {
			missing = append(missing, "the program "+program)
		}
	}
	if len(missing) > 0 {
		return fmt.Errorf("this suite needs %s", strings.Join(missing, ", "))
	}
	return nil
}

// command runs a program and returns its standard output. An error includes all output.
func command(ctx context.Context, stdin string, line ...string) (string, error) {
	var stderr strings.Builder
	cmd := exec.CommandContext(ctx, line[0], line[1:]...)
	cmd.Stdin, cmd.Stderr = strings.NewReader(stdin), &stderr
	out, err := cmd.Output()
	if err != nil {
		return string(out), fmt.Errorf("%s: %w\n%s%s", strings.Join(line, " "), err, out, &stderr)
	}
	return string(out), nil
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
