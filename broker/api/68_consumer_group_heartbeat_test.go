package api

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// consumerBeat returns a heartbeat that joins a consumer group and subscribes to topic "a".
func consumerBeat(version int16, group, member string) *kmsg.ConsumerGroupHeartbeatRequest {
	r := kmsg.NewPtrConsumerGroupHeartbeatRequest()
	r.Version, r.Group, r.MemberID = version, group, member
	r.RebalanceTimeoutMillis, r.SubscribedTopicNames, r.Topics = 1000, []string{"a"}, []kmsg.ConsumerGroupHeartbeatRequestTopic{}
	return r
}

func TestConsumerGroupHeartbeat(t *testing.T) {
	f := newGroupFixture(t)
	topic := f.topic("a", 2)
	f.versions(kmsg.NewPtrConsumerGroupHeartbeatRequest(), func(v int16) {
		name := fmt.Sprint("g", v)
		first := ask[*kmsg.ConsumerGroupHeartbeatResponse](f, consumerBeat(v, name, "m"))
		equal(t, "first heartbeat", fmt.Sprintf("e%d %s %d %d %v", first.ErrorCode, text(first.MemberID), first.MemberEpoch, first.HeartbeatIntervalMillis, first.Assignment.Topics),
			fmt.Sprintf("e0 m 2 5000 [{%v [0 1] {map[]}}]", topic.ID))
		next := kmsg.NewPtrConsumerGroupHeartbeatRequest()
		next.Version, next.Group, next.MemberID, next.MemberEpoch = v, name, "m", 2
		second := ask[*kmsg.ConsumerGroupHeartbeatResponse](f, next)
		equal(t, "assignment in the second heartbeat", second.Assignment, nil)

		d := kmsg.NewPtrConsumerGroupDescribeRequest()
		d.Version, d.Groups = v, []string{name, "none", ""}
		groups := ask[*kmsg.ConsumerGroupDescribeResponse](f, d).Groups
		m := groups[0].Members[0]
		equal(t, "description", fmt.Sprint(groups[0].State, groups[0].Epoch, groups[0].AssignmentEpoch, groups[0].AssignorName, m.MemberID, m.MemberEpoch, m.Assignment.TopicPartitions[0].Topic, m.Assignment.TopicPartitions[0].Partitions),
			fmt.Sprint("Stable", 2, 2, "uniform", "m", 2, "a", []int32{0, 1}))
		equal(t, "unknown group", fmt.Sprintf("e%d %s", groups[1].ErrorCode, text(groups[1].ErrorMessage)), "e69 Group none not found.")
		equal(t, "group without a name", fmt.Sprintf("e%d %s", groups[2].ErrorCode, text(groups[2].ErrorMessage)), "e24 null")
	})
}

func TestConsumerGroupHeartbeatErrors(t *testing.T) {
	f := newGroupFixture(t)
	f.topic("a", 1)
	empty, sticky, bad := "", "sticky", "a("
	for _, c := range []struct {
		want   string
		change func(*kmsg.ConsumerGroupHeartbeatRequest)
	}{
		{"e42 MemberId can't be empty.", func(r *kmsg.ConsumerGroupHeartbeatRequest) { r.MemberID = "" }},
		{"e42 GroupId can't be empty.", func(r *kmsg.ConsumerGroupHeartbeatRequest) { r.Group = " " }},
		{"e42 InstanceId can't be empty.", func(r *kmsg.ConsumerGroupHeartbeatRequest) { r.InstanceID = &empty }},
		{"e42 RackId can't be empty.", func(r *kmsg.ConsumerGroupHeartbeatRequest) { r.RackID = &empty }},
		{"e42 RebalanceTimeoutMs must be provided in first request.", func(r *kmsg.ConsumerGroupHeartbeatRequest) {
			r.RebalanceTimeoutMillis, r.SubscribedTopicNames = -1, nil
		}},
		{"e42 TopicPartitions must be empty when (re-)joining.", func(r *kmsg.ConsumerGroupHeartbeatRequest) { r.Topics = nil }},
		{"e42 Either SubscribedTopicNames or SubscribedTopicRegex must be non-null when (re-)joining.", func(r *kmsg.ConsumerGroupHeartbeatRequest) { r.SubscribedTopicNames = nil }},
		{"e42 InstanceId can't be null.", func(r *kmsg.ConsumerGroupHeartbeatRequest) { r.MemberEpoch = -2 }},
		{"e42 MemberEpoch is invalid.", func(r *kmsg.ConsumerGroupHeartbeatRequest) { r.MemberEpoch = -3 }},
		{"e112 ServerAssignor sticky is not supported. Supported assignors: uniform, range.", func(r *kmsg.ConsumerGroupHeartbeatRequest) { r.ServerAssignor = &sticky }},
		{"e128 SubscribedTopicRegex `a(` is not a valid regular expression: missing closing ).", func(r *kmsg.ConsumerGroupHeartbeatRequest) { r.SubscribedTopicRegex = &bad }},
		{"e69 Consumer group g not found.", func(r *kmsg.ConsumerGroupHeartbeatRequest) { r.MemberEpoch = 1 }},
	} {
		r := consumerBeat(1, "g", "m")
		c.change(r)
		got := ask[*kmsg.ConsumerGroupHeartbeatResponse](f, r)
		equal(t, "error", fmt.Sprintf("e%d %s", got.ErrorCode, text(got.ErrorMessage)), c.want)
	}
	off := newGroupFixture(t, "group.coordinator.rebalance.protocols", "classic")
	equal(t, "error if the protocol is off", ask[*kmsg.ConsumerGroupHeartbeatResponse](off, consumerBeat(1, "g", "m")).ErrorCode, 35)
}

func TestHeartbeatsAtWrongCoordinator(t *testing.T) {
	f := newFixture(t)
	f.topic("a", 1)
	consumer := ask[*kmsg.ConsumerGroupHeartbeatResponse](f, consumerBeat(1, "g", "m"))
	equal(t, "consumer group", fmt.Sprintf("e%d %s", consumer.ErrorCode, text(consumer.ErrorMessage)), "e16 null")
	share := ask[*kmsg.ShareGroupHeartbeatResponse](f, shareBeat("g", "m"))
	equal(t, "share group", fmt.Sprintf("e%d %s", share.ErrorCode, text(share.ErrorMessage)), "e16 null")
	streams := ask[*kmsg.StreamsGroupHeartbeatResponse](f, wordCountBeat(1, "g"))
	equal(t, "streams group", fmt.Sprintf("e%d %s", streams.ErrorCode, text(streams.ErrorMessage)), "e16 null")
}

// TestJoinWithOnlySubscription sends the request with which librdkafka joins again after unsubscribe() during a rebalance. It also lacks the
// instance id of a static member.
func TestJoinWithOnlySubscription(t *testing.T) {
	f := newGroupFixture(t)
	f.topic("a", 2)
	for name, instance := range map[string]*string{"dynamic": nil, "static": new("i")} {
		r := consumerBeat(1, name, "m")
		r.InstanceID = instance
		equal(t, name+": first join", ask[*kmsg.ConsumerGroupHeartbeatResponse](f, r).ErrorCode, 0)
		if r.MemberEpoch = -1; instance != nil {
			r.MemberEpoch = -2
		}
		equal(t, name+": leave", ask[*kmsg.ConsumerGroupHeartbeatResponse](f, r).ErrorCode, 0)
		r = consumerBeat(1, name, "m")
		r.RebalanceTimeoutMillis, r.Topics = -1, nil
		got := ask[*kmsg.ConsumerGroupHeartbeatResponse](f, r)
		if got.ErrorCode != 0 || got.MemberEpoch <= 0 {
			t.Fatalf("%s: second join: error %d and epoch %d, want no error and an epoch", name, got.ErrorCode, got.MemberEpoch)
		}
		members := f.Groups.DescribeConsumers(name).Members
		equal(t, name+": members", len(members), 1)
		equal(t, name+": instance id and timeout", fmt.Sprint(members[0].InstanceID, " ", members[0].RebalanceMs), map[string]string{"dynamic": " 300000", "static": "i 1000"}[name])
	}
}
