package repair

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"blumfeld/broker/api"
	"blumfeld/broker/config"
	"blumfeld/broker/internal/rollback"
	"blumfeld/broker/settings"
	"blumfeld/controller"
	"blumfeld/controller/group"
	"blumfeld/controller/metadata"
	"blumfeld/controller/txn"
	"blumfeld/logstore"
)

// Recover rebuilds lost metadata from the logs: topics with their ids, partitions and leader epochs. The configurations of topics and the
// members of groups are not in the logs, so they stay lost. Committed offsets and the progress of share groups are in the logs and are not
// lost. Recover prints which topics it has rebuilt. If the broker still has metadata, Recover returns an error, unless Files.Replace is set.
// With a bucket, Recover begins with its snapshots, and needs no log.
func Recover(ctx context.Context, o Options, out io.Writer) error {
	return o.rebuild(ctx, nil, out, func(ctx context.Context, n *stopped) error { return n.closeAccess(ctx, out) })
}

// rebuild calls the function `fill` to fill an empty metadata store. Then it adjusts the metadata to the logs. It creates the
// topics that only the logs have. It raises leader epochs, coordinator epochs, producer ids and producer epochs above the values in the logs.
// `file` is the metadata of the backup, or nil.
func (o Options) rebuild(ctx context.Context, file *metadata.Image, out io.Writer, fill func(context.Context, *stopped) error) (err error) {
	n := newStopped(o)
	defer n.close(&err)
	if err := n.checkDirs(file); err != nil {
		return err
	}
	restore, err := n.restoreOptions(out).Find(ctx, cmp.Or(n.dirs.ClusterID(), n.dirs.Inventory.Owner()), file)
	if err != nil {
		return err
	}
	if err := n.openForRebuild(ctx, out); err != nil {
		return err
	}
	switch err := metadata.BeginRebuild(ctx, n.store); {
	case errors.Is(err, metadata.ErrInUse):
		return fmt.Errorf("%s already has metadata: %s", n.Values.MetadataDir(), replaceAdvice)
	case err != nil:
		return err
	}
	if restore != nil {
		return n.rebuildWithBucket(ctx, restore, file != nil, func() error { return fill(ctx, n) })
	}
	if err := fill(ctx, n); err != nil {
		return err
	}
	if err := n.startFilled(ctx); err != nil {
		return err
	}
	f, others, err := n.readLogs(ctx, out)
	if err != nil {
		return err
	}
	adopted, err := f.reconcile(ctx, n.Values, n.controller, len(others) > 0)
	if err != nil {
		return err
	}
	return n.endRebuild(ctx, f, adopted, others, out)
}

// checkDirs opens the log directories, and returns an error if they do not allow a rebuild.
func (n *stopped) checkDirs(file *metadata.Image) error {
	if err := n.dirs.Open(logstore.OpenDir); err != nil {
		return err
	}
	n.dirs.ReadInventory(true)
	if err := n.checkOnline(); err != nil {
		return err
	}
	if err := n.dirs.Inventory.CheckRebuild(n.dirs.ClusterID()); err != nil {
		return err
	}
	if file != nil { // the backup of another cluster must change nothing
		return n.dirs.CheckClusterID(file.ClusterID(), false)
	}
	return nil
}

// startFilled starts the controller on the filled store, which must belong to the cluster of the log directories.
func (n *stopped) startFilled(ctx context.Context) error {
	if err := n.startController(ctx, cmp.Or(n.dirs.ClusterID(), n.dirs.Inventory.Owner())); err != nil {
		return err
	}
	return n.dirs.CheckClusterID(n.controller.Image().ClusterID(), true)
}

// readLogs collects the facts from the logs, and leaves one topic for each name. `others` includes the brokers of the topics that it drops.
func (n *stopped) readLogs(ctx context.Context, out io.Writer) (f *findings, others []int32, err error) {
	f = &findings{epochs: make(map[controller.TopicRef][]int32), producers: make(map[int64]int16), shares: make(shareProgress)}
	if err := f.read(ctx, n, out); err != nil {
		return nil, nil, err
	}
	if err := f.readFutures(ctx, n, out); err != nil {
		return nil, nil, err
	}
	f.histories = n.dirs.Histories()
	if err := n.checkOnline(); err != nil {
		return nil, nil, err
	}
	others = n.otherBrokers()
	return f, others, f.chooseTopics(ctx, n.controller, out)
}

// endRebuild adjusts the coordinators' state to the logs, marks the metadata as complete, and prints the result.
func (n *stopped) endRebuild(ctx context.Context, f *findings, adopted []string, others []int32, out io.Writer) error {
	image := n.controller.Image()
	shares := f.shares.groups(func(topic [16]byte) bool { _, ok := image.TopicByID(topic); return ok })
	if err := group.RecoverShares(ctx, n.store, func(id string) int32 { return api.OffsetsPartition(n.Values, image, id) }, shares); err != nil {
		return err
	}
	if err := txn.RaiseCoordinatorEpoch(ctx, n.store, f.coordinatorEpoch); err != nil {
		return err
	}
	if err := txn.RaiseEpochs(ctx, n.store, f.producerEpoch); err != nil {
		return err
	}
	if err := rollback.ResetCounters(ctx, n.store, settings.NodeID(n.Values)); err != nil {
		return err
	}
	if err := rollback.PauseMirrors(ctx, n.controller.Image(), n.store, out); err != nil {
		return err
	}
	configuration := "the default configuration"
	if len(others) > 0 {
		configuration = "unlimited retention until you configure them"
		if err := n.await(ctx, others, out); err != nil {
			return err
		}
	}
	if err := metadata.EndRebuild(ctx, n.store); err != nil {
		return err
	}
	adopted = slices.DeleteFunc(adopted, metadata.IsInternalTopic) // users do not configure internal topics
	fmt.Fprintf(out, "%d topics in the metadata, %d of them rebuilt from the logs\n", topicsIn(n.controller.Image()), len(adopted))
	if len(adopted) > 0 {
		fmt.Fprintf(out, "rebuilt, with %s: %s\n", configuration, strings.Join(adopted, ", "))
	}
	if t, ok := image.Topic(metadata.SchemasTopic); ok && config.TopicSchemaRegistryOwner.Of(n.Values, t.Configs) != image.ClusterID() {
		fmt.Fprintln(out, "the schema registry is read-only: if no other registry or mirror writes to _schemas, run `blumfeld schema adopt` after startup")
	}
	if unknown := n.dirs.Inventory.Unknown(n.controller.Image()); len(unknown) > 0 {
		fmt.Fprintf(out, "not rebuilt because their directories are missing or their topics were deleted: %s\n", strings.Join(unknown, ", "))
	}
	return nil
}

// findings are the facts from the logs that the metadata must match.
type findings struct {
	epochs           map[controller.TopicRef][]int32 // the next leader epoch for each partition of a topic; 0 if the partition has no log
	histories        map[controller.TopicRef]map[int32]int64
	producers        map[int64]int16 // highest epoch of each producer id
	nextProducerID   int64
	coordinatorEpoch int32 // highest coordinator epoch of a producer
	shares           shareProgress
}

// read collects the facts from all logs.
func (f *findings) read(ctx context.Context, n *stopped, out io.Writer) error {
	for _, dir := range n.dirs.All {
		for _, found := range dir.Logs() {
			if err := ctx.Err(); err != nil {
				return err
			}
			log, loss, err := n.dirs.Inventory.OpenForRebuild(dir, found, settings.Log(n.Values.Topic(nil)))
			if err != nil {
				return fmt.Errorf("%s in %s: %w", found.Folder(), dir.Path(), err)
			}
			if loss != "" {
				fmt.Fprintf(out, "%s stays offline until you run `blumfeld accept-loss`: %s\n", found.Folder(), loss)
			}
			log.SetHighWatermark(log.Offsets().LogEnd)
			if err := f.add(ctx, log); err != nil {
				return fmt.Errorf("%s in %s: %w", found.Folder(), dir.Path(), err)
			}
		}
	}
	return n.checkOnline()
}

// readFutures handles copies of logs that were being moved to another directory (see logstore/future.go). If the
// original log exists, the next start of the broker continues the move. If the original is lost together with its
// directory, the copy becomes the log. If the copy belongs to another topic of the same name, the next start removes
// the copy.
func (f *findings) readFutures(ctx context.Context, n *stopped, out io.Writer) error {
	here := make(map[string]bool)
	for _, dir := range n.dirs.All {
		for _, found := range dir.Logs() {
			here[found.Folder()] = true
		}
	}
	if err := n.checkOnline(); err != nil {
		return err
	}
	for _, dir := range n.dirs.All {
		for _, future := range dir.Futures() {
			if here[future.Folder()] || f.hasOtherTopic(n.controller, controller.TopicRef{Name: future.Topic, ID: future.TopicID}) {
				continue
			}
			if err := dir.PromoteFuture(future); err != nil {
				return err
			}
			here[future.Folder()] = true
			log, err := n.openLog(dir, future.FoundLog)
			if err != nil {
				return fmt.Errorf("%s in %s: %w", future.Folder(), dir.Path(), err)
			}
			if err := f.add(ctx, log); err != nil {
				return fmt.Errorf("%s in %s: %w", future.Folder(), dir.Path(), err)
			}
			fmt.Fprintf(out, "the log of %s is lost; using its incomplete copy in %s, which may be missing the newest records\n",
				future.Folder(), dir.Path())
		}
	}
	return n.checkOnline()
}

// hasOtherTopic reports whether the metadata or a log has a topic with the name of `ref` and another id.
func (f *findings) hasOtherTopic(c *controller.Controller, ref controller.TopicRef) bool {
	if t, ok := c.Image().Topic(ref.Name); ok {
		return t.ID != ref.ID
	}
	for known := range f.epochs {
		if known.Name == ref.Name && known.ID != ref.ID {
			return true
		}
	}
	return false
}

// add collects the facts from one log.
func (f *findings) add(ctx context.Context, log *logstore.Log) error {
	if err := log.Load(); err != nil {
		return err
	}
	ref := controller.TopicRef{Name: log.Topic(), ID: log.TopicID()}
	epochs, n := f.epochs[ref], int(log.Partition())
	if missing := n + 1 - len(epochs); missing > 0 {
		epochs = append(epochs, make([]int32, missing)...)
	}
	epochs[n] = max(epochs[n], firstEpoch(log)) // after a kill or a crash during a move, a partition can have two logs
	f.epochs[ref] = epochs
	for _, p := range log.Producers() {
		f.nextProducerID = max(f.nextProducerID, p.ProducerID+1)
		f.coordinatorEpoch = max(f.coordinatorEpoch, p.CoordinatorEpoch)
		if epoch, known := f.producers[p.ProducerID]; !known || p.Epoch > epoch {
			f.producers[p.ProducerID] = p.Epoch
		}
	}
	return f.shares.read(ctx, log)
}

// producerEpoch returns the highest epoch of a producer in any log, or -1 if no log has the producer.
func (f *findings) producerEpoch(id int64) int16 {
	if epoch, ok := f.producers[id]; ok {
		return epoch
	}
	return -1
}

// chooseTopics leaves one topic for each name that was deleted and created again. One that has logs here wins.
func (f *findings) chooseTopics(ctx context.Context, c *controller.Controller, out io.Writer) error {
	chosen := make(map[string]bool)
	for _, ref := range slices.SortedFunc(maps.Keys(f.epochs), func(a, b controller.TopicRef) int { return slices.Compare(a.ID[:], b.ID[:]) }) {
		t, known := c.Image().Topic(ref.Name)
		switch {
		case known && t.ID == ref.ID:
		case chosen[ref.Name] || known && (ref.ID == [16]byte{} || f.epochs[controller.TopicRef{Name: t.Name, ID: t.ID}] != nil):
			fmt.Fprintf(out, "two topics were named %s: the logs with topic ID %s are kept as stray directories", ref.Name, metadata.FormatID(ref.ID))
			delete(f.epochs, ref)
			continue
		case known:
			fmt.Fprintf(out, "topic %s was recreated: the topic in the logs replaces the one in the backup\n", ref.Name)
			if err := dropTopic(ctx, c, t); err != nil {
				return err
			}
		}
		chosen[ref.Name] = true
	}
	return nil
}

// dropTopic removes a topic from the metadata. No user has asked for this, so its objects stay.
func dropTopic(ctx context.Context, c *controller.Controller, t *metadata.Topic) error {
	results, rev := c.DeleteTopics(ctx, []controller.TopicRef{{ID: t.ID}})
	_, err := c.WaitRevision(ctx, rev)
	return errors.Join(err, results[0].Err, c.ForgetTierDeletions(ctx, t.TierDeletions(0)))
}

// reconcile adjusts the metadata to the logs. It returns the names of the topics that it created.
func (f *findings) reconcile(ctx context.Context, values config.Values, c *controller.Controller, inCluster bool) (adopted []string, err error) {
	var topics []controller.AdoptedTopic
	for ref, epochs := range f.epochs {
		f.shares.raise(ref.ID, epochs)
		if _, ok := c.Image().Topic(ref.Name); !ok {
			// An internal topic needs its own settings. Otherwise retention would delete committed offsets.
			spec, _ := api.InternalTopic(values, ref.Name)
			if ref.Name == metadata.SchemasTopic { // it is unknown who writes to it, so it gets no owner
				spec.Configs = map[string]string{config.TopicCleanupPolicy.Name(): "compact"}
			}
			if inCluster { // the other brokers bring the further partitions
				spec = controller.NewTopic{Configs: settings.ClaimedTopic(values, ref.Name)}
			}
			if missing := int(spec.Partitions) - len(epochs); missing > 0 && slices.Contains(epochs, 0) {
				// Some logs are lost, perhaps also the logs of the last partitions. So the topic gets the configured number of
				// partitions. This number decides in which partition the broker looks for a group's offsets.
				epochs = append(slices.Clip(epochs), make([]int32, missing)...)
			}
			topics = append(topics, controller.AdoptedTopic{Name: ref.Name, ID: ref.ID, Configs: spec.Configs, LeaderEpochs: epochs})
		}
	}
	slices.SortFunc(topics, func(a, b controller.AdoptedTopic) int {
		return cmp.Or(internalLast(a, b), strings.Compare(a.Name, b.Name))
	})
	results, rev := c.AdoptTopics(ctx, topics)
	for _, r := range results {
		if r.Err != nil {
			return nil, fmt.Errorf("topic %s: %w", r.Name, r.Err)
		}
		adopted = append(adopted, r.Name)
	}
	if _, err := c.WaitRevision(ctx, rev); err != nil {
		return nil, err
	}
	var claims []controller.Claim
	for ref, histories := range f.histories {
		claims = append(claims, controller.Claim{TopicRef: ref, Histories: histories})
	}
	if err := c.RaiseHistories(ctx, claims); err != nil {
		return nil, err
	}
	if _, err := c.RaiseLeaderEpochs(ctx, func(t *metadata.Topic, partition int32) int32 {
		epochs := f.epochs[controller.TopicRef{Name: t.Name, ID: t.ID}]
		if int(partition) < len(epochs) {
			return epochs[partition]
		}
		return 0
	}); err != nil {
		return nil, err
	}
	return adopted, c.ReserveProducerIDs(ctx, f.nextProducerID)
}

// topicsIn returns the number of topics that are not internal.
func topicsIn(image *metadata.Image) (n int) {
	for t := range image.Topics() {
		if !t.Internal {
			n++
		}
	}
	return n
}

// internalLast compares topics so that internal topics are created after all other topics. A broker that coordinates groups
// deletes the committed offsets of topics that do not exist. So __consumer_offsets must not exist before the topics whose
// offsets it stores, even if Recover is interrupted.
func internalLast(a, b controller.AdoptedTopic) int {
	switch internal := metadata.IsInternalTopic(a.Name); {
	case internal == metadata.IsInternalTopic(b.Name):
		return 0
	case internal:
		return 1
	}
	return -1
}
