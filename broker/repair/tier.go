package repair

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"blumfeld/broker/config"
	"blumfeld/broker/registry"
	"blumfeld/controller/metadata"
	"blumfeld/controller/store"
	"blumfeld/internal/bucket"
	"blumfeld/internal/tier"
	"blumfeld/internal/tier/catalog"
)

// ErrIncomplete means that the metadata is rebuilt, but without what damaged objects had.
var ErrIncomplete = errors.New("all else is back, and this cluster only reads the bucket: repair them and run the command again with --replace, " +
	"or go on without them with `blumfeld recover --tier URL --take-over`")

// tierRestore is the bucket's part in a rebuild. It is nil without a bucket.
type tierRestore struct {
	*stopped
	out     io.Writer
	cluster catalog.Cluster
	file    *metadata.Image // of the backup; nil for Recover
	owner   tier.Owner

	snapshot *catalog.Snapshot // of the metadata; nil if there is none
	saved    contents          // of the snapshot
	parts    []*catalog.Snapshot
	topics   map[[16]byte]catalog.Topic
	damaged  []error

	// alone means that no other broker is expected to have logs. Then this one gets all partitions, and the offsets from the bucket.
	alone bool
}

// findCluster chooses the cluster in the bucket, and changes nothing.
func (n *stopped) findCluster(ctx context.Context, file *metadata.Image, out io.Writer) (_ *tierRestore, err error) {
	if n.Bucket == nil {
		if n.Files.TakeOver || n.Files.Cluster != "" {
			return nil, errors.New("--take-over and --from-cluster need --tier")
		}
		return nil, nil
	}
	id := cmp.Or(n.dirs.ClusterID(), n.dirs.Inventory.Owner())
	if file != nil {
		id = file.ClusterID()
	}
	if id == "" {
		if id, err = n.chooseCluster(ctx); err != nil {
			return nil, err
		}
	}
	r := &tierRestore{stopped: n, out: out, file: file, saved: contents{image: new(metadata.Image)}}
	var exists bool
	if r.cluster, exists, err = n.ownCluster(ctx, id); err != nil {
		return nil, err
	}
	if !exists { // with a wrong URL, tiered topics would lose their pointers
		if file == nil || hasUploads(file) {
			return nil, fmt.Errorf("this directory or backup belongs to cluster %s, of which the bucket has nothing: check --tier, "+
				"give a new machine an empty directory with --log-dirs, or leave --tier out if the cluster has never uploaded anything", id)
		}
		return nil, nil
	}
	return r, nil
}

// rebuild continues Options.rebuild. It has the same steps for the logs, and those for the bucket between them.
func (r *tierRestore) rebuild(ctx context.Context, fill func(context.Context, *stopped) error) error {
	if err := r.fill(ctx, fill); err != nil {
		return err
	}
	if err := r.startFilled(ctx); err != nil {
		return err
	}
	if err := r.bringSchemas(ctx); err != nil {
		return err
	}
	f, others, err := r.readLogs(ctx, r.out)
	if err != nil {
		return err
	}
	if err := r.bringTopics(ctx, f); err != nil {
		return err
	}
	if r.alone {
		others = r.otherBrokers()
	}
	adopted, err := f.reconcile(ctx, r.Values, r.controller, len(others) > 0)
	if err != nil {
		return err
	}
	if err := cmp.Or(r.bringOffsets(ctx, f, len(others) > 0), r.settle(ctx)); err != nil {
		return err
	}
	if err := r.endRebuild(ctx, f, adopted, others, r.out); err != nil {
		return err
	}
	return r.report(f)
}

func (o Options) ownCluster(ctx context.Context, id string) (c catalog.Cluster, exists bool, err error) {
	switch c = (catalog.Cluster{Bucket: o.Bucket, ID: id}); {
	case o.Files.TakeOver && config.TierReadOnly.Of(o.Values):
		return c, false, fmt.Errorf("--take-over contradicts %s", config.TierReadOnly.Name())
	case cmp.Or(o.Files.Cluster, id) != id:
		return c, false, fmt.Errorf("this node belongs to cluster %s, not to %s: give it an empty directory with --log-dirs", id, o.Files.Cluster)
	}
	exists, err = c.Exists(ctx)
	return c, exists, err
}

func hasUploads(image *metadata.Image) bool {
	for t := range image.Topics() {
		for n := range t.Partitions {
			if image.Tier(t.ID, int32(n)).Live() {
				return true
			}
		}
	}
	return false
}

func (o Options) chooseCluster(ctx context.Context) (string, error) {
	if id := o.Files.Cluster; id != "" { // the list lacks an id with a slash
		if _, exists, err := o.ownCluster(ctx, id); exists || err != nil {
			return id, err
		}
	}
	ids, err := catalog.Clusters(ctx, o.Bucket)
	switch {
	case err != nil:
		return "", err
	case len(ids) == 0:
		return "", errors.New("the bucket has no cluster: check --tier and its prefix; an id with a slash or a leading dot needs --from-cluster=ID")
	case len(ids) == 1 && o.Files.Cluster == "":
		return ids[0], nil
	}
	for i, id := range ids {
		ids[i] = fmt.Sprintf("%q", id)
		if s, _, _ := (catalog.Cluster{Bucket: o.Bucket, ID: id}).Load(ctx, catalog.MetadataPart); s != nil {
			if saved, err := checkBackup(ctx, bytes.NewReader(s.Body)); err == nil {
				ids[i] += fmt.Sprintf(" (%d topics, changed at %s)", topicsIn(saved.image), clock(s.Time))
			}
		}
	}
	return "", fmt.Errorf("choose one of the bucket's clusters with --from-cluster=ID: %s", strings.Join(ids, ", "))
}

func clock(ms int64) string {
	if ms <= 0 {
		return "an unknown time"
	}
	return time.UnixMilli(ms).UTC().Format("2006-01-02T15:04:05.000Z")
}

// read takes the bucket over if the user wants that, and then reads it. The manifests come last, so that they cover the most offsets.
func (r *tierRestore) read(ctx context.Context) (err error) {
	if r.Files.TakeOver {
		r.owner, err = r.cluster.TakeOver(ctx)
	} else {
		r.owner.ReadOnly = true
		r.owner.Generation, err = r.cluster.Generation(ctx)
	}
	if err != nil {
		return err
	}
	parts, err := r.cluster.Parts(ctx)
	if err != nil {
		return err
	}
	slices.Sort(parts)
	snapshots, damaged := make([]*catalog.Snapshot, len(parts)), make([][]error, len(parts))
	if err := bucket.Each(ctx, len(parts), bucket.MaxRequests, func(ctx context.Context, i int) (err error) {
		snapshots[i], damaged[i], err = r.cluster.Load(ctx, parts[i])
		return err
	}); err != nil {
		return err
	}
	for i, s := range snapshots {
		switch r.damaged = append(r.damaged, damaged[i]...); {
		case s == nil:
		case parts[i] != catalog.MetadataPart:
			r.parts = append(r.parts, s)
		default:
			r.snapshot = s
			if r.saved, err = checkBackup(ctx, bytes.NewReader(s.Body)); err != nil {
				return fmt.Errorf("the metadata in the bucket: %w", err)
			}
		}
	}
	topics, err := r.cluster.TopicsSince(ctx, r.known)
	r.saved.deletions = slices.DeleteFunc(r.saved.deletions, func(d metadata.TierDeletion) bool { return d.Generation != r.saved.image.TierOwner().Generation })
	for _, d := range r.saved.deletions {
		topics = append(topics, catalog.Topic{ID: d.Topic, History: d.History, Deleted: true})
	}
	r.topics = catalog.Latest(topics)
	return err
}

// known returns the newer pointer of the snapshot and the backup. That of a cluster which only reads says nothing about the bucket.
func (r *tierRestore) known(e metadata.Edition, n int32) tier.Pointer {
	p := r.saved.image.TierIn(e, n)
	if r.file != nil && !r.file.TierOwner().ReadOnly {
		if q := r.file.TierIn(e, n); cmp.Or(q.Stamp.Compare(p.Stamp), cmp.Compare(q.Start, p.Start)) > 0 {
			return q
		}
	}
	return p
}

// fill fills the store from the snapshot, or else with the command's own function. From then on, a broker refuses an unfinished rebuild.
func (r *tierRestore) fill(ctx context.Context, own func(context.Context, *stopped) error) error {
	if err := r.dirs.CheckClusterID(r.cluster.ID, true); err != nil {
		return err
	}
	for _, dir := range r.dirs.All {
		for _, found := range dir.Logs() {
			if !r.HasServed && found.TopicID == [16]byte{} { // an interrupted run has begun it
				if err := dir.MarkStray(found.Topic, found.Partition); err != nil {
					return err
				}
			}
		}
	}
	if err := r.read(ctx); err != nil {
		return err
	}
	if r.file != nil || r.snapshot == nil {
		if r.file == nil {
			fmt.Fprintln(r.out, "the bucket has no snapshot of the metadata")
		}
		return own(ctx, r.stopped)
	}
	fmt.Fprintf(r.out, "cluster %s: configurations, users, ACLs and quotas are those uploaded at %s\n", r.cluster.ID, clock(r.snapshot.Time))
	if r.snapshot.Authorizer && r.Values.Policy() == nil {
		fmt.Fprintln(r.out, "the cluster had an authorizer: start this node with --secure or with its old properties, or everybody can read everything")
	}
	_, err := metadata.ReadBackup(ctx, bytes.NewReader(r.snapshot.Body), r.store)
	return err
}

// part returns the topic of a snapshot, unless this belongs to an earlier one.
func (r *tierRestore) part(s *catalog.Snapshot) (*metadata.Topic, bool) {
	t, ok := r.controller.Image().Topic(s.Topic)
	return t, ok && metadata.FormatID(t.ID) == s.TopicID && s.Partition >= 0 && int(s.Partition) < len(t.Partitions)
}

// current reports whether a snapshot of a partition belongs to a topic that was not deleted later.
func (r *tierRestore) current(s *catalog.Snapshot) bool {
	t, ok := r.saved.image.Topic(s.Topic)
	return ok && metadata.FormatID(t.ID) == s.TopicID || r.snapshot == nil || s.Time >= r.snapshot.Time
}

// bringSchemas must run before the logs are read.
func (r *tierRestore) bringSchemas(ctx context.Context) error {
	r.alone = r.Values.HasRole("broker") && len(r.Members) == 0 && !r.WasInCluster && (r.file == nil || len(r.otherBrokers()) == 0)
	for _, s := range r.parts {
		if id, ok := metadata.ParseID(s.TopicID); ok && s.Topic == metadata.SchemasTopic && r.current(s) {
			if err := r.restoreSchemas(ctx, schemas{id, s.Body}, io.Discard); err != nil {
				return err
			}
		}
	}
	return registry.SkipAllIDs(ctx, r.store)
}

// write returns when the Image has the changes.
func (n *stopped) write(ctx context.Context, ops ...store.Op) error {
	for chunk := range store.ChunkOps(ops) {
		if _, _, err := n.store.Txn(ctx, nil, chunk); err != nil {
			return err
		}
	}
	_, err := n.controller.Sync(ctx)
	return err
}

// settle stores the owner. After damage the user decides again, because an owner deletes what no manifest names.
func (r *tierRestore) settle(ctx context.Context) error {
	r.owner.ReadOnly = r.owner.ReadOnly || len(r.damaged) > 0
	ops := []store.Op{metadata.SetTierOwner(r.owner)}
	if r.saved.lineage != "" { // a backup can be older than the tier
		ops = append(ops, store.Put(metadata.TierLineageKey, []byte(r.saved.lineage)))
	}
	for _, d := range r.saved.deletions {
		d.Generation = r.owner.Generation
		ops = append(ops, d.Record())
	}
	return r.write(ctx, ops...)
}

func (r *tierRestore) report(f *findings) error {
	var empty []string
	image := r.controller.Image()
	for t := range image.Topics() {
		hasLogs := f.hasRecords(t)
		if found := r.topics[t.ID]; r.Values.Topic(t.Configs).RemoteStorage {
			complete, more := found.Partitions[0].Complete, ""
			for n := range t.Partitions {
				complete = min(complete, found.Partitions[int32(n)].Complete)
			}
			if hasLogs || !r.alone {
				more = " in the bucket; the logs can have more"
			}
			fmt.Fprintf(r.out, "%s: complete up to %s%s\n", t.Name, clock(complete), more)
		} else if r.alone && !hasLogs && !t.Internal && t.Name != metadata.SchemasTopic {
			empty = append(empty, t.Name)
		}
	}
	if len(empty) > 0 {
		fmt.Fprintf(r.out, "not tiered, so empty now: %s\n", strings.Join(empty, ", "))
	}
	if !r.Values.HasRole("broker") {
		fmt.Fprintln(r.out, "this node is no broker, so it takes no offsets or schemas from the bucket: if all disks are lost, use a node with both roles")
	}
	for _, err := range r.damaged {
		fmt.Fprintln(r.out, err)
	}
	switch {
	case len(r.damaged) > 0:
		return fmt.Errorf("%d object(s) are missing or damaged (%w); %w", len(r.damaged), r.damaged[0], ErrIncomplete)
	case r.owner.ReadOnly:
		fmt.Fprintln(r.out, "this cluster only reads the bucket, and uploads nothing: unless this is a drill, run `blumfeld recover --tier URL --take-over`")
	default:
		fmt.Fprintln(r.out, "this cluster owns the bucket now: start all nodes with the same --tier")
	}
	return nil
}
