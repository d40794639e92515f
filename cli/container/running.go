package container

import (
	"bytes"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"
)

// Process is a broker that runs in the container.
type Process struct {
	Args []string // without the name of the program
	Env  []string
	Dir  string // leads to its working directory
}

// Broker finds the broker that a script of the image has started in this container. It must be of the same user, because its variables can
// have shell commands.
func (m Machine) Broker() (_ Process, ok bool) {
	read := func(dir, name string) []byte {
		text, _ := fs.ReadFile(m.Root, path.Join(m.name(dir), name)) // the process can end, or belong to another user
		return text
	}
	split := func(list []byte) []string { return strings.Split(strings.TrimSuffix(string(list), "\x00"), "\x00") }
	for _, dir := range m.glob("/proc", "[0-9]*") {
		command := read(dir, "cmdline")
		// Containers can share their processes, but each has its own mounts.
		if !bytes.HasPrefix(command, []byte("blumfeld\x00--container\x00")) || !bytes.Equal(read(dir, "mountinfo"), read("/proc/self", "mountinfo")) {
			continue
		}
		if !bytes.Contains(read(dir, "status"), fmt.Appendf(nil, "\nUid:\t%d\t%[1]d\t", m.User)) { // the real id, and the effective one
			continue
		}
		p := Process{Args: split(command)[1:], Env: m.Env, Dir: dir + "/cwd"}
		if env := read(dir, "environ"); len(env) > 0 {
			p.Env = split(env)
		}
		return p, true
	}
	return Process{}, false
}

// Explicit returns the variables that were set for this process alone, as with `docker exec -e`. The engine does not
// mark them. They are those that neither the broker has with the same value, nor process 1, which still has the
// container's variables if a script below it has changed them for the broker.
func (m Machine) Explicit(broker Process) []string {
	initial, _ := fs.ReadFile(m.Root, "proc/1/environ") // it can belong to another user
	inherited := slices.Concat(broker.Env, strings.Split(string(initial), "\x00"))
	return slices.DeleteFunc(slices.Clone(m.Env), func(entry string) bool { return slices.Contains(inherited, entry) })
}
