package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func hostPort(host string, port int32) string { return net.JoinHostPort(host, strconv.Itoa(int(port))) }

// firstLeader returns the address of the leader of a topic with one partition.
func firstLeader(ctx context.Context, addr, topic string) (leader string, _ error) {
	err := untilMetadata(ctx, addr, topic, func(resp *kmsg.MetadataResponse) bool {
		for _, b := range resp.Brokers {
			if b.NodeID == resp.Topics[0].Partitions[0].Leader {
				leader = hostPort(b.Host, b.Port)
			}
		}
		return leader != ""
	})
	return leader, err
}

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

// untilMetadata asks a broker for the metadata of a topic until the function `done` returns true.
func untilMetadata(ctx context.Context, addr, topic string, done func(*kmsg.MetadataResponse) bool) error {
	for {
		began := time.Now()
		resp, err := metadataOf(ctx, addr, topic)
		if err == nil && done(resp) {
			return nil
		}
		// The requests take at most half of the time, so that they hardly load the broker.
		if ended := sleep(ctx, max(5*time.Millisecond, time.Since(began))); ended != nil {
			return errors.Join(ended, err)
		}
	}
}

// everyPartition returns a condition for untilMetadata. The condition is true if the function `is` returns true for
// every partition.
func everyPartition(is func(kmsg.MetadataResponseTopicPartition) bool) func(*kmsg.MetadataResponse) bool {
	return func(resp *kmsg.MetadataResponse) bool {
		return !slices.ContainsFunc(resp.Topics[0].Partitions, func(p kmsg.MetadataResponseTopicPartition) bool { return !is(p) })
	}
}

// restored waits until all replicas of some topics are in sync and the first replica of each partition is the leader again. Kafka restores
// the leaders only every five minutes, so the function `restored` asks for an election of these leaders. It repeats the request until the
// first replicas are in sync. All nodes must agree: a broker that was paused has old metadata for a moment.
func restored(ctx context.Context, b *broker, topics ...string) error {
	ctx, cancel := context.WithTimeout(ctx, 3*time.Minute)
	defer cancel()
	isRestored := everyPartition(func(p kmsg.MetadataResponseTopicPartition) bool {
		return len(p.ISR) == len(p.Replicas) && p.Leader == p.Replicas[0]
	})
	for {
		err := electFirstReplicas(ctx, b)
		pending := slices.ContainsFunc(topics, func(topic string) bool {
			return slices.ContainsFunc(b.nodes, func(n *broker) bool {
				resp, failed := metadataOf(ctx, n.addr, topic)
				err = errors.Join(err, failed)
				return failed != nil || !isRestored(resp)
			})
		})
		if !pending {
			return nil
		}
		if ended := sleep(ctx, time.Duration(len(topics))*50*time.Millisecond); ended != nil {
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

// othersLead waits until no partition of a topic has the leader `victim`, which is the index of a node. othersLead asks
// the node after the victim.
func othersLead(ctx context.Context, b *broker, topic string, victim int) error {
	next := b.nodes[(victim+1)%len(b.nodes)]
	return untilMetadata(ctx, next.addr, topic, everyPartition(func(p kmsg.MetadataResponseTopicPartition) bool {
		return p.Leader >= 0 && p.Leader != int32(victim+1)
	}))
}
