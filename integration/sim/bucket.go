package sim

import (
	"context"
	"errors"
	"time"

	"blumfeld/internal/bucket"
	"blumfeld/internal/bucket/buckettest"
)

// outage is a fault of the object store.
type outage struct {
	kind     Fault
	until    time.Duration
	requests bucket.Kind // of StoreRefuses and StoreStalls
}

var (
	errStore     = errors.New("the store fails")
	errThrottled = errors.New("the store asks for fewer requests")
)

// refusal is the error of StoreRefuses.
type refusal struct{ requests bucket.Kind }

func (r refusal) Error() string { return "the store refuses " + nameOf(r.requests) }

func nameOf(k bucket.Kind) string {
	return [...]string{bucket.KindGet: "reads", bucket.KindPut: "writes", bucket.KindList: "lists", bucket.KindDelete: "deletes"}[k]
}

func kindOf(call buckettest.Call) bucket.Kind {
	switch call.Op {
	case buckettest.Put:
		return bucket.KindPut
	case buckettest.List, buckettest.Folders:
		return bucket.KindList
	case buckettest.Delete:
		return bucket.KindDelete
	}
	return bucket.KindGet
}

// disturbStore begins an outage for one node or for all.
func (c *cluster) disturbStore(kind Fault, n *node, duration time.Duration) {
	all := c.rng.IntN(2) == 0
	c.note("broker %d: %s for %v, for all brokers: %t", n.id, kind, duration, all)
	o := outage{kind: kind, until: min(c.now+duration, c.faultsUntil)}
	if kind == StoreRefuses || kind == StoreStalls {
		o.requests = bucket.Kind(c.rng.IntN(int(bucket.KindDelete) + 1))
		c.note("this concerns the %s", nameOf(o.requests))
	}
	for _, other := range c.nodes {
		if all || other == n {
			other.outage = o
		}
	}
}

func (p *process) suffers(kind Fault) bool {
	return p.node.outage.kind == kind && p.c.now < p.node.outage.until
}

// connectBucket returns the way from a process to the object store.
func (p *process) connectBucket() *buckettest.Mem {
	c, view := p.c, p.c.tiering.bucket.View()
	view.Before(func(_ context.Context, call buckettest.Call) error {
		if c.running.ended || p.suffers(StoreDown) || p.suffers(StoreFull) && call.Op == buckettest.Put {
			return errStore
		}
		if call.Op == c.running.avoids {
			c.fail("on broker %d, uploads and deletions wait for each other: %s of %s", p.node.id, call.Op, call.Key)
		}
		if err := p.admit(kindOf(call)); err != nil {
			return err
		}
		err := p.travel()
		if err != nil && call.Land != nil && c.rng.IntN(3) > 0 {
			c.landLater(call)
		}
		return err
	})
	view.After(func(_ context.Context, call buckettest.Call) error {
		c.landed(call)
		return p.travel()
	})
	return view
}

// admit applies the faults that depend on the kind or the rate of requests.
func (p *process) admit(requests bucket.Kind) error {
	switch c, hit := p.c, p.node.outage.requests == requests; {
	case hit && p.suffers(StoreRefuses):
		return refusal{requests}
	case hit && p.suffers(StoreStalls):
		return c.running.wait(func(wake func()) { p.after(min(3*time.Second, p.node.outage.until-c.now), wake) })
	case p.suffers(StoreThrottles):
		if c.now < c.tiering.throttledUntil {
			return errThrottled
		}
		c.tiering.throttledUntil = max(c.tiering.throttledUntil, c.now-time.Second) + 100*ms // it saves up for a second
	}
	return nil
}

// travel takes a call to the store, or its answer back. Downloads have a context of their own, so it cannot use taskOf.
func (p *process) travel() error {
	c, delay := p.c, time.Duration(p.c.rng.Int64N(int64(5*ms)))
	if p.suffers(StoreSlow) {
		delay *= 200
	} else if c.now < c.faultsUntil && c.rng.IntN(4) == 0 {
		delay = c.latency()
	}
	if err := c.running.wait(func(wake func()) { p.after(delay, wake) }); err != nil {
		return err
	}
	if p.suffers(StoreFlaky) && c.rng.IntN(8) == 0 {
		return errStore
	}
	return nil
}

// landLater lets a failed write take effect at any time until the faults end.
func (c *cluster) landLater(call buckettest.Call) {
	rollbacks := c.tiering.rollbacks
	c.after(time.Duration(c.rng.Int64N(int64(max(c.faultsUntil-c.now, ms))))>>c.rng.IntN(6), func() {
		if rollbacks == c.tiering.rollbacks { // no stamp can exceed a write of which neither the bucket nor a disk has a trace
			c.note("a failed call arrives at the bucket")
			call.Land()
			c.landed(call)
		}
	})
}

// landed checks a call that has had its effect.
func (c *cluster) landed(call buckettest.Call) {
	switch t := c.tiering; call.Op {
	case buckettest.Put:
		c.note("bucket: put %s", call.Key)
		data, _ := t.bucket.Object(call.Key)
		if before, ok := t.written[call.Key]; ok && before != string(data) {
			c.fail("%s gets a second content", call.Key)
		}
		t.written[call.Key] = string(data)
	case buckettest.Delete:
		c.note("bucket: delete %s", call.Key)
		for _, h := range c.living() {
			if h.named[call.Key] {
				c.fail("%s is deleted, but the pointer of %s leads to it", call.Key, c.name(h.at))
			}
		}
	}
}
