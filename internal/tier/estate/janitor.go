package estate

import (
	"context"
	"errors"
	"slices"
	"strings"

	"blumfeld/controller"
	"blumfeld/controller/metadata"
	"blumfeld/internal/bucket"
	"blumfeld/internal/tier"
)

// mark says that an owner has deleted a topic. It is void if a later owner has written to the topic.
type mark struct {
	Generation int64 `json:"generation"`
}

func (c Cluster) markKey(id string) string { return c.ID + "/deleted/" + id }

// list returns the sorted names of the topics' folders, and those of the marks.
func (c Cluster) list(ctx context.Context) (folders, marks []string, err error) {
	if folders, err = c.Bucket.Folders(ctx, c.ID+"/topics/"); err != nil {
		return nil, nil, err
	}
	err = c.Bucket.List(ctx, c.markKey(""), func(o bucket.Object) error {
		marks = append(marks, strings.TrimPrefix(o.Key, c.markKey("")))
		return nil
	})
	slices.Sort(folders)
	slices.Sort(marks)
	return folders, marks, err
}

// Janitor deletes the objects of deleted topics. Several can work at once, and each step can be repeated.
//
//  1. The transaction that deletes a topic records this, with the generation.
//  2. The record becomes a mark in the bucket.
//  3. The janitor checks that no other cluster has taken over. One that does so later finds the mark.
//  4. The objects go, the manifests first.
type Janitor struct {
	Cluster
	Controller *controller.Controller
	ReadOnly   bool        // this broker must not change the bucket, whatever the metadata says
	Found      func(Stray) // is called by Sweep; can be nil
}

func (j Janitor) owner(image *metadata.Image) tier.Owner {
	o := image.TierOwner()
	o.ReadOnly = o.ReadOnly || j.ReadOnly
	return o
}

// Bury carries out the recorded deletions. It forgets those of a cluster that did not own the bucket.
func (j Janitor) Bury(ctx context.Context) error {
	deletions, err := j.Controller.TierDeletions(ctx)
	if err != nil || len(deletions) == 0 {
		return err
	}
	image, err := j.Controller.Sync(ctx)
	if err != nil {
		return err
	}
	o := j.owner(image)
	var marked []string
	for _, d := range deletions {
		if _, back := topicOf(image, d.Edition); back || o.ReadOnly || d.Generation != o.Generation {
			continue
		}
		if err := o.Check(ctx, j.Bucket, j.ID); err != nil {
			return err
		}
		id := d.String()
		if err := tier.WriteJSON(ctx, j.Bucket, j.markKey(id), mark{o.Generation}); err != nil {
			return err
		}
		marked = append(marked, id)
	}
	for _, id := range marked {
		if err := j.purge(ctx, o, id); err != nil {
			return err
		}
	}
	return j.Controller.ForgetTierDeletions(ctx, deletions)
}

// Sweep deletes what has arrived for marked topics. It returns the folders with objects that no tiered topic has, and keeps them.
func (j Janitor) Sweep(ctx context.Context) (unknown []string, err error) {
	if err := j.owner(j.Controller.Image()).Check(ctx, j.Bucket, j.ID); err != nil {
		return nil, err
	}
	folders, marks, err := j.list(ctx)
	if err != nil {
		return nil, err
	}
	image, err := j.Controller.Sync(ctx) // after the list, so that it has each new topic
	if err != nil {
		return nil, err
	}
	deletions, err := j.Controller.TierDeletions(ctx)
	if err != nil {
		return nil, err
	}
	tiered := func(name string) bool {
		e, _ := metadata.ParseEdition(name)
		t, ok := topicOf(image, e)
		return ok && image.Tiered(t)
	}
	for _, name := range marks {
		if tiered(name) { // older metadata has brought it back, and a recovery must not lose its new records
			if err := j.Bucket.Delete(ctx, j.markKey(name)); err != nil {
				return nil, err
			}
		}
	}
	for _, name := range folders {
		if slices.ContainsFunc(deletions, func(d metadata.TierDeletion) bool { return d.String() == name }) {
			continue
		}
		if !tiered(name) && has(marks, name) {
			if err := j.purge(ctx, j.owner(image), name); err != nil && !broken(err) {
				return nil, err
			}
		}
		if strays, err := j.findStrays(ctx, image, name, marks); err != nil {
			return nil, err
		} else if strays || tiered(name) {
			continue
		}
		folder := tier.TopicFolder(j.ID, name)
		if err := j.Bucket.List(ctx, folder, func(bucket.Object) error { return errFound }); errors.Is(err, errFound) {
			unknown = append(unknown, folder)
		} else if err != nil {
			return nil, err
		}
	}
	return unknown, nil
}

var errFound = errors.New("the list ends early")

// purge deletes the objects that brokers have written for a marked topic.
func (j Janitor) purge(ctx context.Context, o tier.Owner, id string) error {
	var m mark
	if err := tier.ReadJSON(ctx, j.Bucket, j.markKey(id), &m); err != nil {
		return err
	}
	var manifests, others []string
	folder, void := tier.TopicFolder(j.ID, id), false
	if err := j.Bucket.List(ctx, folder, func(object bucket.Object) error {
		partition, _, _ := strings.Cut(strings.TrimPrefix(object.Key, folder), "/")
		switch s, kind, ok := tier.Folder(folder + partition + "/").Parse(object.Key); {
		case !ok:
		case s.Generation > m.Generation:
			void = true
		case kind == tier.KindManifest:
			manifests = append(manifests, object.Key)
		default:
			others = append(others, object.Key)
		}
		return nil
	}); err != nil || void {
		return err
	}
	return j.delete(ctx, o, manifests, others)
}

func (j Janitor) delete(ctx context.Context, o tier.Owner, manifests, others []string) error {
	if err := o.Check(ctx, j.Bucket, j.ID); err != nil {
		return err
	}
	if err := j.Bucket.Delete(ctx, manifests...); err != nil {
		return err
	}
	return j.Bucket.Delete(ctx, others...)
}
