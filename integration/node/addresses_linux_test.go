//go:build system

package node

import (
	"context"
	"fmt"
	"io"
	"net"
	"strconv"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"blumfeld/integration/namespace"
	"blumfeld/integration/process"
	"blumfeld/integration/wait"
)

// TestAddressForEachClient checks the address that a client gets from a broker without advertised.listeners, and that this address
// works. The broker runs on host 0 and listens on all interfaces. Its clients run on the same host, on another host, and behind a
// forwarded port.
func TestAddressForEachClient(t *testing.T) {
	if !rerun(t, syscall.CLONE_NEWNET) {
		return
	}
	n, err := namespace.NewNetwork(2)
	if err != nil {
		t.Fatal(err)
	}
	host := n.Addresses()[0]
	b := startOn(t, n, 0)
	_, port, _ := net.SplitHostPort(b.Addr())
	writeFrom(t, n, 0, "127.0.0.1:"+port, "127.0.0.1:"+port)
	writeFrom(t, n, 0, b.Addr(), b.Addr())
	writeFrom(t, n, 1, b.Addr(), b.Addr())

	// The broker cannot see a forwarded port. So the client gets the address behind the port, and can use it only if this address is
	// also reachable.
	forwarded := forward(t, "0.0.0.0:0", b.Addr())
	writeFrom(t, n, 1, gateway(n, 1)+forwarded, b.Addr())

	// With advertised.listeners, the client needs only the forwarded port.
	if err := n.Cut(1, 0); err != nil {
		t.Fatal(err)
	}
	free, err := process.FreePort()
	if err != nil {
		t.Fatal(err)
	}
	public := gateway(n, 1) + strconv.Itoa(free)
	b = startOn(t, n, 0, "--override", "advertised.listeners=PLAINTEXT://"+public)
	forward(t, public, b.Addr())
	writeFrom(t, n, 1, public, public)

	// In a container, a client that comes from the gateway has used a published port of its own machine.
	b = startOn(t, n, 0, "--container")
	_, port, _ = net.SplitHostPort(b.Addr())
	forward(t, "127.0.0.1:"+port, b.Addr())
	writeFrom(t, n, namespace.Test, "127.0.0.1:"+port, "localhost:"+port)
	// Rootless podman forwards published ports from the container's own address.
	writeFrom(t, n, 0, host+":"+port, "localhost:"+port)
}

// startOn starts a broker on a host of the network. The broker listens on all interfaces of the host.
func startOn(t *testing.T, n *namespace.Network, host int, args ...string) (b *process.Broker) {
	t.Helper()
	o := options(t, t.TempDir())
	o.Host = n.Addresses()[host]
	o.Args = append([]string{"--override", fmt.Sprintf("listeners=PLAINTEXT://:%d", o.Port)}, args...)
	ctx, cancel := context.WithTimeout(t.Context(), wait.Limit)
	defer cancel()
	err := n.On(host, func() (err error) {
		b, err = process.Start(ctx, o)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		b.Kill()
		if t.Failed() {
			t.Logf("log of the broker on %s:\n%s", b.Addr(), b.Stderr())
		}
	})
	return b
}

// gateway returns the address of the test process for a host of the network, without a port but with a colon.
func gateway(n *namespace.Network, host int) string {
	ip := net.ParseIP(n.Addresses()[host]).To4()
	ip[3] = 1
	return ip.String() + ":"
}

// writeFrom writes a record as a client on a host of the network. `bootstrap` is the first address of the client. The client must write the
// record to the address `want`, which it learns from the broker.
func writeFrom(t *testing.T, n *namespace.Network, host int, bootstrap, want string) {
	t.Helper()
	var mu sync.Mutex
	var last string // address of the newest connection
	dial := func(ctx context.Context, network, addr string) (conn net.Conn, err error) {
		mu.Lock()
		last = addr
		mu.Unlock()
		connect := func() (err error) {
			conn, err = (&net.Dialer{Timeout: 5 * time.Second}).DialContext(ctx, network, addr)
			return err
		}
		if host == namespace.Test {
			err = connect()
		} else {
			err = n.On(host, connect)
		}
		return conn, err
	}
	ctx, cancel := context.WithTimeout(t.Context(), wait.Limit)
	defer cancel()
	cl, err := kgo.NewClient(kgo.SeedBrokers(bootstrap), kgo.AllowAutoTopicCreation(), kgo.Dialer(dial))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	err = cl.ProduceSync(ctx, &kgo.Record{Topic: "addresses", Value: []byte("a record")}).FirstErr()
	mu.Lock()
	defer mu.Unlock()
	if err != nil || last != want {
		t.Errorf("a client on host %d that starts with %s writes to %s, want %s; error: %v", host, bootstrap, last, want, err)
	}
}

// forward passes the connections at an address of the test process on to another address, like a published port of a container. It
// returns the port of the address `from`.
func forward(t *testing.T, from, to string) (port string) {
	t.Helper()
	l, err := net.Listen("tcp", from)
	if err != nil {
		t.Fatal(err)
	}
	var running sync.WaitGroup
	t.Cleanup(func() {
		l.Close()
		running.Wait()
	})
	join := func(a, b net.Conn) {
		io.Copy(a, b)
		a.Close()
		b.Close()
	}
	running.Go(func() {
		for {
			in, err := l.Accept()
			if err != nil {
				return
			}
			out, err := net.Dial("tcp", to)
			if err != nil {
				in.Close()
				continue
			}
			running.Go(func() { join(in, out) })
			running.Go(func() { join(out, in) })
		}
	})
	_, port, _ = net.SplitHostPort(l.Addr().String())
	return port
}
