package copier

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"math"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"blumfeld/broker/replica"
	"blumfeld/controller"
	"blumfeld/controller/metadata"
	"blumfeld/controller/store"
	"blumfeld/internal/lib/background"
	"blumfeld/internal/mirror"
	"blumfeld/logstore"
	"blumfeld/logstore/vfs"
	"blumfeld/protocol/batch"
)

// site is one broker that mirrors a fakeSource, in fake time.
type site struct {
	*Copier
	t      *testing.T
	source *fakeSource
	halt   func()
	config atomic.Pointer[logstore.Config] // of the copy, from the next poll on
}

// eachSource runs a test for a source with topic ids, and for one without.
func eachSource(t *testing.T, spec mirror.Spec, test func(*site)) {
	for name, id := range map[string][16]byte{"ids": {7}, "names": {}} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { test(newSite(t, spec, id)) })
		})
	}
}

func newSite(t *testing.T, spec mirror.Spec, id [16]byte) *site {
	config := logstore.DefaultConfig()
	config.Compact, config.Delete, config.DeleteRetentionMs, config.MinCleanableRatio = true, false, sourceRetention.Milliseconds(), 0
	s := &site{t: t, source: &fakeSource{id: id, epoch: 3, config: config, down: true}}
	s.config.Store(&config)
	logger, kv := slog.New(slog.DiscardHandler), store.NewMem()
	dir, err := logstore.OpenDir(vfs.NewMem(nil), "/data", logstore.DirOptions{NodeID: 1, Logger: logger, Manual: true})
	s.must(err)
	c := controller.New(kv, controller.Options{NodeID: 1})
	s.must(c.Start(t.Context()))
	_, err = c.RegisterBroker(t.Context(), metadata.Broker{ID: 1})
	s.must(err)
	s.must(c.ChangeMirrors(t.Context(), func(*metadata.Image) ([]store.Cond, []store.Op, error) {
		value, err := json.Marshal(spec)
		return nil, []store.Op{store.Put(metadata.MirrorKey("m"), value)}, err
	}))
	_, rev := c.Image().Mirrors().Get("m")
	s.must(c.MirrorTopics(t.Context(), "m", rev, []controller.MirroredTopic{{Name: "t", ID: id, LeaderEpochs: []int32{0}, ReplicationFactor: 1}})[0])
	set := replica.NewSet(replica.SetOptions{
		NodeID: 1, Dirs: []*logstore.Dir{dir}, Logger: logger, RecoveryThreads: func(*metadata.Image) int { return 1 },
		Settings: func(*metadata.Image, *metadata.Topic) replica.Settings {
			return replica.Settings{Log: *s.config.Load()}
		},
	})
	t.Cleanup(func() {
		s.halt()
		set.Stop()
		c.Close()
		kv.Close()
		s.must(dir.Close())
	})
	s.start(Options{NodeID: 1, Set: set, Controller: c, Logger: logger, Open: func(mirror.Spec, []byte) (Source, error) { return s.source, nil }})
	return s
}

func (s *site) start(o Options) {
	s.Copier = New(o)
	s.halt = background.Go(func(ctx context.Context) {
		defer s.Stop()
		for ctx.Err() == nil {
			changed, image := o.Controller.Changed(), o.Controller.Image()
			o.Set.Apply(image)
			s.Apply(image)
			select {
			case <-changed:
			case <-ctx.Done():
			}
		}
	})
}

func (s *site) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

// after changes the source in one step, and gives the copier a minute.
func (s *site) after(change func(*fakeSource)) {
	s.source.change(func() { s.source.down = false; change(s.source) })
	<-time.After(time.Minute)
}

// afterOutage is `after` for a broker that was down meanwhile.
func (s *site) afterOutage(d time.Duration, change func(*fakeSource)) {
	s.halt()
	<-time.After(d)
	s.source.change(func() { s.source.down = true })
	s.start(s.o)
	s.after(change)
}

func (s *site) partition() *replica.Partition {
	p, err := s.o.Set.Get("t", 0)
	s.must(err)
	return p
}

func (s *site) edit(e edit) {
	s.must(s.o.Controller.ChangeCopies(s.t.Context(), []controller.CopyChange{{Topic: s.partition().TopicID(), Edit: e}}))
	<-time.After(time.Minute)
}

// poll gives the copy the source's configuration.
func (s *site) poll() {
	s.source.change(func() { s.config.Store(new(s.source.config)) })
	s.partition().Log().SetConfig(*s.config.Load())
}

// tidy lets the copy's retention and compaction remove all that they can.
func (s *site) tidy() {
	log, now := s.partition().Log(), time.Now().UnixMilli()
	_, err := log.Roll(now)
	s.must(err)
	_, err = log.Retain(now)
	s.must(err)
	logstore.NewCleaner(s.o.Logger).CleanDirtiest(s.t.Context(), []*logstore.Log{log},
		logstore.CleanerConfig{DedupeBufferBytes: 1 << 16, LoadFactor: 0.9, MaxBytesPerSecond: math.MaxFloat64})
}

func (s *site) batches() (all []batch.Batch) {
	s.t.Helper()
	p := s.partition()
	s.must(replica.ReadBatches(s.t.Context(), p.Log, p.Offsets().HighWatermark, func(b batch.Batch) error { all = append(all, bytes.Clone(b)); return nil }))
	return all
}

func (s *site) want(start, end int64, reason mirror.Stop) {
	s.t.Helper()
	p := s.partition()
	if at, stop := p.Offsets(), mirror.Stop(p.State().Copy.Stop); at.LogStart != start || at.HighWatermark != end || stop != reason {
		s.t.Fatalf("offsets %+v and stop %q, want %d to %d and %q; %+v", at, stop, start, end, reason, s.Progress("m"))
	}
}

func (s *site) wantSameBytes() {
	s.t.Helper()
	if p := s.Progress("m")[0]; !bytes.Equal(slices.Concat(s.batches()...), slices.Concat(s.source.batches...)) || p.Reached != s.source.end || p.Trouble != "" {
		s.t.Fatalf("the copy is not the source's log: %+v", p)
	}
}

func (s *site) produce() (replica.Appended, error) {
	return s.partition().Append(batch.NewBuilder().Add(batch.Record{Timestamp: time.Now().UnixMilli(), Key: []byte("k")}).Build(), -1, replica.Verification{})
}

func abc(s *fakeSource) { s.write("a", "b", "c") }

func TestCopyKeepsBatchesAndStaysAheadInEpochs(t *testing.T) {
	eachSource(t, mirror.Spec{}, func(s *site) {
		s.after(abc)
		s.after(func(f *fakeSource) { f.epoch = 500_000; abc(f) })
		s.afterOutage(time.Hour, abc)
		s.wantSameBytes()
		if _, err := s.produce(); !errors.Is(err, replica.ErrMirrored) || s.partition().State().LeaderEpoch <= 500_000 {
			s.t.Fatalf("a write gets %v in %+v", err, s.partition().State())
		}
		s.after(func(f *fakeSource) { f.named = 0 })
		if s.halt(); s.source.named > 0 {
			s.t.Fatalf("%d fetches have named the idle partition", s.source.named)
		}
	})
}

func TestSourceThatDoesNotContinueTheLog(t *testing.T) {
	for name, c := range map[string]struct {
		reason mirror.Stop
		change func(*fakeSource)
	}{
		"lost its tail":            {mirror.Diverged, func(f *fakeSource) { f.truncate(2); f.epoch++ }},
		"lost its tail, and grew":  {mirror.Diverged, func(f *fakeSource) { f.truncate(2); f.epoch++; abc(f) }},
		"the same in one epoch":    {mirror.Diverged, func(f *fakeSource) { f.truncate(2); abc(f) }},
		"the same in one batch":    {mirror.Diverged, func(f *fakeSource) { f.truncate(2); f.add(batch.NewBuilder(), "c", "d") }},
		"began its epochs again":   {mirror.Diverged, func(f *fakeSource) { f.truncate(0); f.epoch = 0; abc(f); abc(f) }},
		"deleted uncopied records": {mirror.Deleted, func(f *fakeSource) { abc(f); f.remove(0, 4); f.start = 4 }},
	} {
		t.Run(name, func(t *testing.T) {
			eachSource(t, mirror.Spec{}, func(s *site) {
				s.after(abc)
				s.after(c.change)
				s.want(0, 3, c.reason)
				s.afterOutage(time.Second, abc)
				s.want(0, 3, c.reason)

				s.edit(func(p *metadata.PartitionState) { *p = s.o.Controller.NewCopy(*p, "m", p.Copy.OwnID, 0) })
				s.wantSameBytes()
				if strays, err := s.o.Set.Dirs()[0].Strays(); err != nil || len(strays) != 1 || strays[0].Bytes == 0 {
					s.t.Fatalf("the old log is not kept: %v, %v", strays, err)
				}
			})
		})
	}
}

func TestTopicWithAnotherID(t *testing.T) {
	eachSource(t, mirror.Spec{}, func(s *site) {
		s.after(abc)
		s.after(func(f *fakeSource) { f.id, f.asked = [16]byte{8}, nil; abc(f) })
		if s.partition().State().Copy.OwnID { // the source was updated to a version with ids
			s.want(0, 6, "")
		} else {
			s.want(0, 3, mirror.Recreated)
		}
	})
}

// Old metadata says that a promoted log is still copied.
func TestLogWithOwnEpochIsNotContinued(t *testing.T) {
	eachSource(t, mirror.Spec{}, func(s *site) {
		s.after(abc)
		old := s.partition().State().Copy
		s.edit(func(p *metadata.PartitionState) { Seal(p, Cut{End: 3, SourceEnd: 3}) })
		s.edit(func(p *metadata.PartitionState) { p.Copy, p.LeaderEpoch = old, p.LeaderEpoch+1 })
		s.after(abc)
		s.want(0, 3, mirror.Diverged)
	})
}

func TestHolesStopOnlyALateCopy(t *testing.T) {
	holes := func(f *fakeSource) { abc(f); f.remove(f.end-2, f.end-1) }
	eachSource(t, mirror.Spec{}, func(s *site) {
		s.afterOutage(2*sourceRetention, holes) // an empty log can miss nothing
		<-time.After(sourceRetention)
		s.afterOutage(sourceRetention/2, holes)
		s.afterOutage(2*sourceRetention, abc)
		s.want(0, 9, "")
		s.afterOutage(2*sourceRetention, holes)
		s.want(0, 9, mirror.Purged)
	})
}

func TestSlowFirstCopyStops(t *testing.T) {
	eachSource(t, mirror.Spec{Rate: 20}, func(s *site) {
		s.after(func(f *fakeSource) { f.write(make([]string, 300)...); f.remove(290, 291) })
		if got := s.Progress("m")[0].Bytes; got < 1100 || got > 1300 {
			s.t.Fatalf("%d bytes in a minute, at 20 a second", got)
		}
		<-time.After(2 * sourceRetention)
		s.want(0, 290, mirror.Purged)
	})
}

func TestLogStart(t *testing.T) {
	inside := func(f *fakeSource) { f.end = 1 << 40; f.add(batch.NewBuilder(), "a", "b", "c"); f.start = f.end - 2 }
	const base = 1 << 40
	eachSource(t, mirror.Spec{}, func(s *site) {
		s.after(inside)
		s.afterOutage(time.Second, func(f *fakeSource) { f.start = f.end })
		s.after(abc)
		s.want(base+1, base+6, "")
	})
	eachSource(t, mirror.Spec{FollowStart: mirror.Patterns{"*"}}, func(s *site) {
		s.after(inside)
		s.after(func(f *fakeSource) { f.start++ }) // while idle
		s.want(base+2, base+3, "")
		s.afterOutage(time.Second, func(f *fakeSource) { f.epoch++; abc(f); f.start = f.end - 1 })
		s.want(base+5, base+6, "")
	})
}

func TestSince(t *testing.T) {
	eachSource(t, mirror.Spec{Since: time.Date(2000, 1, 1, 0, 30, 0, 0, time.UTC).UnixMilli()}, func(s *site) {
		s.source.change(func() { abc(s.source) })
		s.afterOutage(time.Hour, abc)
		s.want(3, 6, "")
	})
}

func TestSealOfTheFirstVersionPassesAnEmptyTail(t *testing.T) {
	eachSource(t, mirror.Spec{}, func(s *site) {
		s.after(func(f *fakeSource) { abc(f); f.remove(1, 3) })
		s.edit(func(p *metadata.PartitionState) { Seal(p, Cut{End: 1, SourceEnd: 3}) })
		if at, err := s.produce(); err != nil || at.BaseOffset != 3 || s.partition().State().Copy.Cut != 3 {
			s.t.Fatalf("the first write: %+v, %v", at, err)
		}
	})
}

func TestForcedPromotionAbortsOpenTransactions(t *testing.T) {
	eachSource(t, mirror.Spec{}, func(s *site) {
		s.after(func(f *fakeSource) {
			w := batch.NewBuilder()
			w.Transactional, w.ProducerID, w.ProducerEpoch, w.BaseSequence = true, 5, 0, 0
			abc(f)
			f.add(w, "open")
		})
		s.edit(func(p *metadata.PartitionState) { Seal(p, Cut{SourceEnd: 9, Forced: true}) })
		s.after(abc)
		c, at := s.partition().State().Copy, s.partition().Offsets()
		if c.ReadOnly() || c.Cut != 4 || at.LastStable != 5 || at.LogEnd != 5 || !slices.Equal(c.Aborted, []metadata.AbortedTxn{{ProducerID: 5, FirstOffset: 3}}) {
			s.t.Fatalf("%+v at %+v", c, at)
		}
	})
}

func TestFailingLaneClosesItsSession(t *testing.T) {
	eachSource(t, mirror.Spec{}, func(s *site) {
		s.after(abc)
		s.after(func(f *fakeSource) { f.epoch = mirror.MaxEpoch + 1; abc(f) })
		s.want(0, 3, "")
		if s.halt(); s.source.asked != nil {
			s.t.Fatal("the source still has the fetch session")
		}
	})
}
