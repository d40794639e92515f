// Package snapshots owns what a running cluster does so that it can come back from its bucket: the contents and times of its snapshots, and
// the turns of the janitor. It must not know requests, or the records of users' topics.
//
// The leader of a partition uploads its offsets, share states or schemas. The broker that clients see as the controller does the rest.
package snapshots

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"blumfeld/broker/config"
	"blumfeld/broker/replica"
	"blumfeld/controller"
	"blumfeld/controller/metadata"
	"blumfeld/controller/store"
	"blumfeld/internal/bucket"
	"blumfeld/internal/lib/background"
	"blumfeld/internal/lib/backoff"
	"blumfeld/internal/tier"
	"blumfeld/internal/tier/catalog"
)

// Options configures a Manager.
type Options struct {
	NodeID     int32
	Values     func() config.Values
	Controller *controller.Controller
	Store      store.Store
	Set        *replica.Set
	Bucket     bucket.Store
	Schemas    func(context.Context) (topic [16]byte, batches []byte, err error)
	Now        func() time.Time
	MayLog     func() bool // about a failure
	Logger     *slog.Logger
}

// Manager serves one broker.
type Manager struct {
	o       Options
	cluster catalog.Cluster
	jobs    [3]job  // apart, so that none waits for another
	urgent  []int64 // a change of these numbers does not wait for the period; only Apply uses them
	uploads

	mu       sync.Mutex // also guards the errors of the jobs
	unknown  []string
	strays   []catalog.Stray     // replaced, never changed
	needless map[string][]string // the keys of old snapshots, by part
	stopped  bool
}

// The indexes of the jobs.
const (
	uploading = iota
	cleaning
	pruning
)

type job struct {
	failure  string
	share    bucket.Job
	round    func(context.Context, *metadata.Image) error
	first    time.Duration // the pause after a change, which then grows to the period; 0: always the period
	changed  chan struct{}
	stop     func()
	err      error
	failedAt time.Time
	deposed  bool // its last round has found a later owner of the bucket
}

// New returns a steward, which begins with the first Apply.
func New(o Options) *Manager {
	s := &Manager{o: o, cluster: catalog.Cluster{Bucket: o.Bucket, ID: o.Controller.Image().ClusterID()}, needless: make(map[string][]string)}
	s.jobs = [...]job{
		uploading: {failure: "cannot upload the snapshots from which the cluster could come back", share: bucket.Snapshots, round: s.upload},
		pruning:   {failure: "cannot delete old snapshots", share: bucket.Deletions, round: s.prune},
		cleaning:  {failure: "cannot delete the objects of deleted topics", share: bucket.Deletions, round: s.clean, first: config.Millis(config.RemoteLogManagerTaskIntervalMs.Of(o.Values()))},
	}
	return s
}

// Apply follows the images that the set has applied. s can be nil.
func (s *Manager) Apply(image *metadata.Image) {
	if s == nil || image.Format() < metadata.Format5 {
		return
	}
	urgent := []int64{int64(image.ControllerID()), int64(len(image.AwaitedBrokers())), image.TierOwner().Generation, int64(s.period())}
	for t := range image.Topics() {
		if image.Tiered(t) || slices.Contains(ownTopics(), t.Name) {
			urgent = append(append(urgent, t.ModRevision, t.ConfigRevision), t.Histories()...)
		}
		if len(t.Partitions) > 0 && t.Partitions[0].Copy != nil && !t.Mirrored() { // a promotion
			urgent = append(urgent, t.Partitions[0].Copy.PromotedAt)
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if slices.Equal(urgent, s.urgent) || s.stopped {
		return
	}
	s.urgent = urgent
	for i := range s.jobs {
		j := &s.jobs[i]
		if j.stop == nil {
			j.changed = make(chan struct{}, 1)
			j.stop = background.Go(func(ctx context.Context) { s.run(bucket.WithJob(ctx, j.share), j) })
		}
		j.wake()
	}
}

func (j *job) wake() {
	select {
	case j.changed <- struct{}{}:
	default:
	}
}

// Stop ends all jobs for good, and waits for them.
func (s *Manager) Stop() {
	s.mu.Lock()
	s.stopped = true
	s.mu.Unlock()
	for i := range s.jobs {
		if stop := s.jobs[i].stop; stop != nil {
			stop()
		}
	}
}

// Status is what a user should know.
type Status struct {
	Unknown   []string      // folders that are kept, although no tiered topic has them; only one broker looks for them
	Err       error         // of the last attempt to upload snapshots or to delete; never tier.ErrReadOnly
	Failing   time.Duration // for so long all attempts have failed
	Deleting  bool          // Err is about a deletion, and the snapshots go on
	TakenOver bool
}

// Status sends no request. s can be nil.
func (s *Manager) Status() Status {
	if s == nil {
		return Status{}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	status := Status{Unknown: s.unknown}
	for i := range s.jobs {
		j := &s.jobs[i]
		if j.err != nil && status.Err == nil {
			status.Err, status.Failing, status.Deleting = j.err, s.o.Now().Sub(j.failedAt), i != uploading
		}
		status.TakenOver = status.TakenOver || j.deposed
	}
	return status
}

func (s *Manager) period() time.Duration { return config.Millis(config.TierUploadMs.Of(s.o.Values())) }

func (s *Manager) run(ctx context.Context, j *job) {
	const shortest, longestRetry = time.Second, 30 * time.Second
	pause := s.period()
	for next := time.After(pause); ; {
		select {
		case <-j.changed:
			pause = cmp.Or(j.first, s.period())
		case <-next:
			pause = min(2*pause, max(j.first, s.period()))
		case <-ctx.Done():
			return
		}
		next = time.After(pause)
		if err := j.round(ctx, s.o.Controller.Image()); ctx.Err() == nil {
			if failing, again := s.note(j, err); again {
				next = time.After(min(failing, longestRetry, pause))
			}
		}
		backoff.Sleep(ctx, min(shortest, pause/2)) // many changes share one round
	}
}

// errSkip ends an upload that is for another broker or a later round.
var errSkip = errors.New("the snapshot is skipped")

// note stores the result of a round.
func (s *Manager) note(j *job, err error) (failing time.Duration, again bool) {
	deposed := errors.Is(err, tier.ErrTakenOver)
	if errors.Is(err, tier.ErrReadOnly) {
		err = nil
	}
	if err != nil && s.o.MayLog() {
		s.o.Logger.Error("tiered storage fails; the broker "+j.failure, "err", err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if err != nil && j.err == nil {
		j.failedAt = s.o.Now()
	}
	j.err, j.deposed = err, deposed
	return s.o.Now().Sub(j.failedAt), err != nil
}

// presides reports whether this broker works for the whole cluster. Rebuilt metadata first waits for the topics of all brokers.
func (s *Manager) presides(image *metadata.Image) bool {
	return image.ControllerID() == s.o.NodeID && len(image.AwaitedBrokers()) == 0
}

func (s *Manager) clean(ctx context.Context, image *metadata.Image) (err error) {
	var unknown []string
	var strays []catalog.Stray
	if s.presides(image) {
		j := s.janitor()
		j.Found = func(found catalog.Stray) { strays = append(strays, found) }
		unburied := j.Bury(ctx)
		unknown, err = j.Sweep(ctx)
		err = cmp.Or(unburied, err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(unknown) > 0 && !slices.Equal(unknown, s.unknown) {
		s.o.Logger.Warn("the bucket has objects of no tiered topic, and they are kept", "folders", len(unknown), "first", unknown[:min(len(unknown), 10)])
	}
	s.unknown, s.strays = unknown, strays
	return err
}

// prune deletes the snapshots that newer ones have made needless.
func (s *Manager) prune(ctx context.Context, _ *metadata.Image) error {
	s.mu.Lock()
	needless := maps.Clone(s.needless)
	s.mu.Unlock()
	var failed error
	for part, keys := range needless {
		err := s.o.Bucket.Delete(ctx, keys...)
		failed = cmp.Or(failed, err)
		s.mu.Lock()
		if err == nil && slices.Equal(s.needless[part], keys) {
			delete(s.needless, part)
		}
		s.mu.Unlock()
	}
	return failed
}

func (s *Manager) janitor() catalog.Janitor {
	return catalog.Janitor{Cluster: s.cluster, Controller: s.o.Controller, ReadOnly: config.TierReadOnly.Of(s.o.Values())}
}

// Strays returns those in the bucket, if this broker looks for them. It sends no request. s can be nil.
func (s *Manager) Strays() []catalog.Stray {
	if s == nil {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.strays
}

// DeleteStray deletes one of Strays.
func (s *Manager) DeleteStray(ctx context.Context, stray catalog.Stray) error {
	if err := s.janitor().DeleteStray(ctx, stray); err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.strays = slices.DeleteFunc(slices.Clone(s.strays), func(other catalog.Stray) bool { return other.Folder == stray.Folder })
	return nil
}
