package reader

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"blumfeld/broker/replica"
	"blumfeld/integration/wait"
	"blumfeld/internal/bucket/buckettest"
	"blumfeld/internal/tier"
	"blumfeld/protocol/batch"
)

const delay = 30 * time.Millisecond

// writeMixed writes overlapping transactions with unordered times in several leader epochs. It returns the first offsets of the batches.
func (s *site) writeMixed(random *rand.Rand, size int) (bases []int64) {
	var open []int64
	for id := int64(1); id < 25 || len(open) > 0; id++ {
		bases = append(bases, s.p.Log().Offsets().LogEnd)
		if random.IntN(8) == 0 {
			s.point(s.p.Tier(), 2)
		}
		if len(open) > 0 && (id >= 25 || random.IntN(2) == 0) {
			_, err := s.p.AppendMarker(replica.Marker{ProducerID: open[0], Commit: random.IntN(3) == 0}, -1)
			s.must(err)
			open = open[1:]
			continue
		}
		b := batch.NewBuilder()
		b.ProducerID, b.ProducerEpoch, b.BaseSequence, b.Transactional, open = id, 0, 0, true, append(open, id)
		for range 3 {
			b.Add(batch.Record{Timestamp: time.Now().UnixMilli() + random.Int64N(50), Value: make([]byte, size)})
		}
		v, _, err := s.p.BeginVerification(id, 0, 0, false)
		s.must(err)
		_, err = s.p.Append(b.Build(), 1, v)
		s.must(err)
	}
	return bases
}

// answers asks all that a client can ask.
func (s *site) answers() (all []string) {
	add := func(a ...any) { all = append(all, fmt.Sprintln(a...)) }
	ctx, at := s.t.Context(), s.p.Offsets()
	for offset := int64(-1); offset <= at.LogEnd+1; offset++ {
		r, err := s.p.Read(ctx, from(offset, 1))
		data, _ := r.Slice.AppendTo(nil)
		add("fetch", offset, r.Offsets, tier.Checksum(0, data), r.Slice.Aborted, err != nil, errors.Is(err, kerr.OffsetOutOfRange))
		r.Slice.Release()
	}
	for ms := range int64(52) {
		add(s.p.OffsetForTimestamp(ctx, time.Now().UnixMilli()+ms))
	}
	add(s.p.Newest(false))
	for epoch := range s.p.State().LeaderEpoch + 2 {
		add(s.p.EndOfEpoch(epoch))
		if f := from(3, 1); epoch <= s.p.State().LeaderEpoch {
			f.LastFetchedEpoch = epoch
			r, err := s.p.Read(ctx, f)
			add("diverging", epoch, r.Diverging, r.Slice.Len(), err)
			r.Slice.Release()
		}
	}
	return all
}

func TestAnswersAreThoseOfTheLocalLog(t *testing.T) {
	for seed := range uint64(30) {
		synctest.Test(t, func(t *testing.T) {
			random, size, objectBytes := rand.New(rand.NewPCG(seed, 0)), 10, 400
			if seed < 2 {
				size, objectBytes = 150_000, 3<<20 // objects have several chunks
			}
			s := newSite(t, objectBytes, 2, Options{Start: func(download func()) { download() }})
			bases := s.writeMixed(random, size)
			want := s.answers()
			s.upload(bases[2+random.IntN(len(bases)-2)])
			for i, got := range s.answers() {
				if got != want[i] {
					t.Fatalf("seed %d, local start %d, answer %d: %swant %s", seed, s.p.Log().Offsets().LogStart, i, got, want[i])
				}
			}
			if s.Downloaded.Load() == 0 || s.lent.Load() != 0 {
				t.Errorf("%d bytes downloaded, %d not released", s.Downloaded.Load(), s.lent.Load())
			}
		})
	}
}

// An open transaction keeps the markers of two others out of the bucket. Then the log is lost, and the producer that has aborted commits.
func TestMarkersThatWereNeverUploaded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t, 0, 2, Options{})
		begin := func(id int64) {
			b := batch.NewBuilder()
			b.ProducerID, b.ProducerEpoch, b.BaseSequence, b.Transactional = id, 0, 0, true
			v, _, err := s.p.BeginVerification(id, 0, 0, false)
			s.must(err)
			_, err = s.p.Append(b.Add(batch.Record{Timestamp: time.Now().UnixMilli()}).Build(), 1, v)
			s.must(err)
		}
		end := func(id int64, commit bool) {
			_, err := s.p.AppendMarker(replica.Marker{ProducerID: id, Commit: commit}, -1)
			s.must(err)
		}
		begin(1)
		begin(2)
		begin(3)
		end(1, false)
		end(2, true)
		s.upload(0)
		s.must(s.p.Log().TruncateFullyAndStartAt(0))
		s.point(s.p.Tier(), 1)
		begin(1)
		end(1, true)
		for _, local := range []int64{2, 4} {
			s.upload(local)
			for offset, want := range map[int64]string{0: "2 [{1 0}]", 2: "4 []"} {
				r, err := s.p.Read(t.Context(), from(offset, 1<<20))
				if got := fmt.Sprint(r.Slice.End(), r.Slice.Aborted); err != nil || got != want {
					t.Errorf("local start %d, offset %d: the end and the aborted are %s, want %s; %v", local, offset, got, want, err)
				}
				r.Slice.Release()
			}
		}
	})
}

func TestBadObjectIsNamed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		rechecks := 0
		s := newSite(t, 400, 2, Options{Recheck: func(*replica.Partition) { rechecks++ }})
		s.writeMixed(rand.New(rand.NewPCG(1, 0)), 10)
		end := s.p.Offsets().LogEnd
		s.upload(end)
		for _, kind := range []tier.Kind{tier.KindManifest, tier.KindPage, tier.KindAborted, tier.KindRecords} {
			key := s.keys(kind)[0]
			good, _ := s.bucket.Object(key)
			changed := slices.Clone(good)
			changed[7]++ // in a batch this is the offset, which its own checksum does not cover
			for _, bad := range [][]byte{nil, good[:len(good)-1], changed} {
				wait.Pass(2 * idleAfter)
				if s.bucket.Set(key, bad); bad == nil {
					s.bucket.Remove(key)
				}
				err := s.consume(0, end, 0)
				if all := s.Status(); !errors.Is(err, kerr.KafkaStorageError) || len(all) != 1 || !all[0].Lost || !strings.Contains(all[0].Err.Error(), key) {
					t.Fatalf("%s with %d bytes: %v, status %v", key, len(bad), err, all)
				}
				s.bucket.Set(key, good)
				wait.Pass(failedFor)
				if s.must(s.consume(0, end, 0)); len(s.Status()) > 0 {
					t.Fatalf("after the repair: %v", s.Status())
				}
			}
		}
		if rechecks != 4 {
			t.Errorf("%d rechecks for 4 missing objects", rechecks)
		}
	})
}

func TestFailureEndsWithItsCause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t, 1, 2, Options{})
		s.write(1, 10)
		s.upload(1)
		s.bucket.Remove(s.keys(tier.KindRecords)...)
		s.write(2, 10)
		s.upload(3)
		s.bucket.Before(buckettest.Fail(errors.New("down")))
		for range 100 {
			if s.consume(1, 3, 0) == nil || s.Status()[0].Lost || s.Requests.Load() != 1 {
				t.Fatalf("%v after %d requests", s.Status(), s.Requests.Load())
			}
		}
		s.bucket.Before(nil)
		wait.Pass(failedFor)
		if s.consume(0, 1, 0) == nil || s.consume(1, 3, 0) != nil || len(s.Status()) != 1 {
			t.Fatalf("the read of other objects hides a lost one: %v", s.Status())
		}
		s.must(s.uploader.DeleteRecords(t.Context(), s.p, s.p.State().LeaderEpoch, s.Status()[0].End))
		found, _, _ := s.p.OffsetForTimestamp(t.Context(), 0)
		if err := s.consume(0, 1, 0); !errors.Is(err, kerr.OffsetOutOfRange) || len(s.Status()) > 0 || found.Offset != 1 {
			t.Errorf("after the deletion: %v, %v, first offset %d", err, s.Status(), found.Offset)
		}
	})
}

func TestPointerThatLagsIsNeverOutOfRange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t, 0, 2, Options{})
		s.write(2, 10)
		s.upload(2)
		old := s.p.Tier()
		s.write(4, 10)
		s.upload(6)
		borrowed := s.p.Tier()
		borrowed.Borrowed, borrowed.End = true, 4
		for _, c := range []struct {
			at     tier.Pointer
			offset int64
		}{{tier.Pointer{}, 0}, {old, 0}, {old, 3}, {borrowed, 4}} {
			if s.point(c.at, 0); !errors.Is(s.consume(c.offset, 6, 0), kerr.KafkaStorageError) {
				t.Errorf("%+v: %v", c, s.consume(c.offset, 6, 0))
			}
		}
		if r, err := s.p.Read(t.Context(), from(2, 1<<20)); err != nil || r.Slice.End() != 4 {
			t.Errorf("a borrowed object is read up to %d: %v", r.Slice.End(), err)
		}
	})
}

func TestEarlierManifest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t, 1, 2, Options{})
		s.write(30, 10)
		s.upload(30)
		requests := func(offset int64) int64 {
			t.Helper()
			before := s.Requests.Load()
			s.must(s.consume(offset, offset+1, time.Second))
			return s.Requests.Load() - before
		}
		requests(0)
		s.write(1, 10)
		if s.upload(31); requests(0) != 0 {
			t.Error("an upload makes readers wait for its manifest")
		}
		s.must(s.uploader.DeleteRecords(t.Context(), s.p, s.p.State().LeaderEpoch, 12))
		s.upload(31) // it opens a page, and deletes it
		if requests(12); s.Failures.Load() != 1 || len(s.Status()) > 0 {
			t.Errorf("%d failures: %v", s.Failures.Load(), s.Status())
		}
		s.write(1, 10)
		s.upload(32)
		at := s.p.Tier()
		at.Adopted = true
		if s.point(at, 0); requests(12) != 1 {
			t.Error("a manifest is used across an adoption")
		}
	})
}

func TestReadAhead(t *testing.T) {
	for _, c := range []struct {
		name         string
		readers      int
		pause, limit time.Duration
		ahead        int64
	}{{"fast", 1, 0, 20 * delay, maxAhead}, {"slow", 1, 3 * delay, 904 * delay, 2}, {"together", 20, 0, 20 * delay, maxAhead}} {
		synctest.Test(t, func(t *testing.T) {
			s := newSite(t, 1, 64, Options{})
			s.write(400, 100)
			s.upload(400)
			s.delay(delay)
			began := time.Now()
			var running sync.WaitGroup
			for range c.readers {
				running.Go(func() { s.must(s.consume(0, 300, c.pause)) })
			}
			running.Wait()
			if took, chunks := time.Since(began), s.Downloaded.Load()/170; took > c.limit || chunks > 300+c.ahead {
				t.Errorf("%s: 300 chunks take %d delays and %d downloads", c.name, took/delay, chunks)
			}
		})
	}
}

// The cache has room for a fifth of the consumers, each needs two fetches for a chunk, and some never come back for theirs.
func TestConsumersTakeTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const consumers, each, size = 200, 6, 16 << 10
		var idle atomic.Bool
		s := newSite(t, 2*size+200, 64, Options{CacheBytes: 1600 << 10, Idle: func() { idle.Store(true) }})
		s.write(consumers*each, size)
		s.upload(consumers * each)
		s.delay(delay)
		began := time.Now()
		var running sync.WaitGroup
		for n := range int64(consumers) {
			running.Go(func() { s.must(s.consume(n*each, (n+1)*each-n%10/9*3, 2*delay)) })
		}
		running.Wait()
		if took, ratio := time.Since(began), float64(s.Downloaded.Load())/(consumers*each*size); took > 5*time.Second || ratio > 1.1 {
			t.Errorf("the consumers need %v, and %.2f times their bytes", took, ratio)
		}
		if wait.Pass(2 * idleAfter); s.CachedBytes() != 0 || !idle.Load() {
			t.Errorf("an idle cache has %d bytes", s.CachedBytes())
		}
	})
}

func TestIndexesDoNotFillTheMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t, 1, 2, Options{CacheBytes: 12 * leastBytes})
		s.write(200, 10)
		s.upload(200)
		s.must(s.consume(0, 200, 0))
	})
}

func TestUnsentResponseKeepsItsBytes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t, 0, 2, Options{CacheBytes: 4 << 20})
		s.write(12, 1_000_000)
		s.upload(12)
		unsent, err := s.p.Read(t.Context(), from(0, 1))
		s.must(err)
		s.must(s.consume(0, 12, 0))
		if data, _ := unsent.Slice.Mapped(); batch.Batch(data).BaseOffset() != 0 {
			t.Error("a later download has used the buffer")
		}
	})
}

func TestStalledResponses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t, 1, 2, Options{CacheBytes: 100_000})
		s.write(2, 200_000) // more than the whole cache
		s.upload(2)
		stalled, err := s.p.Read(t.Context(), from(0, 1))
		s.must(err)
		other, err := s.p.Read(t.Context(), from(1, 1))
		s.must(err)
		other.Slice.Release()
		further := from(1, 1<<20)
		further.AtLeastOne = false
		for _, want := range []bool{true, false} {
			if r, err := s.p.Fetch(further); err != nil || r.Pending != want {
				t.Errorf("a further partition of a response is held back: %v, want %v; %v", r.Pending, want, err)
			}
			stalled.Slice.Release()
		}
	})
}
