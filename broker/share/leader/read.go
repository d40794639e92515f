package leader

import (
	"errors"
	"fmt"
	"io"
	"math"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"blumfeld/broker/internal/committed"
	"blumfeld/broker/replica"
	"blumfeld/broker/share"
	"blumfeld/protocol/batch"
)

// Read asks for records for a member.
type Read struct {
	Member     string
	Config     *Config
	MaxBytes   int // the first batch is returned even if it is larger
	MaxRecords int
	Exact      bool // see share.Acquisition
	BatchSize  int

	onlyLocal bool
}

// Records are the records that a member has got. The caller must release the Slice. The batches of the Slice can also contain other records,
// which the member must ignore.
type Records struct {
	Slice    replica.Slice
	Acquired []share.Acquired

	pending bool          // see replica.FetchResult
	maxWait time.Duration // if not 0, the fetch must not wait for longer; see queue.MaxWait
}

// Read gives records to a member. The result is empty if there are no records now, or if the state of the share partition is still being
// loaded. The error is NOT_LEADER_OR_FOLLOWER if the share partition belongs to an old leader epoch. It can also be an error of
// [replica.Partition.Fetch] or of the store.
func (p *Partition) Read(r Read) (Records, error) {
	p.reading.Lock()
	defer p.reading.Unlock()
	a := &share.Acquisition{Member: r.Member, Now: p.leader.Now(), Config: &r.Config.Config, MaxRecords: r.MaxRecords, Exact: r.Exact, BatchSize: r.BatchSize}
	q, isQueue, err := p.configure(r.Config)
	if q != nil {
		return p.readQueue(q, a, r)
	}
	if isQueue {
		return Records{}, err
	}
	for {
		from, ok, err := p.begin(a)
		if err != nil || !ok {
			return Records{}, err
		}
		got, err := p.replica.Fetch(replica.FetchParams{
			Offset: from, MaxBytes: r.MaxBytes, AtLeastOne: true, ReadCommitted: r.Config.ReadCommitted,
			ReplicaID: -1, CurrentLeaderEpoch: p.epoch, LastFetchedEpoch: -1, OnlyLocal: r.onlyLocal,
		})
		if errors.Is(err, kerr.OffsetOutOfRange) {
			if from < got.Offsets.LogStart {
				p.moveStart(got.Offsets.LogStart)
				continue
			}
			// A mirror or an administrator has set the start beyond the log end. The group waits for that offset.
			return Records{}, nil
		}
		if err != nil || got.Slice.Len() == 0 {
			return Records{pending: got.Pending}, err
		}
		if err := p.acquire(a, &got.Slice); err != nil {
			got.Slice.Release()
			return Records{}, err
		}
		if len(a.Acquired) > 0 {
			return p.sent(got.Slice, a), nil
		}
		// These batches have only records that the group does not need, for example the records of an aborted transaction. Read the next ones.
		got.Slice.Release()
	}
}

// sent counts the result of an acquisition as traffic, and returns it.
func (p *Partition) sent(s replica.Slice, a *share.Acquisition) Records {
	var records int64
	for _, run := range a.Acquired {
		records += run.Last - run.First + 1
	}
	p.replica.Traffic().Sent(s.Len(), records)
	return Records{Slice: s, Acquired: a.Acquired}
}

// Available returns how many bytes of the log a member could read now. It is 0 if no member can get a record. For a
// queue it satisfies any MinBytes, because more records may become ready only after the ready ones are processed.
func (p *Partition) Available(c *Config) int {
	if c.Queue.Enabled() {
		return math.MaxInt32
	}
	a := &share.Acquisition{Config: &c.Config, MaxRecords: 1}
	from, ok, err := p.begin(a)
	if err != nil || !ok {
		return 0
	}
	n, _ := p.replica.Available(replica.FetchParams{Offset: from, ReadCommitted: c.ReadCommitted, ReplicaID: -1})
	return n
}

// begin returns the offset from which the member has to read.
func (p *Partition) begin(a *share.Acquisition) (from int64, ok bool, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.err != nil || p.window == nil {
		return 0, false, p.err
	}
	from, ok = p.window.Begin(a)
	p.full = !ok
	return from, ok, nil
}

func (p *Partition) moveStart(offset int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.window.MoveStart(offset)
}

// acquire gives the member the records of s that it can get. It cuts s down to the batches that contain these records.
func (p *Partition) acquire(a *share.Acquisition, s *replica.Slice) error {
	buf := headers.Get().(*[headerBytes]byte)
	defer headers.Put(buf)
	h := headerReader{s: *s, buf: buf[:0]}
	filter := committed.NewFilter(s.Aborted)
	from, to := -1, 0 // the range of the Slice that has records for the member
	for more := true; more && h.pos < s.Len(); {
		at := h.pos
		b, err := h.next()
		if err != nil && from >= 0 {
			break // the member gets the records before the damage
		}
		if err != nil {
			return err
		}
		skip := filter.Aborted(b)
		p.mu.Lock()
		if p.err != nil {
			p.mu.Unlock()
			return p.err
		}
		before := total(a.Acquired)
		if skip {
			p.window.Skip(a, b.BaseOffset(), b.LastOffset())
		} else {
			more = p.window.Acquire(a, b.BaseOffset(), b.LastOffset())
		}
		if total(a.Acquired) > before {
			if from < 0 {
				from = at
				p.armAt(a.Now.Add(a.Config.Lock))
			}
			to = h.pos
		}
		p.mu.Unlock()
	}
	if from >= 0 {
		s.Cut(from, to)
	}
	return nil
}

// total returns a number that grows whenever the member gets more records. The number is the offset after the last acquired record.
func total(acquired []share.Acquired) (last int64) {
	if n := len(acquired); n > 0 {
		return acquired[n-1].Last + 1
	}
	return 0
}

// headerBytes is the size of the buffer for the headers of batches. The first read has only firstRead bytes, because most members need only
// one or two batches.
const (
	headerBytes = 16 << 10
	firstRead   = 512
)

var headers = sync.Pool{New: func() any { return new([headerBytes]byte) }}

// headerReader reads the headers of the batches in a Slice.
type headerReader struct {
	s    replica.Slice
	pos  int    // position of the next batch
	at   int    // position of buf[0]
	buf  []byte // bytes of the last read
	want int    // size of the last read
}

// next returns the header of the next batch, without its records. It is valid until the next call.
func (h *headerReader) next() (batch.Batch, error) {
	if h.pos < h.at || h.pos+batch.HeaderSize > h.at+len(h.buf) {
		h.want = min(max(2*h.want, firstRead), headerBytes)
		n, err := h.s.ReadAt(h.buf[:min(h.want, h.s.Len()-h.pos)], int64(h.pos))
		if err != nil && err != io.EOF {
			return nil, err
		}
		h.at, h.buf = h.pos, h.buf[:n]
	}
	p := h.buf[h.pos-h.at:]
	size, err := batch.SizeOf(p)
	if err != nil || len(p) < batch.HeaderSize || size < batch.HeaderSize {
		return nil, fmt.Errorf("record batch at byte %d of %d: %w", h.pos, h.s.Len(), kerr.CorruptMessage)
	}
	h.pos += size
	return batch.Batch(p[:batch.HeaderSize]), nil
}
