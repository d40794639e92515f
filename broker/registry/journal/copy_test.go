package journal

import (
	"context"
	"errors"
	"log/slog"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"blumfeld/controller"
	"blumfeld/controller/metadata"
	"blumfeld/controller/store"
	"blumfeld/integration/wait"
	"blumfeld/protocol/batch"
)

// following returns a Copy that counts records. Another broker leads, and has `end` pages of one record. `before` runs before each page.
func following(t *testing.T, end *atomic.Int64, before func() error) *Copy[*atomic.Int64] {
	c := controller.New(store.NewMem(), controller.Options{NodeID: 1, Logger: slog.New(slog.DiscardHandler)})
	if err := c.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	if _, err := c.RegisterBroker(t.Context(), metadata.Broker{ID: 1, Endpoints: []metadata.Endpoint{{Listener: "A", Protocol: "PLAINTEXT", Host: "a", Port: 1}}}); err != nil {
		t.Fatal(err)
	}
	if results, _ := c.CreateTopics(t.Context(), []controller.NewTopic{{Name: metadata.SchemasTopic, Partitions: 1, ReplicationFactor: 1}}, false); results[0].Err != nil {
		t.Fatal(results[0].Err)
	}
	if _, err := c.Sync(t.Context()); err != nil {
		t.Fatal(err)
	}
	j := New(Options{NodeID: 2, Controller: c, Alone: func() bool { return false }, Fetch: func(_ context.Context, _ int32, r Request) (Page, error) {
		page := Page{Anew: r.From.Term != r.Term, Next: Position{Term: r.Term, Offset: r.From.Offset}}
		err := before()
		if r.From.Offset < end.Load() {
			b := batch.NewBuilder()
			b.Add(batch.Record{})
			page.Batches = b.Build()
			page.Next.Offset++
		}
		page.More = page.Next.Offset < end.Load()
		return page, err
	}})
	reader := NewCopy(j, func() *atomic.Int64 { return new(atomic.Int64) }, func(n *atomic.Int64, _ batch.Record) { n.Add(1) })
	t.Cleanup(reader.Close)
	return reader
}

// A load outlasts several requests, and every third page fails.
func TestLongLoadGoesOn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var end, pages atomic.Int64
		end.Store(20)
		c := following(t, &end, func() error {
			if wait.Pass(time.Second); pages.Add(1)%3 == 0 {
				return errors.New("no answer")
			}
			return nil
		})
		for requests := 1; c.Load(t.Context(), 10*time.Second) != nil; requests++ {
			if requests == 10 {
				t.Fatal("the load does not end")
			}
		}
		if n, _ := c.Newest(); n.Load() != 20 {
			t.Errorf("%d records, want 20", n.Load())
		}
	})
}

func TestLoadWaitsAgainLongAfterAFailure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var end atomic.Int64
		var down atomic.Bool
		c := following(t, &end, func() error {
			if wait.Pass(time.Millisecond); down.Load() {
				return errors.New("no answer")
			}
			return nil
		})
		for i, step := range []struct {
			down bool
			want int64
		}{{false, 1}, {true, 1}, {false, 3}} {
			wait.Pass(time.Hour)
			end.Add(1)
			down.Store(step.down)
			err := c.Load(t.Context(), time.Second)
			if n, _ := c.Newest(); err != nil || n.Load() != step.want {
				t.Errorf("step %d: %d records, %v; want %d", i, n.Load(), err, step.want)
			}
		}
	})
}

// A log from a mirror is read only up to a limit, until a resync replaces it.
func TestMirroredLogIsBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := following(t, new(atomic.Int64), nil)
		b, pages := batch.NewBuilder(), 0
		b.Add(batch.Record{Value: make([]byte, 1<<20)})
		large := b.Build()
		c.journal.o.Fetch = func(_ context.Context, _ int32, r Request) (Page, error) {
			pages++
			return Page{Anew: r.From.Term != r.Term, Next: Position{Term: r.Term}, More: r.Term.History == 1, Batches: large}, nil
		}
		for i, want := range []int{maxMirrored>>20 + 1, 1} {
			pages = 0
			o := c.journal.o.Controller
			if err := o.ChangeCopies(t.Context(), []controller.CopyChange{{Topic: termIn(o.Image()).Topic, Edit: func(s *metadata.PartitionState) { s.History++ }}}); err != nil {
				t.Fatal(err)
			}
			if err := c.CatchUp(t.Context(), time.Second); (err == nil) != (i == 1) || pages != want {
				t.Errorf("history %d: %d pages, error %v", i+1, pages, err)
			}
			wait.Pass(time.Second)
		}
	})
}
