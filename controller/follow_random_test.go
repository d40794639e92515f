//go:build long

package controller

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"blumfeld/controller/metadata"
	"blumfeld/controller/store"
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
