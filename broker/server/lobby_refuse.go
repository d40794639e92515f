package server

// Refuse closes the connections of Kafka's clients on an open listener, because no Server will come. So they try another broker at once.
func (b *Lobby) Refuse(l *Listener) {
	for _, socket := range l.Sockets {
		b.sockets[socket].Close()
	}
}
