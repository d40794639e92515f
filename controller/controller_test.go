package controller

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"blumfeld/controller/metadata"
	"blumfeld/controller/store"
	"blumfeld/integration/wait"
)

// start returns a running Controller of node 1 and registers the brokers.
func start(t *testing.T, store store.Store, opts Options, brokers ...metadata.Broker) *Controller {
	t.Helper()
	if opts.NodeID == 0 {
		opts.NodeID = 1
	}
	if opts.Rand == nil {
		opts.Rand = rand.New(rand.NewPCG(1, 2))
	}
	c := New(store, opts)
	if err := c.Start(testContext(t)); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	for _, b := range brokers {
		if _, err := c.RegisterBroker(testContext(t), b); err != nil {
			t.Fatal(err)
		}
	}
	return c
}

func testContext(t *testing.T) context.Context {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), wait.Limit)
	t.Cleanup(cancel)
	return ctx
}

var oneBroker = metadata.Broker{ID: 1, Endpoints: []metadata.Endpoint{{Listener: "PLAINTEXT", Protocol: "PLAINTEXT", Host: "localhost", Port: 9092}}, Incarnation: [16]byte{1}}

func brokers(n int32) (bs []metadata.Broker) {
	for id := range n {
		bs = append(bs, metadata.Broker{ID: id + 1, Incarnation: [16]byte{byte(id + 1)}})
	}
	return bs
}

// create creates one topic and waits until the Image shows it.
func create(t *testing.T, c *Controller, n NewTopic) *metadata.Topic {
	t.Helper()
	results, rev := c.CreateTopics(testContext(t), []NewTopic{n}, false)
	if err := results[0].Err; err != nil {
		t.Fatal(err)
	}
	img := await(t, c, rev)
	topic, ok := img.Topic(n.Name)
	if !ok {
		t.Fatalf("topic %q is not in the Image of revision %d", n.Name, rev)
	}
	return topic
}

func await(t *testing.T, c *Controller, rev int64) *metadata.Image {
	t.Helper()
	img, err := c.WaitRevision(testContext(t), rev)
	if err != nil {
		t.Fatal(err)
	}
	return img
}

// describe returns the code and the message that a client sees.
func describe(err error) string {
	if err == nil {
		return "NONE"
	}
	if e, ok := errors.AsType[*Error](err); ok {
		return e.Error()
	}
	if e, ok := errors.AsType[*kerr.Error](err); ok {
		return e.Message + " without a message"
	}
	return err.Error()
}

// dump returns all keys with a prefix.
func dump(t *testing.T, s store.Store, prefix string) []string {
	t.Helper()
	kvs, _, err := s.Range(testContext(t), prefix)
	if err != nil {
		t.Fatal(err)
	}
	var keys []string
	for _, kv := range kvs {
		keys = append(keys, kv.Key)
	}
	return keys
}

func TestCreateAndDelete(t *testing.T) {
	store := store.NewMem()
	c := start(t, store, Options{DefaultPartitions: 3}, oneBroker)
	topic := create(t, c, NewTopic{Name: "a.b", Partitions: -1, ReplicationFactor: -1, Configs: map[string]string{"retention.ms": "1"}})
	if len(topic.Partitions) != 3 || topic.Configs["retention.ms"] != "1" || topic.ReplicationFactor() != 1 {
		t.Errorf("created topic %+v, want 3 partitions, 1 replica and retention.ms=1", topic)
	}
	for i, p := range topic.Partitions {
		if p.Leader != 1 || p.LeaderEpoch != 0 || p.PartitionEpoch != 0 || fmt.Sprint(p.ISR, p.Replicas) != "[1] [1]" {
			t.Errorf("partition %d is %+v, want leader 1, ISR [1], replicas [1], and 0 for both epochs", i, p)
		}
	}
	if byID, ok := c.Image().TopicByID(topic.ID); !ok || byID != topic {
		t.Error("the topic cannot be found by its id")
	}
	results, rev := c.DeleteTopics(testContext(t), []TopicRef{{Name: "a.b"}})
	if results[0].Err != nil || results[0].ID != topic.ID {
		t.Fatalf("DeleteTopics returns %+v, want the id %x and no error", results, topic.ID)
	}
	img := await(t, c, rev)
	if _, ok := img.Topic("a.b"); ok || img.TopicCount() != 0 || img.PartitionCount() != 0 {
		t.Error("the Image still has the topic after its deletion")
	}
	if got := fmt.Sprint(dump(t, store, "")); got != "[meta/brokers/1 meta/cluster-id "+metadata.DeletionKey(topic.ID)+" meta/features meta/format meta/nodes/1 meta/roster]" {
		t.Errorf("after the deletion the store has the keys %v, want only its record", got)
	}
	if again := create(t, c, NewTopic{Name: "a.b", Partitions: 1, ReplicationFactor: 1}); again.ID == topic.ID || again.Configs != nil {
		t.Errorf("the new topic has the old id or configuration: %+v", again)
	}
}
