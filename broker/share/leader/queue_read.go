package leader

import (
	"errors"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"blumfeld/broker/internal/committed"
	"blumfeld/broker/replica"
	"blumfeld/broker/share"
	"blumfeld/broker/share/internal/chunk"
	"blumfeld/internal/queue"
	"blumfeld/logstore"
	"blumfeld/protocol/batch"
)

const (
	// maxQueueResponseBytes limits the records in a response. They are copies on the heap, not ranges of a file.
	maxQueueResponseBytes = 1 << 20
	// readAheadBytes is how much of the log one fetch reads before it delivers the records that are ready.
	readAheadBytes = 1 << 20
	// maxDecoders limits the memory for decompression.
	maxDecoders = 8
)

var (
	errUnreadable = errors.New("the records cannot be read yet")
	errTrimmed    = errors.New("the log start offset has advanced")
)

// queueRead is one call of Partition.Read for a queue. It runs while `reading` is held.
type queueRead struct {
	p         *Partition
	q         *queueState
	a         *share.Acquisition
	onlyLocal bool

	chunk     *chunk.Chunk // the last one that was used
	bytesRead int
	pending   bool // see replica.FetchResult
}

func (p *Partition) readQueue(q *queueState, a *share.Acquisition, request Read) (Records, error) {
	offsets := p.replica.Offsets()
	// Cached records need no log read, which would check this. The offsets are a leader's only if it passes afterwards.
	if err := p.replica.CheckLeader(p.epoch); err != nil {
		return Records{}, err
	}
	r := &queueRead{p: p, q: q, a: a, onlyLocal: request.onlyLocal}
	r.trim(offsets.LogStart)
	if !r.begin() {
		return Records{}, nil
	}
	readErr := r.readAhead(visibleEnd(offsets, q.view.readCommitted))
	response := chunk.Response{MaxBytes: request.MaxBytes}
	acquireErr := r.acquire(&response)
	maxWait := r.finish()
	r.sweep()

	if len(a.Acquired) > 0 {
		return p.sent(replica.SliceOf(response.Batches()), a), nil
	}
	for _, err := range []error{acquireErr, readErr} {
		if err != nil && err != errUnreadable {
			return Records{maxWait: maxWait}, err
		}
	}
	return Records{pending: r.pending, maxWait: maxWait}, nil
}

func visibleEnd(offsets logstore.Offsets, readCommitted bool) int64 {
	if readCommitted {
		return offsets.LastStable
	}
	return offsets.HighWatermark
}

// trim finishes the records that retention or DeleteRecords has removed.
func (r *queueRead) trim(logStart int64) {
	p := r.p
	p.mu.Lock()
	start := p.window.Start()
	deleted := r.q.Trim(logStart)
	r.q.deleted.add(deleted, r.a.Now)
	p.mu.Unlock()
	if deleted > 0 {
		p.leader.DeletedRecords.Add(deleted)
		p.leader.Logger.Warn("records were deleted before the share group processed them",
			"group", p.key.Group, "topic", p.replica.Topic(), "partition", p.key.Partition,
			"from", start, "to", logStart, "records", deleted)
	}
}

// begin reports whether the member can get records. A backoff keeps a queue loaded after its members have left, so the
// group may have been reset since. A new member therefore waits for the result of the check.
func (r *queueRead) begin() bool {
	r.p.mu.Lock()
	defer r.p.mu.Unlock()
	last, known := r.q.lastDelivery[r.a.Member]
	if !known {
		r.q.lastDelivery[r.a.Member] = time.Time{}
	}
	r.q.Advance(r.a.Now)
	isNew := last.IsZero()
	return !isNew || !r.p.checking
}

// readAhead adds the records below end to the window, as far as it has room.
func (r *queueRead) readAhead(end int64) error {
	p, q := r.p, r.q
	for {
		p.mu.Lock()
		from, room := q.Unread(q.limit)
		enough := r.bytesRead >= readAheadBytes && q.Ready() > 0
		p.full = !room
		p.mu.Unlock()
		if !room || from >= end || enough {
			return nil
		}
		c, err := r.chunkAt(from)
		if err == errTrimmed {
			continue
		}
		if err != nil {
			return err
		}
		if err := r.add(c, from); err != nil {
			return err
		}
	}
}

func (r *queueRead) add(c *chunk.Chunk, from int64) error {
	p, q := r.p, r.q
	first, _ := c.Find(from)
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.err != nil {
		return p.err
	}
	invalid := q.Add(queue.Read{
		BatchStart: c.BatchStart, End: c.End, Records: c.Records[first:], Invisible: c.Invisible, Now: r.a.Now,
	}, q.limit)
	q.invalidTimes.add(invalid, r.a.Now)
	p.leader.InvalidTimes.Add(invalid)
	q.account()
	return nil
}

// acquire gives the member the records that are ready. It copies each one before it is acquired, so that a failed read
// costs no delivery.
func (r *queueRead) acquire(response *chunk.Response) error {
	p, q := r.p, r.q
	r.applyQuota()
	// Records that were evicted from the cache can each be in a different batch.
	readLimit := r.bytesRead + readAheadBytes
	for len(r.a.Acquired) == 0 || r.bytesRead < readLimit {
		p.mu.Lock()
		offset, ok := p.window.NextQueued(r.a)
		err := p.err
		p.mu.Unlock()
		if err != nil || !ok {
			return err
		}
		c, err := r.chunkAt(offset)
		if err == errTrimmed {
			continue
		}
		if err != nil {
			return err
		}
		i, found := c.Find(offset)
		if found && !response.Fits(c, i) {
			return nil
		}
		p.mu.Lock()
		if !found {
			q.Drop(offset, offset+1)
		} else if p.window.AcquireQueued(r.a, offset) {
			response.Add(c, i)
		}
		p.mu.Unlock()
	}
	return nil
}

// applyQuota limits the member to its share of the free keys.
func (r *queueRead) applyQuota() {
	p, q := r.p, r.q
	if !q.view.rules.Ordered {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	demand := queue.Demand{Members: max(len(q.lastDelivery), 1), Busy: q.Holds(r.a.Member)}
	for _, member := range p.waiters {
		if demand.Busy && !q.Holds(member) {
			demand.Idle++
		}
	}
	r.a.MaxRecords = min(r.a.MaxRecords, demand.Quota(q.Ready()))
}

// finish sets the alarm and saves the offsets that the read has archived. It returns Records.maxWait.
func (r *queueRead) finish() (maxWait time.Duration) {
	p, q, a := r.p, r.q, r.a
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.err != nil {
		return 0
	}
	if p.next == nil && p.window.Unsaved() {
		p.save()
	}
	p.armAt(q.nextDue(a.Now))
	if len(a.Acquired) > 0 {
		q.lastDelivery[a.Member] = a.Now
		p.armAt(a.Now.Add(a.Config.Lock))
		return 0
	}
	if q.Holds(a.Member) {
		return queue.MaxWait(a.Now.Sub(q.lastDelivery[a.Member]))
	}
	return 0
}

// sweep removes the finished records from the cache.
func (r *queueRead) sweep() {
	if r.bytesRead == 0 || !r.q.chunks.NeedsSweep() {
		return
	}
	r.p.mu.Lock()
	unfinished, end := r.q.Unfinished()
	r.p.mu.Unlock()
	r.q.chunks.Sweep(func(offset int64) bool {
		_, found := slices.BinarySearch(unfinished, offset)
		return found || offset >= end
	})
}

// chunkAt returns the chunk that covers the offset, from the cache or from the log.
func (r *queueRead) chunkAt(offset int64) (*chunk.Chunk, error) {
	if r.chunk.Covers(offset) {
		return r.chunk, nil
	}
	c, limit := r.q.chunks.Get(offset)
	if c != nil {
		r.chunk = c
		return c, nil
	}
	got, err := r.p.replica.Fetch(replica.FetchParams{
		Offset: offset, MaxBytes: 1, AtLeastOne: true, ReadCommitted: r.q.view.readCommitted,
		ReplicaID: -1, CurrentLeaderEpoch: r.p.epoch, LastFetchedEpoch: -1, OnlyLocal: r.onlyLocal,
	})
	if errors.Is(err, kerr.OffsetOutOfRange) && offset < got.Offsets.LogStart {
		r.trim(got.Offsets.LogStart)
		return nil, errTrimmed
	}
	if err != nil {
		return nil, err
	}
	defer got.Slice.Release()
	if got.Slice.Len() == 0 {
		r.pending = r.pending || got.Pending
		return nil, errUnreadable
	}
	r.chunk, err = r.decode(got.Slice, offset, limit)
	if err != nil {
		return nil, err
	}
	r.q.chunks.Put(r.chunk)
	return r.chunk, nil
}

// decode returns the records of the first batch in s, within the offsets [first, limit).
func (r *queueRead) decode(s replica.Slice, first, limit int64) (*chunk.Chunk, error) {
	stored, err := s.AppendVerified(nil)
	if err != nil {
		return nil, err
	}
	b, _, err := batch.Next(stored)
	if err != nil || b.LastOffset() < first {
		return nil, kerr.CorruptMessage
	}
	r.bytesRead += len(b)
	filter := committed.NewFilter(s.Aborted)
	if !filter.IsVisible(b) {
		return chunk.Invisible(b, first), nil
	}
	decoders := r.p.leader.decoders
	decoders <- struct{}{}
	defer func() { <-decoders }()
	return chunk.Decode(b, first, limit, r.q.view.rules, r.a.Now)
}
