package main

import (
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// createTopic creates the case's topic with the default replication factor, and waits until it is ready.
func (s *scenario) createTopic(partitions int32, configs map[string]*string) error {
	if _, err := s.admin.CreateTopic(s.ctx, partitions, -1, configs, s.topic); err != nil {
		return fmt.Errorf("creating the topic: %w", err)
	}
	return s.await(s.topicReady)
}

// metadata describes the brokers and the case's topic. Unlike kadm, it bypasses the client's cache.
func (s *scenario) metadata(from kmsg.Requestor) (*kmsg.MetadataResponse, error) {
	request := kmsg.NewPtrMetadataRequest()
	request.Topics = []kmsg.MetadataRequestTopic{{Topic: &s.topic}}
	return request.RequestWith(s.ctx, from)
}

// topicReady checks that every broker knows the leaders, and that the leaders accept requests. Several old clients do
// not retry on stale metadata.
func (s *scenario) topicReady() error {
	cluster, err := s.metadata(s.current)
	if err != nil {
		return err
	}
	for _, b := range cluster.Brokers {
		response, err := s.metadata(s.current.Broker(int(b.NodeID)))
		if err != nil {
			return err
		}
		topic := response.Topics[0]
		leaderless := slices.ContainsFunc(topic.Partitions, func(p kmsg.MetadataResponseTopicPartition) bool { return p.Leader < 0 })
		if topic.ErrorCode != 0 || leaderless {
			return fmt.Errorf("broker %d does not know the topic's leaders: %v", b.NodeID, kerr.ErrorForCode(topic.ErrorCode))
		}
	}
	ends, err := s.admin.ListEndOffsets(s.ctx, s.topic)
	if err != nil {
		return err
	}
	return ends.Error()
}

// endOffset returns the high watermark of partition 0.
func (s *scenario) endOffset() (offset int64, err error) {
	err = s.await(func() error {
		ends, err := s.admin.ListEndOffsets(s.ctx, s.topic)
		if err != nil {
			return err
		}
		end, found := ends.Lookup(s.topic, 0)
		if !found {
			return fmt.Errorf("no end offset in %v", ends)
		}
		offset = end.Offset
		return end.Err
	})
	return offset, err
}

// at returns an offset in partition 0.
func (s *scenario) at(offset int64) (offsets kadm.Offsets) {
	offsets.AddOffset(s.topic, 0, offset, -1)
	return offsets
}

// commit commits an offset of partition 0 with the current client. The group must be empty.
func (s *scenario) commit(offset int64) error {
	return s.await(func() error { return s.admin.CommitAllOffsets(s.ctx, s.group, s.at(offset)) })
}

// awaitCommit waits until the group has committed the offset after a record.
func (s *scenario) awaitCommit(last record) error {
	return s.await(func() error { return s.checkCommit(last) })
}

func (s *scenario) checkCommit(last record) error {
	offsets, err := s.admin.FetchOffsets(s.ctx, s.group)
	if err != nil {
		return err
	}
	committed, found := offsets.Lookup(s.topic, last.partition)
	if !found || committed.At != last.offset+1 {
		return fmt.Errorf("the committed offset of partition %d is %+v, want %d", last.partition, committed, last.offset+1)
	}
	return nil
}

// assignments returns the sorted partitions of each member, provided that the group is stable.
func (s *scenario) assignments() (members [][]int32, err error) {
	groups, err := s.admin.DescribeGroups(s.ctx, s.group)
	if err != nil {
		return nil, err
	}
	group := groups[s.group]
	if group.State != "Stable" {
		return nil, fmt.Errorf("the group is in state %q: %v", group.State, group.Err)
	}
	for _, member := range group.Members {
		assigned, ok := member.Assigned.AsConsumer()
		if !ok {
			return nil, fmt.Errorf("member %s has no consumer assignment", member.MemberID)
		}
		var partitions []int32
		for _, topic := range assigned.Topics {
			if topic.Topic == s.topic {
				partitions = append(partitions, topic.Partitions...)
			}
		}
		slices.Sort(partitions)
		members = append(members, partitions)
	}
	return members, nil
}
