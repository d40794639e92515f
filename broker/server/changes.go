package server

import (
	"errors"

	"blumfeld/broker/door"
)

var errListenerRemoved = errors.New("its listener was removed")

// changedListener is a listener that was added or removed after the start.
type changedListener struct {
	door    *door.Door
	removed bool
}

// AddListener serves a listener that Options.Doors does not know. Its door is nil for PLAINTEXT.
func (s *Server) AddListener(l *Listener, d *door.Door) {
	s.changed.Store(l.Name, changedListener{door: d})
	for _, socket := range l.Sockets {
		s.Serve(socket, l.Name)
	}
}

// RemoveListener closes the connections of a listener. The caller closes its sockets.
func (s *Server) RemoveListener(name string) {
	s.changed.Store(name, changedListener{removed: true})
	for _, c := range s.all() {
		if c.listener == name {
			c.close()
		}
	}
}

func (s *Server) stateOf(listener string) changedListener {
	if l, ok := s.changed.Load(listener); ok {
		return l.(changedListener)
	}
	return changedListener{door: s.opts.Doors[listener]}
}

// outlivesListener reports whether the listener of a new connection was removed or replaced since the connection has got its door.
func (s *Server) outlivesListener(c *conn) bool {
	l := s.stateOf(c.listener)
	_, isPage := c.nc.(*pageConn)
	return l.removed || !isPage && l.door != c.door
}
