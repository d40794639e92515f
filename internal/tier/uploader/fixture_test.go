package uploader

import (
	"bytes"
	"errors"
	"log/slog"
	"slices"
	"testing"
	"time"

	"blumfeld/broker/replica"
	"blumfeld/controller"
	"blumfeld/controller/metadata"
	"blumfeld/controller/store"
	"blumfeld/internal/bucket/buckettest"
	"blumfeld/internal/tier"
	"blumfeld/logstore"
	"blumfeld/logstore/vfs"
	"blumfeld/protocol/batch"
)

// leader is one broker with one partition. A batch has one record, a segment three batches, and a page two objects.
type leader struct {
	*Uploader
	t       *testing.T
	p       *replica.Partition
	store   store.Store
	disk    *vfs.Mem
	bucket  *buckettest.Mem
	folder  tier.Folder
	policy  Policy
	now     time.Time
	written [][]byte // by offset
}

const batchBytes = 170

func newLeader(t *testing.T) *leader {
	none, logger := Limits{-1, -1}, slog.New(slog.DiscardHandler)
	l := &leader{
		t: t, store: store.NewMem(), bucket: new(buckettest.Mem), now: time.Unix(1_700_000_000, 0),
		policy: Policy{Enabled: true, Total: none, Local: Limits{-1, 1}, Within: 1000 * time.Hour},
	}
	now := func() time.Time { return l.now }
	l.disk = vfs.NewMem(nil)
	dir, err := logstore.OpenDir(l.disk, "/data", logstore.DirOptions{NodeID: 1, Logger: logger, Manual: true, Now: now})
	l.must(err)
	c := controller.New(l.store, controller.Options{NodeID: 1})
	l.must(c.Start(t.Context()))
	_, err = c.RegisterBroker(t.Context(), metadata.Broker{ID: 1})
	l.must(err)
	_, err = c.ProveTier(t.Context(), tier.Identity{}, tier.Identity{Store: "s"}, tier.Proof{Standing: tier.Shared, Store: "s"})
	l.must(err)
	created, rev := c.AdoptTopics(t.Context(), []controller.AdoptedTopic{{Name: "t", LeaderEpochs: []int32{0}}})
	l.must(created[0].Err)
	image, err := c.WaitRevision(t.Context(), rev)
	l.must(err)
	config := logstore.DefaultConfig()
	config.Tiered, config.SegmentBytes = true, 3*batchBytes
	set := replica.NewSet(replica.SetOptions{
		NodeID: 1, Dirs: []*logstore.Dir{dir}, Logger: logger, RecoveryThreads: func(*metadata.Image) int { return 1 },
		Settings: func(*metadata.Image, *metadata.Topic) replica.Settings { return replica.Settings{Log: config} },
		Newest:   func() (*metadata.Image, <-chan struct{}) { return c.Image(), nil },
	})
	t.Cleanup(func() {
		set.Stop()
		c.Close()
		l.store.Close()
		l.must(dir.Close())
	})
	set.Apply(image)
	l.p, err = set.Get("t", 0)
	l.must(err)
	l.folder = tier.PartitionPrefix(image.ClusterID(), metadata.FormatID(l.p.TopicID()), 0)
	l.Uploader = New(Options{
		NodeID: 1, BrokerEpoch: func() int64 { return 1 }, Set: set, Controller: c, Bucket: l.bucket, Interval: time.Second, PageEntries: 2,
		Policy: func(*metadata.Image, *metadata.Topic) Policy { return l.policy }, Now: now, Logger: logger,
	})
	return l
}

func (l *leader) must(err error) {
	l.t.Helper()
	if err != nil {
		l.t.Fatal(err)
	}
}

func (l *leader) write(n int) {
	for range n {
		b := batch.NewBuilder()
		b.Add(batch.Record{Timestamp: l.now.UnixMilli(), Value: make([]byte, 100)})
		built := b.Build()
		_, err := l.p.Append(built, 1, replica.Verification{})
		l.must(err)
		l.written = append(l.written, built)
	}
}

func (l *leader) copyOnce() error {
	_, err := l.Copy(l.t.Context(), l.p)
	return err
}

func (l *leader) wantFailedCopy() {
	l.t.Helper()
	if err := l.copyOnce(); !errors.Is(err, errDown) {
		l.t.Fatalf("Copy returned %v, want %v", err, errDown)
	}
}

// isPut reports whether a call writes an object of the given kind for the partition.
func (l *leader) isPut(c buckettest.Call, kind tier.Kind) bool {
	_, got, ok := l.folder.Parse(c.Key)
	return c.Op == buckettest.Put && ok && got == kind
}

// prove records the result of this broker's store verification.
func (l *leader) prove(s tier.Standing) {
	l.t.Helper()
	id := l.o.Controller.Image().TierIdentity()
	_, err := l.o.Controller.ProveTier(l.t.Context(), id, id, tier.Proof{Standing: s, Store: id.Store})
	l.must(err)
}

// settle runs a minute of rounds, and returns the error of the status.
func (l *leader) settle() error {
	for range 30 {
		l.now = l.now.Add(2 * time.Second)
		l.o.Set.Apply(l.o.Controller.Image())
		l.must(l.Trim(l.t.Context(), l.p))
		_, _ = l.Copy(l.t.Context(), l.p) // the status has the errors
		_ = l.Sweep(l.t.Context(), l.p)
	}
	return l.Status()[0].Err
}

// restartWith begins a new process, whose metadata has this pointer.
func (l *leader) restartWith(at tier.Pointer) {
	epoch := l.p.State().LeaderEpoch
	l.must(l.move(l.t.Context(), l.p, epoch, epoch, func(tier.Pointer) (tier.Pointer, error) { return at, nil }))
	l.Uploader = New(l.o)
}

func (l *leader) wantOffsets(start, local, uploaded int64) {
	l.t.Helper()
	got := [...]int64{l.p.Offsets().LogStart, l.p.Log().Offsets().LogStart, l.p.Tier().End}
	if want := [...]int64{start, local, uploaded}; got != want {
		l.t.Fatalf("start, local start and uploaded end are %v, want %v", got, want)
	}
}

// want settles. Then the bucket must have exactly the objects of the manifest, with the written bytes.
func (l *leader) want(start, local, uploaded int64) {
	l.t.Helper()
	l.must(l.settle())
	l.wantOffsets(start, local, uploaded)
	m, err := l.folder.Manifest(l.t.Context(), l.bucket, l.p.Tier().Stamp)
	l.must(err)
	named := []string{l.folder.Key(m.Stamp, tier.KindManifest)}
	l.must(l.folder.Walk(l.t.Context(), l.bucket, m, func(e tier.Entry) {
		named = append(named, e.Keys(l.folder)...)
		if got, _ := l.bucket.Object(e.Keys(l.folder)[0]); e.End <= start || !e.IsPage() && !bytes.Equal(got, slices.Concat(l.written[e.Base:e.End]...)) {
			l.t.Errorf("the object with the offsets %d to %d is wrong or needless", e.Base, e.End)
		}
	}))
	if slices.Sort(named); !slices.Equal(named, l.bucket.Keys(string(l.folder))) {
		l.t.Fatalf("the manifest names %q, the bucket has %q", named, l.bucket.Keys(string(l.folder)))
	}
}
