package main

import (
	"context"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	// segmentBytes is small enough that every partition rolls during a sustained run.
	segmentBytes = 128 * megabyte
	// retainedBytes bounds all replicas of a topic. It is far above the kernel's usual limit for dirty pages, so
	// retention saves no broker a write.
	retainedBytes int64 = 12 << 30
	// neededBytes adds a segment for each replica, and what is written between two retention checks.
	neededBytes int64 = 20 << 30
)

// loadSettings apply to both brokers under load. By default they would enforce retention only every five minutes, and
// Kafka's small socket buffers would put it at a disadvantage.
var loadSettings = []string{
	deletionDelay, "log.retention.check.interval.ms=2000",
	"socket.send.buffer.bytes=-1", "socket.receive.buffer.bytes=-1", "replica.socket.receive.buffer.bytes=-1",
}

// topicShape describes the topic of a row.
type topicShape struct {
	partitions int32
	synced     bool
}

// keep returns the topic that all runs of the current row use. The first call creates it.
func (s topicShape) keep(ctx context.Context, b *broker) (_ string, err error) {
	if b.keptTopic != "" {
		return b.keptTopic, nil
	}
	setting := func(name string, value int64) kmsg.CreateTopicsRequestTopicConfig {
		return kmsg.CreateTopicsRequestTopicConfig{Name: name, Value: new(strconv.FormatInt(value, 10))}
	}
	replicas := int64(s.partitions) * int64(max(1, len(b.nodes)))
	configs := []kmsg.CreateTopicsRequestTopicConfig{
		setting("segment.bytes", segmentBytes), setting("retention.bytes", retainedBytes/replicas),
	}
	if s.synced {
		configs = append(configs, setting("flush.messages", 1))
	}
	b.keptTopic, err = newTopic(ctx, b.addr, s.partitions, configs...)
	return b.keptTopic, err
}

// producer returns a producer for the kept topic.
func (s topicShape) producer(ctx context.Context, b *broker, options ...kgo.Opt) (*producer, error) {
	topic, err := s.keep(ctx, b)
	if err != nil {
		return nil, err
	}
	return newProducer(ctx, b.addr, topic, options...)
}

func (b *broker) deleteKeptTopic(ctx context.Context) error {
	if b.keptTopic == "" {
		return nil
	}
	topic := b.keptTopic
	b.keptTopic = ""
	return deleteTopic(context.WithoutCancel(ctx), b.addr, topic) // a run that has timed out must still free the disk
}

// uniqueName returns a name for a topic, group or transactional ID.
func uniqueName(i int) string {
	return "bench-" + strconv.FormatInt(time.Now().UnixNano(), 36) + "-" + strconv.Itoa(i)
}
