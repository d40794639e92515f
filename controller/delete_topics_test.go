package controller

import (
	"errors"
	"testing"

	"blumfeld/controller/metadata"
	"blumfeld/controller/store"
)

func deleteByID(t *testing.T, c *Controller, id [16]byte) *metadata.Image {
	t.Helper()
	results, _ := c.DeleteTopics(t.Context(), []TopicRef{{ID: id}})
	img, err := c.Sync(t.Context())
	if err := errors.Join(results[0].Err, err); err != nil {
		t.Fatal(err)
	}
	return img
}

// A mirror that replaces a topic promises to keep its logs as strays, also if a user has deleted this id before.
func TestOnlyDeletionByUserIsRecorded(t *testing.T) {
	c := start(t, store.NewMem(), Options{}, oneBroker)
	id := create(t, c, NewTopic{Name: "t", Partitions: 1, ReplicationFactor: 1}).ID
	if !deleteByID(t, c, id).WasDeleted(id) {
		t.Fatal("the deletion is not recorded")
	}
	_, rev := c.AdoptTopics(t.Context(), []AdoptedTopic{{Name: "t", ID: id, LeaderEpochs: []int32{1}}})
	await(t, c, rev)
	stop := func(p *metadata.PartitionState) { p.Copy = &metadata.Copy{Mirror: "m", Stop: "replacing"} }
	err := errors.Join(c.ChangeCopies(t.Context(), []CopyChange{{id, 0, stop}}), c.DeleteCleared(t.Context(), "t", "replacing", store.Put("k", nil)))
	if img := c.Image(); err != nil || img.TopicCount() > 0 || img.WasDeleted(id) {
		t.Errorf("error %v, %d topics, recorded %t; want none of them", err, img.TopicCount(), img.WasDeleted(id))
	}
}

func TestOldestDeletionsAreForgotten(t *testing.T) {
	s := store.NewMem()
	nth := func(n int) [16]byte { return [16]byte{byte(n), byte(n >> 8), 1} }
	for n := range metadata.KeptDeletions + 600 {
		if _, _, err := s.Txn(t.Context(), nil, []store.Op{store.Put(metadata.DeletionKey(nth(n)), nil)}); err != nil {
			t.Fatal(err)
		}
	}
	c := start(t, s, Options{}, oneBroker)
	img := deleteByID(t, c, create(t, c, NewTopic{Name: "t", Partitions: 1, ReplicationFactor: 1}).ID)
	if n := img.Deletions().Len(); n != metadata.KeptDeletions+1 || img.WasDeleted(nth(599)) || !img.WasDeleted(nth(600)) {
		t.Errorf("%d deletions are recorded, want the newest %d", n, metadata.KeptDeletions+1)
	}
}
