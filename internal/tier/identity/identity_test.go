package identity

import (
	"bytes"
	"errors"
	"log/slog"
	"testing"
	"time"

	"blumfeld/controller"
	"blumfeld/controller/metadata"
	"blumfeld/controller/store"
	"blumfeld/internal/bucket/buckettest"
	"blumfeld/internal/tier"
)

// A cluster of the released version has uploads, but no identity.
func TestOnlyTheStoreWithTheUploadsGetsTheIdentity(t *testing.T) {
	uploaded := tier.Stamp{LeaderEpoch: 2}
	for name, c := range map[string]struct {
		manifest tier.Stamp
		readOnly bool
		want     error
	}{
		"the manifest":                   {manifest: uploaded},
		"a later one, after a restore":   {manifest: tier.Stamp{LeaderEpoch: 3}},
		"an earlier one, in an old copy": {manifest: tier.Stamp{LeaderEpoch: 1}, want: ErrOtherStore},
		"none":                           {want: ErrOtherStore},
		"a drill":                        {manifest: uploaded, readOnly: true, want: tier.ErrReadOnly},
	} {
		t.Run(name, func(t *testing.T) {
			must := func(err error) {
				t.Helper()
				if err != nil {
					t.Fatal(err)
				}
			}
			ctx, meta, objects := t.Context(), store.NewMem(), new(buckettest.Mem)
			defer meta.Close()
			ctl := controller.New(meta, controller.Options{NodeID: 1})
			must(ctl.Start(ctx))
			defer ctl.Close()
			_, err := ctl.RegisterBroker(ctx, metadata.Broker{ID: 1})
			must(err)
			created, _ := ctl.AdoptTopics(ctx, []controller.AdoptedTopic{{Name: "t", LeaderEpochs: []int32{0}}})
			must(created[0].Err)
			image, err := ctl.Sync(ctx)
			must(err)
			topic, _ := image.Topic("t")
			epoch := topic.Partitions[0].LeaderEpoch
			must(ctl.MoveTier(ctx, topic.ID, 0, epoch, epoch, func(at tier.Pointer) (tier.Pointer, error) {
				at.Stamp, at.End = uploaded, 10
				return at, nil
			}))
			if c.manifest != (tier.Stamp{}) {
				objects.Set(tier.FolderOf(image.ClusterID(), metadata.FormatID(topic.ID), 0).Key(c.manifest, tier.KindManifest), nil)
			}
			before := len(objects.Keys(""))

			p := New(Options{NodeID: 1, Controller: ctl, Bucket: objects, Address: "here", ReadOnly: c.readOnly, Now: time.Now, Logger: slog.New(slog.DiscardHandler)})
			stepErr, putErr := p.Step(ctx), p.Guard().Put(ctx, "key", bytes.NewReader(nil), 0)
			if !errors.Is(stepErr, c.want) || !errors.Is(putErr, c.want) {
				t.Errorf("the step gets %v and a write %v, want %v", stepErr, putErr, c.want)
			}
			if shares, wrote := ctl.Image().SharesTier(1), len(objects.Keys("")) > before; shares != (c.want == nil) || wrote != shares {
				t.Errorf("the broker has a proof: %t, and the store has %q", shares, objects.Keys(""))
			}
		})
	}
}
