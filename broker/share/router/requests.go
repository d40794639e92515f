package router

import (
	"context"
	"encoding/binary"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/broker/share"
	"blumfeld/broker/share/coordinator"
	"blumfeld/broker/share/state"
	"blumfeld/internal/kafka/wire"
)

// This file has the form of each kind of request on the wire, and the methods that send them. Only the method Write has a file of its own.

func newRPC[T, R any](router *Router, request func(string, []T) kmsg.Request, results func(kmsg.Response) []R) rpc[T, R] {
	return rpc[T, R]{router: router, request: request, results: results, waiting: make(map[target][]*question[T, R])}
}

func (r *Router) defineRequests() {
	r.initialize = newRPC(r, func(group string, topics []kmsg.InitializeShareGroupStateRequestTopic) kmsg.Request {
		return &kmsg.InitializeShareGroupStateRequest{GroupID: group, Topics: topics}
	}, func(r kmsg.Response) []kmsg.InitializeShareGroupStateResponseTopic {
		return r.(*kmsg.InitializeShareGroupStateResponse).Topics
	})
	r.read = newRPC(r, func(group string, topics []kmsg.ReadShareGroupStateRequestTopic) kmsg.Request {
		return &kmsg.ReadShareGroupStateRequest{GroupID: group, Topics: topics}
	}, func(r kmsg.Response) []kmsg.ReadShareGroupStateResponseTopic {
		return r.(*kmsg.ReadShareGroupStateResponse).Topics
	})
	r.write = newRPC(r, func(group string, topics []kmsg.WriteShareGroupStateRequestTopic) kmsg.Request {
		return &kmsg.WriteShareGroupStateRequest{Version: 1, GroupID: group, Topics: topics}
	}, func(r kmsg.Response) []kmsg.WriteShareGroupStateResponseTopic {
		return r.(*kmsg.WriteShareGroupStateResponse).Topics
	})
	r.remove = newRPC(r, func(group string, topics []kmsg.DeleteShareGroupStateRequestTopic) kmsg.Request {
		return &kmsg.DeleteShareGroupStateRequest{GroupID: group, Topics: topics}
	}, func(r kmsg.Response) []kmsg.DeleteShareGroupStateResponseTopic {
		return r.(*kmsg.DeleteShareGroupStateResponse).Topics
	})
	r.summary = newRPC(r, func(group string, topics []kmsg.ReadShareGroupStateSummaryRequestTopic) kmsg.Request {
		return &kmsg.ReadShareGroupStateSummaryRequest{Version: 1, GroupID: group, Topics: topics}
	}, func(r kmsg.Response) []kmsg.ReadShareGroupStateSummaryResponseTopic {
		return r.(*kmsg.ReadShareGroupStateSummaryResponse).Topics
	})
}

// Initialize begins the state of a share partition; see [state.State.Initialize].
func (r *Router) Initialize(ctx context.Context, k share.Key, epoch int32, start int64) error {
	_, err := r.ask(ctx, k, func() *coordinator.Call { return r.Local.Initialize(k, epoch, start) }, func(to target) (*state.State, error) {
		p := kmsg.InitializeShareGroupStateRequestTopicPartition{Partition: k.Partition, StateEpoch: epoch, StartOffset: start}
		t, err := r.initialize.ask(ctx, to, kmsg.InitializeShareGroupStateRequestTopic{
			TopicID: k.TopicID, Partitions: []kmsg.InitializeShareGroupStateRequestTopicPartition{p},
		})
		_, err = only(t.Partitions, err, func(p *kmsg.InitializeShareGroupStateResponseTopicPartition) (int16, *string) {
			return p.ErrorCode, p.ErrorMessage
		})
		return nil, err
	})
	return err
}

// Read implements [share.Store].
func (r *Router) Read(ctx context.Context, k share.Key, leaderEpoch int32) (share.State, error) {
	s, err := r.ask(ctx, k, func() *coordinator.Call { return r.Local.Read(k, leaderEpoch) }, func(to target) (*state.State, error) {
		p := kmsg.ReadShareGroupStateRequestTopicPartition{Partition: k.Partition, LeaderEpoch: leaderEpoch}
		p.UnknownTags.Set(wire.RewindTag, nil)
		t, err := r.read.ask(ctx, to, kmsg.ReadShareGroupStateRequestTopic{TopicID: k.TopicID, Partitions: []kmsg.ReadShareGroupStateRequestTopicPartition{p}})
		o, err := only(t.Partitions, err, func(p *kmsg.ReadShareGroupStateResponseTopicPartition) (int16, *string) {
			return p.ErrorCode, p.ErrorMessage
		})
		if err != nil {
			return nil, err
		}
		s := &state.State{State: share.State{Epoch: o.StateEpoch, Start: o.StartOffset}}
		if field, _ := wire.Field(&o.UnknownTags, wire.RewindTag); len(field) == 4 {
			s.BeforeEpoch = int32(binary.BigEndian.Uint32(field))
		}
		for _, b := range o.StateBatches {
			s.Batches = append(s.Batches, share.Batch{First: b.FirstOffset, Last: b.LastOffset, Delivery: share.Delivery(b.DeliveryState), Count: b.DeliveryCount})
		}
		return s, nil
	})
	if err != nil {
		return share.State{}, err
	}
	return s.State, nil
}

// Delete deletes a state. It succeeds if there is no state.
func (r *Router) Delete(ctx context.Context, k share.Key) error {
	_, err := r.ask(ctx, k, func() *coordinator.Call { return r.Local.Delete(k) }, func(to target) (*state.State, error) {
		p := kmsg.DeleteShareGroupStateRequestTopicPartition{Partition: k.Partition}
		t, err := r.remove.ask(ctx, to, kmsg.DeleteShareGroupStateRequestTopic{TopicID: k.TopicID, Partitions: []kmsg.DeleteShareGroupStateRequestTopicPartition{p}})
		_, err = only(t.Partitions, err, func(p *kmsg.DeleteShareGroupStateResponseTopicPartition) (int16, *string) {
			return p.ErrorCode, p.ErrorMessage
		})
		return nil, err
	})
	return err
}

// Summary is the part of a state that an administrator can see.
type Summary struct {
	Start       int64 // the first record that the group needs; -1: not chosen yet, or there is no state
	Complete    int32 // the number of later records that the group no longer needs; -1: unknown
	LeaderEpoch int32
}

// Summary returns the Summary of a state.
func (r *Router) Summary(ctx context.Context, k share.Key) (Summary, error) {
	s, err := r.ask(ctx, k, func() *coordinator.Call { return r.Local.Summary(k) }, func(to target) (*state.State, error) {
		p := kmsg.ReadShareGroupStateSummaryRequestTopicPartition{Partition: k.Partition}
		t, err := r.summary.ask(ctx, to, kmsg.ReadShareGroupStateSummaryRequestTopic{
			TopicID: k.TopicID, Partitions: []kmsg.ReadShareGroupStateSummaryRequestTopicPartition{p},
		})
		o, err := only(t.Partitions, err, func(p *kmsg.ReadShareGroupStateSummaryResponseTopicPartition) (int16, *string) {
			return p.ErrorCode, p.ErrorMessage
		})
		if err != nil {
			return nil, err
		}
		return &state.State{State: share.State{Start: o.StartOffset}, Complete: o.DeliveryCompleteCount, LeaderEpoch: o.LeaderEpoch}, nil
	})
	if s == nil || err != nil {
		return Summary{Start: -1, Complete: -1}, err
	}
	return Summary{s.Start, s.Complete, s.LeaderEpoch}, nil
}

// only returns the only partition of a topic in a response, and its error. If the request has failed, `failed` is its error.
func only[P any](list []P, failed error, result func(*P) (code int16, message *string)) (p P, err error) {
	if failed != nil {
		return p, failed
	}
	if len(list) != 1 {
		return p, fmt.Errorf("the response has %d results for one share partition", len(list))
	}
	code, message := result(&list[0])
	if err = kerr.ErrorForCode(code); err != nil && message != nil {
		err = fmt.Errorf("%s: %w", *message, err)
	}
	return list[0], err
}
