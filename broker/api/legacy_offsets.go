package api

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/broker/replica"
	"blumfeld/security/acl"
)

// ListOffsets version 0 predates the time index. For each partition it returns up to MaxNumOffsets segment boundaries
// in descending order, starting with the newest one that is not after the timestamp.
//
// Deviations: the time of a segment is its largest timestamp, if it has one. Kafka always uses the modification time,
// which differs between replicas. All records in tiered storage count as part of the first segment, whereas Kafka omits
// them. A request can list the segments of a partition only once, which bounds its cost.

// segmentLister serves one request.
type segmentLister struct {
	d      *Deps
	in     *kmsg.ListOffsetsRequest
	listed map[*replica.Partition]bool
}

func listSegmentOffsets(d *Deps, r *Request, in *kmsg.ListOffsetsRequest) Reply {
	out := in.ResponseKind().(*kmsg.ListOffsetsResponse)
	budget := d.responseBudget(r)
	lister := segmentLister{d: d, in: in, listed: make(map[*replica.Partition]bool)}
	for _, t := range in.Topics {
		denied := r.Check(acl.Describe, acl.Topic(t.Topic))
		topic := kmsg.NewListOffsetsResponseTopic()
		topic.Topic = t.Topic
		for _, req := range t.Partitions {
			p := kmsg.NewListOffsetsResponseTopicPartition()
			p.Partition = req.Partition
			err := denied
			if err == nil {
				p.OldStyleOffsets, err = lister.offsets(t.Topic, req)
			}
			p.ErrorCode = legacyCode(err)
			if err := budget.take(len(p.OldStyleOffsets) * listEntrySize); err != nil {
				return Reply{Hangup: err}
			}
			topic.Partitions = append(topic.Partitions, p)
		}
		out.Topics = append(out.Topics, topic)
	}
	return respond(out)
}

// offsets returns the result for one partition.
func (l segmentLister) offsets(topic string, req kmsg.ListOffsetsRequestTopicPartition) ([]int64, error) {
	if req.Timestamp < earliestTimestamp {
		return nil, kerr.UnsupportedVersion
	}

	var offsets []int64
	err := withListedReplica(l.d, l.in, topic, req, func(p *replica.Partition, _ int32) (err error) {
		offsets, err = l.boundaries(p, req)
		return err
	})
	switch {
	case err != nil:
		return nil, err
	case req.MaxNumOffsets < 0:
		return nil, kerr.UnknownServerError // as in Kafka, which fails to allocate the result
	}
	return slices.Clone(offsets[:min(len(offsets), int(req.MaxNumOffsets))]), nil
}

// boundaries returns the segment boundaries that match the request, in descending order.
func (l segmentLister) boundaries(p *replica.Partition, req kmsg.ListOffsetsRequestTopicPartition) ([]int64, error) {
	start := p.Offsets().LogStart
	if req.Timestamp == earliestTimestamp {
		return []int64{start}, nil
	}

	v := visibleEnd(p, l.in)
	includesEnd := req.Timestamp == latestTimestamp || req.Timestamp >= l.d.Now().UnixMilli()
	if includesEnd && v.uncertain {
		return nil, kerr.OffsetNotAvailable
	}
	if includesEnd && req.MaxNumOffsets == 1 {
		return []int64{v.end}, nil // the usual request, which need not load an idle log
	}

	if l.listed[p] {
		return nil, kerr.InvalidRequest
	}
	l.listed[p] = true
	segments, err := p.Log().Extents()
	if err != nil {
		return nil, err
	}
	var offsets []int64
	for i, s := range segments {
		if !includesEnd && s.Time > req.Timestamp {
			break // even if later segments are older, so that the consumer does not skip this one
		}
		if i == 0 {
			s.Base = start
		}
		offsets = append(offsets, min(max(s.Base, start), v.end))
	}
	if includesEnd {
		offsets = append(offsets, v.end)
	}
	slices.Reverse(offsets)
	return slices.Compact(offsets), nil
}
