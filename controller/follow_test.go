package controller

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"blumfeld/controller/metadata"
	"blumfeld/controller/store"
	"blumfeld/internal/lib/backoff"
)

// sameImage returns the first difference between two Images.
func sameImage(got, want *metadata.Image) error {
	if got, want := render(got), render(want); got != want {
		return fmt.Errorf("got\n%s\nwant\n%s", got, want)
	}
	for t := range got.Topics() {
		if w, _ := want.Topic(t.Name); !reflect.DeepEqual(t.Partitions, w.Partitions) {
			return fmt.Errorf("topic %s has the partitions\n%+v\nwant\n%+v", t.Name, t.Partitions, w.Partitions)
		}
	}
	return nil
}

// render returns the content of an Image as text, except the partitions: they are too many.
func render(i *metadata.Image) string {
	var b strings.Builder
	fmt.Fprintln(&b, i.ClusterID(), i.TopicCount(), i.PartitionCount(), i.ProducerIDs(), i.Brokers(), i.Features(), i.FeaturesEpoch())
	for _, kind := range []metadata.ResourceType{metadata.ResourceBroker, metadata.ResourceClientMetrics, metadata.ResourceGroup} {
		for _, name := range i.ConfigResources(kind) {
			values, revision := i.Configs(metadata.ConfigResource{Type: kind, Name: name})
			fmt.Fprintln(&b, kind, name, values, revision)
		}
	}
	for t := range i.Topics() {
		fmt.Fprintf(&b, "%s %x %v %d %d %v\n", t.Name, t.ID, t.Internal, t.ModRevision, t.ConfigRevision, t.Configs)
	}
	return b.String()
}

// TestWatchLost ends the watch early. The Image must become current again, even if changes were compacted, or if the
// store cannot be read for a while.
func TestWatchLost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var cut, failing atomic.Bool
		store := store.NewFaultyMem(store.Faults{
			BeforeDeliver: func(context.Context, []store.Event) error {
				if cut.Swap(false) {
					return errors.New("cut")
				}
				return nil
			},
			BeforeRange: func(context.Context, string) error {
				if failing.Load() {
					return errors.New("not now")
				}
				return nil
			},
		})
		c := start(t, store, Options{}, oneBroker)
		for i := range 20 {
			cut.Store(true)
			failing.Store(i%2 == 0)
			if i%3 == 0 {
				_, rev, _ := store.Range(t.Context(), "none")
				store.Compact(t.Context(), rev)
			}
			results, rev := c.CreateTopics(testContext(t), []NewTopic{{Name: fmt.Sprint("t", i), Partitions: 1, ReplicationFactor: 1}}, false)
			if results[0].Err != nil {
				t.Fatal(results[0].Err)
			}
			if i%2 == 0 {
				time.AfterFunc(5*time.Millisecond, func() { failing.Store(false) })
			}
			if img := await(t, c, rev); img.TopicCount() != i+1 {
				t.Fatalf("the Image has %d topics, want %d", img.TopicCount(), i+1)
			}
		}
	})
}

// TestSlowWatch lets operations start from old Images. The store refuses their transactions, and they decide again. No
// change may be lost.
func TestSlowWatch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := store.NewFaultyMem(store.Faults{BeforeDeliver: func(ctx context.Context, _ []store.Event) error {
			backoff.Sleep(ctx, 2*time.Millisecond)
			return nil
		}})
		c := start(t, store, Options{}, oneBroker)
		create(t, c, NewTopic{Name: "t", Partitions: 1, ReplicationFactor: 1})
		done := make(chan error, 20)
		for i := range 20 {
			go func() {
				errs, _ := c.AlterConfigs(context.Background(), []ConfigChange{{Resource: resource(metadata.ResourceTopic, "t"),
					Ops: []ConfigOp{{Key: fmt.Sprintf("k%02d", i), Value: "v"}}}}, false)
				done <- errs[0]
			}()
		}
		for range 20 {
			if err := <-done; err != nil {
				t.Error(err)
			}
		}
		_, rev, _ := store.Range(t.Context(), "none")
		if topic, _ := await(t, c, rev).Topic("t"); len(topic.Configs) != 20 {
			t.Errorf("the configuration has %d keys, want 20: %v", len(topic.Configs), slices.Sorted(maps.Keys(topic.Configs)))
		}
	})
}
