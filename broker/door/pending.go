package door

import (
	"container/list"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
)

const (
	// lobbyBytes limits the memory of a listener's connections that are not admitted yet.
	lobbyBytes = 64 << 20
	// guestBytes is about what such a connection costs beside the bytes that it has sent.
	guestBytes = 16 << 10
)

var errCrowded = fmt.Errorf("the connections before their login hold %d MiB, and most of it is for this address", lobbyBytes>>20)

// pendingConns has the connections that are passing a door. If they hold too much memory, the host that holds most loses its oldest connection. So a
// flood from one host does not reach the others, and a new client of the same host is faster than the flood.
type pendingConns struct {
	mu    sync.Mutex
	hosts map[string]*hostConns
	bytes int
}

// hostConns has the guests from one host.
type hostConns struct {
	host   string
	guests list.List // the oldest first
	bytes  int
}

// pendingConn is a connection that counts its bytes while it is in the lobby.
type pendingConn struct {
	net.Conn
	pendingConns *pendingConns
	gone         atomic.Bool
	received     int // in the lobby; only for the goroutine that reads

	// lobby.mu guards these fields.
	hostConns *hostConns
	place     *list.Element
	bytes     int
	evicted   bool
}

func (l *pendingConns) enter(nc net.Conn) *pendingConn {
	host, _, _ := net.SplitHostPort(nc.RemoteAddr().String())
	l.mu.Lock()
	if l.hosts == nil {
		l.hosts = make(map[string]*hostConns)
	}
	if l.hosts[host] == nil {
		l.hosts[host] = &hostConns{host: host}
	}
	g := &pendingConn{Conn: nc, pendingConns: l, hostConns: l.hosts[host]}
	g.place = g.hostConns.guests.PushBack(g)
	l.mu.Unlock()
	l.charge(g, guestBytes)
	return g
}

// Read implements net.Conn.
func (g *pendingConn) Read(p []byte) (int, error) {
	n, err := g.Conn.Read(p)
	if n > 0 && !g.gone.Load() {
		g.received += n
		g.pendingConns.charge(g, 2*n) // buffers grow by doubling
	}
	return n, err
}

func (l *pendingConns) charge(g *pendingConn, bytes int) {
	var evicted []*pendingConn
	l.mu.Lock()
	if !g.gone.Load() {
		g.bytes, g.hostConns.bytes, l.bytes = g.bytes+bytes, g.hostConns.bytes+bytes, l.bytes+bytes
	}
	for l.bytes > lobbyBytes {
		oldest := l.largestParty().guests.Front().Value.(*pendingConn)
		oldest.evicted = true
		l.remove(oldest)
		evicted = append(evicted, oldest)
	}
	l.mu.Unlock()
	for _, other := range evicted {
		other.Close()
	}
}

func (l *pendingConns) largestParty() (largest *hostConns) {
	for _, p := range l.hosts {
		if largest == nil || p.bytes > largest.bytes {
			largest = p
		}
	}
	return largest
}

// leave reports whether the guest was evicted.
func (l *pendingConns) leave(g *pendingConn) (evicted bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.remove(g)
	return g.evicted
}

func (l *pendingConns) remove(g *pendingConn) {
	if g.gone.Swap(true) {
		return
	}
	g.hostConns.bytes, l.bytes = g.hostConns.bytes-g.bytes, l.bytes-g.bytes
	if g.hostConns.guests.Remove(g.place); g.hostConns.guests.Len() == 0 {
		delete(l.hosts, g.hostConns.host)
	}
}
