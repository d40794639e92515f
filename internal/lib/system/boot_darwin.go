package system

import "golang.org/x/sys/unix"

// BootID identifies the current boot of the machine. It is empty if the system does not tell.
func BootID() string {
	id, _ := unix.Sysctl("kern.bootsessionuuid")
	return id
}
