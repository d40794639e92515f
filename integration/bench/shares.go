package main

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// sharedRecords is the number of records that a consumer of a share group asks for. By default, the members of a share group
// together can have at most 2,000 records of a partition at the same time. Ten consumers have at most 1,000 records, so no consumer has to wait.
const sharedRecords = 100

// sharedLoad fills the topic of a share group with small records.
var sharedLoad = defaultLoad.with(func(p *produceLoad) { p.record = 100 })

func shareRow() row {
	return row{name: "10 share consumers acknowledge one record at a time", run: acknowledgements(10, topSpeedPeriod)}
}

// sharer is a member of a share group (KIP-932). It reads the only partition of a topic.
type sharer struct {
	*wire
	group, id string
	topic     [16]byte
	session   int32   // epoch of the next request in the share session
	acquired  []int64 // offsets
}

// join joins the group and waits until the broker assigns the partition.
func (s *sharer) join(ctx context.Context, topic string) error {
	req := kmsg.NewPtrShareGroupHeartbeatRequest()
	req.Version, req.GroupID, req.MemberID, req.SubscribedTopicNames = 1, s.group, s.id, []string{topic}
	for {
		resp := kmsg.NewPtrShareGroupHeartbeatResponse()
		if err := s.ask(req, resp); err != nil {
			return err
		}
		if err := kerr.ErrorForCode(resp.ErrorCode); err != nil {
			return fmt.Errorf("join: %w", err)
		}
		if a := resp.Assignment; a != nil && len(a.TopicPartitions) > 0 {
			s.topic = a.TopicPartitions[0].TopicID
			return nil
		}
		req.MemberEpoch, req.SubscribedTopicNames = resp.MemberEpoch, nil
		if err := sleep(ctx, heartbeatInterval); err != nil {
			return err
		}
	}
}

func (s *sharer) leave() error {
	req := kmsg.NewPtrShareGroupHeartbeatRequest()
	req.Version, req.GroupID, req.MemberID, req.MemberEpoch = 1, s.group, s.id, -1
	return s.ask(req, kmsg.NewPtrShareGroupHeartbeatResponse())
}

// fetch returns the offsets of new records. The result can be empty.
func (s *sharer) fetch() ([]kmsg.ShareFetchResponseTopicPartitionAcquiredRecord, error) {
	req := kmsg.NewPtrShareFetchRequest()
	req.Version, req.GroupID, req.MemberID, req.ShareSessionEpoch = 1, &s.group, &s.id, s.session
	req.MaxWaitMillis, req.MinBytes, req.MaxBytes, req.MaxRecords, req.BatchSize = 100, 1, 1<<20, sharedRecords, sharedRecords
	if s.session == 0 {
		req.Topics = []kmsg.ShareFetchRequestTopic{{TopicID: s.topic, Partitions: []kmsg.ShareFetchRequestTopicPartition{{}}}}
	}
	s.session++
	resp := kmsg.NewPtrShareFetchResponse()
	if err := s.ask(req, resp); err != nil {
		return nil, err
	}
	if err := kerr.ErrorForCode(resp.ErrorCode); err != nil {
		return nil, fmt.Errorf("fetch: %w", err)
	}
	if len(resp.Topics) == 0 {
		return nil, nil
	}
	p := resp.Topics[0].Partitions[0]
	if err := kerr.ErrorForCode(p.ErrorCode); err != nil {
		return nil, fmt.Errorf("fetch: %w", err)
	}
	return p.AcquiredRecords, nil
}

// acknowledge accepts one record, and waits until the broker has saved the acknowledgement.
func (s *sharer) acknowledge(offset int64) error {
	req := kmsg.NewPtrShareAcknowledgeRequest()
	req.Version, req.GroupID, req.MemberID, req.ShareSessionEpoch = 1, &s.group, &s.id, s.session
	req.Topics = []kmsg.ShareAcknowledgeRequestTopic{{TopicID: s.topic, Partitions: []kmsg.ShareAcknowledgeRequestTopicPartition{{
		AcknowledgementBatches: []kmsg.ShareAcknowledgeRequestTopicPartitionAcknowledgementBatch{{FirstOffset: offset, LastOffset: offset, AcknowledgeTypes: []int8{accept}}},
	}}}}
	s.session++
	resp := kmsg.NewPtrShareAcknowledgeResponse()
	if err := s.ask(req, resp); err != nil {
		return err
	}
	code := resp.ErrorCode
	if code == 0 {
		code = resp.Topics[0].Partitions[0].ErrorCode
	}
	if err := kerr.ErrorForCode(code); err != nil {
		return fmt.Errorf("acknowledge: %w", err)
	}
	return nil
}

const accept = 1 // the type of an acknowledgement that accepts a record

// next acknowledges one record, and fetches more if it has none.
func (s *sharer) next(ctx context.Context) error {
	for began := time.Now(); len(s.acquired) == 0; {
		list, err := s.fetch()
		if err = cmp.Or(err, context.Cause(ctx)); err != nil {
			return err
		}
		if time.Since(began) > time.Minute {
			return errors.New("the share group has no records left")
		}
		for _, r := range list {
			for offset := r.FirstOffset; offset <= r.LastOffset; offset++ {
				s.acquired = append(s.acquired, offset)
			}
		}
	}
	offset := s.acquired[0]
	s.acquired = s.acquired[1:]
	return s.acknowledge(offset)
}

// acknowledgements measures how fast the consumers of a share group acknowledge records. Each consumer acknowledges one record at a time, like a worker
// that takes jobs from a queue.
func acknowledgements(consumers int, period time.Duration) rowWork {
	return func(ctx context.Context, l load, b *broker) (list []measured, err error) {
		topic, err := b.keep(ctx, 1, func(topic string) error {
			return sharedLoad.pump(ctx, b.addr, topic, l.bytes/4/(sharedLoad.records()*sharedLoad.record)/pumps)
		})
		if err != nil {
			return nil, err
		}
		group := groupName(0)
		if err := configureShareGroup(ctx, b.addr, group); err != nil {
			return nil, err
		}
		members := make([]*sharer, consumers)
		for i := range members {
			w, err := connectCoordinator(ctx, b.addr, group)
			if err != nil {
				return nil, err
			}
			defer w.Close()
			members[i] = &sharer{wire: w, group: group, id: rand.Text()}
			if err := members[i].join(ctx, topic); err != nil {
				return nil, err
			}
		}
		rate, err := atTopSpeed(consumers, period, func(i int) error { return members[i].next(ctx) })
		for _, s := range members {
			err = errors.Join(err, s.leave())
		}
		return []measured{{speed("records/s"), rate}}, err
	}
}

// configureShareGroup applies settings, each key=value, to a new share group, and makes it start at the earliest offset.
func configureShareGroup(ctx context.Context, addr, group string, settings ...string) error {
	r := kmsg.NewIncrementalAlterConfigsRequestResource()
	r.ResourceType, r.ResourceName = kmsg.ConfigResourceTypeGroupConfig, group
	for _, setting := range append(settings, "share.auto.offset.reset=earliest") {
		name, value, _ := strings.Cut(setting, "=")
		r.Configs = append(r.Configs, kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: name, Value: &value})
	}
	req := kmsg.NewPtrIncrementalAlterConfigsRequest()
	req.Resources = append(req.Resources, r)
	return request(ctx, addr, func(ctx context.Context, cl *kgo.Client) (int16, error) {
		resp, err := req.RequestWith(ctx, cl)
		if err != nil {
			return 0, err
		}
		return resp.Resources[0].ErrorCode, nil
	})
}
