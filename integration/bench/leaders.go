package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// metadataOf returns a broker's description of the cluster and of one topic.
func metadataOf(ctx context.Context, addr, topic string) (*kmsg.MetadataResponse, error) {
	t := kmsg.NewMetadataRequestTopic()
	t.Topic = &topic
	resp, err := askOnce(ctx, addr, t)
	if err != nil {
		return nil, err
	}
	if len(resp.Topics) != 1 {
		return nil, fmt.Errorf("the response has %d topics, want 1", len(resp.Topics))
	}
	return resp, kerr.ErrorForCode(resp.Topics[0].ErrorCode)
}

// askOnce asks a broker for the metadata of some topics on a new connection.
func askOnce(ctx context.Context, addr string, topics ...kmsg.MetadataRequestTopic) (*kmsg.MetadataResponse, error) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second) // the broker may hang
	defer cancel()
	w, err := dial(ctx, addr)
	if err != nil {
		return nil, err
	}
	defer w.Close()
	req := kmsg.NewPtrMetadataRequest()
	req.Version = 9
	req.Topics = append([]kmsg.MetadataRequestTopic{}, topics...) // nil would mean all topics
	resp := kmsg.NewPtrMetadataResponse()
	return resp, w.ask(req, resp)
}

// restored waits until all nodes agree that all replicas of a topic are in sync, and that the first replica of each
// partition leads it. Kafka restores the leaders only every five minutes, so restored asks for elections.
func restored(ctx context.Context, b *broker, topic string) error {
	displaced := func(p kmsg.MetadataResponseTopicPartition) bool {
		return len(p.ISR) < len(p.Replicas) || p.Leader != p.Replicas[0]
	}
	for {
		err := electFirstReplicas(ctx, b)
		pending := slices.ContainsFunc(b.nodes, func(n *broker) bool {
			resp, failed := metadataOf(ctx, n.addr, topic)
			err = errors.Join(err, failed)
			return failed != nil || slices.ContainsFunc(resp.Topics[0].Partitions, displaced)
		})
		if !pending {
			return nil
		}
		if ended := sleep(ctx, 50*time.Millisecond); ended != nil {
			return errors.Join(ended, err)
		}
	}
}

// electFirstReplicas makes the first replica of each partition the leader, if this replica is in sync.
func electFirstReplicas(ctx context.Context, b *broker) error {
	elect := kmsg.NewPtrElectLeadersRequest() // of all topics
	elect.TimeoutMillis = 30_000
	return request(ctx, b.addr, func(ctx context.Context, cl *kgo.Client) (int16, error) {
		resp, err := elect.RequestWith(ctx, cl)
		if err != nil {
			return 0, err
		}
		return resp.ErrorCode, nil
	})
}
