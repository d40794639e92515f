package replica

import (
	"slices"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"blumfeld/controller/metadata"
	"blumfeld/controller/store"
	"blumfeld/logstore"
	"blumfeld/logstore/vfs"
)

// imageWithID returns an image in which the topic t has this id, and in which the deletions of other ids are recorded.
func imageWithID(t *testing.T, revision int64, id byte, partitions int32, deleted ...byte) *metadata.Image {
	t.Helper()
	topic := &metadata.Topic{Name: "t", ID: TopicID{id}}
	var kvs []store.KV
	for _, id := range deleted {
		kvs = append(kvs, store.KV{Key: metadata.DeletionKey(TopicID{id}), ModRevision: revision})
	}
	for n := range partitions {
		topic.Partitions = append(topic.Partitions, state(self, 0, self))
		kvs = append(kvs, store.KV{Key: metadata.PartitionKey(topic.ID, n), Value: topic.Partitions[n].Encode(), ModRevision: revision})
	}
	kvs = append(kvs, store.KV{Key: metadata.TopicKey("t"), Value: topic.Encode(), ModRevision: revision})
	r, err := metadata.Load(kvs, revision, func(key string, err error) { t.Error(key, err) })
	succeed(t, err)
	return r.Image()
}

func appendToFirst(t *testing.T, s *Set) (end int64) {
	t.Helper()
	p, err := s.Get("t", 0)
	succeed(t, err)
	mustAppend(t, p)
	return p.Log().Offsets().LogEnd
}

// strayIDs returns the first byte of each stray's topic id.
func strayIDs(t *testing.T, s *Set) (ids []byte) {
	t.Helper()
	strays, err := s.Dirs()[0].Strays()
	succeed(t, err)
	for _, stray := range strays {
		ids = append(ids, stray.TopicID[0])
	}
	slices.Sort(ids)
	return ids
}

// A power failure takes the topic id of a log, and a full disk keeps the start from writing it again. Then the topic is replaced.
func TestSuccessorOfLogWithoutID(t *testing.T) {
	fs := vfs.NewMem(time.Now)
	s := newSet(t, fs)
	s.Apply(imageWithID(t, 1, 1, 1))
	appendToFirst(t, s)
	fs = fs.Clone()
	succeed(t, vfs.ReplaceFile(fs, "/data/t-0/partition.metadata", nil))
	s = newSet(t, fs)
	fs.SetCapacity(fs.Used())
	d := s.Dirs()[0]
	if _, err := d.Open("t", 0, TopicID{1}, logstore.DefaultConfig()); !logstore.IsTransient(err) {
		t.Fatalf("on a full disk, Open returns %v", err)
	}
	s.Expect(map[*logstore.Dir][]logstore.FoundLog{d: {{Topic: "t", TopicID: TopicID{1}}}}, nil)
	s.Apply(imageWithID(t, 2, 1, 1))
	fs.SetCapacity(0)
	s.Apply(imageWithID(t, 3, 2, 1))
	if end, strays := appendToFirst(t, s), strayIDs(t, s); end != 1 || len(strays) > 0 {
		t.Errorf("the new log ends at %d, beside the strays %v; want 1, and none", end, strays)
	}
}

// A full disk can refuse a rename, on a running broker or at a start.
func TestSuccessorOfLogThatKeptItsName(t *testing.T) {
	for _, restart := range []bool{false, true} {
		var full atomic.Bool
		fs := vfs.Inject(vfs.NewMem(time.Now), func(op vfs.Op) error {
			if full.Load() && op.Kind == vfs.OpRename {
				return syscall.ENOSPC
			}
			return nil
		})
		s := newSet(t, fs)
		s.Apply(imageWithID(t, 1, 1, 1))
		appendToFirst(t, s)
		if restart {
			s.Stop()
			succeed(t, s.Dirs()[0].Close())
			s = newSet(t, fs)
		}
		full.Store(true)
		s.Apply(imageWithID(t, 2, 2, 1))
		s.Reopen()
		full.Store(false)
		s.Reopen()
		if end, strays := appendToFirst(t, s), strayIDs(t, s); end != 1 || !slices.Equal(strays, []byte{1}) {
			t.Errorf("restart %t: the new log ends at %d, beside the strays %v; want 1, and the old log", restart, end, strays)
		}
	}
}
