package share

import (
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
)

// Acknowledgement is the answer of a member for a range of records. Types has one type for all records, or one type for each record.
type Acknowledgement struct {
	First, Last int64
	Types       []int8
}

// The types of an acknowledgement.
const (
	Gap     int8 = 0 // the log has no record with this offset
	Accept  int8 = 1
	Release int8 = 2 // the member has not processed the record; any member can get it again
	Reject  int8 = 3 // the member says that no member can process the record
	Renew   int8 = 4 // the member needs more time (KIP-1222)
)

// Acknowledge applies the acknowledgements of a member. After an error it has changed nothing. The error is INVALID_REQUEST if the Window is
// not empty and ends before one of the records. In all other cases it is INVALID_RECORD_STATE, for example if another member has one of the
// records. As in Kafka, Acknowledge ignores records before the Window: perhaps the member has sent the same request twice.
//
// Acknowledge does not check the Types. So the caller has to make sure that each Types has one element, or one for each record, and that
// all types are valid.
func (w *Window) Acknowledge(member string, acks []Acknowledgement, c *Config, now time.Time) error {
	if err := w.checkAll(member, acks, c); err != nil {
		return err
	}
	for i := range acks {
		a := &acks[i]
		for from := max(a.First, w.start); from <= a.Last; {
			kind, to := a.Types[0], a.Last+1
			if len(a.Types) > 1 {
				kind, to = a.Types[from-a.First], from+1
				for to <= a.Last && a.Types[to-a.First] == kind {
					to++
				}
			}
			w.update(from, to, func(p *progress) { p.acknowledge(kind, c, now) })
			from = to
		}
	}
	return nil
}

func (w *Window) checkAll(member string, acks []Acknowledgement, c *Config) error {
	last := w.start - 1
	for i := range acks {
		a := &acks[i]
		if a.Last < w.start {
			continue
		}
		if err := w.check(member, a, last, c); err != nil {
			return err
		}
		last = a.Last
	}
	return nil
}

// Redeliverable reports whether valid acknowledgements accept a record, and Leave would give up no record of the member.
func (w *Window) Redeliverable(member string, acks []Acknowledgement, c *Config) bool {
	for i := range w.runs {
		if r := &w.runs[i]; r.state == acquired && r.member == member && r.count >= c.MaxDeliveries {
			return false
		}
	}
	accepts := func(a Acknowledgement) bool { return a.Last >= w.start && slices.Contains(a.Types, Accept) }
	return slices.ContainsFunc(acks, accepts) && w.checkAll(member, acks, c) == nil
}

// refuse returns an error with Kafka's message and error code for the member.
func refuse(code *kerr.Error, message string) error { return fmt.Errorf("%s: %w", message, code) }

var errNotAcquired = refuse(kerr.InvalidRecordState, "The offset cannot be acknowledged. The offset is not acquired.")

// check returns an error if the member cannot acknowledge the records. The previous acknowledgement of the request ends with the offset
// `previous`.
func (w *Window) check(member string, a *Acknowledgement, previous int64, c *Config) error {
	first, end := max(a.First, w.start), w.end()
	switch {
	case end == w.start:
		return refuse(kerr.InvalidRecordState, "Batch record not found. The request batch offsets are not found in the cache.")
	case a.First >= end:
		return refuse(kerr.InvalidRequest, "Batch record not found. The first offset in request is past acquired records.")
	case a.Last >= end:
		return refuse(kerr.InvalidRequest, "Batch record not found. The last offset in request is past acquired records.")
	case first <= previous:
		return errNotAcquired
	}
	for i := w.find(first); i < len(w.runs) && w.first(i) <= a.Last; i++ {
		if r := &w.runs[i]; r.state != acquired {
			return errNotAcquired
		} else if r.member != member {
			return refuse(kerr.InvalidRecordState, "Member is not the owner of batch record")
		}
	}
	if !c.Renew {
		for _, kind := range a.Types {
			if kind == Renew {
				return refuse(kerr.InvalidRecordState, "Renewing acquisition locks is not enabled for the group.")
			}
		}
	}
	return nil
}

func (p *progress) acknowledge(kind int8, c *Config, now time.Time) {
	switch kind {
	case Renew:
		p.until = now.Add(c.Lock)
	case Release:
		p.fail(c, now)
	case Accept:
		*p = progress{state: Acknowledged, count: p.count, unsaved: true}
	case Reject:
		p.giveUp(c)
		p.rejected = c.DeadLetters
	default:
		*p = progress{state: Archived, count: p.count, unsaved: true}
	}
}

// release makes an acquired record Available. After c.MaxDeliveries deliveries it gives the record up instead.
func (p *progress) release(c *Config) {
	if p.count >= c.MaxDeliveries {
		p.giveUp(c)
		return
	}
	*p = progress{state: Available, count: p.count, unsaved: true}
}

// fail releases a record whose processing has failed, and starts its retry backoff.
func (p *progress) fail(c *Config, now time.Time) {
	p.release(c)
	p.backOff(c, now)
}

func (p *progress) backOff(c *Config, since time.Time) {
	if backoff := c.Queue.BackoffAfter(int(p.count)); p.state == Available && backoff > 0 {
		p.until = since.Add(backoff)
	}
}

// giveUp makes sure that no member gets the record again.
func (p *progress) giveUp(c *Config) {
	*p = progress{state: Archived, count: p.count, unsaved: true}
	if c.DeadLetters {
		p.state = Archiving
	}
}

// Leave releases all records of a member, without a backoff. It reports whether the member had records.
func (w *Window) Leave(member string, c *Config) (released bool) {
	held := func(p *progress) bool { return p.state == acquired && p.member == member }
	return w.all(held, func(p *progress) { p.release(c) })
}

// Expire ends the locks and retry backoffs that have run out. It reports whether there were any.
func (w *Window) Expire(c *Config, now time.Time) (released bool) {
	expired := func(p *progress) bool { return !p.until.IsZero() && !p.until.After(now) }
	return w.all(expired, func(p *progress) {
		if p.state == acquired {
			p.fail(c, now)
			return
		}
		p.until = time.Time{}
	})
}

// RestartBackoffs starts the backoff of every record that has failed before, because backoffs are not stored. Call it
// after Load. It reports whether there were such records.
func (w *Window) RestartBackoffs(c *Config, since time.Time) bool {
	failed := func(p *progress) bool { return p.state == Available && p.count > 0 }
	return c.Queue.Backoff > 0 && w.all(failed, func(p *progress) { p.backOff(c, since) })
}

// WakeAt returns the time at which the next lock or retry backoff ends. It returns the zero time if there is none.
func (w *Window) WakeAt() (t time.Time) {
	for i := range w.runs {
		if until := w.runs[i].until; !until.IsZero() && (t.IsZero() || until.Before(t)) {
			t = until
		}
	}
	return t
}
