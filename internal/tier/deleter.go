package tier

import (
	"context"

	"blumfeld/internal/bucket"
)

// keysPerDelete is what S3 takes in one request.
const keysPerDelete = 1000

// ManifestsFolder returns the folder of the manifests, which are deleted first.
func (f Folder) ManifestsFolder() string { return string(f) + manifestsFolder }

// Deleter deletes objects while they are listed, so that its memory does not grow with their number.
type Deleter struct {
	Bucket  bucket.Store
	Owner   Owner // is checked before each request
	Cluster string
	keys    []string
}

// Add deletes an object now, or with a later call.
func (d *Deleter) Add(ctx context.Context, key string) error {
	if d.keys = append(d.keys, key); len(d.keys) < keysPerDelete {
		return nil
	}
	return d.Flush(ctx)
}

// Flush deletes the remaining objects.
func (d *Deleter) Flush(ctx context.Context) error {
	keys := d.keys
	if d.keys = nil; len(keys) == 0 {
		return nil
	}
	if err := d.Owner.Check(ctx, d.Bucket, d.Cluster); err != nil {
		return err
	}
	return d.Bucket.Delete(ctx, keys...)
}
