package api

import (
	"context"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/controller/group"
	"blumfeld/controller/metadata"
	"blumfeld/security/acl"
)

// OffsetFetch (key 9), versions 0 to 10. They implement requests for all partitions of a group (a null list, version
// 2), KIP-320 (leader epoch, version 5), KIP-447 (RequireStable, version 7), KIP-709 (batched groups, version 8),
// KIP-848 (member ID and epoch, version 9; topic IDs, version 10).
//
// An unknown group, or a partition without a committed offset, yields offset -1 and no error.
//
// With RequireStable, a partition fails with UNSTABLE_OFFSET_COMMIT while an open transaction has a pending offset for
// it. The broker also confirms that it is still the group's coordinator, because a former coordinator could return a
// stale offset and cause the client to process records twice.
//
// Deviations: the offsets of a group are sorted; Kafka's order is unspecified. Version 0 reads from the group
// coordinator, whereas Kafka needs ZooKeeper for it.

func offsetFetch(_ context.Context, d *Deps, r *Request) Reply {
	in := r.Body.(*kmsg.OffsetFetchRequest)
	out := in.ResponseKind().(*kmsg.OffsetFetchResponse)

	return Reply{Wait: func(ctx context.Context) Reply {
		confirm := func(string) error { return nil }
		if in.RequireStable {
			confirm = d.confirmCoordinator(ctx)
		}
		defer r.quotaUsage.chargeTime(r.quotaUsage.now())
		image := d.Partitions.Image()
		budget := d.responseBudget(r)
		if r.Version >= 8 {
			for _, requested := range in.Groups {
				g := fetchGroupOffsets(d, r, image, requested, in.RequireStable, confirm(requested.Group))
				if err := budget.takeOffsets(&g); err != nil {
					return Reply{Hangup: err}
				}
				out.Groups = append(out.Groups, g)
			}
			return respond(out)
		}
		g := kmsg.NewOffsetFetchRequestGroup()
		g.Group = in.Group
		if in.Topics != nil {
			g.Topics = []kmsg.OffsetFetchRequestGroupTopic{}
		}
		for _, t := range in.Topics {
			g.Topics = append(g.Topics, kmsg.OffsetFetchRequestGroupTopic{Topic: t.Topic, Partitions: t.Partitions})
		}
		found := fetchGroupOffsets(d, r, image, g, in.RequireStable, confirm(g.Group))
		if err := budget.takeOffsets(&found); err != nil {
			return Reply{Hangup: err}
		}
		fillSingleGroup(out, g, found)
		return respond(out)
	}}
}

// takeOffsets charges a group's offsets to the response budget.
func (b *responseBudget) takeOffsets(g *kmsg.OffsetFetchResponseGroup) error {
	size := 0
	for _, t := range g.Topics {
		size += textSize(t.Topic)
		for _, p := range t.Partitions {
			size += groupOffsetSize + len(valueOf(p.Metadata))
		}
	}
	return b.take(size)
}

// fillSingleGroup fills in the single-group response of versions 0 to 7. Before version 2 there is no top-level error
// code, so a group error is repeated on each partition.
func fillSingleGroup(
	out *kmsg.OffsetFetchResponse, requested kmsg.OffsetFetchRequestGroup, g kmsg.OffsetFetchResponseGroup,
) {
	out.ErrorCode = g.ErrorCode
	if out.Version < 2 && g.ErrorCode != 0 {
		g.Topics = noOffsets(requested.Topics, kerr.ErrorForCode(g.ErrorCode))
	}
	for _, t := range g.Topics {
		o := kmsg.NewOffsetFetchResponseTopic()
		o.Topic = t.Topic
		for _, p := range t.Partitions {
			o.Partitions = append(o.Partitions, kmsg.OffsetFetchResponseTopicPartition{
				Partition:   p.Partition,
				Offset:      p.Offset,
				LeaderEpoch: p.LeaderEpoch,
				Metadata:    p.Metadata,
				ErrorCode:   p.ErrorCode,
			})
		}
		out.Topics = append(out.Topics, o)
	}
}

// fetchGroupOffsets returns the offsets of one group. A non-nil coordinatorErr fails the group after authorization.
func fetchGroupOffsets(
	d *Deps, r *Request, image *metadata.Image, g kmsg.OffsetFetchRequestGroup, stable bool, coordinatorErr error,
) kmsg.OffsetFetchResponseGroup {
	if err := r.Check(acl.Describe, acl.Group(g.Group)); err != nil {
		return rejectOffsetFetch(g, r.Software, err)
	}
	if coordinatorErr != nil {
		return rejectOffsetFetch(g, r.Software, coordinatorErr)
	}

	out := kmsg.NewOffsetFetchResponseGroup()
	out.Group = g.Group
	version := r.Version
	req := group.FetchRequest{
		Group:         g.Group,
		MemberID:      valueOf(g.MemberID),
		MemberEpoch:   g.MemberEpoch,
		RequireStable: stable,
	}

	names := make([]string, len(g.Topics)) // "" for an unknown topic ID
	if g.Topics != nil {
		req.Topics = make(map[string][]int32, len(g.Topics))
	}
	for i, t := range g.Topics {
		names[i] = t.Topic
		if version >= 10 {
			names[i] = ""
			if topic, err := topicByID(image, t.TopicID); err == nil {
				names[i] = topic.Name
			}
		}
		if names[i] != "" || version < 10 {
			req.Topics[names[i]] = append(req.Topics[names[i]], t.Partitions...)
		}
	}

	got := d.Groups.FetchOffsets(req)
	if got.Err != nil {
		return rejectOffsetFetch(g, r.Software, got.Err)
	}
	if g.Topics == nil {
		all := allOffsets(image, version, got.Offsets)
		out.Topics = slices.DeleteFunc(all, func(t kmsg.OffsetFetchResponseGroupTopic) bool {
			return !r.May(acl.Describe, acl.Topic(t.Topic))
		})
		return out
	}
	out.Topics = requestedOffsets(r, g, names, got.Offsets)
	return out
}

// requestedOffsets arranges offsets in request order. names[i] is the resolved name of g.Topics[i].
func requestedOffsets(
	r *Request, g kmsg.OffsetFetchRequestGroup, names []string, offsets []group.CommittedOffset,
) []kmsg.OffsetFetchResponseGroupTopic {
	type key struct {
		topic     string
		partition int32
	}
	committed := make(map[key]kmsg.OffsetFetchResponseGroupTopicPartition, len(offsets))
	for _, o := range offsets {
		committed[key{o.Topic, o.Partition}] = committedOffset(o)
	}

	var topics, failed []kmsg.OffsetFetchResponseGroupTopic
	for i, t := range g.Topics {
		o := kmsg.NewOffsetFetchResponseGroupTopic()
		o.Topic = t.Topic
		o.TopicID = t.TopicID
		var err error = kerr.UnknownTopicID
		if r.Version < 10 || names[i] != "" {
			err = r.Check(acl.Describe, acl.Topic(names[i]))
		}
		if err != nil {
			failed = append(failed, noOffsets(g.Topics[i:i+1], err)...)
			continue
		}
		for _, p := range t.Partitions {
			offset, ok := committed[key{names[i], p}]
			if !ok {
				offset = noOffset(p, nil)
			}
			o.Partitions = append(o.Partitions, offset)
		}
		topics = append(topics, o)
	}
	return append(topics, failed...) // as in Kafka, failed topics come last
}

// rejectOffsetFetch returns an error for a whole group.
//
// Deviation: for librdkafka, NOT_COORDINATOR is accompanied by UNSTABLE_OFFSET_COMMIT on each partition. Without that,
// librdkafka does not retry, and its consumer keeps the partitions but never reads them. Other clients do not receive
// the partition errors, because Sarama would then ignore the group error.
func rejectOffsetFetch(g kmsg.OffsetFetchRequestGroup, client Software, err error) kmsg.OffsetFetchResponseGroup {
	if errors.Is(err, kerr.CoordinatorNotAvailable) {
		// Java consumers before 3.9 treat COORDINATOR_NOT_AVAILABLE as fatal. Kafka maps transient errors the same way.
		err = kerr.NotCoordinator
	}
	out := kmsg.OffsetFetchResponseGroup{Group: g.Group, ErrorCode: code(err)}
	if client.isLibrdkafka() && errors.Is(err, kerr.NotCoordinator) {
		out.Topics = noOffsets(g.Topics, kerr.UnstableOffsetCommit)
	}
	return out
}

// noOffsets returns a response entry with err for every partition of the topics.
func noOffsets(topics []kmsg.OffsetFetchRequestGroupTopic, err error) (out []kmsg.OffsetFetchResponseGroupTopic) {
	for _, t := range topics {
		o := kmsg.OffsetFetchResponseGroupTopic{Topic: t.Topic, TopicID: t.TopicID}
		for _, p := range t.Partitions {
			o.Partitions = append(o.Partitions, noOffset(p, err))
		}
		out = append(out, o)
	}
	return out
}

// allOffsets groups sorted offsets by topic. As in Kafka, version 10 and later omit deleted topics, which have no ID.
func allOffsets(
	image *metadata.Image, version int16, offsets []group.CommittedOffset,
) []kmsg.OffsetFetchResponseGroupTopic {
	var out []kmsg.OffsetFetchResponseGroupTopic
	for i, o := range offsets {
		if i == 0 || o.Topic != offsets[i-1].Topic {
			t := kmsg.NewOffsetFetchResponseGroupTopic()
			t.Topic = o.Topic
			if topic, ok := image.Topic(o.Topic); ok {
				t.TopicID = topic.ID
			}
			out = append(out, t)
		}
		t := &out[len(out)-1]
		t.Partitions = append(t.Partitions, committedOffset(o))
	}
	if version < 10 {
		return out
	}

	known := out[:0]
	for _, t := range out {
		if t.TopicID != [16]byte{} {
			known = append(known, t)
		}
	}
	return known
}

func committedOffset(o group.CommittedOffset) kmsg.OffsetFetchResponseGroupTopicPartition {
	return kmsg.OffsetFetchResponseGroupTopicPartition{
		Partition:   o.Partition,
		Offset:      o.Offset,
		LeaderEpoch: o.LeaderEpoch,
		Metadata:    kmsg.StringPtr(o.Metadata),
		ErrorCode:   code(o.Err),
	}
}

func noOffset(partition int32, err error) kmsg.OffsetFetchResponseGroupTopicPartition {
	return committedOffset(group.CommittedOffset{Partition: partition, Offset: -1, LeaderEpoch: -1, Err: err})
}
