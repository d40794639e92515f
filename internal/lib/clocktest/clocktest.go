// Package clocktest owns the times of tests whose wall clock jumps. It must not know the machine's clock.
package clocktest

import (
	"time"
	"unsafe"
)

// Jumped returns what time.Now gives at `t` on a machine whose wall clock has jumped by `jump` in all. Two results compare and subtract by
// their monotonic readings, as if there were no jump. These readings are before all real ones, so a deadline from them has passed.
func Jumped(t time.Time, jump time.Duration) time.Time {
	// Package time cannot move one reading without the other. TestJumped fails if its layout changes.
	type layout struct {
		wall      uint64 // a flag for `monotonic`, the seconds since 1885, and the nanoseconds
		monotonic time.Duration
	}
	year := func(n int) time.Time { return time.Date(n, 1, 1, 0, 0, 0, 0, time.UTC) }
	shown := t.Add(jump)
	seconds := shown.Unix() - year(1885).Unix()
	*(*layout)(unsafe.Pointer(&shown)) = layout{1<<63 | uint64(seconds)<<30 | uint64(shown.Nanosecond()), t.Sub(year(2157))}
	return shown
}
