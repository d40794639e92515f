package metadata

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"blumfeld/controller/store"
	"blumfeld/internal/lib/heaptest"
)

// checkImage checks that all ways to find a topic give the same result, and that the counts are right.
func checkImage(t *testing.T, i *Image) {
	t.Helper()
	n, partitions := 0, 0
	last := ""
	for topic := range i.Topics() {
		n++
		partitions += len(topic.Partitions)
		if topic.Name <= last {
			t.Fatalf("topic %q follows topic %q, want the topics in order of their names", topic.Name, last)
		}
		last = topic.Name
		byName, _ := i.Topic(topic.Name)
		byID, _ := i.TopicByID(topic.ID)
		if byName != topic || byID != topic {
			t.Fatalf("topic %q: Topics returns %p, Topic returns %p and TopicByID returns %p, want the same pointer", topic.Name, topic, byName, byID)
		}
	}
	if n != i.TopicCount() || n != i.ids.n || partitions != i.PartitionCount() {
		t.Fatalf("Topics has %d topics and %d partitions, want the same numbers from TopicCount (%d), the ids (%d) and PartitionCount (%d)", n, partitions, i.TopicCount(), i.ids.n, i.PartitionCount())
	}
	for _, chunk := range i.sorted {
		if len(chunk) == 0 || len(chunk) > topicChunk {
			t.Fatalf("a chunk has %d topics, want 1 to %d", len(chunk), topicChunk)
		}
	}
}

// TestRandomTopics creates and deletes topics at random, a few or many at a time.
func TestRandomTopics(t *testing.T) {
	rnd := rand.New(rand.NewPCG(1, 2))
	_, r := loaded(t, 0, 0)
	exists := make(map[string]bool)
	for rev := range int64(300) {
		var batch []store.Event
		for range 1 + rnd.IntN(1+rnd.IntN(400)) {
			name := fmt.Sprint("t", rnd.IntN(1000))
			ev := store.Event{KV: store.KV{Key: TopicKey(name), ModRevision: r.img.Revision() + 1}, Deleted: exists[name]}
			if !ev.Deleted {
				id := [16]byte{byte(rnd.Uint32()), byte(rev >> 8), byte(rev), byte(len(batch) >> 8), byte(len(batch)), 1}
				state := PartitionState{Leader: 1, Replicas: []int32{1}, ISR: []int32{1}}
				batch = append(batch, store.Event{KV: store.KV{Key: PartitionKey(id, 0), Value: state.Encode(), ModRevision: ev.ModRevision}})
				ev.Value = (&Topic{ID: id, Partitions: make([]PartitionState, 1)}).Encode()
			}
			exists[name] = !ev.Deleted
			batch = append(batch, ev)
		}
		img := r.Apply(batch)
		checkImage(t, img)
		n := 0
		for name, want := range exists {
			if _, ok := img.Topic(name); ok != want {
				t.Fatalf("topic %s exists: %v, want %v", name, ok, want)
			}
			if want {
				n++
			}
		}
		if img.TopicCount() != n {
			t.Fatalf("the Image has %d topics, want %d", img.TopicCount(), n)
		}
	}
}

func TestTopicsFrom(t *testing.T) {
	_, r := loaded(t, 1000, 1)
	for _, from := range []string{"", "a", "topic-00500", "topic-00500x", "topic-00999", "z"} {
		var got []string
		for topic := range r.img.TopicsFrom(from) {
			got = append(got, topic.Name)
		}
		var want []string
		for i := range 1000 {
			if name := fmt.Sprintf("topic-%05d", i); name >= from {
				want = append(want, name)
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("TopicsFrom(%q) returns %d topics, want %d", from, len(got), len(want))
		}
	}
}

// loaded returns the keys of a cluster, and a Replay that has loaded them.
func loaded(tb testing.TB, topics, partitions int) ([]store.KV, *Replay) {
	var kvs []store.KV
	add := func(key string, value []byte) {
		kvs = append(kvs, store.KV{Key: key, Value: value, ModRevision: int64(len(kvs) + 2)})
	}
	rnd := rand.New(rand.NewPCG(1, 1))
	for i := range topics {
		var id [16]byte
		for j := range id {
			id[j] = byte(rnd.Uint32())
		}
		add(TopicConfigKey(id), EncodeConfigs(map[string]string{"retention.ms": "86400000"}))
		for p := range partitions {
			add(PartitionKey(id, int32(p)), PartitionState{Leader: 1, Replicas: []int32{1}, ISR: []int32{1}}.Encode())
		}
		add(TopicKey(fmt.Sprintf("topic-%05d", i)), topicRecord{id: id, partitions: int32(partitions)}.Encode())
	}
	slices.SortFunc(kvs, func(a, b store.KV) int { return strings.Compare(a.Key, b.Key) })
	r, err := Load(kvs, int64(len(kvs)+1), func(key string, err error) { tb.Errorf("%s: %v", key, err) })
	if err != nil {
		tb.Fatal(err)
	}
	return kvs, r
}

// TestSharing checks that a change of one topic among 10,000 allocates little memory, and that the old Image and the
// new Image share all other topics.
func TestSharing(t *testing.T) {
	_, r := loaded(t, 10_000, 1)
	before := r.img
	topic, _ := before.Topic("topic-05000")
	n := int64(0)
	change := func() {
		n++
		p := PartitionState{Leader: 1, LeaderEpoch: int32(n), Replicas: []int32{1}, ISR: []int32{1}}
		r.Apply([]store.Event{{KV: store.KV{Key: PartitionKey(topic.ID, 0), Value: p.Encode(), ModRevision: before.revision + n}}})
	}
	const most = 64 << 10
	if bytes := allocated(change); bytes > most {
		t.Errorf("one change allocates %d bytes, want at most %d", bytes, most)
	}
	same, changed := 0, 0
	for old := range before.Topics() {
		if now, _ := r.img.Topic(old.Name); now == old {
			same++
		} else {
			changed++
		}
	}
	if same != 9999 || changed != 1 {
		t.Errorf("the two Images share %d topics and differ in %d topics, want 9999 and 1", same, changed)
	}
}

// allocated returns the average number of bytes that f allocates.
func allocated(f func()) uint64 {
	const runs = 200
	return heaptest.Allocated(func() {
		for range runs {
			f()
		}
	}) / runs
}

// TestDamagedKeys checks that Load reports damaged keys and skips them.
func TestDamagedKeys(t *testing.T) {
	kvs, _ := loaded(t, 3, 2)
	id, _, _ := parsePartitionKey(kvs[slices.IndexFunc(kvs, func(kv store.KV) bool { return strings.HasPrefix(kv.Key, partitionsPrefix) })].Key)
	junk := []byte{0xff, 0xff, 0xff}
	for i := range kvs {
		if kvs[i].Key == PartitionKey(id, 0) {
			kvs[i].Value = junk
		}
	}
	kvs = append(kvs,
		store.KV{Key: TopicKey("junk"), Value: junk, ModRevision: 1000},
		store.KV{Key: TopicKey("huge"), Value: topicRecord{id: [16]byte{1}, partitions: 1 << 30}.Encode(), ModRevision: 1001},
		store.KV{Key: partitionsPrefix + "what", Value: nil, ModRevision: 1002},
		store.KV{Key: brokersPrefix + "x", ModRevision: 1003},
		store.KV{Key: brokersPrefix + "7", Value: junk, ModRevision: 1003},
		store.KV{Key: ProducerIDsKey, Value: junk, ModRevision: 1004},
		store.KV{Key: topicConfigsPrefix + "?", ModRevision: 1005},
		store.KV{Key: brokerConfigsPrefix, Value: junk, ModRevision: 1005},
	)
	var reported []string
	r, err := Load(kvs, 2000, func(key string, err error) { reported = append(reported, key) })
	if err != nil {
		t.Fatal(err)
	}
	checkImage(t, r.img)
	topic, ok := r.img.TopicByID(id)
	if !ok || len(topic.Partitions) != 2 || topic.Partitions[0].Leader != NoLeader || topic.Partitions[1].Leader != 1 {
		t.Errorf("the topic with a damaged partition 0 is %+v, want no leader for partition 0 and leader 1 for partition 1", topic)
	}
	if len(reported) != 10 || r.img.TopicCount() != 3 { // the damaged partition is reported twice: for its key, and as missing in its topic
		t.Errorf("Load reported %d keys, want 10: %v; the Image has %d topics, want 3", len(reported), reported, r.img.TopicCount())
	}
}

func TestNewerFormat(t *testing.T) {
	newer := []store.KV{{Key: formatKey, Value: putFormat(NewestFormat + 1).Value, ModRevision: 2}}
	if _, err := Load(newer, 2, nil); !errors.Is(err, errFormat) {
		t.Errorf("Load of a newer format returns the error %v, want errFormat", err)
	}
}

func BenchmarkLoad(b *testing.B) {
	for _, n := range []int{100, 10_000} {
		kvs, _ := loaded(b, n, 1)
		b.Run(fmt.Sprintf("%d topics of one partition", n), func(b *testing.B) { benchmarkLoad(b, kvs) })
		kvs, _ = loaded(b, 1, n)
		b.Run(fmt.Sprintf("one topic of %d partitions", n), func(b *testing.B) { benchmarkLoad(b, kvs) })
	}
}

func benchmarkLoad(b *testing.B, kvs []store.KV) {
	b.ReportAllocs()
	for b.Loop() {
		Load(kvs, 1, func(string, error) {})
	}
}

func BenchmarkApply(b *testing.B) {
	_, r := loaded(b, 10_000, 1)
	topic, _ := r.img.Topic("topic-05000")
	value := PartitionState{Leader: 1, Replicas: []int32{1}, ISR: []int32{1}}.Encode()
	b.ReportAllocs()
	for b.Loop() {
		r.Apply([]store.Event{{KV: store.KV{Key: PartitionKey(topic.ID, 0), Value: value, ModRevision: r.img.revision + 1}}})
	}
}

func BenchmarkTopic(b *testing.B) {
	_, r := loaded(b, 10_000, 1)
	for b.Loop() {
		r.img.Topic("topic-05000")
	}
}
