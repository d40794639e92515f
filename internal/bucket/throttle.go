package bucket

import (
	"time"

	"blumfeld/internal/lib/backoff"
)

const (
	// growAfter is the number of answers that raise the limit by one.
	growAfter = 8
	// maxRetryAfter keeps one wrong answer from stopping the work for hours.
	maxRetryAfter = 5 * time.Minute
	// calmAfter is the time without throttling that ends all its effects.
	calmAfter = time.Minute
)

// throttle decides how much the requests to a store slow down. It has no lock and no clock.
type throttle struct {
	limit   int // of requests at a time
	answers int
	cuts    int // counts the cuts of the limit, so that requests which were sent together cause only one
	calmAt  time.Time
	holds   [kinds]hold
}

// hold keeps one kind of request back.
type hold struct {
	until  time.Time
	cause  error
	again  bool // the last answer to this kind has throttled
	pauses backoff.Backoff
}

func newThrottle() throttle {
	t := throttle{limit: MaxRequests}
	for i := range t.holds {
		t.holds[i].pauses = backoff.Backoff{Min: 100 * time.Millisecond, Max: 4 * time.Second}
	}
	return t
}

// served notes an answer that needs no retry.
func (t *throttle) served(kind Kind, now time.Time) {
	t.holds[kind].again = false
	t.holds[kind].pauses.Reset()
	if t.answers++; !now.Before(t.calmAt) {
		t.limit = MaxRequests
	} else if t.answers%growAfter == 0 {
		t.limit = min(t.limit+1, MaxRequests)
	}
}

// throttled notes the answer to a request that was sent after so many cuts. The first Retry-After holds all kinds of request. Later ones hold
// only their own, or a store that always throttles uploads would stop the reads too.
func (t *throttle) throttled(kind Kind, cuts int, fault *Transient, now time.Time) {
	own, pause := &t.holds[kind], min(fault.RetryAfter, maxRetryAfter)
	if !now.Before(t.calmAt) {
		for i := range t.holds {
			t.holds[i].extend(now.Add(pause), fault)
		}
	}
	if cuts == t.cuts {
		if t.limit, t.cuts = max(t.limit/2, 1), t.cuts+1; own.again {
			pause = max(pause, own.pauses.Next())
		}
		own.again = true
	}
	own.extend(now.Add(pause), fault)
	if calmAt := own.until.Add(calmAfter); calmAt.After(t.calmAt) {
		t.calmAt = calmAt
	}
}

func (h *hold) extend(until time.Time, cause error) {
	if until.After(h.until) {
		h.until, h.cause = until, cause
	}
}
