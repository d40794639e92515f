package replication

import (
	"encoding/binary"
	"errors"

	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/internal/kafka/wire"
	"blumfeld/internal/lineage"
)

// Terms and lineages travel as tagged fields of Fetch, because a call would add a round trip to each failover. A request has one field for
// all partitions: kmsg makes a map for each structure with such a field.

// SetTerms adds the terms of its positions to a request whose partitions are in their final order.
func SetTerms(req *kmsg.FetchRequest, termOf func(topic [16]byte, partition int32) lineage.ID) {
	var field []byte
	for i := range req.Topics {
		t := &req.Topics[i]
		for j := range t.Partitions {
			if p := &t.Partitions[j]; p.LastFetchedEpoch == ByTerm {
				field = binary.BigEndian.AppendUint64(field, uint64(termOf(t.TopicID, p.Partition)))
			}
		}
	}
	if field != nil {
		req.UnknownTags.Set(wire.LineageTag, field)
	}
}

// Terms has the terms of the remaining partitions of a request.
type Terms []byte

// TermsOf returns what SetTerms has added.
func TermsOf(req *kmsg.FetchRequest) Terms {
	if req.UnknownTags.Len() == 0 {
		return nil
	}
	field, _ := wire.Field(&req.UnknownTags, wire.LineageTag)
	return field
}

// Next returns the term of the next partition, or 0.
func (t *Terms) Next(p *kmsg.FetchRequestTopicPartition) (id lineage.ID) {
	if p.LastFetchedEpoch == ByTerm && len(*t) >= 8 {
		id, *t = lineage.ID(binary.BigEndian.Uint64(*t)), (*t)[8:]
	}
	return id
}

// SetLeader adds Answer.Leader to a response.
func SetLeader(p *kmsg.FetchResponseTopicPartition, l *lineage.Log) {
	if l != nil {
		p.UnknownTags.Set(wire.LineageTag, append(binary.BigEndian.AppendUint64(nil, uint64(l.End)), l.Lineage...))
	}
}

// LeaderOf returns what SetLeader has added, or nil.
func LeaderOf(p *kmsg.FetchResponseTopicPartition) (*lineage.Log, error) {
	if p.UnknownTags.Len() == 0 {
		return nil, nil
	}
	field, found := wire.Field(&p.UnknownTags, wire.LineageTag)
	if !found {
		return nil, nil
	}
	if len(field) < 8 || int64(binary.BigEndian.Uint64(field)) < 0 {
		return nil, errors.New("the leader's lineage has no log end")
	}
	terms, err := lineage.Parse(field[8:])
	return &lineage.Log{Lineage: terms, End: int64(binary.BigEndian.Uint64(field))}, err
}
