package main

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// lastMessageSetFetch is the newest Fetch version whose responses contain formats v0 and v1.
const lastMessageSetFetch = 3

// consume replaces the records in the fields of an old Fetch response with what a consumer would read.
//
// Kafka fixes the size of the response before it converts the records, and then truncates or pads them, so correct
// brokers can end a response at different messages. The runner therefore continues to fetch each partition, and compares:
//
//	First     whether the first response has messages, only a partial message, or nothing
//	Messages  the records of all responses, without those below the consumer's position
//	End       the high watermark, or the reason why the consumer made no more progress
func (cl *client) consume(c *conn, req *kmsg.FetchRequest, got response) error {
	for i, topic := range got.raw.(*kmsg.FetchResponse).Topics {
		for j, partition := range topic.Partitions {
			if len(partition.RecordBatches) == 0 {
				continue
			}
			read, err := cl.consumePartition(c, nextFetch(req, topic.Topic, partition.Partition), partition)
			if err != nil {
				return fmt.Errorf("consuming %s-%d: %w", topic.Topic, partition.Partition, err)
			}
			records := got.fields.at(fmt.Sprintf("Topics.%d.Partitions.%d.RecordBatches", i, j))
			records.kind, records.children = objectField, read
		}
	}
	return nil
}

// nextFetch returns a request for one partition of req, with the same limits. It does not wait for records.
func nextFetch(req *kmsg.FetchRequest, topic string, partition int32) *kmsg.FetchRequest {
	next := *req
	next.MaxWaitMillis, next.MinBytes = 0, 0
	for _, t := range req.Topics {
		for _, p := range t.Partitions {
			if t.Topic == topic && p.Partition == partition {
				next.Topics = []kmsg.FetchRequestTopic{{Topic: topic, Partitions: []kmsg.FetchRequestTopicPartition{p}}}
			}
		}
	}
	return &next
}

func (cl *client) consumePartition(c *conn, next *kmsg.FetchRequest, got kmsg.FetchResponseTopicPartition) ([]*field, error) {
	first, all := leaf("First", content(got)), &field{kind: listField, name: "Messages"}
	position := &next.Topics[0].Partitions[0].FetchOffset
	for {
		messages, _, err := readMessages(got.RecordBatches)
		before := *position
		for _, m := range messages {
			records, next := m.records(*position, cl.symbols)
			all.children, *position = append(all.children, records...), next
		}
		if err != nil || len(messages) == 0 {
			return []*field{first, all, leaf("End", content(got))}, nil
		}
		if *position == before {
			return []*field{first, all, leaf("End", "only earlier messages")}, nil
		}
		if *position >= got.HighWatermark {
			return []*field{first, all, leaf("End", "high watermark")}, nil
		}
		if err := c.send(next); err != nil {
			return nil, err
		}
		fields, raw, err := c.receive(cl.symbols, patience)
		if err != nil {
			return nil, err
		}
		if fields.at("Topics.0.Partitions.0") == nil {
			return nil, fmt.Errorf("the response at offset %d is %s", *position, fields)
		}
		got = raw.(*kmsg.FetchResponse).Topics[0].Partitions[0]
	}
}

// content summarizes one partition of a response.
func content(p kmsg.FetchResponseTopicPartition) string {
	messages, partial, err := readMessages(p.RecordBatches)
	switch {
	case p.ErrorCode != 0:
		return fmt.Sprint("error ", p.ErrorCode)
	case err != nil:
		return "invalid message: " + err.Error()
	case len(messages) > 0:
		return "messages"
	case partial:
		return "partial message"
	}
	return "empty"
}
