package bucket

import (
	"math/rand/v2"
	"time"

	"blumfeld/internal/lib/backoff"
)

// Transient marks the error of a request that may succeed when it is repeated. A [Pool] repeats no other.
type Transient struct {
	Err        error
	Throttled  bool          // the store wants fewer requests
	RetryAfter time.Duration // with Throttled: it wants none for so long
	Resolved   bool          // the cause is gone, such as a dead connection, so the next attempt needs no pause
}

func (t *Transient) Error() string { return t.Err.Error() }
func (t *Transient) Unwrap() error { return t.Err }

const (
	// A broker reports an error, and tries again later. So its retries only bridge short faults.
	maxAttempts = 5
	retryWithin = 20 * time.Second
	// A command that gives up loses its progress, and its next run causes the same load again.
	commandRetryWithin = 15 * time.Minute
)

// retries is the retry policy, and its state for one request.
type retries struct {
	began    time.Time
	failures int
	pauses   backoff.Backoff
}

func newRetries(now time.Time) retries {
	return retries{began: now, pauses: backoff.Backoff{Min: 50 * time.Millisecond, Max: time.Second}}
}

// after returns the pause after a failure, or false if the request is given up.
func (r *retries) after(fault *Transient, patient bool, now time.Time) (time.Duration, bool) {
	if r.failures++; fault.Resolved && r.failures < maxAttempts {
		return 0, true
	}
	pause := r.pauses.Next()
	if pause += rand.N(pause); fault.Throttled {
		pause *= 8
	}
	return pause, (patient || r.failures < maxAttempts) && r.mayWait(now.Add(pause), patient)
}

// mayWait reports whether an attempt may begin as late as that.
func (r *retries) mayWait(until time.Time, patient bool) bool {
	if patient {
		return until.Sub(r.began) <= commandRetryWithin
	}
	return until.Sub(r.began) <= retryWithin
}
