package server

// Dismiss closes the connections that have carried records, or all except those on the controller listener. It does not wait for their
// requests, which may hang. A client that loses its connection asks for the leaders again.
func (s *Server) Dismiss(all bool) {
	for _, c := range s.all() {
		if c.sender == nil && (all && c.requests.Load() > 0 || c.usesRecords.Load()) {
			c.close()
		}
	}
}

// noteRecordUser marks the connection of a producer or a consumer.
func (c *conn) noteRecordUser() {
	if !c.usesRecords.Load() {
		c.usesRecords.Store(true)
	}
}
