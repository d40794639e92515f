package api

import (
	"context"
	"time"

	"blumfeld/broker/replica"
	"blumfeld/security/acl"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// OffsetForLeaderEpoch (key 23), versions 0 to 4. Implements KIP-101, KIP-279 and KIP-320. The response contains the
// largest epoch in the leader's log that does not exceed the requested one, and its end offset. Both are -1 if the
// requested epoch is newer than every epoch in the log.
//
// The replica ID (version 3) has no effect. Kafka uses it only for authorization.

// remoteEpochsTimeout limits the wait for leader epochs from tiered storage. After that, the result is based on the
// local log alone, so that consumers of local records can proceed.
const remoteEpochsTimeout = 2 * time.Second

func offsetForLeaderEpoch(_ context.Context, d *Deps, r *Request) Reply {
	in := r.Body.(*kmsg.OffsetForLeaderEpochRequest)
	out := in.ResponseKind().(*kmsg.OffsetForLeaderEpochResponse)

	var waiting remoteLookups
	for _, t := range in.Topics {
		topic := kmsg.NewOffsetForLeaderEpochResponseTopic()
		topic.Topic = t.Topic
		var denied error
		if !r.May(acl.ClusterAction, acl.Cluster()) {
			denied = r.Check(acl.Describe, acl.Topic(t.Topic))
		}
		topic.Partitions = make([]kmsg.OffsetForLeaderEpochResponseTopicPartition, len(t.Partitions))
		for i, req := range t.Partitions {
			o := &topic.Partitions[i]
			o.Partition = req.Partition
			// onlyLocal is ignored, because an epoch lookup downloads no records.
			waiting.try(d, t.Topic, req.Partition, func(onlyLocal bool) (done bool) {
				o.LeaderEpoch, o.EndOffset = -1, -1
				if denied != nil {
					o.ErrorCode = code(denied)
					return true
				}
				end, final, err := endOfEpoch(d, t.Topic, req)
				if err != nil {
					o.ErrorCode = code(err)
					return true
				}
				o.LeaderEpoch = end.Epoch
				o.EndOffset = end.EndOffset
				return final
			})
		}
		out.Topics = append(out.Topics, topic)
	}
	return waiting.reply(out, func() time.Duration { return remoteEpochsTimeout })
}

// endOfEpoch looks up the end offset of a leader epoch. final is false while the leader epochs are still being
// downloaded from tiered storage.
func endOfEpoch(
	d *Deps, topic string, req kmsg.OffsetForLeaderEpochRequestTopicPartition,
) (end replica.EpochEnd, final bool, err error) {
	p, err := d.Partitions.Get(topic, req.Partition)
	if err != nil {
		return end, true, err
	}
	err = asLeader(p, req.CurrentLeaderEpoch, func(int32) error {
		found, remoteErr := p.EndOfEpoch(req.LeaderEpoch)
		end = found
		final = remoteErr != replica.ErrDownloading
		return nil
	})
	return end, final, err
}
