package api

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/controller/group"
	"blumfeld/controller/metadata"
	"blumfeld/security/acl"
)

// OffsetCommit (key 8), versions 0 to 10. Implements KIP-211 (no retention time, version 5), KIP-320 (leader epoch,
// version 6), KIP-345 (instance ID, version 7) and KIP-848 (topic IDs, version 10). Offsets for unknown topics or
// partitions fail individually; the rest are committed.
//
// Offsets expire once the group has been empty for offsets.retention.minutes. Versions 2 to 4 can specify their own
// retention time, measured from the commit. In either case, an offset does not expire while a member subscribes to its
// topic.
//
// Deviations: version 0 commits to the group coordinator, whereas Kafka needs ZooKeeper for it. The commit timestamp of
// version 1 is ignored, so a client's wrong clock cannot expire its offsets.

func offsetCommit(ctx context.Context, d *Deps, r *Request) Reply {
	in := r.Body.(*kmsg.OffsetCommitRequest)
	out := in.ResponseKind().(*kmsg.OffsetCommitResponse)

	commit := group.CommitRequest{
		Group:      in.Group,
		MemberID:   in.MemberID,
		InstanceID: in.InstanceID,
		Generation: in.Generation,
		OldVersion: r.Version < 9,
	}
	if r.Version <= 4 && in.RetentionTimeMillis != -1 {
		commit.RetentionMs = &in.RetentionTimeMillis
	}

	n := 0
	for _, t := range in.Topics {
		n += len(t.Partitions)
	}
	commit.Offsets = make([]group.OffsetToCommit, 0, n)
	topicIndex := make([]int, 0, n) // index in in.Topics for each entry of commit.Offsets
	image, maybeStale := d.imageWith(ctx, func(image *metadata.Image) bool { return hasCommitPartitions(image, in) })
	for i, t := range in.Topics {
		byID := r.Version >= 10
		topic, err := r.topic(image, acl.Read, byID, t.Topic, t.TopicID)
		for _, p := range t.Partitions {
			known := err == nil && hasPartition(topic, p.Partition)
			switch {
			case !known && maybeStale && !errors.Is(err, kerr.TopicAuthorizationFailed):
				addCommitResult(out, t, p.Partition, kerr.CoordinatorNotAvailable) // Java clients retry this error
			case err != nil:
				addCommitResult(out, t, p.Partition, err)
			case !known:
				addCommitResult(out, t, p.Partition, kerr.UnknownTopicOrPartition)
			default:
				if err := r.faults.beforeCommit(topic.Name, p.Partition); err != nil {
					addCommitResult(out, t, p.Partition, err)
					continue
				}
				commit.Offsets = append(commit.Offsets, group.OffsetToCommit{
					Topic:       topic.Name,
					TopicID:     topic.ID,
					Partition:   p.Partition,
					Offset:      p.Offset,
					LeaderEpoch: p.LeaderEpoch,
					Metadata:    valueOf(p.Metadata),
				})
				topicIndex = append(topicIndex, i)
			}
		}
	}
	if len(commit.Offsets) == 0 {
		return respond(out) // as in Kafka, the group is not validated if there is nothing to commit
	}

	commit.Faults = r.faults.forGroup()

	return respondWhenStored(d.Groups.Commit(commit), func(done group.CommitResponse, arrived bool) kmsg.Response {
		for i, o := range commit.Offsets {
			var err error = kerr.RequestTimedOut
			if arrived {
				err = done.Errs[i]
				r.faults.afterCommit(o, err)
			}
			if r.Version < 9 && err == error(kerr.GroupIDNotFound) {
				err = kerr.IllegalGeneration
			}
			addCommitResult(out, in.Topics[topicIndex[i]], o.Partition, err)
		}
		return out
	})
}

// hasCommitPartitions reports whether the image contains all requested partitions.
func hasCommitPartitions(image *metadata.Image, in *kmsg.OffsetCommitRequest) bool {
	for _, t := range in.Topics {
		byID := in.Version >= 10
		topic, err := lookupTopic(image, byID, t.Topic, t.TopicID)
		if err != nil {
			return false
		}
		for _, p := range t.Partitions {
			if !hasPartition(topic, p.Partition) {
				return false
			}
		}
	}
	return true
}

// lookupTopic finds a topic by ID or by name.
func lookupTopic(image *metadata.Image, byID bool, name string, id [16]byte) (*metadata.Topic, error) {
	if byID {
		return topicByID(image, id)
	}
	if topic, ok := image.Topic(name); ok {
		return topic, nil
	}
	return nil, kerr.UnknownTopicOrPartition
}

func topicByID(image *metadata.Image, id [16]byte) (*metadata.Topic, error) {
	if topic, ok := image.TopicByID(id); ok {
		return topic, nil
	}
	return nil, kerr.UnknownTopicID
}

func hasPartition(t *metadata.Topic, partition int32) bool {
	return partition >= 0 && int(partition) < len(t.Partitions)
}

// addCommitResult adds a partition, and if necessary its topic, to the response. As in Kafka, partitions rejected by
// the handler precede those that reached the group coordinator.
func addCommitResult(out *kmsg.OffsetCommitResponse, t kmsg.OffsetCommitRequestTopic, partition int32, err error) {
	at := len(out.Topics) - 1
	for at >= 0 && (out.Topics[at].Topic != t.Topic || out.Topics[at].TopicID != t.TopicID) {
		at--
	}
	if at < 0 {
		o := kmsg.NewOffsetCommitResponseTopic()
		o.Topic = t.Topic
		o.TopicID = t.TopicID
		o.Partitions = make([]kmsg.OffsetCommitResponseTopicPartition, 0, len(t.Partitions))
		out.Topics = append(out.Topics, o)
		at = len(out.Topics) - 1
	}
	p := kmsg.NewOffsetCommitResponseTopicPartition()
	p.Partition = partition
	p.ErrorCode = code(err)
	out.Topics[at].Partitions = append(out.Topics[at].Partitions, p)
}

// valueOf returns *s, or "" if s is nil.
func valueOf(s *string) string {
	if s == nil {
		return ""
	}
	return *s
}
