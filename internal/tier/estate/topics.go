package estate

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"

	"blumfeld/controller/metadata"
	"blumfeld/internal/bucket"
	"blumfeld/internal/sorts"
	"blumfeld/internal/tier"
)

// Topic is what the bucket has of an edition of a topic.
type Topic struct {
	ID         [16]byte
	History    int64
	Name       string // "" if no manifest tells it
	Deleted    bool
	Partitions map[int32]Partition // those that have objects
	Damaged    []error             // each names an object
}

// Partition is what the bucket has of a partition.
type Partition struct {
	History  int64
	Pointer  tier.Pointer // to the highest manifest; the known pointer if this cannot be read
	Producer int64        // no batch has a higher producer id
	Complete int64        // the bucket has all records that were stable at this time, in ms since 1970; 0: unknown

	topic   string
	damaged []error
}

// Topics is TopicsSince for a caller without pointers.
func (c Cluster) Topics(ctx context.Context) ([]Topic, error) {
	return c.TopicsSince(ctx, func(metadata.Edition, int32) tier.Pointer { return tier.Pointer{} })
}

// TopicsSince returns the topics that have objects or a mark, sorted by their ids. `known` returns the pointers of older metadata.
func (c Cluster) TopicsSince(ctx context.Context, known func(metadata.Edition, int32) tier.Pointer) (topics []Topic, err error) {
	idle, err := c.idle(ctx)
	if err != nil {
		return nil, err
	}
	folders, marks, err := c.list(ctx)
	if err != nil {
		return nil, err
	}
	for _, name := range slices.Compact(slices.Sorted(slices.Values(slices.Concat(folders, marks)))) {
		e, ok := metadata.ParseEdition(name)
		if !ok {
			continue
		}
		t := Topic{ID: e.Topic, History: e.History, Deleted: has(marks, name), Partitions: make(map[int32]Partition)}
		if has(folders, name) {
			if err := c.readTopic(ctx, &t, known, idle); err != nil {
				return nil, err
			}
		}
		topics = append(topics, t)
	}
	return topics, nil
}

// Latest merges the editions of each topic. A partition comes from its latest one, and nothing comes from before a deletion.
func Latest(editions []Topic) map[[16]byte]Topic {
	sorts.StableBy(editions, func(a, b Topic) int { return cmp.Compare(a.History, b.History) })
	topics := make(map[[16]byte]Topic)
	for _, t := range editions {
		for n, p := range topics[t.ID].Partitions {
			if _, later := t.Partitions[n]; !later && !t.Deleted {
				t.Name, t.Damaged, t.Partitions[n] = cmp.Or(t.Name, p.topic), append(t.Damaged, p.damaged...), p
			}
		}
		topics[t.ID] = t
	}
	return topics
}

func has(sorted []string, name string) bool {
	_, found := slices.BinarySearch(sorted, name)
	return found
}

func (c Cluster) readTopic(ctx context.Context, t *Topic, known func(metadata.Edition, int32) tier.Pointer, idle map[tier.Folder]Idle) error {
	e := metadata.Edition{Topic: t.ID, History: t.History}
	id := e.String()
	var m mark
	if t.Deleted {
		if err := tier.ReadJSON(ctx, c.Bucket, c.markKey(id), &m); broken(err) {
			t.Deleted, t.Damaged = false, []error{err}
		} else if err != nil {
			return err
		}
	}
	names, err := c.Bucket.Folders(ctx, tier.TopicFolder(c.ID, id))
	if err != nil {
		return err
	}
	for _, name := range slices.Sorted(slices.Values(names)) {
		n, err := strconv.Atoi(name)
		if err != nil || n < 0 || n >= metadata.MaxPartitionsPerTopic {
			continue
		}
		f := tier.FolderOf(c.ID, id, int32(n))
		p, err := c.partition(ctx, f, known(e, int32(n)))
		if err != nil {
			return err
		} else if p == nil {
			continue
		}
		if p.History = t.History; p.Pointer.End >= idle[f].End {
			p.Complete = max(p.Complete, idle[f].Time)
		}
		if len(p.damaged) > 0 {
			p.Complete = 0
		}
		t.Deleted = t.Deleted && p.Pointer.Stamp.Generation <= m.Generation
		t.Name, t.Damaged, t.Partitions[int32(n)] = cmp.Or(t.Name, p.topic), append(t.Damaged, p.damaged...), *p
	}
	if t.Deleted { // what is left can be incomplete
		t.Damaged, t.Partitions = nil, nil
	}
	return nil
}

// partition returns nil if the folder has only garbage. Damage counts when it is seen twice, because a living owner replaces objects.
func (c Cluster) partition(ctx context.Context, f tier.Folder, known tier.Pointer) (p *Partition, err error) {
	seen := ""
	for range attempts {
		if p, err = c.readPartition(ctx, f, known); err != nil || p == nil || len(p.damaged) == 0 || p.damaged[0].Error() == seen {
			break
		}
		seen = p.damaged[0].Error()
	}
	return p, err
}

func (c Cluster) readPartition(ctx context.Context, f tier.Folder, known tier.Pointer) (*Partition, error) {
	stamps, err := f.Manifests(ctx, c.Bucket)
	if err != nil {
		return nil, err
	}
	highest := slices.MaxFunc(append(stamps, known.Stamp), tier.Stamp.Compare)
	if known.Off && highest == known.Stamp {
		return nil, nil
	}
	m, unread := f.Manifest(ctx, c.Bucket, highest)
	if unread != nil && !broken(unread) {
		return nil, unread
	}
	sizes := make(map[string]int64)
	if err := c.Bucket.List(ctx, string(f), func(o bucket.Object) error {
		if _, _, ok := f.Parse(o.Key); ok {
			sizes[o.Key] = o.Size
		}
		return nil
	}); err != nil || len(sizes) == 0 {
		return nil, err
	}
	if highest == (tier.Stamp{}) {
		unread = fmt.Errorf("the manifest of %s: %w", f, bucket.ErrNotFound)
	}
	if unread != nil {
		return &Partition{Pointer: known, damaged: []error{unread}}, nil
	}
	if known.Off && m.Parent.Compare(known.Stamp) < 0 { // this upload has overlapped the switch
		return nil, nil
	}
	p := &Partition{Pointer: known.Adopt(m), Producer: m.Producer, Complete: m.Complete, topic: m.Topic}
	p.Pointer.Fork = 0 // the logs need not have followed the known pointer
	err = f.Walk(ctx, c.Bucket, m, func(e tier.Entry) {
		for i, key := range e.Keys(f) {
			switch size, exists := sizes[key]; {
			case e.IsPage():
			case !exists:
				p.damaged = append(p.damaged, fmt.Errorf("%s: %w", key, bucket.ErrNotFound))
			case i == 0 && size != e.Bytes:
				p.damaged = append(p.damaged, fmt.Errorf("%s: %w: it has %d bytes instead of %d", key, bucket.ErrDamaged, size, e.Bytes))
			}
		}
	})
	if broken(err) {
		p.damaged, err = append(p.damaged, err), nil
	}
	return p, err
}
