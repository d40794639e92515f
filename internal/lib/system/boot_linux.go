package system

import (
	"os"
	"strings"
)

// BootID identifies the current boot of the machine. It is empty if the system does not tell.
func BootID() string {
	id, _ := os.ReadFile("/proc/sys/kernel/random/boot_id")
	return strings.TrimSpace(string(id))
}
