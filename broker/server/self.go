package server

import (
	"fmt"
	"net"

	"blumfeld/broker/api"
	"blumfeld/broker/door"
)

// DialSelf opens an in-memory Kafka connection to the inter-broker listener, with this node's own permissions. It works
// before the server has any socket.
func (s *Server) DialSelf() (net.Conn, error) {
	if !s.conns.beginAccept() {
		return nil, errStopping
	}
	defer s.conns.endAccept()

	deps := s.opts.Deps
	clientEnd, serverEnd := net.Pipe()
	conn := &nodeConn{admittedConn{Conn: selfConn{serverEnd}}}
	conn.entry = door.Entry{
		Conn:     conn,
		Identity: api.Identity{Principal: fmt.Sprintf("Node:%d", deps.NodeID), Node: true},
	}
	s.accept(conn, deps.InterBrokerListener, false /* loopback */)
	return clientEnd, nil
}

// selfConn has an empty client address, so that logs do not show the pipe as a host.
type selfConn struct{ net.Conn }

// RemoteAddr implements net.Conn.
func (selfConn) RemoteAddr() net.Addr { return &net.IPAddr{} }
