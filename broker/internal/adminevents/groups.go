package adminevents

import (
	"encoding/base64"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/controller/metadata"
	"blumfeld/internal/audit"
)

// ByConsumer reports whether a request of an API that consumers and admin clients share is part of a consumer's work.
func ByConsumer(in kmsg.Request) bool {
	switch in := in.(type) {
	case *kmsg.OffsetCommitRequest:
		return in.MemberID != "" || in.Generation >= 0
	case *kmsg.LeaveGroupRequest:
		return !slices.ContainsFunc(in.Members, removedByAdmin)
	}
	return false
}

// removedByAdmin recognizes a member that is removed by its instance ID alone, or with the reason that Kafka's admin
// client gives.
func removedByAdmin(m kmsg.LeaveGroupRequestMember) bool {
	return m.MemberID == "" || orElse(m.Reason, "") == "member was removed by an admin"
}

func removeMembers(in *kmsg.LeaveGroupRequest, out *kmsg.LeaveGroupResponse, emit emit) {
	codes := results[string]{whole: out.ErrorCode}
	for _, m := range out.Members {
		codes.set(orElse(m.InstanceID, m.MemberID), m.ErrorCode)
	}
	for _, m := range in.Members {
		member := orElse(m.InstanceID, m.MemberID)
		c := change{action: "remove-member", resourceType: "group", resource: in.Group, values: values{"member": member}}
		emit(c, codes.of(member))
	}
}

func deleteGroups(_ *kmsg.DeleteGroupsRequest, out *kmsg.DeleteGroupsResponse, emit emit) {
	for _, g := range out.Groups {
		emit(change{action: "delete", resourceType: "group", resource: g.Group}, g.ErrorCode)
	}
}

func offsetChange(action, group, topic string) change {
	return change{action: action, resourceType: "group", resource: group, values: values{"topic": topic}}
}

func alterOffsets(in *kmsg.OffsetCommitRequest, out *kmsg.OffsetCommitResponse, emit emit) {
	var codes results[topicPartition]
	for _, t := range out.Topics {
		for _, p := range t.Partitions {
			codes.set(topicPartition{nameOrID(t.Topic, t.TopicID), p.Partition}, p.ErrorCode)
		}
	}
	for _, t := range in.Topics {
		topic := nameOrID(t.Topic, t.TopicID)
		partitions := partitionList{}
		for _, p := range t.Partitions {
			partitions.add(codes.of(topicPartition{topic, p.Partition}), p.Partition, fmt.Sprint(p.Offset))
		}
		c := offsetChange("alter-offsets", in.Group, t.Topic)
		if t.TopicID != [16]byte{} {
			c.values = values{topicIDKey: topic}
		}
		partitions.emit(emit, c, "offsets")
	}
}

func nameOrID(name string, id [16]byte) string {
	if id != [16]byte{} {
		return idText(id)
	}
	return name
}

const topicIDKey = "topic_id"

// NameTopic adds the name of a topic that the request identified only by its ID.
func NameTopic(e audit.Event, image *metadata.Image) {
	id, err := base64.RawURLEncoding.DecodeString(e.Values[topicIDKey])
	if err != nil || len(id) != 16 {
		return
	}
	if t, ok := image.TopicByID([16]byte(id)); ok {
		e.Values["topic"] = t.Name
	}
}

func deleteOffsets(in *kmsg.OffsetDeleteRequest, out *kmsg.OffsetDeleteResponse, emit emit) {
	codes := results[topicPartition]{whole: out.ErrorCode}
	for _, t := range out.Topics {
		for _, p := range t.Partitions {
			codes.set(topicPartition{t.Topic, p.Partition}, p.ErrorCode)
		}
	}
	for _, t := range in.Topics {
		partitions := partitionList{}
		for _, p := range t.Partitions {
			partitions.add(codes.of(topicPartition{t.Topic, p.Partition}), p.Partition, "")
		}
		partitions.emit(emit, offsetChange("delete-offsets", in.Group, t.Topic), "partitions")
	}
}

func alterShareOffsets(in *kmsg.AlterShareGroupOffsetsRequest, out *kmsg.AlterShareGroupOffsetsResponse, emit emit) {
	codes := results[topicPartition]{whole: out.ErrorCode}
	for _, t := range out.Topics {
		for _, p := range t.Partitions {
			codes.set(topicPartition{t.Topic, p.Partition}, p.ErrorCode)
		}
	}
	for _, t := range in.Topics {
		partitions := partitionList{}
		for _, p := range t.Partitions {
			partitions.add(codes.of(topicPartition{t.Topic, p.Partition}), p.Partition, fmt.Sprint(p.StartOffset))
		}
		partitions.emit(emit, offsetChange("alter-offsets", in.GroupID, t.Topic), "offsets")
	}
}

func deleteShareOffsets(in *kmsg.DeleteShareGroupOffsetsRequest, out *kmsg.DeleteShareGroupOffsetsResponse, emit emit) {
	codes := results[string]{whole: out.ErrorCode}
	for _, t := range out.Topics {
		codes.set(t.Topic, t.ErrorCode)
	}
	for _, t := range in.Topics {
		emit(offsetChange("delete-offsets", in.GroupID, t.Topic), codes.of(t.Topic))
	}
}
