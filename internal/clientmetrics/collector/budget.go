package collector

import "time"

// The limits of decoding, in decompressed bytes.
const (
	brokerRate     = 16 << 20 // for a second
	connectionRate = 1 << 20  // for a second, if the connection changes its instance
	leastCost      = 1 << 10  // of a push
	pointCost      = 100      // at least, because sorting takes longer than reading
)

// budget limits the time for decoding, and the memory of the pushes that are decoded at once. The size of a push is unknown before, so each
// reserves the largest one.
type budget struct {
	paidUntil time.Time
}

func (b *budget) reserve(bytes int, now time.Time) bool {
	if b.paidUntil.Sub(now) >= time.Second {
		return false
	}
	if b.paidUntil.Before(now) {
		b.paidUntil = now
	}
	b.paidUntil = b.paidUntil.Add(timeFor(bytes, brokerRate))
	return true
}

func (b *budget) settle(reserved, used int) {
	b.paidUntil = b.paidUntil.Add(timeFor(used-reserved, brokerRate))
}

func timeFor(bytes int, rate time.Duration) time.Duration {
	return time.Duration(bytes) * time.Second / rate
}
