package sim

import (
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/broker/replica"
)

// waiter is a request that waits at a broker: a Produce until its records are committed, or a Fetch until there are more records.
type waiter struct {
	commits []commit // of a Produce
	seen    int      // value of process.changes when the request arrived
	finish  func()
	planned bool
}

// commit is a log end that the high watermark has to reach.
type commit struct {
	partition *replica.Partition
	epoch     int32
	end       int64
}

// await calls `finish` when the request can be answered, or after its timeout. Now and then await calls `finish` too early, as a
// test: the handler must not acknowledge records that are not committed.
func (p *process) await(req kmsg.Request, finish func()) {
	w := &waiter{seen: p.changes}
	w.finish = func() {
		if w.finish != nil {
			w.finish = nil
			finish()
		}
	}
	limit := time.Duration(0)
	switch req := req.(type) {
	case *kmsg.ProduceRequest:
		limit = time.Duration(req.TimeoutMillis) * ms
		for _, t := range req.Topics {
			for _, in := range t.Partitions {
				if partition := p.partition(place{t.TopicID, in.Partition}); partition != nil {
					w.commits = append(w.commits, commit{partition, partition.State().LeaderEpoch, partition.Log().Offsets().LogEnd})
				}
			}
		}
		if p.c.rng.IntN(30) == 0 {
			limit = p.c.latency()
		}
	case *kmsg.DeleteRecordsRequest:
		p.after(time.Duration(req.TimeoutMillis)*ms, finish)
		return
	case *kmsg.FetchRequest:
		limit = time.Duration(req.MaxWaitMillis) * ms
	}
	p.waiters = append(p.waiters, w)
	p.after(limit, func() {
		if w.finish != nil {
			w.finish()
		}
	})
}

// ready reports whether the request can probably be answered.
func (w *waiter) ready(p *process) bool {
	for _, c := range w.commits {
		if c.partition.Log().Offsets().HighWatermark < c.end && c.partition.CheckLeader(c.epoch) == nil {
			return false
		}
	}
	return len(w.commits) > 0 || p.changes > w.seen
}

// wake answers the requests that are ready.
func (p *process) wake() {
	left := p.waiters[:0]
	for _, w := range p.waiters {
		switch {
		case w.finish == nil || w.planned:
		case w.ready(p):
			w.planned = true
			p.after(p.c.latency(), func() {
				if w.finish != nil {
					w.finish()
				}
			})
		default:
			left = append(left, w)
		}
	}
	clear(p.waiters[len(left):])
	p.waiters = left
}
