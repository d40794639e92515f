//go:build long

package s3

import (
	"bytes"
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"blumfeld/internal/bucket"
	"blumfeld/internal/bucket/buckettest"
	"blumfeld/internal/lib/backoff"
)

var seeds = flag.Int("seeds", 12, "the number of seeds of TestRandomFaults")

// TestRandomFaults lets many callers use a store whose fault changes every few seconds. A seed fixes the faults and the calls, but not the
// jitter of the pauses. Odd seeds have the pool of a command.
//
//   - No answer is wrong, and a call that has succeeded has had its effect.
//   - A command fails only for a missing right, and a broker's call only for a fault of its own kind of request, or a pause.
//   - No request arrives during a Retry-After for its kind.
//   - When the faults have ended, all calls succeed.
func TestRandomFaults(t *testing.T) {
	for seed := range uint64(*seeds) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			inSite(t, func(t *testing.T, s *site) {
				rng := rand.New(rand.NewPCG(seed, 0))
				w := &faultyStore{site: s, rng: rand.New(rand.NewPCG(seed, 1)), command: seed%2 == 1}
				if w.command {
					s.o.Pool = bucket.NewCommandPool(func(error) {})
				}
				if rng.IntN(2) == 0 {
					s.fake.Policy, s.o.KMSKeyID = buckettest.Policy{Encryption: "aws:kms", KMSKey: "k", ListPrefix: "p/"}, "k"
				}
				w.spared = []buckettest.Op{"", "", buckettest.Put, buckettest.Delete}[rng.IntN(4)]
				s.expect(s.put(), "") // a command does not wait for a store that has never answered
				s.mem.Before(w.before)
				s.mem.After(w.after)
				var callers sync.WaitGroup
				for n := range uint64(12) {
					c := &caller{faultyStore: w, rng: rand.New(rand.NewPCG(seed, 2+n)), folder: fmt.Sprint(n, "/")}
					callers.Go(func() { c.run(bucket.WithJob(t.Context(), bucket.Job(n%4))) })
				}
				for range 8 {
					w.change(rng)
					backoff.Sleep(t.Context(), time.Duration(1+rng.IntN(20))*time.Second)
				}
				w.set(fault{})
				backoff.Sleep(t.Context(), 2*otherPatience)
				w.calm.Store(true)
				callers.Wait()
			})
		})
	}
}

// fault hits some requests of one kind, or of all.
type fault struct {
	err     error
	op      buckettest.Op
	percent int
	late    bool // after the effect
}

type faultyStore struct {
	*site
	command bool
	spared  buckettest.Op // has no fault in this run
	calm    atomic.Bool

	mu     sync.Mutex
	rng    *rand.Rand
	fault  fault
	pauses map[buckettest.Op][2]time.Time // the beginning and the end of the last Retry-After
}

var errHang = errors.New("no answer")

func (w *faultyStore) change(rng *rand.Rand) {
	errs := []error{nil, buckettest.ErrDenied, buckettest.ErrCut, buckettest.ErrInternal, errHang, buckettest.Throttled(0), buckettest.Throttled(3 * time.Second), buckettest.Throttled(30 * time.Second)}
	ops := []buckettest.Op{"", "", buckettest.Put, buckettest.Get, buckettest.List, buckettest.Delete}
	f := fault{err: errs[rng.IntN(len(errs))], op: ops[rng.IntN(len(ops))], percent: []int{10, 50, 100}[rng.IntN(3)]}
	if f.late = f.err == buckettest.ErrCut && rng.IntN(2) == 0; f.err == nil {
		w.fake.ForgetConnections()
	}
	w.set(f)
}

func (w *faultyStore) set(f fault) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.fault = f
}

func (w *faultyStore) before(ctx context.Context, c buckettest.Call) error {
	err := w.hit(c, false)
	if err == errHang {
		return buckettest.Hang(ctx, c)
	}
	return err
}

func (w *faultyStore) after(_ context.Context, c buckettest.Call) error { return w.hit(c, true) }

func (w *faultyStore) hit(c buckettest.Call, late bool) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if c.Op == buckettest.ReadAt {
		c.Op = buckettest.Get
	}
	now, f := time.Now(), w.fault
	if pause := w.pauses[c.Op]; now.After(pause[0]) && now.Before(pause[1]) {
		w.t.Errorf("%s %s arrives %v before the end of Retry-After", c.Op, c.Key, pause[1].Sub(now))
	}
	if f.late != late || c.Op == w.spared || f.op != "" && f.op != c.Op || w.rng.IntN(100) >= f.percent {
		return nil
	}
	if transient, ok := errors.AsType[*bucket.Transient](f.err); ok && transient.RetryAfter > 0 {
		if w.pauses == nil {
			w.pauses = map[buckettest.Op][2]time.Time{}
		}
		w.pauses[c.Op] = [2]time.Time{now, now.Add(transient.RetryAfter)}
	}
	return f.err
}

// caller has a folder of its own. It writes each key once, and the content of an object is its key.
type caller struct {
	*faultyStore
	rng      *rand.Rand
	folder   string
	written  int
	mustWork bool
}

func (c *caller) run(ctx context.Context) {
	for last := 10; last > 0; backoff.Sleep(ctx, time.Duration(c.rng.IntN(6000))*time.Millisecond) {
		if c.mustWork = c.calm.Load(); c.mustWork {
			last--
		}
		c.step(ctx)
	}
}

func (c *caller) step(ctx context.Context) {
	key := fmt.Sprint(c.folder, c.rng.IntN(c.written+1))
	_, exists := c.mem.Object("p/" + key)
	switch c.rng.IntN(5) {
	case 0:
		key, c.written = fmt.Sprint(c.folder, c.written), c.written+1
		err := c.Put(ctx, key, bytes.NewReader([]byte(key)), int64(len(key)))
		data, _ := c.mem.Object("p/" + key)
		c.judge(buckettest.Put, key, err, string(data) == key)
	case 1:
		data, err := c.Get(ctx, key, 100)
		c.judgeRead(key, err, exists, string(data) == key)
	case 2:
		data := make([]byte, 2)
		err := c.ReadAt(ctx, key, data, 1)
		c.judgeRead(key, err, exists, string(data) == key[1:3])
	case 3:
		var keys []string
		err := c.List(ctx, c.folder, func(o bucket.Object) error { keys = append(keys, "p/"+o.Key); return nil })
		c.judge(buckettest.List, c.folder, err, slices.Equal(keys, c.mem.Keys("p/"+c.folder)))
	case 4:
		err := c.Delete(ctx, []string{key, c.folder + "never"}[:1+c.rng.IntN(2)]...)
		_, exists = c.mem.Object("p/" + key)
		c.judge(buckettest.Delete, key, err, !exists)
	}
}

func (c *caller) judgeRead(key string, err error, exists, right bool) {
	if errors.Is(err, bucket.ErrNotFound) {
		err, right = nil, !exists
	}
	c.judge(buckettest.Get, key, err, right)
}

func (c *caller) judge(op buckettest.Op, key string, err error, right bool) {
	refused, _ := errors.AsType[*refusal](err)
	denied, paused := refused != nil && refused.is("AccessDenied"), refused != nil && refused.retryAfter > 0
	switch {
	case err == nil && !right:
		c.t.Errorf("%s %s has a wrong result", op, key)
	case err != nil && (c.mustWork || c.command && !denied || op == c.spared && !paused || errors.Is(err, bucket.ErrCorrupt)):
		c.t.Errorf("%s: %v", op, err)
	}
}
