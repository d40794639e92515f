package controller

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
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

// TestImageFollows runs random operations. After each operation, the Image that the controller built from changes must
// equal an Image that is loaded from the store. Earlier Images must not change.
func TestImageFollows(t *testing.T) {
	seeds := uint64(4)
	if underRace { // all seeds have the same goroutines
		seeds = 1
	}
	for seed := range seeds {
		rnd := rand.New(rand.NewPCG(seed, 0))
		store := store.NewMem()
		c := start(t, store, Options{Rand: rand.New(rand.NewPCG(seed, 1))}, brokers(3)...)
		type kept struct{ img, loaded *metadata.Image }
		var history []kept
		name := func() string { return fmt.Sprintf("t%d", rnd.IntN(300)) }
		for range 60 {
			rev := int64(0)
			switch rnd.IntN(6) {
			case 0, 1:
				var topics []NewTopic
				for range 1 + rnd.IntN(200) {
					topics = append(topics, NewTopic{Name: name(), Partitions: 1 + rnd.Int32N(4), ReplicationFactor: 1 + int16(rnd.IntN(3)),
						Configs: map[string]string{"k": fmt.Sprint(rnd.IntN(10))}})
				}
				_, rev = c.CreateTopics(testContext(t), topics, false)
			case 2:
				var refs []TopicRef
				for range 1 + rnd.IntN(100) {
					refs = append(refs, TopicRef{Name: name()})
				}
				_, rev = c.DeleteTopics(testContext(t), refs)
			case 3:
				_, rev = c.CreatePartitions(testContext(t), []NewPartitions{{Topic: name(), Count: 2 + rnd.Int32N(300)}}, false)
			case 4:
				_, rev = c.AlterConfigs(testContext(t), []ConfigChange{
					{Resource: resource(metadata.ResourceTopic, name()), Ops: []ConfigOp{{Key: "k", Value: fmt.Sprint(rnd.IntN(10))}}},
					{Resource: resource(metadata.ResourceTopic, name()), Ops: []ConfigOp{{Kind: ConfigDelete, Key: "k"}}},
					{Resource: resource(metadata.ResourceBroker, ""), Ops: []ConfigOp{{Key: "b", Value: fmt.Sprint(rnd.IntN(10))}}},
					{Resource: resource(metadata.ResourceGroup, fmt.Sprint(rnd.IntN(3))), Ops: []ConfigOp{{Kind: ConfigOpKind(rnd.IntN(2)), Key: "b", Value: "1"}}},
				}, false)
			case 5:
				img := c.Image()
				for topic := range img.TopicsFrom(name()) {
					p := topic.Partitions[0]
					if p.Leader == 1 && len(p.Replicas) > 1 {
						isr := p.Replicas[:1+rnd.IntN(len(p.Replicas))]
						if !slices.Contains(isr, 1) {
							break
						}
						next, err := c.AlterPartition(testContext(t), topic.ID, 0, p, isr, nil)
						if err != nil {
							t.Fatal(err)
						}
						rev = next.ModRevision
						break
					}
				}
			}
			img := await(t, c, rev)
			fresh, err := c.load(testContext(t))
			if err != nil {
				t.Fatal(err)
			}
			if err := sameImage(img, fresh.Image()); err != nil {
				t.Fatalf("seed %d: the Image differs from the store: %v", seed, err)
			}
			history = append(history, kept{img, fresh.Image()})
		}
		for _, k := range history {
			if err := sameImage(k.img, k.loaded); err != nil {
				t.Fatalf("seed %d: the Image of revision %d has changed: %v", seed, k.img.Revision(), err)
			}
		}
	}
}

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
