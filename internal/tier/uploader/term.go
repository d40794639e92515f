package uploader

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"blumfeld/broker/replica"
	"blumfeld/controller/metadata"
	"blumfeld/internal/tier"
	"blumfeld/logstore"
)

// epochWorker is one leader epoch of a partition.
type epochWorker struct {
	*Uploader
	p        *replica.Partition
	epoch    int32
	cluster  string
	folder   tier.Folder
	adopted  atomic.Bool               // the bucket has no newer records than the pointer
	unproved atomic.Bool               // a replica has lacked its proof since `adopted` was set
	rest     atomic.Pointer[tier.Span] // the part of a segment after the pointer; to measure it wakes the log

	// Only Copy uses these.
	uploadedAt time.Time
	goal       goal
	unsure     bool           // the outcome of the last commit is unknown
	draft      *tier.Manifest // the last one that this term has written, until the pointer has moved to it
	inherited  int64          // the records below this offset may have waited in earlier terms

	// Uploader.mu guards these.
	complete time.Time // all records that were stable at this time are uploaded
	within   time.Duration
	behind   bool
	pending  int64
	copying  task
	sweeping task
	garbage
	schedule
}

// goal is a last stable offset and its time. A busy partition is never all uploaded, but it passes its goals.
type goal struct {
	offset int64
	at     time.Time
}

// epochWorker returns nil if this broker does not lead the partition.
func (k *Uploader) epochWorker(p *replica.Partition) *epochWorker {
	if s := p.State(); s.Leader == k.o.NodeID {
		return k.termIn(p, s)
	}
	return nil
}

func (k *Uploader) termIn(p *replica.Partition, s metadata.PartitionState) *epochWorker {
	cluster := k.o.Controller.Image().ClusterID()
	k.mu.Lock()
	defer k.mu.Unlock()
	t := k.terms[p]
	if t == nil || t.epoch < s.LeaderEpoch {
		now := k.o.Now()
		t = &epochWorker{
			Uploader: k, p: p, epoch: s.LeaderEpoch, cluster: cluster, folder: tier.FolderOf(cluster, p.Edition().String(), p.ID()),
			complete: now, garbage: garbage{settled: k.sequence.Load(), sweepAt: now.Add(k.o.Interval), sweepPause: k.o.Interval},
		}
		k.terms[p] = t
	}
	return t
}

// view is the state on which a step decides.
type view struct {
	logstore.Offsets // of the local log
	policy           Policy
	at               tier.Pointer
	local            []tier.Span // the segments that have records
	pending          []tier.Span // the same, from at.Next on
	closed           int64       // the base of the active segment
	removable        int64       // total retention ends here, because the source of a mirror can have the later records
	full             bool        // the disk
	now              time.Time
}

// errOvertaken ends a step whose state is out of date. It is no failure.
var errOvertaken = errors.New("the partition has changed")

func (t *epochWorker) look() (v view, err error) {
	image, log := t.o.Set.Image(), t.p.Log()
	topic, ok := image.TopicByID(t.p.TopicID())
	if !ok || !t.p.LedLast(t.epoch) {
		return v, errOvertaken
	}
	// The pointer is read after the offsets, because it moves before the local start.
	v = view{now: t.o.Now(), Offsets: log.Offsets(), at: t.p.Tier(), policy: t.o.Policy(image, topic), full: log.Dir().Full()}
	if newest, ok := t.o.Controller.Image().TopicByID(topic.ID); !ok || int(t.p.ID()) >= len(newest.Partitions) || newest.Partitions[t.p.ID()].LeaderEpoch > t.epoch {
		return v, errOvertaken // the log has not been compared with a pointer of that epoch
	}
	if !v.policy.Enabled && !v.at.Live() {
		return v, nil
	}
	v.removable = log.Removable().Retention
	extents, err := log.Extents()
	next := max(v.at.Next(), v.LogStart)
	for _, e := range extents {
		s := tier.Span(e)
		if v.closed = s.Base; s.Bytes == 0 || s.End <= v.LogStart {
			continue
		}
		if v.local = append(v.local, s); s.End <= next {
			continue
		}
		if s.Base < next {
			if s, err = t.measure(log, s, next); err != nil {
				break
			}
		}
		v.pending = append(v.pending, s)
	}
	return v, err
}

// measure returns the part of a segment from an offset on.
func (t *epochWorker) measure(log *logstore.Log, s tier.Span, from int64) (tier.Span, error) {
	if known := t.rest.Load(); known != nil && known.Base == from && known.End == s.End {
		return *known, nil
	}
	n, err := log.ReadableBytes(from, s.End)
	if s.Base, s.Bytes = from, int64(n); err == nil {
		t.rest.Store(&s)
	}
	return s, err
}

// note updates the status, and returns how long the oldest pending record may have waited.
func (t *epochWorker) note(v view) time.Duration {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.within, t.pending = v.policy.Within, bytesOf(v.pending)
	if t.behind = v.policy.uploads() && !v.policy.holdsBack() && max(v.at.Next(), v.LogStart) < v.LastStable; !t.behind {
		t.complete = v.now
	} else if at := time.UnixMilli(v.at.Complete); at.After(t.complete) {
		t.complete = at
	}
	return v.now.Sub(t.complete)
}

func (t *epochWorker) owner() tier.Owner {
	o := t.o.Controller.Image().TierOwner()
	o.ReadOnly = o.ReadOnly || t.o.ReadOnly
	return o
}

func (t *epochWorker) checkOwner(ctx context.Context) error {
	return t.owner().Check(ctx, t.o.Bucket, t.cluster)
}

func (t *epochWorker) stamp() tier.Stamp {
	return tier.Stamp{Generation: t.owner().Generation, LeaderEpoch: int64(t.epoch), BrokerEpoch: max(t.o.BrokerEpoch(), 0), Sequence: t.sequence.Add(1)}
}

func unchanged(at tier.Pointer) tier.Pointer { return at }

// swap changes the pointer if it still has the stamp `from`, and gives the partition a leader epoch.
func (t *epochWorker) swap(ctx context.Context, from tier.Stamp, epoch int32, edit func(tier.Pointer) tier.Pointer) error {
	return t.move(ctx, t.p, t.epoch, epoch, ifStamp(from, edit))
}

func ifStamp(from tier.Stamp, edit func(tier.Pointer) tier.Pointer) pointerEdit {
	return func(at tier.Pointer) (tier.Pointer, error) {
		if at.Stamp != from {
			return at, errOvertaken
		}
		return edit(at), nil
	}
}
