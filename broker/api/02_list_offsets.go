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

// ListOffsets (key 2), versions 0 to 11. Implements KIP-79 (search by timestamp), KIP-98 (isolation level), KIP-320
// (leader epochs), KIP-207 (OFFSET_NOT_AVAILABLE), KIP-734 (max timestamp), KIP-405 (earliest local offset), KIP-1005
// (latest tiered offset), KIP-1075 (timeout) and KIP-1023 (earliest offset pending upload). Version 0 lists
// segment boundaries instead (legacy_offsets.go).
//
// Only a timestamp search may have to wait for tiered storage. The request's timeout bounds that wait.
//
// Deviation: the max timestamp covers both local and tiered data. Kafka considers only local segments.
//
// Deviation: a timestamp search continues into later segments. Kafka searches only the first segment with a matching
// record, and finds nothing if DeleteRecords has advanced the log start offset past that record.

// Special values of the timestamp.
const (
	latestTimestamp                = -1
	earliestTimestamp              = -2
	maxTimestamp                   = -3
	earliestLocalTimestamp         = -4
	latestTieredTimestamp          = -5
	earliestPendingUploadTimestamp = -6
)

// minVersionForTimestamp returns the first request version that supports a timestamp. It returns false for an unknown
// special value.
func minVersionForTimestamp(timestamp int64) (version int16, ok bool) {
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

// Isolation levels.
const (
	readUncommitted = 0
	readCommitted   = 1
)

// Replica IDs that do not belong to a broker.
const (
	consumerReplica  = -1
	debuggingReplica = -2 // can read from a follower
)

func listOffsets(_ context.Context, d *Deps, r *Request) Reply {
	in := r.Body.(*kmsg.ListOffsetsRequest)
	if in.Version == 0 {
		return listSegmentOffsets(d, r, in)
	}
	out := in.ResponseKind().(*kmsg.ListOffsetsResponse)

	// A duplicate partition appears once in the response, with an error. Duplicate topic entries are merged.
	type key struct {
		topic     string
		partition int32
	}

	occurrences := make(map[key]int)
	for _, t := range in.Topics {
		for _, p := range t.Partitions {
			occurrences[key{t.Topic, p.Partition}]++
		}
	}

	var waiting remoteLookups
	indexOf := make(map[string]int, len(in.Topics))
	for _, t := range in.Topics {
		denied := r.Check(acl.Describe, acl.Topic(t.Topic))
		for _, p := range t.Partitions {
			n := occurrences[key{t.Topic, p.Partition}]
			if n == 0 {
				continue
			}
			delete(occurrences, key{t.Topic, p.Partition})
			i, ok := indexOf[t.Topic]
			if !ok {
				i = len(out.Topics)
				indexOf[t.Topic] = i
				topic := kmsg.NewListOffsetsResponseTopic()
				topic.Topic = t.Topic
				out.Topics = append(out.Topics, topic)
			}
			j := len(out.Topics[i].Partitions)
			out.Topics[i].Partitions = append(out.Topics[i].Partitions, kmsg.NewListOffsetsResponseTopicPartition())
			invalid := checkListOffsets(in, denied, n)
			waiting.try(d, t.Topic, p.Partition, func(onlyLocal bool) (done bool) {
				found, err := offsetNotFound, invalid
				if err == nil {
					found, err = listOffset(d, in, t.Topic, p, onlyLocal)
				}
				out.Topics[i].Partitions[j] = found.response(r.Version, p.Partition, err)
				return err != replica.ErrDownloading
			})
		}
	}

	return waiting.reply(out, func() time.Duration {
		if r.Version >= 10 && in.TimeoutMillis > 0 {
			return time.Duration(in.TimeoutMillis) * time.Millisecond
		}
		return config.Millis(config.RemoteListOffsetsRequestTimeoutMs.Of(dynamicConfig(d)))
	})
}

// checkListOffsets returns the error, if any, that rules out a lookup. denied is the topic's authorization error, and
// occurrences is the number of times the request lists the partition.
func checkListOffsets(in *kmsg.ListOffsetsRequest, denied error, occurrences int) error {
	switch {
	case denied != nil:
		return denied
	case in.IsolationLevel != readUncommitted && in.IsolationLevel != readCommitted:
		return kerr.UnknownServerError // as in Kafka, where IsolationLevel.forId throws an exception
	case occurrences > 1:
		return kerr.InvalidRequest
	}
	return nil
}

// listedOffset is the result for one partition. The timestamp is -1 except for a timestamp search.
type listedOffset struct {
	offset, timestamp int64
	epoch             int32
}

var offsetNotFound = listedOffset{offset: -1, timestamp: -1, epoch: -1}

// response returns the response entry for the partition.
func (l listedOffset) response(version int16, partition int32, err error) kmsg.ListOffsetsResponseTopicPartition {
	p := kmsg.NewListOffsetsResponseTopicPartition()
	p.Partition = partition
	p.Offset = l.offset
	p.Timestamp = l.timestamp
	p.LeaderEpoch = l.epoch
	p.ErrorCode = code(err)
	if version < 5 && p.ErrorCode == kerr.OffsetNotAvailable.Code {
		p.ErrorCode = kerr.LeaderNotAvailable.Code
	}
	return p
}

// listOffset returns the offset for one partition. If no offset is found, it returns -1 and no error.
func listOffset(
	d *Deps, in *kmsg.ListOffsetsRequest, topic string, req kmsg.ListOffsetsRequestTopicPartition, onlyLocal bool,
) (listedOffset, error) {
	if minVersion, ok := minVersionForTimestamp(req.Timestamp); !ok || in.Version < minVersion {
		return offsetNotFound, kerr.UnsupportedVersion
	}

	found := offsetNotFound
	err := withListedReplica(d, in, topic, req, func(p *replica.Partition, leaderEpoch int32) (err error) {
		found, err = lookupOffset(p, leaderEpoch, visibleEnd(p, in), req.Timestamp, onlyLocal)
		return err
	})
	if err != nil {
		return offsetNotFound, err
	}
	return found, nil
}

// withListedReplica calls lookup if the local replica of a partition may serve the request.
func withListedReplica(
	d *Deps, in *kmsg.ListOffsetsRequest, topic string, req kmsg.ListOffsetsRequestTopicPartition,
	lookup func(p *replica.Partition, leaderEpoch int32) error,
) error {
	p, err := d.Partitions.Get(topic, req.Partition)
	if err != nil {
		return err
	}

	read := asLeader
	if in.ReplicaID == debuggingReplica {
		read = asReplica
	} else if err := d.Partitions.CheckRead(p, false /* atEnd */); err != nil {
		return err
	}
	return read(p, req.CurrentLeaderEpoch, func(leaderEpoch int32) error { return lookup(p, leaderEpoch) })
}

// visibleRange is the part of a log that the sender of the request may see.
type visibleRange struct {
	end int64
	// uncertain is set for consumers until the high watermark reaches the start of the current leader epoch. Before
	// that, a new leader could return a lower offset than its predecessor did (KIP-207).
	uncertain bool
}

func visibleEnd(p *replica.Partition, in *kmsg.ListOffsetsRequest) visibleRange {
	log := p.Log()
	offsets := log.Offsets()
	if in.ReplicaID != consumerReplica {
		return visibleRange{end: offsets.LogEnd}
	}
	v := visibleRange{end: offsets.HighWatermark}
	if in.IsolationLevel == readCommitted {
		v.end = offsets.LastStable
	}
	v.uncertain = p.EpochStart() > offsets.HighWatermark
	return v
}

func lookupOffset(
	p *replica.Partition, leaderEpoch int32, v visibleRange, timestamp int64, onlyLocal bool,
) (listedOffset, error) {
	log := p.Log()
	at := func(offset int64) (listedOffset, error) {
		return listedOffset{offset: offset, timestamp: -1, epoch: p.EpochAt(offset)}, nil
	}
	switch timestamp {
	case latestTimestamp:
		if v.uncertain {
			return offsetNotFound, kerr.OffsetNotAvailable
		}
		mirroring := p.State().Copy.Foreign()
		if mirroring {
			// Records mirrored from another cluster carry that cluster's leader epochs. A consumer that received the
			// higher local epoch would skip the next records.
			leaderEpoch = p.EpochAt(v.end - 1)
		}
		return listedOffset{offset: v.end, timestamp: -1, epoch: leaderEpoch}, nil
	case earliestTimestamp:
		return at(p.Offsets().LogStart)
	case earliestLocalTimestamp:
		return at(log.Offsets().LogStart)
	case latestTieredTimestamp:
		remote := p.Tier()
		hasUploads := remote.Live() && remote.Bytes > 0
		if log.Config().Tiered && hasUploads {
			return at(remote.End - 1)
		}
		return offsetNotFound, nil
	case earliestPendingUploadTimestamp:
		local := log.Offsets()
		remote := p.Tier()
		if log.Config().Tiered && local.LogEnd > 0 {
			nextUpload := max(remote.Next(), local.LogStart)
			return at(nextUpload)
		}
		return offsetNotFound, nil
	case maxTimestamp:
		t, ok, err := p.Newest(onlyLocal)
		return v.limit(listedOffset{offset: t.Offset, timestamp: t.Timestamp, epoch: t.LeaderEpoch}, ok, err)
	}
	t, ok, err := p.FirstAt(timestamp, onlyLocal)
	return v.limit(listedOffset{offset: t.Offset, timestamp: t.Timestamp, epoch: t.LeaderEpoch}, ok, err)
}

// limit filters the result of a timestamp search, returning offsetNotFound if it lies outside the visible range.
func (v visibleRange) limit(found listedOffset, ok bool, err error) (listedOffset, error) {
	switch {
	case err != nil:
		return offsetNotFound, err
	case ok && found.offset < v.end:
		return found, nil
	case v.uncertain:
		// A matching record may be committed even though the high watermark does not reflect it yet.
		return offsetNotFound, kerr.OffsetNotAvailable
	}
	return offsetNotFound, nil
}
