package store

import (
	"bytes"
	"cmp"
	"context"
	"slices"
	"strings"
	"sync"
)

// Mem is a Store in memory, for tests and simulations. With Faults it fails on demand.
//
// One mutex guards everything. Each watch is a goroutine with a position in the history of transactions; Compact
// removes the beginning of that history. The goroutine of a watch ends when the watch's context ends or Close is
// called. Close waits for all these goroutines.
type Mem struct {
	faults Faults

	mu        sync.Mutex
	kvs       map[string]KV
	rev       int64
	synced    int64         // the newest revision that Sync returned; each watch must deliver a batch with at least this revision
	compacted int64         // changes before this revision are forgotten
	history   []memChange   // ascending revisions, all >= compacted
	changed   chan struct{} // closed and replaced at every change
	closed    bool
	done      chan struct{} // closed when `closed` is set
	watches   sync.WaitGroup
}

type memChange struct {
	rev    int64
	events []Event
}

// Faults are hooks into a Mem. Each hook may be nil, and each may block to cause a delay. Mem holds no lock while it
// calls a hook.
type Faults struct {
	// BeforeTxn is called before a transaction. If it returns an error, the caller gets the error and nothing is
	// applied.
	BeforeTxn func(ctx context.Context, conds []Cond, ops []Op) error
	// AfterTxn is called after a transaction. If it returns an error, the caller gets the error although the
	// transaction was applied.
	AfterTxn func(ctx context.Context, conds []Cond, ops []Op) error
	// BeforeRange is called before a Range. If it returns an error, the caller gets the error.
	BeforeRange func(ctx context.Context, prefix string) error
	// BeforeSync is called before a Sync. If it returns an error, the caller gets the error.
	BeforeSync func(ctx context.Context) error
	// BeforeDeliver is called before a watch delivers a batch. If it returns an error, the watch is closed.
	BeforeDeliver func(ctx context.Context, batch []Event) error
}

// NewMem returns an empty store without faults.
func NewMem() *Mem { return NewFaultyMem(Faults{}) }

// NewFaultyMem returns an empty store that calls f's hooks.
func NewFaultyMem(f Faults) *Mem {
	// An empty etcd is at revision 1.
	return &Mem{faults: f, kvs: make(map[string]KV), rev: 1, changed: make(chan struct{}), done: make(chan struct{})}
}

// Txn implements Store.
func (s *Mem) Txn(ctx context.Context, conds []Cond, ops []Op) (int64, bool, error) {
	if err := CheckBounds(conds, ops); err != nil {
		return 0, false, err
	}
	if err := ctx.Err(); err != nil {
		return 0, false, err
	}
	if f := s.faults.BeforeTxn; f != nil {
		if err := f(ctx, conds, ops); err != nil {
			return 0, false, err
		}
	}
	rev, ok, err := s.txn(conds, ops)
	if err != nil {
		return 0, false, err
	}
	if f := s.faults.AfterTxn; f != nil {
		if err := f(ctx, conds, ops); err != nil {
			return 0, false, err
		}
	}
	return rev, ok, nil
}

func (s *Mem) txn(conds []Cond, ops []Op) (int64, bool, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return 0, false, ErrClosed
	}
	for _, c := range conds {
		if !s.holds(c) {
			return s.rev, false, nil
		}
	}
	rev := s.rev + 1
	var events []Event
	for _, o := range ops {
		switch o.Kind {
		case OpPut:
			kv := KV{Key: o.Key, Value: bytes.Clone(o.Value), ModRevision: rev}
			s.kvs[o.Key] = kv
			events = append(events, Event{KV: kv})
		case OpDelete:
			if _, ok := s.kvs[o.Key]; ok {
				delete(s.kvs, o.Key)
				events = append(events, Event{KV: KV{Key: o.Key, ModRevision: rev}, Deleted: true})
			}
		case OpDeletePrefix:
			for _, kv := range s.sorted(o.Key) {
				delete(s.kvs, kv.Key)
				events = append(events, Event{KV: KV{Key: kv.Key, ModRevision: rev}, Deleted: true})
			}
		}
	}
	if len(events) > 0 { // as in etcd, only a transaction with changes takes a revision
		s.rev = rev
		s.history = append(s.history, memChange{rev, events})
		s.wake()
	}
	return s.rev, true, nil
}

// wake tells all watches about a change or a Sync. The caller holds mu.
func (s *Mem) wake() {
	close(s.changed)
	s.changed = make(chan struct{})
}

func (s *Mem) holds(c Cond) bool {
	kv, ok := s.kvs[c.Key]
	switch c.Kind {
	case CondExists:
		return ok
	case CondValue:
		return ok && bytes.Equal(kv.Value, c.Value)
	default:
		return kv.ModRevision == c.Rev
	}
}

func (s *Mem) sorted(prefix string) []KV {
	var kvs []KV
	for k, kv := range s.kvs {
		if strings.HasPrefix(k, prefix) {
			kvs = append(kvs, kv)
		}
	}
	slices.SortFunc(kvs, func(a, b KV) int { return strings.Compare(a.Key, b.Key) })
	return kvs
}

// Progress implements Store. Each revision counts as one log entry, and there are no elections.
func (s *Mem) Progress() (term, committed int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return 1, s.rev
}

// Range implements Store.
func (s *Mem) Range(ctx context.Context, prefix string) ([]KV, int64, error) {
	if err := ctx.Err(); err != nil {
		return nil, 0, err
	}
	if f := s.faults.BeforeRange; f != nil {
		if err := f(ctx, prefix); err != nil {
			return nil, 0, err
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return nil, 0, ErrClosed
	}
	return s.sorted(prefix), s.rev, nil
}

// Watch implements Store.
func (s *Mem) Watch(ctx context.Context, prefix string, from int64) <-chan Batch {
	ch := make(chan Batch)
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		close(ch)
		return ch
	}
	s.watches.Go(func() {
		defer close(ch)
		for delivered := int64(0); ; {
			batch, synced, wait, ok := s.since(prefix, from)
			if !ok {
				return
			}
			from = max(from, batch.Revision+1)
			if len(batch.Events) > 0 || synced > delivered {
				delivered = batch.Revision
				if f := s.faults.BeforeDeliver; f != nil && f(ctx, batch.Events) != nil {
					return
				}
				select {
				case ch <- batch:
					continue
				case <-ctx.Done():
					return
				case <-s.done:
					return
				}
			}
			select {
			case <-wait:
			case <-ctx.Done():
				return
			case <-s.done:
				return
			}
		}
	})
	return ch
}

// Changes returns the changes of keys with the prefix, beginning with the given revision. It is like a Watch that does not wait. A
// simulation decides itself when a node gets the changes. The revisions must not be compacted.
func (s *Mem) Changes(prefix string, from int64) Batch {
	batch, _, _, _ := s.since(prefix, from)
	return batch
}

// since returns the changes of keys with the prefix, beginning with the given revision. The result `synced` is the newest revision
// that Sync returned. The channel `wait` is closed when the next change or the next Sync comes. ok is false if the given revision
// was compacted or the store is closed.
func (s *Mem) since(prefix string, from int64) (batch Batch, synced int64, wait <-chan struct{}, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed || from < s.compacted {
		return Batch{}, 0, nil, false
	}
	i, _ := slices.BinarySearchFunc(s.history, from, func(c memChange, rev int64) int { return cmp.Compare(c.rev, rev) })
	for _, c := range s.history[i:] {
		for _, ev := range c.events {
			if strings.HasPrefix(ev.Key, prefix) {
				batch.Events = append(batch.Events, ev)
			}
		}
	}
	batch.Revision = s.rev
	return batch, s.synced, s.changed, true
}

// Sync implements Store.
func (s *Mem) Sync(ctx context.Context) (int64, error) {
	if err := ctx.Err(); err != nil {
		return 0, err
	}
	if f := s.faults.BeforeSync; f != nil {
		if err := f(ctx); err != nil {
			return 0, err
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return 0, ErrClosed
	}
	if s.rev > s.synced {
		s.synced = s.rev
		s.wake()
	}
	return s.rev, nil
}

// Compact forgets the changes before rev. A watch that still needs them is closed.
func (s *Mem) Compact(_ context.Context, rev int64) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return ErrClosed
	}
	rev = min(rev, s.rev)
	if rev > s.compacted {
		s.compacted = rev
		i, _ := slices.BinarySearchFunc(s.history, rev, func(c memChange, rev int64) int { return cmp.Compare(c.rev, rev) })
		s.history = slices.Clone(s.history[i:])
		s.wake()
	}
	return nil
}

// Close implements Store.
func (s *Mem) Close() error {
	s.mu.Lock()
	if !s.closed {
		s.closed = true
		close(s.done)
	}
	s.mu.Unlock()
	s.watches.Wait()
	return nil
}
