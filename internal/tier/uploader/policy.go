package uploader

import (
	"math"
	"time"

	"blumfeld/internal/tier"
)

// Policy is what the configuration of a topic says about its tier.
type Policy struct {
	Enabled         bool // remote.storage.enable
	CopyDisabled    bool // remote.log.copy.disable
	DeleteOnDisable bool // remote.log.delete.on.disable
	Total, Local    Limits
	// CopyLag holds a segment back until it has passed one of these limits. If one is 0, nothing is held back.
	CopyLag Limits
	// Within is the time after which a record is uploaded although its segment is not full.
	Within time.Duration
}

// Limits are an age, and a number of newer bytes. A negative one does not apply.
type Limits struct{ Ms, Bytes int64 }

// expiry goes through the spans of a partition from the oldest on.
type expiry struct {
	excess int64 // bytes
	before int64 // ms
}

func (l Limits) expiry(size int64, now time.Time) *expiry {
	x := &expiry{-1, math.MinInt64}
	if l.Bytes >= 0 {
		x.excess = size - l.Bytes
	}
	if l.Ms >= 0 {
		x.before = now.UnixMilli() - l.Ms
	}
	return x
}

// takes reports whether the next span has passed a limit.
func (x *expiry) takes(s tier.Span) bool {
	if s.Bytes > x.excess && s.Time >= x.before {
		return false
	}
	x.excess -= s.Bytes
	return true
}

// end returns the end of the oldest spans that have passed a limit and end at or below `most`, or 0.
func (l Limits) end(spans []tier.Span, most int64, now time.Time) (end int64) {
	x := l.expiry(bytesOf(spans), now)
	for _, s := range spans {
		if s.End > most || !x.takes(s) {
			break
		}
		end = s.End
	}
	return end
}

func bytesOf(spans []tier.Span) (sum int64) {
	for _, s := range spans {
		sum += s.Bytes
	}
	return sum
}

func (p Policy) uploads() bool { return p.Enabled && !p.CopyDisabled }

func (p Policy) holdsBack() bool { return p.CopyLag.Ms != 0 && p.CopyLag.Bytes != 0 }

// uploadTo returns the offset below which all stable records should be in the bucket now. The oldest one that is not has waited so long.
// The limits apply to the active segment only with `active`: records with old timestamps pass them at once, and would each get an object.
func (p Policy) uploadTo(v view, waited time.Duration, active bool) int64 {
	most := v.closed
	if active {
		most = v.LogEnd
	}
	switch {
	case !p.uploads():
		return 0
	case v.full, v.at.HasRecords() && v.at.End < v.LogStart: // consumers wait at a gap until an object covers it
		return v.LastStable
	case p.holdsBack():
		return min(v.LastStable, max(p.CopyLag.end(v.local, most, v.now), p.Local.end(v.local, most, v.now)))
	case waited >= p.Within*3/4: // the rest is for the round that notices it, and for the upload
		return v.LastStable
	}
	return min(v.LastStable, max(v.closed, p.Local.end(v.local, most, v.now)))
}
