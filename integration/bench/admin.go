package main

import (
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/integration/process"
)

// newTopic creates a topic with a unique name and waits until its partitions serve requests.
func newTopic(ctx context.Context, addr string, partitions int32, configs ...kmsg.CreateTopicsRequestTopicConfig) (string, error) {
	name := uniqueName(0)
	if err := createTopic(ctx, addr, name, partitions, configs...); err != nil {
		return "", err
	}
	return name, served(ctx, addr, name, partitions)
}

// served waits until the leader of every partition serves requests. Kafka acknowledges a new topic and lists its
// leaders in Metadata before they serve requests.
func served(ctx context.Context, addr, topic string, partitions int32) error {
	cl, err := kgo.NewClient(process.ClientOptions(addr)...)
	if err != nil {
		return err
	}
	defer cl.Close()
	req := kmsg.NewPtrListOffsetsRequest()
	req.ReplicaID = -1
	t := kmsg.NewListOffsetsRequestTopic()
	t.Topic = topic
	for i := range partitions {
		p := kmsg.NewListOffsetsRequestTopicPartition()
		p.Partition, p.Timestamp = i, -1
		t.Partitions = append(t.Partitions, p)
	}
	req.Topics = append(req.Topics, t)
	for {
		ready := int32(0)
		resp, err := req.RequestWith(ctx, cl) // the client asks the leader of each partition
		if err == nil {
			for _, t := range resp.Topics {
				for _, p := range t.Partitions {
					if p.ErrorCode == 0 {
						ready++
					}
				}
			}
		}
		if ready == partitions {
			return nil
		}
		if ended := sleep(ctx, time.Duration(1+partitions/10)*time.Millisecond); ended != nil {
			return errors.Join(ended, err)
		}
	}
}

// sleep waits for the duration d. If ctx ends earlier, sleep returns the cause.
func sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
		return context.Cause(ctx)
	case <-time.After(d):
		return nil
	}
}

// createTopic creates a topic with the broker's default number of replicas: 1 on a single broker, 3 in a cluster.
func createTopic(ctx context.Context, addr, name string, partitions int32, configs ...kmsg.CreateTopicsRequestTopicConfig) error {
	topic := kmsg.NewCreateTopicsRequestTopic()
	topic.Topic, topic.NumPartitions, topic.ReplicationFactor, topic.Configs = name, partitions, -1, configs
	req := kmsg.NewPtrCreateTopicsRequest()
	req.Topics = append(req.Topics, topic)
	return request(ctx, addr, func(ctx context.Context, cl *kgo.Client) (int16, error) {
		resp, err := req.RequestWith(ctx, cl)
		if err != nil {
			return 0, err
		}
		return resp.Topics[0].ErrorCode, nil
	})
}

func deleteTopic(ctx context.Context, addr, name string) error {
	topic := kmsg.NewDeleteTopicsRequestTopic()
	topic.Topic = &name
	req := kmsg.NewPtrDeleteTopicsRequest()
	req.Topics, req.TopicNames = append(req.Topics, topic), []string{name}
	return request(ctx, addr, func(ctx context.Context, cl *kgo.Client) (int16, error) {
		resp, err := req.RequestWith(ctx, cl)
		if err != nil {
			return 0, err
		}
		return resp.Topics[0].ErrorCode, nil
	})
}

func request(ctx context.Context, addr string, do func(context.Context, *kgo.Client) (int16, error)) error {
	cl, err := kgo.NewClient(kgo.SeedBrokers(addr))
	if err != nil {
		return err
	}
	defer cl.Close()
	ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	code, err := do(ctx, cl)
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(code)
}
