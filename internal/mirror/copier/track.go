package copier

import (
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"blumfeld/broker/replica"
	"blumfeld/controller/metadata"
	"blumfeld/internal/mirror"
)

// track is a mirrored partition in one leader epoch of this broker.
type track struct {
	p      *replica.Partition
	epoch  int32
	mirror string
	ownID  bool
	began  time.Time
	chores signal

	ended  atomic.Bool // nothing more is fetched for it
	inLane atomic.Bool
	doubt  time.Time // since when the source's metadata contradicts the log; only the link uses it

	limitsStored time.Time // only the goroutine of the Copier uses it
	// Only the lane uses these, in its search for holes.
	searched    time.Time
	searchPause time.Duration
	uncleaned   moment // of the source; a hole after its end is from a later cleaning

	mu sync.Mutex
	k  knowledge
}

// knowledge is what a track has learned.
type knowledge struct {
	start, end int64 // of the source, or -1
	epoch      int32 // the source's highest leader epoch
	compacts   bool
	contact    time.Time
	agrees     bool // the source continues the log
	// These are stored in the metadata.Copy.
	cleaned   moment // the source's compaction has reached the offset, and has run after the time
	expired   int64
	firstPass bool
	// fresh is the last moment of the source that the log has caught up with, and `committed` the last that all replicas have.
	fresh, committed moment
	bytes            int64
	stop             mirror.Stop
	trouble          string
	troubleSince     time.Time
}

// moment is the end of a log at a time, in Unix milliseconds.
type moment struct{ at, end int64 }

// newTrack takes over from the track of the broker's last leader epoch, if there is one.
func newTrack(p *replica.Partition, s *metadata.PartitionState, last *track, chores signal) *track {
	t := &track{p: p, epoch: s.LeaderEpoch, mirror: s.Copy.Mirror, ownID: s.Copy.OwnID, began: time.Now(), chores: chores, k: knowledge{start: -1, end: -1}}
	t.k.fresh = moment{s.Copy.FreshAt, s.Copy.FreshEnd}
	t.k.cleaned, t.k.expired, t.k.firstPass = moment{s.Copy.SourceCleanedAt, s.Copy.SourceCleaned}, s.Copy.Expired, s.Copy.FirstPass
	t.searched, t.searchPause = t.began, shortestSearch
	if last != nil {
		k := last.known()
		t.k.expired, t.k.firstPass = max(t.k.expired, k.expired), t.k.firstPass && k.firstPass
		t.k.start, t.k.end, t.k.contact, t.k.bytes = k.start, k.end, k.contact, k.bytes
		if k.fresh.at > t.k.fresh.at && k.fresh.end <= t.end() {
			t.k.fresh = k.fresh
		}
	}
	if t.k.fresh.end > t.end() { // an unclean election
		t.k.fresh = moment{}
	}
	return t
}

func (t *track) end() int64 { return t.p.Log().Offsets().LogEnd }

// lastEpoch returns the leader epoch of the log's last batch, or -1.
func (t *track) lastEpoch() int32 { return t.p.EpochAt(t.end() - 1) }

func (t *track) known() knowledge {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.k
}

func (t *track) learn(change func(*knowledge)) {
	t.mu.Lock()
	defer t.mu.Unlock()
	change(&t.k)
}

// troubled notes an error, or with nil its end.
func (t *track) troubled(err error) {
	t.learn(func(k *knowledge) {
		if err == nil {
			k.trouble, k.troubleSince = "", time.Time{}
		} else if k.trouble = fmt.Sprintf("%.300v", err); k.troubleSince.IsZero() {
			k.troubleSince = time.Now()
		}
	})
}

// stopError is an error that no repetition overcomes.
type stopError struct {
	reason mirror.Stop
	detail string
}

func (e *stopError) Error() string { return e.detail }

func stop(reason mirror.Stop, format string, args ...any) error {
	return &stopError{reason, fmt.Sprintf(format, args...)}
}

func (t *track) progress() mirror.Progress {
	k, at := t.known(), t.p.Offsets()
	p := mirror.Progress{
		Topic: t.p.Topic(), Partition: t.p.ID(), LeaderEpoch: t.epoch, Began: t.began,
		Start: at.LogStart, Stable: at.LastStable, End: at.HighWatermark, EndEpoch: t.p.EpochAt(at.HighWatermark - 1), Reached: -1,
		SourceStart: k.start, SourceEnd: k.end, Contact: k.contact, Bytes: k.bytes, Trouble: k.trouble, TroubleSince: k.troubleSince,
	}
	// SkipTo has moved the high watermark without the followers.
	if k.agrees && (at.LogStart < at.HighWatermark || t.p.StartCommitted(t.epoch)) {
		p.Reached = at.HighWatermark
	}
	return p
}
