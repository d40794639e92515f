// Package queuecheck is a workload for a share group with key order, retry backoff and delay. It owns the records, the
// workers' responses and the checks of each delivery, and does not depend on how the cluster runs or fails.
package queuecheck

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	keys      = 20
	backoff   = 300 * time.Millisecond
	delay     = 200 * time.Millisecond
	dueHeader = "due"
	// Each nth record of a key fails once, or has a due time in its header.
	failEvery, headerEvery = 7, 5
)

// Settings returns the group's configuration as key=value pairs.
func Settings() []string {
	return []string{
		"share.auto.offset.reset=earliest", "share.ordering=key", "share.delivery.time.header=" + dueHeader,
		fmt.Sprint("share.retry.backoff.ms=", backoff.Milliseconds()),
		fmt.Sprint("share.delivery.delay.ms=", delay.Milliseconds()),
		"share.delivery.count.limit=10", // failovers must not use up a record's deliveries
		"share.record.lock.duration.ms=60000",
	}
}

// Ledger tracks the records of one group. The zero value is ready for use, and its size does not grow.
type Ledger struct {
	mu                 sync.Mutex
	keys               [keys]progress
	produced, finished int
	retries, early     int // redeliveries after a release, and those of them that came before the backoff had ended
}

// progress describes the newest delivered record of a key.
type progress struct {
	number   int // from 1
	accepted bool
	released time.Time // zero unless the record has failed
}

// Next returns the next record. The caller must produce the records in this order.
func (l *Ledger) Next(topic string) *kgo.Record {
	l.mu.Lock()
	defer l.mu.Unlock()
	key, number := l.produced%keys, l.produced/keys+1
	l.produced++
	r := &kgo.Record{Topic: topic, Key: fmt.Append(nil, key), Value: fmt.Append(nil, number)}
	if (key+number)%headerEvery == 0 {
		due := time.Now().Add(3 * delay).UnixMilli()
		r.Headers = []kgo.RecordHeader{{Key: dueHeader, Value: fmt.Append(nil, due)}}
	}
	return r
}

// Work handles the records of a member until ctx ends or a delivery is wrong. It shares a clock with the brokers.
func (l *Ledger) Work(ctx context.Context, member *kgo.Client) error {
	for ctx.Err() == nil {
		for r := range member.PollFetches(ctx).RecordsAll() {
			status, err := l.deliver(r, time.Now())
			if err != nil {
				return fmt.Errorf("%s-%d, offset %d, record %s of key %s: %w",
					r.Topic, r.Partition, r.Offset, r.Value, r.Key, err)
			}
			r.Ack(status)
		}
	}
	return nil
}

func (l *Ledger) deliver(r *kgo.Record, now time.Time) (kgo.AckStatus, error) {
	key, keyErr := strconv.Atoi(string(r.Key))
	number, numberErr := strconv.Atoi(string(r.Value))
	if keyErr != nil || numberErr != nil || key < 0 || key >= keys {
		return 0, errors.New("nobody produced it")
	}
	if due := dueTime(r); now.Before(due) {
		return 0, fmt.Errorf("delivered %v early", due.Sub(now))
	}

	l.mu.Lock()
	defer l.mu.Unlock()
	p := &l.keys[key]
	switch {
	case number == p.number+1 && (p.accepted || p.number == 0):
		*p = progress{number: number}
	case number != p.number:
		return 0, fmt.Errorf("delivered after record %d (accepted: %t)", p.number, p.accepted)
	case p.accepted: // the acknowledgement was lost
		return kgo.AckAccept, nil
	default:
		l.retries++
		if now.Sub(p.released) < backoff {
			l.early++
		}
	}
	if (key+number)%failEvery == 0 && p.released.IsZero() {
		p.released = now
		return kgo.AckRelease, nil
	}
	p.accepted = true
	l.finished++
	return kgo.AckAccept, nil
}

func dueTime(r *kgo.Record) time.Time {
	due := r.Timestamp.Add(delay).UnixMilli()
	for _, h := range r.Headers {
		requested, _ := strconv.ParseInt(string(h.Value), 10, 64)
		due = max(due, requested)
	}
	return time.UnixMilli(due)
}

// Complete returns an error until all records have been accepted.
func (l *Ledger) Complete() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.finished < l.produced {
		return fmt.Errorf("%d of %d records are unfinished", l.produced-l.finished, l.produced)
	}
	return nil
}

// Summary describes the run, and returns an error unless most retries have waited for their backoff. The others are
// legitimate, because a release that a failure has lost starts no backoff.
func (l *Ledger) Summary() (string, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	summary := fmt.Sprintf("%d records in order, %d retries, %d of them without a backoff",
		l.finished, l.retries, l.early)
	if 2*l.early >= l.retries {
		return summary, errors.New("the retry backoff had too little effect: " + summary)
	}
	return summary, nil
}
