package api

import (
	"cmp"
	"context"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/broker/replica"
)

// DescribeLogDirs (key 35), versions 0 to 5. Implements KIP-113, KIP-827 (total and usable bytes, version 4), KIP-1066
// (cordoned directories, version 5).
//
// A null topic list selects all topics. Unknown topics and partitions without a local replica are omitted without an
// error. A replica that is being moved (see AlterReplicaLogDirs) appears in both directories. In the destination it is
// marked as a future replica, and its lag is the number of offsets left to copy.

func describeLogDirs(_ context.Context, d *Deps, r *Request) Reply {
	in := r.Body.(*kmsg.DescribeLogDirsRequest)
	out := in.ResponseKind().(*kmsg.DescribeLogDirsResponse)

	type key struct {
		topic     string
		partition int32
	}
	requested := make(map[key]bool)
	for _, t := range in.Topics {
		for _, p := range t.Partitions {
			requested[key{t.Topic, p}] = true
		}
	}
	replicas := replicasByDir(d.Partitions, func(p *replica.Partition) bool {
		return in.Topics == nil || requested[key{p.Topic(), p.ID()}]
	})

	for _, dir := range d.Partitions.Dirs() {
		o := kmsg.NewDescribeLogDirsResponseDir()
		o.Dir = absolutePath(dir.Path())
		o.IsCordoned = cordoned(d, dir.Path())
		space, err := dir.Space()
		if dir.Offline() != nil {
			err = kerr.KafkaStorageError
		}
		if err != nil {
			o.ErrorCode = code(err)
			out.Dirs = append(out.Dirs, o)
			continue
		}
		if space.Known() { // otherwise both fields keep their default, -1
			o.TotalBytes = space.Total
			o.UsableBytes = space.Available
		}
		o.Topics = describeReplicas(replicas[dir.Path()])
		out.Dirs = append(out.Dirs, o)
	}
	return respond(out)
}

// absolutePath returns a log directory's path as shown to clients, which cannot resolve a relative one.
func absolutePath(dir string) string {
	if strings.HasPrefix(dir, "/") { // treated as absolute even on Windows, without adding a drive letter
		return path.Clean(dir)
	}
	if whole, err := filepath.Abs(dir); err == nil {
		return whole
	}
	return dir
}

// cordoned reports whether dir, an entry of log.dirs, is cordoned.
func cordoned(d *Deps, dir string) bool {
	return EffectiveConfig(d.Config, d.NodeID, d.Partitions.Image()).Cordoned(dir)
}

// dirReplica describes a replica in one directory.
type dirReplica struct {
	*replica.Partition
	size, lag int64 // size in bytes, lag in offsets
	future    bool  // the broker is copying the replica to this directory
}

// replicasByDir groups replicas by directory path, and looks up each one's current log only once. Listing one directory
// after another would omit or repeat a replica whose move completes in between.
func replicasByDir(set *replica.Set, selected func(*replica.Partition) bool) map[string][]dirReplica {
	type target struct {
		dir       string
		size, end int64
	}
	targets := make(map[*replica.Partition]target)
	for _, dir := range set.Dirs() {
		for p, future := range set.Moves(dir) {
			targets[p] = target{dir.Path(), future.Size(), future.Offsets().LogEnd}
		}
	}

	byDir := make(map[string][]dirReplica)
	for p := range set.All() {
		if !selected(p) {
			continue
		}
		log := p.Log()
		dir := log.Dir().Path()
		offsets := log.Offsets()
		current := dirReplica{Partition: p, size: log.Size(), lag: max(offsets.HighWatermark-offsets.LogEnd, 0)}
		byDir[dir] = append(byDir[dir], current)

		if to, moving := targets[p]; moving && to.dir != dir {
			future := dirReplica{Partition: p, size: to.size, lag: offsets.LogEnd - to.end, future: true}
			byDir[to.dir] = append(byDir[to.dir], future)
		}
	}
	return byDir
}

// describeReplicas sorts the replicas and groups them by topic.
func describeReplicas(replicas []dirReplica) (out []kmsg.DescribeLogDirsResponseDirTopic) {
	slices.SortFunc(replicas, func(a, b dirReplica) int {
		return cmp.Or(strings.Compare(a.Topic(), b.Topic()), cmp.Compare(a.ID(), b.ID()))
	})
	for _, p := range replicas {
		if n := len(out); n == 0 || out[n-1].Topic != p.Topic() {
			t := kmsg.NewDescribeLogDirsResponseDirTopic()
			t.Topic = p.Topic()
			out = append(out, t)
		}
		o := kmsg.NewDescribeLogDirsResponseDirTopicPartition()
		o.Partition = p.ID()
		o.Size = p.size
		o.OffsetLag = p.lag
		o.IsFuture = p.future
		t := &out[len(out)-1]
		t.Partitions = append(t.Partitions, o)
	}
	return out
}
