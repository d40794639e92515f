package reader

import (
	"context"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"blumfeld/broker/replica"
	"blumfeld/controller"
	"blumfeld/controller/metadata"
	"blumfeld/controller/store"
	"blumfeld/internal/bucket/buckettest"
	"blumfeld/internal/lib/backoff"
	"blumfeld/internal/tier"
	"blumfeld/internal/tier/uploader"
	"blumfeld/logstore"
	"blumfeld/logstore/vfs"
	"blumfeld/protocol/batch"
)

// site is a leader with one partition. It needs fake time.
type site struct {
	*Reader
	t        *testing.T
	p        *replica.Partition
	set      *replica.Set
	c        *controller.Controller
	uploader *uploader.Uploader
	bucket   *buckettest.Mem // its hooks apply only to the reader
}

func newSite(t *testing.T, objectBytes, pageEntries int, o Options) *site {
	s, meta, logger := &site{t: t, bucket: new(buckettest.Mem)}, store.NewMem(), slog.New(slog.DiscardHandler)
	o.Bucket, o.Now, o.Logger = s.bucket, time.Now, logger
	s.Reader, s.c = New(o), controller.New(meta, controller.Options{NodeID: 1})
	dir, err := logstore.OpenDir(vfs.NewMem(nil), "/data", logstore.DirOptions{NodeID: 1, Logger: logger, Manual: true})
	s.must(err)
	s.must(s.c.Start(t.Context()))
	_, err = s.c.RegisterBroker(t.Context(), metadata.Broker{ID: 1})
	s.must(err)
	_, rev := s.c.AdoptTopics(t.Context(), []controller.AdoptedTopic{{Name: "t", LeaderEpochs: []int32{1}}})
	image, err := s.c.WaitRevision(t.Context(), rev)
	s.must(err)
	config := logstore.DefaultConfig()
	config.Tiered = true
	s.set = replica.NewSet(replica.SetOptions{
		NodeID: 1, Dirs: []*logstore.Dir{dir}, Logger: logger, Remote: s.Reader, RecoveryThreads: func(*metadata.Image) int { return 1 },
		Settings: func(*metadata.Image, *metadata.Topic) replica.Settings { return replica.Settings{Log: config} },
		Newest:   func() (*metadata.Image, <-chan struct{}) { return s.c.Image(), nil },
	})
	t.Cleanup(func() {
		s.Stop()
		s.set.Stop()
		s.c.Close()
		meta.Close()
		s.must(dir.Close())
	})
	s.set.Apply(image)
	s.p, err = s.set.Get("t", 0)
	s.must(err)
	none := uploader.Limits{Ms: -1, Bytes: -1}
	s.uploader = uploader.New(uploader.Options{
		NodeID: 1, BrokerEpoch: func() int64 { return 1 }, Set: s.set, Controller: s.c, Bucket: s.bucket.View(),
		Interval: time.Second, PageEntries: pageEntries, ObjectBytes: objectBytes, Now: time.Now, Logger: logger,
		Policy: func(*metadata.Image, *metadata.Topic) uploader.Policy {
			return uploader.Policy{Enabled: true, Total: none, Local: none}
		},
	})
	s.upload(0)
	return s
}

func (s *site) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

// write appends batches with one record each.
func (s *site) write(batches, size int) {
	for range batches {
		_, err := s.p.Append(batch.NewBuilder().Add(batch.Record{Timestamp: 1, Value: make([]byte, size)}).Build(), 1, replica.Verification{})
		s.must(err)
	}
}

// upload uploads all stable records, and moves the local start.
func (s *site) upload(local int64) {
	s.t.Helper()
	var err error
	for more := true; more; s.must(err) {
		more, err = s.uploader.Copy(s.t.Context(), s.p)
	}
	s.must(s.uploader.Sweep(s.t.Context(), s.p))
	_, err = s.p.DeleteRecordsBefore(local)
	s.must(err)
}

// point replaces the pointer, and skips some leader epochs.
func (s *site) point(at tier.Pointer, epochs int32) {
	epoch := s.p.State().LeaderEpoch
	s.must(s.c.MoveTier(s.t.Context(), s.p.TopicID(), 0, epoch, epoch+epochs, func(tier.Pointer) (tier.Pointer, error) { return at, nil }))
	s.set.Apply(s.c.Image())
}

func (s *site) delay(d time.Duration) {
	s.bucket.Before(func(ctx context.Context, _ buckettest.Call) error { backoff.Sleep(ctx, d); return ctx.Err() })
}

func (s *site) keys(kind tier.Kind) []string {
	return slices.DeleteFunc(s.bucket.Keys(""), func(key string) bool { return !strings.HasSuffix(key, string(kind)) })
}

func from(offset int64, maxBytes int) replica.FetchParams {
	return replica.FetchParams{Offset: offset, MaxBytes: maxBytes, AtLeastOne: true, ReadCommitted: true, ReplicaID: -1, CurrentLeaderEpoch: -1, LastFetchedEpoch: -1}
}

// consume reads one batch at a time, with a pause after each.
func (s *site) consume(offset, end int64, pause time.Duration) error {
	for offset < end {
		r, err := s.p.Read(s.t.Context(), from(offset, 1))
		if err != nil {
			return err
		}
		if data, _ := r.Slice.Mapped(); batch.Batch(data).BaseOffset() != offset || s.CachedBytes() > s.limit {
			s.t.Errorf("offset %d: got %d, and the cache has %d bytes", offset, batch.Batch(data).BaseOffset(), s.CachedBytes())
		}
		offset = r.Slice.End()
		r.Slice.Release()
		backoff.Sleep(s.t.Context(), pause)
	}
	return nil
}
