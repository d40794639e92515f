//go:build !linux && !darwin

package system

// BootID identifies the current boot of the machine. It is empty if the system does not tell.
func BootID() string { return "" }
