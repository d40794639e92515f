// Package listoffsets implements the client side of ListOffsets. It owns building consumer requests and parsing
// responses. It does not contain transport or retry logic, which differ between the CLI and the broker.
package listoffsets

import "github.com/twmb/franz-go/pkg/kmsg"

// Timestamps with a special meaning.
const (
	Latest   = -1 // the end of a partition
	Earliest = -2 // its start

	EarliestLocal = -4 // its first offset that is not only in tiered storage (KIP-405)
)

// Add asks for the first offset of a partition that is not older than the timestamp. Like append, it begins a request if `in` is nil. Add the
// partitions of a topic one after the other.
func Add(in *kmsg.ListOffsetsRequest, topic string, partition int32, timestamp int64) *kmsg.ListOffsetsRequest {
	if in == nil {
		in = kmsg.NewPtrListOffsetsRequest()
	}
	if n := len(in.Topics); n == 0 || in.Topics[n-1].Topic != topic {
		in.Topics = append(in.Topics, kmsg.ListOffsetsRequestTopic{Topic: topic})
	}
	p := kmsg.NewListOffsetsRequestTopicPartition()
	p.Partition, p.Timestamp = partition, timestamp
	last := &in.Topics[len(in.Topics)-1]
	last.Partitions = append(last.Partitions, p)
	return in
}

// Result is the answer for one partition. Its offset is -1 if all records are older than the timestamp.
type Result struct {
	Topic string
	kmsg.ListOffsetsResponseTopicPartition
}

// Results returns the partitions of a response.
func Results(out *kmsg.ListOffsetsResponse) (all []Result) {
	for _, t := range out.Topics {
		for _, p := range t.Partitions {
			all = append(all, Result{t.Topic, p})
		}
	}
	return all
}
