package repair

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"blumfeld/broker/api"
	"blumfeld/broker/config"
	"blumfeld/broker/kafkadir"
	"blumfeld/controller"
	"blumfeld/controller/group"
	"blumfeld/controller/metadata"
	"blumfeld/controller/txn"
	"blumfeld/logstore"
	"blumfeld/protocol/batch"
)

// Import copies the data of a stopped Apache Kafka with one node into the directories of this broker, which must be stopped too. The parameter
// `from` names Kafka's log directories. Import copies topics with their ids and configurations, records, leader epochs, producer state,
// committed offsets, transactional ids, the progress of share groups, ACLs, users, quotas and dynamic configuration.
// It completes transactions whose outcome was decided. It aborts open
// transactions and fences their producers. New producer ids will be above all ids that it finds. It verifies every batch and does not change
// the source. It prints which data it imported and which it left out.
//
// The topics are created together at the end. Before that, the copied logs belong to no topic, so an interrupted import
// can be repeated. If it was interrupted while it created the topics, the next import keeps the existing topics and
// adds the missing topics. If this broker already has a topic with the name of a Kafka topic, but with another id,
// Import returns an error before it copies anything.
func Import(ctx context.Context, o Options, from []string, out io.Writer) (err error) {
	source, err := openSource(from)
	if err != nil {
		return err
	}
	n := newStopped(o)
	defer n.close(&err)
	if err := checkNotSource(o.Values, from); err != nil {
		return err
	}
	if err := n.openForImport(ctx, source.clusterID); err != nil {
		return err
	}
	topics, err := n.newTopics(source.topics, out)
	if err != nil {
		return err
	}
	im, err := newImporter(n, out, source.nextProducerID)
	if err != nil {
		return err
	}
	if err := im.security(ctx, source.meta); err != nil {
		return err
	}
	if err := im.configureBroker(ctx, source); err != nil {
		return err
	}
	for _, t := range topics {
		if err := im.topic(ctx, t); err != nil {
			return err
		}
	}
	// Reserve the ids of Kafka's producers before any new producer id is assigned. Otherwise this import, or a repeated
	// import, could assign one of these ids to a new producer.
	if err := n.controller.ReserveProducerIDs(ctx, im.nextProducerID); err != nil {
		return err
	}
	if err := im.transactions(ctx, source.transactions); err != nil {
		return err
	}
	if err := im.adoptShares(ctx, source.topics); err != nil {
		return err
	}
	if err := im.configureGroups(ctx, source.meta.GroupConfigs); err != nil {
		return err
	}
	// The topics come last: when they exist, everything is imported. Before that, the import can be repeated.
	if err := im.adopt(ctx); err != nil {
		return err
	}
	im.report()
	for _, kind := range slices.Sorted(maps.Keys(source.meta.Others)) {
		fmt.Fprintf(out, "not imported: %d %s\n", source.meta.Others[kind], kind)
	}
	if len(source.strays) > 0 {
		fmt.Fprintf(out, "not imported: the records of %d stray partition(s), such as %s; if Kafka was started on "+
			"Blumfeld's directories, see docs/guides/back-to-kafka.md\n", len(source.strays), source.strays[0])
	}
	return nil
}

// openForImport opens the log directories and the metadata. If the metadata is new, the cluster gets the id clusterID. It returns an
// error if a disk is perhaps not mounted.
func (n *stopped) openForImport(ctx context.Context, clusterID string) error {
	if err := n.dirs.Open(logstore.OpenDir); err != nil {
		return err
	}
	if err := n.openStore(ctx); err != nil {
		return err
	}
	if err := n.startController(ctx, clusterID); err != nil {
		return err
	}
	n.dirs.ReadInventory(true)
	if err := n.dirs.Inventory.CheckImport(n.controller.Image()); err != nil {
		return err
	}
	return n.dirs.CheckClusterID(n.controller.Image().ClusterID(), true)
}

// newTopics returns those of the given topics that this broker does not have yet. If this broker has a topic with the
// name and the id of a given topic, an earlier import has created it. If this broker has all given topics, the earlier
// import was complete, and newTopics returns an error.
func (n *stopped) newTopics(topics []sourceTopic, out io.Writer) (rest []sourceTopic, err error) {
	var here []string
	for _, t := range topics {
		known, ok := n.controller.Image().Topic(t.Name)
		switch {
		case !ok:
			rest = append(rest, t)
		case known.ID != t.ID:
			return nil, fmt.Errorf("topic %s already exists; nothing was imported", t.Name)
		default:
			here = append(here, t.Name)
		}
	}
	if len(here) > 0 && len(rest) == 0 {
		return nil, fmt.Errorf("topic %s and all other topics already exist; nothing was imported", here[0])
	}
	if len(here) > 0 {
		fmt.Fprintf(out, "skipped topics created by an earlier import: %s\n", strings.Join(here, ", "))
	}
	return rest, nil
}

// importer copies logs into this broker's directories. It also collects the topics of these logs, which are created at the
// end.
type importer struct {
	n              *stopped
	out            io.Writer
	topics         []controller.AdoptedTopic
	batches        int64
	nextProducerID int64

	transactionalIDs int
	coordinatorEpoch int32 // highest coordinator epoch of a producer in the logs
	shares           shareProgress
	shareGroups      int

	logs      map[*logstore.Dir]int      // number of logs in each directory
	oldCopies map[string][]*logstore.Dir // directories with a copy of a log from an interrupted import, by the name of the log's folder
}

func newImporter(n *stopped, out io.Writer, nextProducerID int64) (*importer, error) {
	im := &importer{n: n, out: out, nextProducerID: nextProducerID, logs: make(map[*logstore.Dir]int), oldCopies: make(map[string][]*logstore.Dir), shares: make(shareProgress)}
	for _, dir := range n.dirs.All {
		for _, l := range dir.Logs() {
			im.logs[dir]++
			im.oldCopies[l.Folder()] = append(im.oldCopies[l.Folder()], dir)
		}
	}
	if err := n.checkOnline(); err != nil {
		return nil, err
	}
	return im, nil
}

// topic copies the logs of a topic.
func (im *importer) topic(ctx context.Context, t sourceTopic) error {
	adopted := controller.AdoptedTopic{Name: t.Name, ID: t.ID, Configs: im.configs(t.Topic)}
	for _, l := range t.logs {
		if err := ctx.Err(); err != nil {
			return err
		}
		epoch, err := im.log(ctx, l)
		if err != nil {
			return fmt.Errorf("%s: %w", filepath.Join(l.path, l.Folder()), err)
		}
		adopted.LeaderEpochs = append(adopted.LeaderEpochs, epoch)
	}
	im.topics = append(im.topics, adopted)
	return nil
}

// configs returns the topic's configuration. It leaves out values that this broker does not accept, and prints them.
func (im *importer) configs(t kafkadir.Topic) map[string]string {
	accepted := make(map[string]string, len(t.Configs))
	for _, key := range slices.Sorted(maps.Keys(t.Configs)) {
		if err := config.ValidateTopic(key, t.Configs[key]); err != nil {
			fmt.Fprintf(im.out, "not imported: %s=%s of topic %s: %v\n", key, t.Configs[key], t.Name, err)
			continue
		}
		accepted[key] = t.Configs[key]
	}
	if tiered := config.TopicRemoteStorageEnable; tiered.Of(im.n.Values, accepted) {
		fmt.Fprintf(im.out, "not imported: records of topic %s that exist only in Kafka's remote storage\n", t.Name)
		if config.Tier.Of(im.n.Values) == "" || metadata.IsInternalTopic(t.Name) {
			fmt.Fprintf(im.out, "not imported: %s=true of topic %s, which requires --tier\n", tiered.Name(), t.Name)
			delete(accepted, tiered.Name())
		}
	}
	return accepted
}

// log verifies and copies one log. It returns the leader epoch in which this broker will begin to lead the partition.
func (im *importer) log(ctx context.Context, l sourceLog) (epoch int32, err error) {
	end := int64(-1)
	var epochs []logstore.EpochRun
	trimmed, err := kafkadir.ReadTrimmed(l.dir, l.Folder(), func(b batch.Batch) error {
		if !metadata.IsInternalTopic(l.Topic) {
			im.batches++
		}
		end = b.LastOffset() + 1
		epochs = logstore.AppendEpochRun(epochs, b)
		if b.HasProducerID() {
			im.nextProducerID = max(im.nextProducerID, b.ProducerID()+1)
		}
		return nil
	})
	if err != nil {
		return 0, err
	}
	if trimmed != nil {
		l.dir, l.clean = trimmed, false // Kafka has not closed the segments, so their indexes are incomplete too
	}
	// An interrupted import may have left a copy of this log in any directory. Rename the copy as stray, because it belongs
	// to no topic.
	for _, dir := range im.oldCopies[l.Folder()] {
		if err := dir.MarkStray(l.Topic, l.Partition); err != nil {
			return 0, err
		}
	}
	dir := slices.MinFunc(im.n.dirs.All, func(a, b *logstore.Dir) int { return im.logs[a] - im.logs[b] })
	im.logs[dir]++
	if err := dir.ImportLog(l.dir, l.FoundLog, l.clean); err != nil {
		return 0, err
	}
	log, err := im.n.openLog(dir, l.FoundLog)
	if err != nil {
		return 0, err
	}
	// The log can end after its last batch: compaction may have removed the last records, and the active segment is empty.
	if got := log.Offsets().LogEnd; got < end {
		return 0, fmt.Errorf("the copy ends at offset %d instead of %d", got, end)
	}
	if got := log.Offsets().LogEnd; trimmed != nil && got < l.flushed {
		return 0, fmt.Errorf("the last segment is zeroed starting at offset %d, but Kafka had flushed all records below offset %d", got, l.flushed)
	}
	if _, err := log.DeleteRecordsBefore(max(l.start, log.Offsets().LogStart)); err != nil {
		return 0, err
	}
	if rebuilt, err := log.CheckEpochs(epochs); err != nil {
		return 0, err
	} else if rebuilt {
		fmt.Fprintf(im.out, "%s: leader-epoch-checkpoint does not match the records; rebuilding the epochs from the records\n", filepath.Join(l.path, l.Folder()))
	}
	if err := log.FillGaps(); err != nil {
		return 0, err
	}
	for _, p := range log.Producers() {
		im.coordinatorEpoch = max(im.coordinatorEpoch, p.CoordinatorEpoch)
	}
	if err := im.shares.read(ctx, log); err != nil {
		return 0, err
	}
	return firstEpoch(log), nil
}

// transactions stores the transactional ids. The transaction coordinator loads them when the broker starts.
func (im *importer) transactions(ctx context.Context, list []kafkadir.Transaction) error {
	ids := make([]txn.Adopted, len(list))
	for i, t := range list {
		ids[i] = txn.Adopted{
			TransactionalID: t.ID, State: txn.State(t.State), ProducerID: t.ProducerID, PreviousProducerID: t.PreviousProducerID,
			NextProducerID: t.NextProducerID, Epoch: t.Epoch, TimeoutMs: t.TimeoutMs, Version: t.Version, StartMs: t.StartMs, UpdatedMs: t.UpdatedMs,
		}
		for _, p := range t.Partitions {
			ids[i].Partitions = append(ids[i].Partitions, txn.TopicPartition(p))
		}
	}
	if err := txn.RaiseCoordinatorEpoch(ctx, im.n.store, im.coordinatorEpoch); err != nil {
		return err
	}
	var next, end int64 // producer ids that this function may assign
	known, aborted, err := txn.Adopt(ctx, im.n.store, ids, func() (int64, error) {
		if next == end {
			first, count, err := im.n.controller.AllocateProducerIDs(ctx)
			if err != nil {
				return 0, err
			}
			next, end = first, first+int64(count)
		}
		next++
		return next - 1, nil
	})
	if err != nil {
		return err
	}
	for _, id := range known {
		fmt.Fprintf(im.out, "not imported: transactional ID %s, which already exists\n", id)
	}
	for _, id := range aborted {
		fmt.Fprintf(im.out, "aborted the open transaction of %s\n", id)
	}
	im.transactionalIDs = len(ids) - len(known)
	return nil
}

// adoptShares stores the share groups that have a state in __share_group_state. The parameter `topics` has all topics of Kafka.
func (im *importer) adoptShares(ctx context.Context, topics []sourceTopic) error {
	for _, t := range im.topics {
		im.shares.raise(t.ID, t.LeaderEpochs)
	}
	ids, partitions := make(map[[16]byte]bool), config.OffsetsTopicNumPartitions.Of(im.n.Values)
	for _, t := range topics {
		if ids[t.ID] = true; t.Name == metadata.ConsumerOffsetsTopic {
			partitions = len(t.logs)
		}
	}
	groups := im.shares.groups(func(topic [16]byte) bool { return ids[topic] })
	im.shareGroups = len(groups)
	return group.RecoverShares(ctx, im.n.store, func(id string) int32 { return api.CoordinatorPartition(id, partitions) }, groups)
}

// configureGroups takes over the configurations of groups. It prints the configurations that this broker does not accept.
func (im *importer) configureGroups(ctx context.Context, groups map[string]map[string]string) error {
	for _, id := range slices.Sorted(maps.Keys(groups)) {
		change := controller.ConfigChange{Resource: metadata.ConfigResource{Type: metadata.ResourceGroup, Name: id}, Replace: true}
		for _, key := range slices.Sorted(maps.Keys(groups[id])) {
			change.Ops = append(change.Ops, controller.ConfigOp{Key: key, Value: groups[id][key]})
		}
		errs, _ := im.n.controller.AlterConfigs(ctx, []controller.ConfigChange{change}, false)
		switch err := errs[0]; {
		case errors.Is(err, kerr.InvalidConfig), errors.Is(err, kerr.InvalidRequest):
			fmt.Fprintf(im.out, "not imported: the configuration of group %s: %v\n", id, err)
		case err != nil:
			return fmt.Errorf("configuration of group %s: %w", id, err)
		}
	}
	return nil
}

// adopt creates the topics. It first closes the log directories, which writes the logs and their checkpoints to disk: a
// repeated import does not copy the logs of existing topics again.
func (im *importer) adopt(ctx context.Context) error {
	for _, dir := range im.n.dirs.All {
		// Close returns no error if the directory was offline before.
		err := dir.Close()
		err = errors.Join(err, dir.Offline())
		if err != nil {
			return fmt.Errorf("log directory %s: %w", dir.Path(), err)
		}
	}
	slices.SortStableFunc(im.topics, internalLast)
	results, _ := im.n.controller.AdoptTopics(ctx, im.topics)
	for _, r := range results {
		if r.Err != nil {
			return fmt.Errorf("topic %s: %w", r.Name, r.Err)
		}
	}
	return nil
}

// report prints how much was imported. It counts only topics that users created.
func (im *importer) report() {
	topics, partitions, offsets := 0, 0, false
	for _, t := range im.topics {
		if metadata.IsInternalTopic(t.Name) {
			offsets = offsets || t.Name == metadata.ConsumerOffsetsTopic
			continue
		}
		topics, partitions = topics+1, partitions+len(t.LeaderEpochs)
	}
	fmt.Fprintf(im.out, "imported %d topics with %d partitions, %d record batches, %d transactional IDs\n", topics, partitions, im.batches, im.transactionalIDs)
	if offsets {
		fmt.Fprintln(im.out, "imported the committed offsets of all groups")
	}
	if im.shareGroups > 0 {
		fmt.Fprintf(im.out, "imported the state of %d share groups\n", im.shareGroups)
	}
}
