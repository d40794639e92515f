package kerberos

import (
	"crypto/sha256"
	"maps"
	"slices"
	"sync"
	"time"
)

// maxSeen bounds the memory for one principal.
const maxSeen = 1 << 16

// Replays remembers the logins that are young enough to be valid. The listeners of a node share one. The zero value is ready.
type Replays struct {
	mu      sync.Mutex
	clients map[string]*seen
	swept   time.Time
}

// seen has the logins of one principal, with the times of its clock in microseconds. A flood of logins can lock out only this principal's
// clients with slow clocks.
type seen struct {
	logins    map[[16]byte]int64
	forgotten int64 // logins up to this time count as seen
}

func (s *seen) forget(upTo int64) {
	maps.DeleteFunc(s.logins, func(_ [16]byte, at int64) bool { return at <= upTo })
}

// first reports whether an authenticator is new. Its encrypted bytes tell it from others of the same microsecond, and nobody can change them.
func (r *Replays) first(client Name, authenticator []byte, at, now time.Time, skew time.Duration) bool {
	sum := sha256.Sum256(authenticator)
	id := [16]byte(sum[:])
	r.mu.Lock()
	defer r.mu.Unlock()
	if now.Sub(r.swept).Abs() > skew {
		r.swept = now
		tooOld := now.Add(-skew - time.Minute).UnixMicro() // another login may have read the clock a while ago
		maps.DeleteFunc(r.clients, func(_ string, s *seen) bool {
			s.forget(tooOld)
			return len(s.logins) == 0 && s.forgotten <= tooOld
		})
	}
	if r.clients == nil {
		r.clients = make(map[string]*seen)
	}
	s := r.clients[client.String()]
	if s == nil {
		s = &seen{logins: make(map[[16]byte]int64)}
		r.clients[client.String()] = s
	}
	if _, again := s.logins[id]; again || at.UnixMicro() <= s.forgotten {
		return false
	}
	if s.logins[id] = at.UnixMicro(); len(s.logins) > maxSeen {
		s.forgotten = slices.Sorted(maps.Values(s.logins))[maxSeen/2]
		s.forget(s.forgotten)
	}
	return true
}
