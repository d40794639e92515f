package process

import (
	"math/rand/v2"
	"net"
	"syscall"
)

// FreePort returns a TCP port of 127.0.0.1 that stays free for the caller, even while its server is down. The port is below the range
// from which the system takes ports for outgoing connections. Until this process ends, no other call of FreePort on this machine returns it.
func FreePort() (int, error) {
	const lowest, highest, attempts = 10_000, 32_767, 100
	var err error
	for range attempts {
		port := lowest + rand.IntN(highest-lowest+1)
		if err = Claim(port); err != nil {
			continue
		}
		var l net.Listener
		if l, err = net.Listen("tcp", Options{Port: port}.Addr()); err == nil {
			return port, l.Close()
		}
	}
	return 0, err
}

// Claim keeps FreePort of all processes from choosing a port. It binds the UDP port with the same number, and never closes it. A net.Conn would be closed by the garbage collector.
func Claim(port int) error {
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	fd, err := syscall.Socket(syscall.AF_INET, syscall.SOCK_DGRAM, 0)
	if err != nil {
		return err
	}
	syscall.CloseOnExec(fd)
	if err = syscall.Bind(fd, &syscall.SockaddrInet4{Port: port, Addr: [4]byte{127, 0, 0, 1}}); err != nil {
		syscall.Close(fd)
	}
	return err
}
