package door

import (
	"net"
	"testing"
)

// stranger is a connection that always has bytes.
type stranger struct {
	net.Conn
	host   byte
	closed bool
}

func (s *stranger) RemoteAddr() net.Addr       { return &net.TCPAddr{IP: net.IP{10, 0, 0, s.host}} }
func (s *stranger) Read(p []byte) (int, error) { return len(p), nil }
func (s *stranger) Close() error               { s.closed = true; return nil }

func TestFloodEvictsOnlyItsOwnOldestConnections(t *testing.T) {
	for _, sends := range []int{0, 500 << 10} {
		var l pendingConns
		var flood []*pendingConn
		slow, buf := l.enter(&stranger{host: 1}), make([]byte, sends)
		for range 5000 {
			g := l.enter(&stranger{host: 2})
			g.Read(buf)
			flood = append(flood, g)
		}
		open := 0
		for _, g := range flood {
			closed := g.Conn.(*stranger).closed
			if l.leave(g) != closed || closed && open > 0 {
				t.Fatal("the closed connections are not the oldest")
			} else if !closed {
				open++
			}
		}
		if want := (maxPendingBytes - connOverhead) / (connOverhead + 2*sends); open != want {
			t.Errorf("%d connections with %d bytes are open, want %d", open, sends, want)
		}
		if l.leave(slow) || l.bytes != 0 || len(l.hosts) != 0 {
			t.Errorf("the other host is evicted, or %d bytes of %d hosts are left", l.bytes, len(l.hosts))
		}
	}
}
