package adminevents

import (
	"encoding/base64"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/internal/audit"
)

func createTopics(in *kmsg.CreateTopicsRequest, out *kmsg.CreateTopicsResponse, emit emit) {
	if in.ValidateOnly {
		return
	}
	var codes results[string]
	created := make(map[string]*kmsg.CreateTopicsResponseTopic)
	for i, t := range out.Topics {
		codes.set(t.Topic, t.ErrorCode)
		if t.NumPartitions > 0 {
			created[t.Topic] = &out.Topics[i]
		}
	}

	for _, t := range in.Topics {
		c := change{action: "create", resourceType: "topic", resource: t.Topic, values: values{}}
		for _, config := range t.Configs {
			c.values[config.Name] = configValue(kmsg.ConfigResourceTypeTopic, config.Name, config.Value)
		}
		if actual := created[t.Topic]; actual != nil {
			t.NumPartitions, t.ReplicationFactor = actual.NumPartitions, actual.ReplicationFactor
		}
		c.values["partitions"] = countOrDefault(int(t.NumPartitions))
		c.values["replication_factor"] = countOrDefault(int(t.ReplicationFactor))
		emit(c, codes.of(t.Topic))
	}
}

func countOrDefault(n int) string {
	if n == -1 {
		return defaultValue
	}
	return fmt.Sprint(n)
}

// AutomaticTopic returns the event for a topic that a client's Metadata or Streams request created.
func AutomaticTopic(name string, code int16) audit.Event {
	c := change{action: "create", resourceType: "topic", resource: name, values: values{"automatic": "true"}}
	c.routine = code != 0 // clients retry continually, for example while there is no quorum
	return c.event(code)
}

// deleteTopics follows the response, which has the names of the topics that were requested by ID.
func deleteTopics(_ *kmsg.DeleteTopicsRequest, out *kmsg.DeleteTopicsResponse, emit emit) {
	for _, t := range out.Topics {
		c := change{action: "delete", resourceType: "topic", resource: orElse(t.Topic, "")}
		if t.TopicID != [16]byte{} {
			c.values = values{topicIDKey: idText(t.TopicID)}
		}
		emit(c, t.ErrorCode)
	}
}

func idText(id [16]byte) string { return base64.RawURLEncoding.EncodeToString(id[:]) }

func createPartitions(in *kmsg.CreatePartitionsRequest, out *kmsg.CreatePartitionsResponse, emit emit) {
	if in.ValidateOnly {
		return
	}
	var codes results[string]
	for _, t := range out.Topics {
		codes.set(t.Topic, t.ErrorCode)
	}
	for _, t := range in.Topics {
		c := change{action: "create-partitions", resourceType: "topic", resource: t.Topic}
		c.values = values{"partitions": fmt.Sprint(t.Count)}
		emit(c, codes.of(t.Topic))
	}
}

func deleteRecords(in *kmsg.DeleteRecordsRequest, out *kmsg.DeleteRecordsResponse, emit emit) {
	var codes results[topicPartition]
	logStart := make(map[topicPartition]int64)
	for _, t := range out.Topics {
		for _, p := range t.Partitions {
			codes.set(topicPartition{t.Topic, p.Partition}, p.ErrorCode)
			if p.ErrorCode == 0 {
				logStart[topicPartition{t.Topic, p.Partition}] = p.LowWatermark
			}
		}
	}

	for _, t := range in.Topics {
		partitions := partitionList{}
		for _, p := range t.Partitions {
			key := topicPartition{t.Topic, p.Partition}
			if actual, ok := logStart[key]; ok {
				p.Offset = actual
			}
			partitions.add(codes.of(key), p.Partition, fmt.Sprint(p.Offset))
		}
		c := change{action: "delete-records", resourceType: "topic", resource: t.Topic}
		c.routine = strings.HasSuffix(t.Topic, "-repartition") // Kafka Streams purges these every 30 seconds
		partitions.emit(emit, c, "before")
	}
}
