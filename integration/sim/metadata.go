package sim

import (
	"context"
	"slices"

	"blumfeld/controller/metadata"
	"blumfeld/controller/store"
)

// connection is the way from a process to the metadata store. It implements store.Store. The store itself is reliable: it stands for
// a quorum of voters. But requests and answers can be late or lost.
type connection struct{ p *process }

// retryAfter is the time after which a request to the store is sent again if it was lost.
const retryAfter = 300 * ms

// call runs `do` at the store and waits for the answer. A request that was lost is sent again, but the store runs it only once.
// After an error the request can still arrive.
func (s connection) call(ctx context.Context, do func()) error {
	t, c := taskOf(ctx), s.p.c
	done, answered, asked := false, false, c.store
	err := t.wait(func(wake func()) {
		var try func()
		try = func() {
			if answered || t.ended || t.deadline > 0 && c.now >= t.deadline {
				return
			}
			c.deliver(s.p.node.id, quorum, func() {
				if !done && asked == c.store {
					done, c.forced = true, t.forces
					do()
				}
				c.deliver(quorum, s.p.node.id, func() {
					answered = true
					wake()
				})
			})
			s.p.after(retryAfter, try)
		}
		try()
	})
	if err == nil && !answered {
		err = context.DeadlineExceeded
	}
	return err
}

// Txn implements store.Store.
func (s connection) Txn(ctx context.Context, conds []store.Cond, ops []store.Op) (rev int64, ok bool, err error) {
	lost := s.call(ctx, func() {
		rev, ok, err = s.p.c.store.Txn(context.Background(), conds, ops)
		s.p.c.committed(rev)
	})
	if lost != nil {
		return 0, false, lost
	}
	return rev, ok, err
}

// Range implements store.Store.
func (s connection) Range(ctx context.Context, prefix string) (kvs []store.KV, rev int64, err error) {
	lost := s.call(ctx, func() { kvs, rev, err = s.p.c.store.Range(context.Background(), prefix) })
	if lost != nil {
		return nil, 0, lost
	}
	return kvs, rev, err
}

// Watch implements store.Store. The simulation delivers changes itself: see the type `images`.
func (connection) Watch(context.Context, string, int64) <-chan store.Batch {
	panic("nothing watches the store in a simulation")
}

// Sync implements store.Store.
func (s connection) Sync(ctx context.Context) (rev int64, err error) {
	lost := s.call(ctx, func() { rev, err = s.p.c.store.Sync(context.Background()) })
	if lost != nil {
		return 0, lost
	}
	return rev, err
}

// Progress implements store.Store.
func (s connection) Progress() (term, committed int64) { return s.p.c.store.Progress() }

// Close implements store.Store.
func (connection) Close() error { return nil }

// images has the metadata that a process knows. It implements controller.Images.
type images struct {
	p       *process
	replay  *metadata.Replay // nil until the process has read the metadata
	newest  int64            // the newest revision that has arrived
	waiting []func()
}

// load reads all metadata.
func (i *images) load(ctx context.Context) error {
	kvs, rev, err := connection{i.p}.Range(ctx, metadata.Prefix)
	if err != nil {
		return err
	}
	i.replay, err = metadata.Load(kvs, rev, func(key string, err error) { i.p.c.fail("metadata key %s cannot be read: %v", key, err) })
	i.advance(i.newest) // changes can arrive before the answer
	return err
}

// advance applies the changes up to a revision.
func (i *images) advance(rev int64) {
	i.newest = max(i.newest, rev)
	if i.replay == nil || i.replay.Image().Revision() >= rev {
		return
	}
	events := i.p.c.store.Changes(metadata.Prefix, i.replay.Image().Revision()+1).Events
	n := slices.IndexFunc(events, func(e store.Event) bool { return e.ModRevision > rev })
	if n < 0 {
		n = len(events)
	}
	if n == 0 {
		return
	}
	i.replay.Apply(events[:n])
	i.p.metadataChanged()
	waiting := i.waiting
	i.waiting = nil
	for _, wake := range waiting {
		i.p.after(0, wake)
	}
}

// Image implements controller.Images.
func (i *images) Image() *metadata.Image {
	if i.replay == nil {
		return &metadata.Image{}
	}
	return i.replay.Image()
}

// Changed implements controller.Images. Nothing in a simulation waits for the channel.
func (i *images) Changed() <-chan struct{} { return nil }

// WaitRevision implements controller.Images.
func (i *images) WaitRevision(ctx context.Context, rev int64) (*metadata.Image, error) {
	for i.Image().Revision() < rev {
		if err := taskOf(ctx).wait(func(wake func()) { i.waiting = append(i.waiting, wake) }); err != nil {
			return nil, err
		}
	}
	return i.Image(), nil
}
