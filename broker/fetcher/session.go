package fetcher

import (
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/broker/replica"
	"blumfeld/broker/throttle"
	"blumfeld/internal/lib/backoff"
	"blumfeld/internal/lineage"
	"blumfeld/internal/replication"
)

// Versions of Fetch that the fetcher can use. Version 15 brought the broker epoch (KIP-903).
const (
	lowestFetch  = 15
	highestFetch = 15
)

// minPause is the first pause of a partition after an error. The pause doubles with each further error. After a change of leader
// the new leader may learn its role a little later than its followers. So the first pause is short.
const minPause = 10 * time.Millisecond

// maxQuotaWait is the longest time that a throttled partition waits before it asks the quota again. By then the rate may have
// changed.
const maxQuotaWait = time.Second

// logStartInterval is the shortest time between two checks of all partitions. Only these checks notice that this broker has deleted old records of
// an idle partition, or that its directory has failed. The leader must know this: otherwise it would send consumers to this broker for the
// deleted records (KIP-392), or take the replica back into the ISR.
const logStartInterval = 5 * time.Second

// minSaveWait is the shortest wait of a request while log starts are being saved. The next request reports them, and a DeleteRecords waits
// for this report. The wait grows with the time that the disk takes.
const minSaveWait = 5 * time.Millisecond

// Limits are the limits of a Fetch request. The comments name the broker properties.
type Limits struct {
	PartitionMaxBytes int32         // replica.fetch.max.bytes
	MaxBytes          int32         // replica.fetch.response.max.bytes
	MinBytes          int32         // replica.fetch.min.bytes
	MaxWait           time.Duration // replica.fetch.wait.max.ms
	MaxPause          time.Duration // replica.fetch.backoff.ms
	Grow              bool          // a partition that is behind may exceed PartitionMaxBytes; see size.go
}

// Session is the follower's side of a fetch session with one leader (KIP-227). It builds the requests, and passes the answers
// to the replicas. It has no clock and no network. One goroutine uses it.
type Session struct {
	limits Limits
	nodeID int32
	quota  *throttle.Quota

	partitions map[partitionKey]*partition
	// due has the partitions that may have changed since the last request. Only these are checked for the next request, so idle
	// partitions cost almost nothing. See also logStartInterval.
	due     map[partitionKey]struct{}
	checked time.Time // the last check of all partitions
	// logChanges is Options.LogChanges, and `changes` its result at the last check.
	logChanges func() int64
	changes    int64
	// paused has the partitions that are not fetched now. A pause ends at partition.resume, but not before the leader has forgotten the
	// partition. The replica may have refused the high watermark and the log start of the last answer. The leader repeats these
	// offsets only for a partition that is new in its session.
	paused map[partitionKey]*partition
	// unsaved has the partitions whose log start was not on disk at the last request. unsavedSince is the last change of their number.
	unsaved      []*replica.Partition
	unsavedSince time.Time
	sizer        sizer
	rejected     []Rejection // of the last response, without their Leader

	id    int32 // 0: the leader has no session for this broker
	epoch int32 // 0: the next request is full
	// known has the partitions in the leader's session, each with the position that was last sent.
	known map[partitionKey]Position
}

// partition is a partition of the session.
type partition struct {
	assignment
	replica Replica // nil until `open` has succeeded
	resume  time.Time
	pauses  backoff.Backoff
	grown   int32 // bytes to ask for, if they are more than Limits.PartitionMaxBytes
}

// assignment says that a partition is to be fetched from this leader.
type assignment struct {
	name      string // for log messages
	open      func() (Replica, error)
	throttled bool // the quota applies
	metered   bool // this quota or the leader's applies, so a large answer would be a burst
}

// NewSession returns a session without partitions.
func NewSession(nodeID int32, l Limits, q *throttle.Quota) *Session {
	return &Session{
		nodeID: nodeID, limits: l, quota: q,
		partitions: make(map[partitionKey]*partition),
		due:        make(map[partitionKey]struct{}),
		paused:     make(map[partitionKey]*partition),
		known:      make(map[partitionKey]Position),
	}
}

// Apply adds, changes and removes partitions.
func (s *Session) Apply(c Changes) {
	for k, a := range c {
		if a == nil {
			s.remove(k)
		} else {
			s.assign(k, *a)
		}
	}
}

// assign adds a partition. If the session already has the partition, assign replaces its assignment and ends its pause as soon as
// possible.
func (s *Session) assign(k partitionKey, a assignment) {
	if p := s.partitions[k]; p != nil {
		p.assignment, p.resume = a, time.Unix(0, 0)
		p.pauses.Reset()
	} else {
		s.partitions[k] = &partition{assignment: a, pauses: backoff.Backoff{Min: minPause, Max: s.limits.MaxPause}}
	}
	s.due[k] = struct{}{}
}

// remove removes a partition. Another broker leads it now, or this broker does not follow it any more.
func (s *Session) remove(k partitionKey) {
	delete(s.partitions, k)
	delete(s.paused, k)
	s.due[k] = struct{}{}
}

// Reset makes the next request full: it lists all partitions. This is necessary if the leader has no session, or if it is unknown
// whether the leader has seen the last request.
func (s *Session) Reset() {
	s.epoch = 0
	clear(s.known)
	for k := range s.partitions {
		s.due[k] = struct{}{}
	}
}

// Request returns the next request, or nil if there is nothing to fetch. It also returns the earliest time at which the pause of
// a partition ends. This time can be in the past. It is zero if no partition pauses.
func (s *Session) Request(now time.Time, brokerEpoch int64) (*kmsg.FetchRequest, time.Time) {
	for k, p := range s.paused {
		if _, known := s.known[k]; !known && !now.Before(p.resume) {
			delete(s.paused, k)
			s.due[k] = struct{}{}
		}
	}
	if now.Sub(s.checked) >= logStartInterval && s.logsChanged() {
		s.checked = now
		for k := range s.known {
			s.due[k] = struct{}{}
		}
	}
	wereUnsaved := len(s.unsaved)
	for _, r := range s.unsaved {
		s.due[partitionKey{r.TopicID(), r.ID()}] = struct{}{}
	}
	s.unsaved = nil
	req := kmsg.NewPtrFetchRequest()
	topics, forgotten := make(map[[16]byte]int), make(map[[16]byte]int)
	for k := range s.due {
		next, follows := s.next(k, now)
		known, has := s.known[k]
		switch {
		case follows && (!has || known != next):
			i, ok := topics[k.topic]
			if !ok {
				i = len(req.Topics)
				topics[k.topic] = i
				req.Topics = append(req.Topics, kmsg.FetchRequestTopic{TopicID: k.topic})
			}
			t := &req.Topics[i]
			t.Partitions = append(t.Partitions, s.describe(k, next))
			s.known[k] = next
		case !follows && has:
			i, ok := forgotten[k.topic]
			if !ok {
				i = len(req.ForgottenTopics)
				forgotten[k.topic] = i
				req.ForgottenTopics = append(req.ForgottenTopics, kmsg.FetchRequestForgottenTopic{TopicID: k.topic})
			}
			t := &req.ForgottenTopics[i]
			t.Partitions = append(t.Partitions, k.partition)
			delete(s.known, k)
		}
	}
	if len(s.due) > 64 {
		s.due = make(map[partitionKey]struct{}) // a cleared map keeps its size, and each later request would walk through all of it
	}
	clear(s.due)

	var resume time.Time
	for _, p := range s.paused {
		if resume.IsZero() || p.resume.Before(resume) {
			resume = p.resume
		}
	}
	if len(s.known) == 0 {
		// There is nothing to fetch. The leader would close a session without partitions, so the next request opens a new session.
		s.epoch = 0
		return nil, resume
	}
	wait := s.limits.MaxWait
	if !resume.IsZero() {
		wait = max(0, min(wait, resume.Sub(now)))
	}
	if len(s.unsaved) != wereUnsaved {
		s.unsavedSince = now
	}
	if len(s.unsaved) > 0 {
		wait = min(wait, max(minSaveWait, now.Sub(s.unsavedSince)))
	}
	s.sizer.asked = now
	replication.SetTerms(req, func(topic [16]byte, partition int32) lineage.ID { return s.known[partitionKey{topic, partition}].Term })
	req.Version = highestFetch
	req.ReplicaState.ID, req.ReplicaState.Epoch = s.nodeID, brokerEpoch
	req.MaxWaitMillis = int32((wait + time.Millisecond - 1) / time.Millisecond)
	req.MinBytes, req.MaxBytes = s.limits.MinBytes, s.limits.MaxBytes
	req.SessionID, req.SessionEpoch = s.id, s.epoch
	return req, resume
}

// Unsaved returns the replicas for which the last request has an old log start, because the new one is not on disk. The caller passes them
// to [replica.SaveFollowedStarts], and goes on fetching meanwhile.
func (s *Session) Unsaved() []*replica.Partition { return s.unsaved }

// logsChanged reports whether a log may have got a new start or has failed since the last call.
func (s *Session) logsChanged() bool {
	if s.logChanges == nil {
		return true
	}
	before := s.changes
	s.changes = s.logChanges()
	return s.changes != before
}

// next returns the position at which a partition continues. ok is false if the partition cannot be fetched now.
func (s *Session) next(k partitionKey, now time.Time) (next Position, ok bool) {
	p := s.partitions[k]
	if p == nil || s.paused[k] != nil {
		return next, false
	}
	if p.replica == nil {
		r, err := p.open()
		if err != nil {
			s.pause(k, p, now)
			return next, false
		}
		p.replica = r
	}
	if p.throttled {
		if wait := s.quota.Wait(now); wait > 0 {
			p.resume = now.Add(min(wait, maxQuotaWait))
			s.paused[k] = p
			return next, false
		}
	}
	if next, ok = nextPosition(p.replica); !ok {
		// Perhaps this replica was deleted, and the partition has a new one. This happens if a reassignment removes the replica and adds it
		// again between two requests. The session sees only the second change. So it opens the replica again after the pause.
		p.replica = nil
		s.pause(k, p, now)
	}
	if r, onDisk := p.replica.(*replica.Partition); onDisk {
		if saved := r.SavedStart(); saved < next.LogStart {
			next.LogStart, s.unsaved = saved, append(s.unsaved, r)
		}
	}
	return next, ok
}

func (s *Session) describe(k partitionKey, next Position) kmsg.FetchRequestTopicPartition {
	p := kmsg.NewFetchRequestTopicPartition()
	p.Partition, p.PartitionMaxBytes = k.partition, s.limits.PartitionMaxBytes
	if own := s.partitions[k]; s.limits.Grow && !own.metered {
		p.PartitionMaxBytes = max(p.PartitionMaxBytes, own.grown)
	}
	p.FetchOffset, p.LogStartOffset = next.Offset, next.LogStart
	p.CurrentLeaderEpoch, p.LastFetchedEpoch = next.LeaderEpoch, next.LastEpoch
	return p
}

// pause excludes a partition from the requests for a while.
func (s *Session) pause(k partitionKey, p *partition, now time.Time) {
	p.resume = now.Add(p.pauses.Next())
	s.paused[k] = p
}

// Failure is an error of one partition that did not go away.
type Failure struct {
	Partition string // topic and number
	Err       error
}

// Receive passes an answer to the replicas. An answer with a partition that is not in the session is an error. Receive returns
// the failures to report. Most errors are normal for a moment after a change of leader. So Receive reports an error only once,
// when the pause of the partition reaches its maximum. If the leader refuses the whole request, Receive returns this error in
// err.
func (s *Session) Receive(now time.Time, answer *kmsg.FetchResponse) (failures []Failure, err error) {
	s.rejected = nil
	switch err := kerr.TypedErrorForCode(answer.ErrorCode); err {
	case nil:
	case kerr.FetchSessionIDNotFound, kerr.InvalidFetchSessionEpoch, kerr.FetchSessionTopicIDError:
		s.Reset()
		return nil, nil
	default:
		s.Reset()
		return nil, err
	}
	bytes := 0
	for _, t := range answer.Topics {
		for i := range t.Partitions {
			bytes += len(t.Partitions[i].RecordBatches)
		}
	}
	growth := s.sizer.growth(now, bytes, s.limits.MaxBytes)
	finish := func(got received, err error) {
		if s.recordOutcome(now, got, err) {
			failures = append(failures, Failure{s.partitions[got.key].name, err})
		}
	}
	var unflushed []replica.Pending[received]
	for i := range answer.Topics {
		t := &answer.Topics[i]
		for j := range t.Partitions {
			k := partitionKey{t.TopicID, t.Partitions[j].Partition}
			asked, ok := s.known[k]
			p := s.partitions[k]
			if !ok || p == nil {
				s.Reset()
				return failures, fmt.Errorf("response contains partition %d of topic %x, which was not requested", k.partition, k.topic)
			}
			s.due[k] = struct{}{}
			if p.throttled {
				s.quota.Add(now, len(t.Partitions[j].RecordBatches))
			}
			if got := len(t.Partitions[j].RecordBatches); got > 0 {
				p.grown = int32(growth * float64(got))
			}
			appended, err := take(p.replica, asked, &t.Partitions[j])
			got := received{key: k, offset: asked.Offset, bytes: len(t.Partitions[j].RecordBatches)}
			if err == nil && appended.FlushDue {
				unflushed = append(unflushed, replica.Pending[received]{
					Partition: p.replica.(*replica.Partition), Appended: appended, Result: got,
				})
				continue
			}
			finish(got, err)
		}
	}
	// One sync covers all partitions, so that the next request acknowledges only durable records.
	replica.WaitAll(context.Background(), 0 /* acks */, unflushed)
	for _, u := range unflushed {
		finish(u.Result, u.Err)
	}
	switch s.id = answer.SessionID; {
	case s.id == 0:
		s.Reset() // the leader keeps no session: each request is full
	case s.epoch == math.MaxInt32:
		s.epoch = 1
	default:
		s.epoch++
	}
	return failures, nil
}

// received describes one partition of a response.
type received struct {
	key    partitionKey
	offset int64 // the fetch offset
	bytes  int
}

// recordOutcome handles the result of applying a response to one partition. It returns true once for an error that
// persists.
func (s *Session) recordOutcome(now time.Time, got received, err error) (report bool) {
	p := s.partitions[got.key]
	if err == nil {
		p.pauses.Reset()
		return false
	}
	// Each error pauses the partition, also ErrComparing. During the pause, the partition is not in the leader's session.
	// So the first response after the pause has the high watermark and the log start again, even if they have not changed.
	if errors.Is(err, replica.ErrComparing) {
		p.pauses.Reset() // the follower makes progress
	}
	before := p.pauses.Last()
	s.pause(got.key, p, now)
	persistent := p.pauses.Last() >= s.limits.MaxPause
	report = persistent && before < p.pauses.Last()
	if got.bytes > 0 && suggestsCorruption(err, persistent) {
		r := Rejection{Topic: got.key.topic, Partition: got.key.partition, Offset: got.offset, Bytes: got.bytes}
		s.rejected = append(s.rejected, r)
	}
	p.replica = nil // open it again: the log may have been closed
	return report
}
