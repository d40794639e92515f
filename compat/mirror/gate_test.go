//go:build system

package mirror

import (
	"context"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"testing"
)

// A gate is an address whose route can change. It passes TLS through.
type gate struct {
	addr string
	mute atomic.Bool // requests arrive, but their answers are lost
	// refuse lasts until `listen`. franz-go gives up a dead coordinator only if it cannot dial it.
	refuse  func()
	running sync.WaitGroup

	mu     sync.Mutex
	target string
	route  context.Context
	end    context.CancelFunc
}

func newGate(t *testing.T, target string) *gate {
	g := &gate{addr: freeAddr(t), end: func() {}}
	g.lead(target)
	g.listen(t)
	t.Cleanup(func() {
		g.refuse()
		g.lead("")
		g.running.Wait()
	})
	return g
}

func (g *gate) listen(t *testing.T) {
	listener := must(net.Listen("tcp", g.addr))(t)
	g.refuse = func() { listener.Close() }
	g.running.Go(func() {
		for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
			g.running.Go(func() { g.serve(conn) })
		}
	})
}

// lead ends all connections. New ones go to `target`, or nowhere if it is empty.
func (g *gate) lead(target string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.end()
	g.route, g.end = context.WithCancel(context.Background())
	if g.target = target; target != "" {
		g.mute.Store(false)
	}
}

func (g *gate) serve(client net.Conn) {
	defer client.Close()
	g.mu.Lock()
	target, route := g.target, g.route
	g.mu.Unlock()
	if target == "" {
		return
	}
	server, err := net.Dial("tcp", target)
	if err != nil {
		return
	}
	hangUp := func() { _, _ = client.Close(), server.Close() }
	defer context.AfterFunc(route, hangUp)()
	var requests sync.WaitGroup
	requests.Go(func() {
		_, _ = io.Copy(server, client)
		hangUp()
	})
	for buffer := make([]byte, 16<<10); err == nil; {
		var n int
		if n, err = server.Read(buffer); err == nil && !g.mute.Load() {
			_, err = client.Write(buffer[:n])
		}
	}
	hangUp()
	requests.Wait()
}
