package estate

import (
	"context"
	"slices"
	"strconv"
	"strings"

	"blumfeld/controller/metadata"
	"blumfeld/internal/bucket"
	"blumfeld/internal/tier"
)

// Stray is the folder of a partition that a mirror has begun anew since. It can have the last copy of records, so only a user deletes it.
type Stray struct {
	Folder    tier.Folder
	Topic     string // "" if no manifest tells it
	Partition int32
	Bytes     int64
}

// topicOf returns the topic of an edition, if a partition still has this history.
func topicOf(image *metadata.Image, e metadata.Edition) (*metadata.Topic, bool) {
	t, ok := image.TopicByID(e.Topic)
	return t, ok && slices.Contains(t.Histories(), e.History)
}

// findStrays reports the strays in the folder of an edition, and deletes those without records.
func (j Janitor) findStrays(ctx context.Context, image *metadata.Image, name string, marks []string) (found bool, err error) {
	e, ok := metadata.ParseEdition(name)
	t, exists := image.TopicByID(e.Topic)
	if !ok || j.Found == nil || exists && slices.Max(t.Histories()) <= e.History || !exists && !deletedLater(e, marks) {
		return false, nil
	}
	partitions, err := j.Bucket.Folders(ctx, tier.TopicFolder(j.ID, name))
	for _, text := range slices.Sorted(slices.Values(partitions)) {
		n, bad := strconv.ParseUint(text, 10, 31)
		if err != nil || bad != nil || exists && int(n) < len(t.Partitions) && t.Partitions[n].History <= e.History {
			continue
		}
		s := Stray{Folder: tier.FolderOf(j.ID, name, int32(n)), Partition: int32(n)}
		var manifests, others []string
		if manifests, others, s.Bytes, err = j.objects(ctx, s.Folder); err != nil {
			break
		}
		if s.Bytes == 0 {
			err = j.delete(ctx, j.owner(image), manifests, others)
			continue
		}
		if exists {
			s.Topic = t.Name
		} else if m := new(tier.Manifest); len(manifests) > 0 && tier.ReadJSON(ctx, j.Bucket, manifests[0], m) == nil {
			s.Topic = m.Topic
		}
		found = true
		j.Found(s)
	}
	return found, err
}

// deletedLater reports whether the sorted marks have a later edition of the topic.
func deletedLater(e metadata.Edition, marks []string) bool {
	id := metadata.FormatID(e.Topic)
	for i, _ := slices.BinarySearch(marks, id); i < len(marks) && strings.HasPrefix(marks[i], id); i++ {
		if marked, ok := metadata.ParseEdition(marks[i]); ok && marked.History > e.History {
			return true
		}
	}
	return false
}

// objects returns what brokers have written to a folder, and the size of the records.
func (j Janitor) objects(ctx context.Context, f tier.Folder) (manifests, others []string, bytes int64, err error) {
	err = j.Bucket.List(ctx, string(f), func(o bucket.Object) error {
		switch _, kind, ok := f.Parse(o.Key); {
		case !ok:
		case kind == tier.KindManifest:
			manifests = append(manifests, o.Key)
		case kind == tier.KindRecords:
			bytes += o.Size
			fallthrough
		default:
			others = append(others, o.Key)
		}
		return nil
	})
	return manifests, others, bytes, err
}

// DeleteStray deletes what Sweep has found.
func (j Janitor) DeleteStray(ctx context.Context, s Stray) error {
	manifests, others, _, err := j.objects(ctx, s.Folder)
	if err != nil {
		return err
	}
	return j.delete(ctx, j.owner(j.Controller.Image()), manifests, others)
}
