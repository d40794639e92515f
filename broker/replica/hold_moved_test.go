package replica

import (
	"log/slog"
	"testing"

	"blumfeld/controller/metadata"
	"blumfeld/controller/store"
	"blumfeld/logstore"
	"blumfeld/logstore/vfs"
)

// A log that kept its name would stop a later topic of this name.
func TestHeldReplicaThatHasMovedAwayBecomesStray(t *testing.T) {
	logger := slog.New(slog.DiscardHandler)
	d, err := logstore.OpenDir(vfs.NewMem(nil), "/data", logstore.DirOptions{NodeID: 1, Manual: true, Logger: logger})
	if err != nil {
		t.Fatal(err)
	}
	defer d.Close()
	topic := &metadata.Topic{Name: "t", ID: [16]byte{1}, Partitions: []metadata.PartitionState{{Leader: 2, Replicas: []int32{2}, ISR: []int32{2}}}}
	if _, err := d.Open("t", 0, topic.ID, logstore.DefaultConfig()); err != nil {
		t.Fatal(err)
	}
	replay, err := metadata.Load(nil, 1, func(key string, err error) { t.Error(key, err) })
	if err != nil {
		t.Fatal(err)
	}
	set := NewSet(SetOptions{NodeID: 1, Dirs: []*logstore.Dir{d}, Logger: logger, Settings: func(*metadata.Image, *metadata.Topic) Settings { return Settings{} }})
	defer set.Stop()
	set.Expect(nil, map[Key]Hold{{Topic: topic.ID}: {Dir: d}})
	set.Apply(replay.Apply([]store.Event{
		{KV: store.KV{Key: metadata.PartitionKey(topic.ID, 0), Value: topic.Partitions[0].Encode(), ModRevision: 2}},
		{KV: store.KV{Key: metadata.TopicKey("t"), Value: topic.Encode(), ModRevision: 2}},
	}))
	if _, known := set.Image().Topic("t"); !known || len(d.Logs()) > 0 {
		t.Errorf("the topic is known: %t, and the directory has %v", known, d.Logs())
	}
}
