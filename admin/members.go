package admin

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Member is a running client of a group.
type Member struct {
	ID, ClientID, Host string
	InstanceID         string // group.instance.id of a static member
	Assigned           Assignment
	Standby            Assignment // the partitions of the standby tasks in a streams group
}

// Client returns the name by which people know the member.
func (m Member) Client() string { return cmp.Or(m.InstanceID, m.ClientID) }

func newMember(id, clientID, host string, instance *string) Member {
	return Member{ID: id, ClientID: clientID, Host: strings.TrimPrefix(host, "/"), InstanceID: text(instance)}
}

// Assignment is sorted by topic.
type Assignment []TopicPartitions

// TopicPartitions is some partitions of a topic, sorted.
type TopicPartitions struct {
	Topic      string
	Partitions []int32
}

func (a *Assignment) add(topic string, partitions []int32) {
	if len(partitions) > 0 {
		i, _ := slices.BinarySearchFunc(*a, topic, func(t TopicPartitions, topic string) int { return strings.Compare(t.Topic, topic) })
		*a = slices.Insert(*a, i, TopicPartitions{topic, slices.Sorted(slices.Values(partitions))})
	}
}

// AddMembers adds the members to each group, with the partitions that each member reads. Each type of group has its own request.
func (c *Client) AddMembers(ctx context.Context, groups []*Group) {
	c.addClassicMembers(ctx, groups)
	c.addConsumers(ctx, groups)
	c.addShareConsumers(ctx, groups)
	c.addStreamsMembers(ctx, groups)
	for _, g := range groups {
		slices.SortFunc(g.Members, func(a, b Member) int {
			return cmp.Or(strings.Compare(a.Client(), b.Client()), strings.Compare(a.ID, b.ID))
		})
	}
}

func (c *Client) addClassicMembers(ctx context.Context, groups []*Group) {
	request := func(names []string) kmsg.Request { return &kmsg.DescribeGroupsRequest{Version: 5, Groups: names} }
	for _, out := range askCoordinators[*kmsg.DescribeGroupsResponse](ctx, c, groups, request, ClassicGroup) {
		for _, described := range out.Groups {
			g := c.answeredFor(groups, described.Group, described.ErrorCode, "members")
			if g == nil {
				continue
			}
			g.State, g.Assignor = described.State, described.Protocol
			for _, in := range described.Members {
				m := newMember(in.MemberID, in.ClientID, in.ClientHost, in.InstanceID)
				var assigned kmsg.ConsumerMemberAssignment
				if g.Protocol == "consumer" && assigned.ReadFrom(in.MemberAssignment) == nil {
					for _, t := range assigned.Topics {
						m.Assigned.add(t.Topic, t.Partitions)
					}
				}
				g.Members = append(g.Members, m)
			}
		}
	}
}

func (c *Client) addConsumers(ctx context.Context, groups []*Group) {
	request := func(names []string) kmsg.Request { return &kmsg.ConsumerGroupDescribeRequest{Groups: names} }
	for _, out := range askCoordinators[*kmsg.ConsumerGroupDescribeResponse](ctx, c, groups, request, ConsumerGroup) {
		for _, described := range out.Groups {
			g := c.answeredFor(groups, described.Group, described.ErrorCode, "members")
			if g == nil {
				continue
			}
			g.State, g.Assignor = described.State, described.AssignorName
			for _, in := range described.Members {
				m := newMember(in.MemberID, in.ClientID, in.ClientHost, in.InstanceID)
				for _, t := range in.Assignment.TopicPartitions {
					m.Assigned.add(t.Topic, t.Partitions)
				}
				g.Members = append(g.Members, m)
			}
		}
	}
}

func (c *Client) addShareConsumers(ctx context.Context, groups []*Group) {
	request := func(names []string) kmsg.Request { return &kmsg.ShareGroupDescribeRequest{GroupIDs: names} }
	for _, out := range askCoordinators[*kmsg.ShareGroupDescribeResponse](ctx, c, groups, request, ShareGroup) {
		for _, described := range out.Groups {
			g := c.answeredFor(groups, described.GroupID, described.ErrorCode, "members")
			if g == nil {
				continue
			}
			g.State, g.Assignor = described.GroupState, described.Assignor
			for _, in := range described.Members {
				m := newMember(in.MemberID, in.ClientID, in.ClientHost, nil)
				for _, t := range in.Assignment.TopicPartitions {
					m.Assigned.add(t.Topic, t.Partitions)
				}
				g.Members = append(g.Members, m)
			}
		}
	}
}
