package namespace

import (
	"os"
	"os/exec"
	"syscall"
	"testing"
)

// insideEnv is the name of an environment variable. It is set in a test process that runs in its own namespaces.
const insideEnv = "BLUMFELD_TEST_NAMESPACE"

// Rerun runs the current test again in a new process with its own namespaces. It returns true in the new process. In the
// old process it waits for the new process and returns false. Then the test must return. The parameter `flags` has the
// namespaces, for example syscall.CLONE_NEWNS, and `args` has further arguments for the test.
//
// Root can create namespaces directly. Other users need a user namespace too. If the system forbids this, the test
// fails, because no other test covers the same faults.
//
// The new process is the first process of a process namespace. So when it ends, the system also ends all brokers that it
// has started.
func Rerun(t *testing.T, flags uintptr, args ...string) (inside bool) {
	t.Helper()
	if os.Getenv(insideEnv) == t.Name() {
		return true
	}
	cmd := exec.CommandContext(t.Context(), os.Args[0], append([]string{"-test.run=^" + t.Name() + "$", "-test.v"}, args...)...)
	cmd.Env = append(os.Environ(), insideEnv+"="+t.Name())
	cmd.Stdout, cmd.Stderr = t.Output(), t.Output()
	cmd.SysProcAttr = clone(flags | syscall.CLONE_NEWPID)
	if err := cmd.Run(); err != nil {
		t.Fatalf("the test failed in its own namespaces, or the system does not allow them: %v", err)
	}
	return false
}

func clone(flags uintptr) *syscall.SysProcAttr {
	attr := &syscall.SysProcAttr{Cloneflags: flags}
	if os.Geteuid() != 0 {
		attr.Cloneflags |= syscall.CLONE_NEWUSER
		attr.UidMappings = []syscall.SysProcIDMap{{HostID: os.Getuid(), Size: 1}}
		attr.GidMappings = []syscall.SysProcIDMap{{HostID: os.Getgid(), Size: 1}}
	}
	return attr
}
