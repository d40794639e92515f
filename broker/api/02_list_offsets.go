package api

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/broker/config"
	"blumfeld/broker/replica"
	"blumfeld/security/acl"
)

// ListOffsets has key 2 and versions 1 to 11. They implement KIP-79 (search by
// timestamp), KIP-98 (isolation level), KIP-320 (leader epochs), KIP-207
// (OFFSET_NOT_AVAILABLE), KIP-734 (offset of the highest timestamp), KIP-405 (earliest
// local offset), KIP-1005 (latest offset in tiered storage), KIP-1075 (timeout), KIP-1023
// (earliest offset that waits for its upload).
//
// Only a search by time can need tiered storage, and the timeout limits this wait.
//
// Deviation: the largest timestamp is that of both tiers. Kafka looks only at local segments.
//
// Deviation: a search by time continues in later segments. Kafka searches only the first
// segment that has a record with the requested timestamp or a later timestamp. Kafka finds
// nothing if DeleteRecords has moved the start of the log past that record.

// Special values of the timestamp.
const (
	latestTimestamp                = -1
	earliestTimestamp              = -2
	maxTimestamp                   = -3
	earliestLocalTimestamp         = -4
	latestTieredTimestamp          = -5
	earliestPendingUploadTimestamp = -6
)

// listableSince returns the first version of the request that supports this timestamp.
// The timestamp can be one of the special values above. `ok` is false for an unknown
// special value.
func listableSince(timestamp int64) (version int16, ok bool) {
	switch {
	case timestamp >= earliestTimestamp:
		return 1, true
	case timestamp == maxTimestamp:
		return 7, true
	case timestamp == earliestLocalTimestamp:
		return 8, true
	case timestamp == latestTieredTimestamp:
		return 9, true
	case timestamp == earliestPendingUploadTimestamp:
		return 11, true
	}
	return 0, false
}

const (
	readUncommitted = 0
	readCommitted   = 1
)

// Replica ids that do not belong to a broker.
const (
	consumerReplica  = -1
	debuggingReplica = -2 // can read from a follower
)

func listOffsets(_ context.Context, d *Deps, r *Request) Reply {
	in := r.Body.(*kmsg.ListOffsetsRequest)
	out := in.ResponseKind().(*kmsg.ListOffsetsResponse)

	// If a request names a partition twice, the response has it once, with an error. If a
	// request names a topic twice, the response has the topic once, with all partitions.
	type key struct {
		topic     string
		partition int32
	}
	times := make(map[key]int)
	for _, t := range in.Topics {
		for _, p := range t.Partitions {
			times[key{t.Topic, p.Partition}]++
		}
	}
	var waiting lookups
	at := make(map[string]int, len(in.Topics))
	for _, t := range in.Topics {
		denied := r.Check(acl.Describe, acl.Topic(t.Topic))
		for _, p := range t.Partitions {
			n := times[key{t.Topic, p.Partition}]
			if n == 0 {
				continue
			}
			delete(times, key{t.Topic, p.Partition})
			i, ok := at[t.Topic]
			if !ok {
				i = len(out.Topics)
				at[t.Topic] = i
				topic := kmsg.NewListOffsetsResponseTopic()
				topic.Topic = t.Topic
				out.Topics = append(out.Topics, topic)
			}
			j := len(out.Topics[i].Partitions)
			out.Topics[i].Partitions = append(out.Topics[i].Partitions, kmsg.NewListOffsetsResponseTopicPartition())
			waiting.try(d, t.Topic, p.Partition, func(onlyLocal bool) bool {
				o := &out.Topics[i].Partitions[j]
				o.Partition = p.Partition
				found, err := unlisted, error(nil)
				switch {
				case denied != nil:
					err = denied
				case in.IsolationLevel != readUncommitted && in.IsolationLevel != readCommitted:
					err = kerr.UnknownServerError // as in Kafka, where IsolationLevel.forId throws an exception
				case n > 1:
					err = kerr.InvalidRequest
				default:
					found, err = listOffset(d, r.Version, in, t.Topic, p, onlyLocal)
				}
				o.Offset, o.Timestamp, o.LeaderEpoch = found.offset, found.timestamp, found.epoch
				o.ErrorCode = code(err)
				if r.Version < 5 && o.ErrorCode == kerr.OffsetNotAvailable.Code {
					o.ErrorCode = kerr.LeaderNotAvailable.Code
				}
				return err != replica.ErrDownloading
			})
		}
	}
	return waiting.answer(out, func() time.Duration {
		if r.Version >= 10 && in.TimeoutMillis > 0 {
			return time.Duration(in.TimeoutMillis) * time.Millisecond
		}
		return config.Millis(config.RemoteListOffsetsRequestTimeoutMs.Of(dynamicConfig(d)))
	})
}

// listed is the result for one partition. It has a timestamp only after a search by
// time.
type listed struct {
	offset, timestamp int64
	epoch             int32
}

var unlisted = listed{-1, -1, -1}

// listOffset returns the offset for one partition. If no offset is found, it returns -1
// and no error.
func listOffset(d *Deps, version int16, in *kmsg.ListOffsetsRequest, topic string, ask kmsg.ListOffsetsRequestTopicPartition, onlyLocal bool) (listed, error) {
	if since, ok := listableSince(ask.Timestamp); !ok || version < since {
		return unlisted, kerr.UnsupportedVersion
	}
	p, err := d.Partitions.Get(topic, ask.Partition)
	if err != nil {
		return unlisted, err
	}
	read := asLeader
	if in.ReplicaID == debuggingReplica {
		read = asReplica
	} else if err := d.Partitions.CheckRead(p, false); err != nil {
		return unlisted, err
	}
	found := unlisted
	err = read(p, ask.CurrentLeaderEpoch, func(leaderEpoch int32) (err error) {
		found, err = lookUp(p, leaderEpoch, visibleEnd(p, in), ask.Timestamp, onlyLocal)
		return err
	})
	if err != nil {
		return unlisted, err
	}
	return found, nil
}

// visible is the part of a log that the sender of the request may see.
type visible struct {
	end int64
	// uncertain is true for clients while the high watermark is below the first offset of
	// the leader's epoch. A new leader does not know yet how far the log is committed. It
	// might return a smaller offset than its predecessor (KIP-207).
	uncertain bool
}

func visibleEnd(p *replica.Partition, in *kmsg.ListOffsetsRequest) visible {
	log := p.Log()
	offsets := log.Offsets()
	if in.ReplicaID != consumerReplica {
		return visible{end: offsets.LogEnd}
	}
	v := visible{end: offsets.HighWatermark}
	if in.IsolationLevel == readCommitted {
		v.end = offsets.LastStable
	}
	v.uncertain = p.EpochStart() > offsets.HighWatermark
	return v
}

func lookUp(p *replica.Partition, leaderEpoch int32, v visible, timestamp int64, onlyLocal bool) (listed, error) {
	log := p.Log()
	at := func(offset int64) (listed, error) { return listed{offset, -1, p.EpochAt(offset)}, nil }
	switch timestamp {
	case latestTimestamp:
		if v.uncertain {
			return unlisted, kerr.OffsetNotAvailable
		}
		if p.State().Copy.Foreign() { // a consumer would skip the next records, because their epoch is lower than the partition's
			leaderEpoch = p.EpochAt(v.end - 1)
		}
		return listed{v.end, -1, leaderEpoch}, nil
	case earliestTimestamp:
		return at(p.Offsets().LogStart)
	case earliestLocalTimestamp:
		return at(log.Offsets().LogStart)
	case latestTieredTimestamp:
		if t := p.Tier(); log.Config().Tiered && t.Live() && t.Bytes > 0 {
			return at(t.End - 1)
		}
		return unlisted, nil
	case earliestPendingUploadTimestamp:
		if o, t := log.Offsets(), p.Tier(); log.Config().Tiered && o.LogEnd > 0 {
			return at(max(t.Next(), o.LogStart))
		}
		return unlisted, nil
	case maxTimestamp:
		t, ok, err := p.Newest(onlyLocal)
		return v.limit(listed{t.Offset, t.Timestamp, t.LeaderEpoch}, ok, err)
	}
	t, ok, err := p.FirstAt(timestamp, onlyLocal)
	return v.limit(listed{t.Offset, t.Timestamp, t.LeaderEpoch}, ok, err)
}

// limit returns the record that a search by time has found, if the sender of the
// request is allowed to see this record. Otherwise limit returns no offset.
func (v visible) limit(found listed, ok bool, err error) (listed, error) {
	switch {
	case err != nil:
		return unlisted, err
	case ok && found.offset < v.end:
		return found, nil
	case v.uncertain:
		// Perhaps a matching record is already committed, but the leader has not learned
		// this yet.
		return unlisted, kerr.OffsetNotAvailable
	}
	return unlisted, nil
}
