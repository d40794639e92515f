package queue

import (
	"strconv"
	"time"

	"blumfeld/protocol/batch"
)

const (
	// MaxDelay is the largest fixed delay and the largest retry backoff.
	MaxDelay = 7 * 24 * time.Hour
	// Horizon is the furthest that a valid due time lies in the future. It exceeds MaxDelay because a producer's clock
	// can be ahead of the broker's.
	Horizon = MaxDelay + 24*time.Hour
)

// Rules are the queue settings of a share group. The zero value disables all of them.
type Rules struct {
	Backoff    time.Duration // share.retry.backoff.ms
	MaxBackoff time.Duration // share.retry.backoff.max.ms; a value below Backoff means Backoff
	Ordered    bool          // share.ordering=key
	Delay      time.Duration // share.delivery.delay.ms
	TimeHeader string        // share.delivery.time.header
}

// Enabled reports whether the rules make a share group a queue.
func (r Rules) Enabled() bool { return r.Backoff > 0 || r.Ordered || r.Delay > 0 || r.TimeHeader != "" }

// BackoffAfter returns how long a record waits after the given number of failed deliveries.
func (r Rules) BackoffAfter(deliveries int) time.Duration {
	if deliveries <= 0 || r.Backoff <= 0 {
		return 0
	}
	limit := max(r.MaxBackoff, r.Backoff)
	doublings := deliveries - 1
	if r.Backoff > limit>>doublings {
		return limit
	}
	return r.Backoff << doublings
}

// DueTime returns the earliest time at which a record may be delivered, in ms since the Unix epoch: the later of its
// timestamp plus the fixed delay, and the time in its header. It ignores a time that is unreadable or beyond the
// Horizon, and then reports valid as false.
//
// A time beyond the Horizon is not shortened, because each new leader would shorten it to a later time.
func (r Rules) DueTime(record batch.Record, now time.Time) (due int64, valid bool) {
	latest := now.Add(Horizon).UnixMilli()
	valid = true
	if r.Delay > 0 {
		delay := r.Delay.Milliseconds()
		valid = record.Timestamp >= 0 && record.Timestamp <= latest-delay
		if valid {
			due = record.Timestamp + delay
		}
	}
	value, found := r.lastTimeHeader(record.Headers)
	if !found {
		return due, valid
	}
	requested, ok := parseMillis(value)
	if !ok || requested > latest {
		return due, false
	}
	return max(due, requested), valid
}

// lastTimeHeader follows Headers.lastHeader in Kafka's Java client: a repeated header overrides the earlier ones.
func (r Rules) lastTimeHeader(headers batch.Headers) (value []byte, found bool) {
	if r.TimeHeader == "" {
		return nil, false
	}
	for name, v := range headers.All() {
		if string(name) == r.TimeHeader {
			value, found = v, true
		}
	}
	return value, found
}

// parseMillis reads a decimal time in ms. Times from 1973 to 2286 have 12 or 13 digits, so the length reveals a time in
// seconds, microseconds or nanoseconds.
func parseMillis(value []byte) (int64, bool) {
	if len(value) < 12 || len(value) > 13 {
		return 0, false
	}
	ms, err := strconv.ParseUint(string(value), 10, 63)
	return int64(ms), err == nil
}
