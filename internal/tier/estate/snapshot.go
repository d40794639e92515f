package estate

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/url"
	"path"
	"slices"

	"blumfeld/internal/bucket"
	"blumfeld/internal/sorts"
	"blumfeld/internal/tier"
)

// MetadataPart is the part with the metadata. Each other part is a partition of one of the cluster's own topics.
const MetadataPart = "metadata"

const maxSnapshotBytes = 1 << 30

// Snapshot is one state of a part. Its object has a line of JSON and the body, in gzip, which has a checksum and names the key.
type Snapshot struct {
	Time     int64 `json:"time"`     // ms since 1970
	Revision int64 `json:"revision"` // of the metadata in which its writer had this job

	// Of the metadata: what the writer has from its properties, which a new machine can lack.
	Authorizer     bool  `json:"authorizer,omitempty"`
	RetentionMs    int64 `json:"retentionMs,omitempty"`
	RetentionBytes int64 `json:"retentionBytes,omitempty"`

	// Of a partition.
	Topic      string `json:"topic,omitempty"`
	TopicID    string `json:"topicID,omitempty"`
	Partition  int32  `json:"partition,omitempty"`
	Partitions int    `json:"partitions,omitempty"`

	Body []byte `json:"-"`
}

// version orders the snapshots of a part: generation, number, revision and time. The number continues that in the bucket, because
// revisions and clocks can go back. The others decide if a write arrives late.
type version [4]int64

const versionForm = "%d-%d-%d-%d.gz"

func (c Cluster) partsFolder() string { return c.ID + "/state/parts/" }

func (c Cluster) snapshotKey(part string, v version) string {
	return c.partsFolder() + part + "/" + fmt.Sprintf(versionForm, v[0], v[1], v[2], v[3])
}

// comment is in ASCII, which the header of gzip needs and a cluster id need not be.
func comment(key string) string { return (&url.URL{Path: key}).EscapedPath() }

// Parts returns the names of the parts.
func (c Cluster) Parts(ctx context.Context) ([]string, error) {
	return c.Bucket.Folders(ctx, c.partsFolder())
}

// versions returns the newest first.
func (c Cluster) versions(ctx context.Context, part string) (all []version, err error) {
	err = c.Bucket.List(ctx, c.partsFolder()+part+"/", func(o bucket.Object) error {
		var v version
		if fmt.Sscanf(path.Base(o.Key), versionForm, &v[0], &v[1], &v[2], &v[3]); o.Key == c.snapshotKey(part, v) {
			all = append(all, v)
		}
		return nil
	})
	sorts.By(all, func(a, b version) int { return slices.Compare(b[:], a[:]) })
	return all, err
}

// Save adds a snapshot, and keeps only the one before it. `take` must prove with a linearizable read that the caller has this job. It runs
// after the number is chosen, so no deposed writer gets above its successor.
func (c Cluster) Save(ctx context.Context, o tier.Owner, part string, take func() (Snapshot, error)) error {
	old, err := c.versions(ctx, part)
	if err != nil {
		return err
	}
	s, err := take()
	if err != nil {
		return err
	}
	v := version{o.Generation, 1, s.Revision, s.Time}
	if len(old) > 0 {
		v[1] += old[0][1]
	}
	key := c.snapshotKey(part, v)
	if len(s.Body) > maxSnapshotBytes/2 {
		return fmt.Errorf("%s would have %d bytes, and the limit is %d", key, len(s.Body), maxSnapshotBytes/2)
	}
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	w.Comment = comment(key)
	json.NewEncoder(w).Encode(s) // Close repeats an error
	w.Write(s.Body)
	if err := w.Close(); err != nil {
		return err
	}
	if err := o.Check(ctx, c.Bucket, c.ID); err != nil {
		return err
	}
	if err := c.Bucket.Put(ctx, key, bytes.NewReader(packed.Bytes()), int64(packed.Len())); err != nil || len(old) < 2 {
		return err
	}
	var keys []string
	for _, v := range old[1:] {
		keys = append(keys, c.snapshotKey(part, v))
	}
	return c.Bucket.Delete(ctx, keys...)
}

// Load returns the newest whole snapshot of a part or nil, and the errors of the newer ones.
func (c Cluster) Load(ctx context.Context, part string) (s *Snapshot, damaged []error, err error) {
	for range attempts {
		if s, damaged, err = c.load(ctx, part); !errors.Is(err, bucket.ErrNotFound) {
			break
		}
	}
	return s, damaged, err
}

func (c Cluster) load(ctx context.Context, part string) (_ *Snapshot, damaged []error, err error) {
	all, err := c.versions(ctx, part)
	if err != nil {
		return nil, nil, err
	}
	for _, v := range all {
		s, err := c.read(ctx, c.snapshotKey(part, v))
		if !errors.Is(err, bucket.ErrDamaged) {
			return s, damaged, err
		}
		damaged = append(damaged, err)
	}
	return nil, damaged, nil
}

func (c Cluster) read(ctx context.Context, key string) (*Snapshot, error) {
	p, err := c.Bucket.Get(ctx, key, maxSnapshotBytes)
	if err != nil {
		return nil, err
	}
	r, err := gzip.NewReader(bytes.NewReader(p))
	if err == nil {
		p, err = io.ReadAll(io.LimitReader(r, maxSnapshotBytes))
	}
	head, body, _ := bytes.Cut(p, []byte("\n"))
	s := &Snapshot{Body: body}
	if err != nil || len(p) == maxSnapshotBytes || r.Comment != comment(key) || json.Unmarshal(head, s) != nil {
		return nil, fmt.Errorf("%s: %w: its checksum or its format is wrong", key, bucket.ErrDamaged)
	}
	return s, nil
}
