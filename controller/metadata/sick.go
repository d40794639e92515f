package metadata

// Healthy reports whether a broker is active and not sick. Another broker leads only where no healthy one can.
func (i *Image) Healthy(id int32) bool {
	b, ok := i.Broker(id)
	return ok && !b.Fenced && !b.Leaving && b.Sick == ""
}

// MayJoinISR reports whether a broker is active, and not too sick to follow a leader.
func (i *Image) MayJoinISR(id int32) bool {
	b, ok := i.Broker(id)
	return ok && !b.Fenced && !b.Leaving && !b.Sick.Stalls()
}
