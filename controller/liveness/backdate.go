package liveness

import "time"

// Backdate adds the time for which earlier controllers have found a broker dead. A heartbeat in this term is newer evidence.
func (t *Tracker) Backdate(id int32, epoch int64, dead time.Duration) {
	if b := t.broker(id); b != nil && b.Epoch == epoch && b.Fenced && b.last.Epoch == 0 && dead > 0 {
		b.quiet = b.quiet.Add(-dead)
	}
}
