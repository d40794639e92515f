package api

import (
	"context"
	"errors"
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// AlterReplicaLogDirs (key 34), versions 0 to 2. Implements KIP-113, moving replicas between log directories. If a
// partition is listed under several directories, the response reports the last result. The response is sent once the
// moves have started; DescribeLogDirs shows their progress.

func alterReplicaLogDirs(_ context.Context, d *Deps, r *Request) Reply {
	in := r.Body.(*kmsg.AlterReplicaLogDirsRequest)
	out := in.ResponseKind().(*kmsg.AlterReplicaLogDirsResponse)

	topics := make(map[string]int) // index in out.Topics
	type key struct {
		topic     string
		partition int32
	}

	partitions := make(map[key]int)
	for _, dir := range in.Dirs {
		for _, t := range dir.Topics {
			if len(t.Partitions) == 0 {
				continue // as in Kafka, the response has no topics without partitions
			}
			i, ok := topics[t.Topic]
			if !ok {
				i = len(out.Topics)
				topics[t.Topic] = i
				o := kmsg.NewAlterReplicaLogDirsResponseTopic()
				o.Topic = t.Topic
				out.Topics = append(out.Topics, o)
			}
			for _, n := range t.Partitions {
				j, ok := partitions[key{t.Topic, n}]
				if !ok {
					j = len(out.Topics[i].Partitions)
					partitions[key{t.Topic, n}] = j
					o := kmsg.NewAlterReplicaLogDirsResponseTopicPartition()
					o.Partition = n
					out.Topics[i].Partitions = append(out.Topics[i].Partitions, o)
				}
				out.Topics[i].Partitions[j].ErrorCode = code(moveReplica(d, t.Topic, n, dir.Dir))
			}
		}
	}
	return respond(out)
}

// maxFileNameBytes is the maximum length of a file name on common file systems, in bytes.
const maxFileNameBytes = 255

// moveReplica starts moving a replica to log directory dir, unless it is already there. The order of the checks matches
// Kafka's ReplicaManager.alterReplicaLogDirs.
func moveReplica(d *Deps, topic string, partition int32, dir string) error {
	// During the move, the destination directory is named <topic>-<partition>.<32 digits>-future.
	const suffixBytes = len(".") + 32 + len("-future")
	nameBytes := len(topic) + len("-") + len(strconv.Itoa(int(partition))) + suffixBytes
	if nameBytes > maxFileNameBytes {
		return kerr.InvalidTopicException
	}
	err := error(kerr.LogDirNotFound)
	for _, l := range d.Partitions.Dirs() {
		if dir != absolutePath(l.Path()) && dir != l.Path() { // older brokers reported the path as configured
			continue
		}
		switch {
		case l.Offline() != nil:
			err = kerr.KafkaStorageError
		case cordoned(d, l.Path()) && !hasReplica(d, l.Path(), topic, partition):
			err = kerr.InvalidReplicaAssignment
		default:
			err = d.Partitions.Move(topic, partition, l)
		}
	}
	if errors.Is(err, kerr.NotLeaderForPartition) {
		return kerr.ReplicaNotAvailable // as in Kafka, which keeps this older code for compatibility
	}

	if err != nil {
		d.Logger.Warn("failed to move replica", "topic", topic, "partition", partition, "to", dir, "err", err)
	}
	return err
}

// hasReplica reports whether dir holds the replica. In that case, a move to dir merely cancels any move in progress.
func hasReplica(d *Deps, dir, topic string, partition int32) bool {
	p, err := d.Partitions.Get(topic, partition)
	return err == nil && p.Log().Dir().Path() == dir
}
