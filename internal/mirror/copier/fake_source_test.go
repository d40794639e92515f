package copier

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/protocol/batch"
)

// fakeSource is a cluster with one partition of the topic "t", and one fetch session.
type fakeSource struct {
	mu         sync.Mutex
	id         [16]byte
	epoch      int32
	start, end int64
	batches    []batch.Batch
	policy     string
	down       bool
	crowded    bool // the answers of the session have no room for records

	asked *kmsg.FetchRequestTopicPartition // in the session
	told  [2]int64
	named int // partitions in all fetches
}

const sourceRetention = 10 * time.Minute

func (s *fakeSource) change(do func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	do()
}

func (s *fakeSource) add(w *batch.Builder, values ...string) {
	w.BaseOffset, w.LeaderEpoch = s.end, s.epoch
	for _, v := range values {
		w.Add(batch.Record{Timestamp: time.Now().UnixMilli(), Key: []byte(v), Value: []byte(v)})
	}
	s.batches, s.end = append(s.batches, w.Build()), s.end+int64(len(values))
}

// write appends one batch for each value.
func (s *fakeSource) write(values ...string) {
	for _, v := range values {
		s.add(batch.NewBuilder(), v)
	}
}

func (s *fakeSource) remove(from, to int64) {
	s.batches = slices.DeleteFunc(s.batches, func(b batch.Batch) bool { return from <= b.BaseOffset() && b.BaseOffset() < to })
}

func (s *fakeSource) truncate(end int64) {
	s.remove(end, s.end)
	s.end, s.asked = end, nil
}

func (s *fakeSource) Close() {}

func (s *fakeSource) Metadata(ctx context.Context, _ []string) (*kmsg.MetadataResponse, error) {
	out, err := s.Ask(ctx, 0, new(kmsg.MetadataRequest))
	m, _ := out.(*kmsg.MetadataResponse)
	return m, err
}

func (s *fakeSource) Ask(ctx context.Context, _ int32, r kmsg.Request) (kmsg.Response, error) {
	if old, ok := r.(fetchByName); ok {
		r = old.FetchRequest
	}
	if f, ok := r.(*kmsg.FetchRequest); ok {
		<-time.After(time.Duration(f.MaxWaitMillis) * time.Millisecond / 5)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.down || ctx.Err() != nil {
		return nil, errors.New("no connection")
	}
	switch r := r.(type) {
	case *kmsg.FetchRequest:
		return s.fetch(r), nil
	case *kmsg.ListOffsetsRequest:
		p := kmsg.ListOffsetsResponseTopicPartition{Offset: -1}
		for _, t := range r.Topics {
			at := t.Partitions[0].Timestamp
			if i := slices.IndexFunc(s.batches, func(b batch.Batch) bool { return b.MaxTimestamp() >= at }); at < 0 {
				p.Offset = map[int64]int64{earliest: s.start, latest: s.end}[at]
			} else if i >= 0 {
				p.Offset = s.batches[i].BaseOffset()
			}
		}
		return &kmsg.ListOffsetsResponse{Topics: []kmsg.ListOffsetsResponseTopic{{Topic: "t", Partitions: []kmsg.ListOffsetsResponseTopicPartition{p}}}}, nil
	case *kmsg.OffsetForLeaderEpochRequest:
		p := kmsg.OffsetForLeaderEpochResponseTopicPartition{EndOffset: s.end}
		for _, t := range r.Topics {
			epoch := t.Partitions[0].LeaderEpoch
			if i := slices.IndexFunc(s.batches, func(b batch.Batch) bool { return b.LeaderEpoch() > epoch }); epoch < 0 {
				p.EndOffset = -1
			} else if i >= 0 {
				p.EndOffset = s.batches[i].BaseOffset()
			}
		}
		return &kmsg.OffsetForLeaderEpochResponse{Topics: []kmsg.OffsetForLeaderEpochResponseTopic{{Topic: "t", Partitions: []kmsg.OffsetForLeaderEpochResponseTopicPartition{p}}}}, nil
	case *kmsg.DescribeConfigsRequest:
		return &kmsg.DescribeConfigsResponse{Resources: []kmsg.DescribeConfigsResponseResource{{Configs: []kmsg.DescribeConfigsResponseResourceConfig{
			{Name: "cleanup.policy", Value: new(s.policy)}, {Name: "delete.retention.ms", Value: new("600000")},
		}}}}, nil
	}
	return &kmsg.MetadataResponse{Topics: []kmsg.MetadataResponseTopic{
		{Topic: new("t"), TopicID: s.id, Partitions: []kmsg.MetadataResponseTopicPartition{{LeaderEpoch: s.epoch}}},
	}}, nil
}

func (s *fakeSource) fetch(r *kmsg.FetchRequest) *kmsg.FetchResponse {
	if r.SessionEpoch < 0 && len(r.Topics) == 0 {
		s.asked = nil
		return new(kmsg.FetchResponse)
	}
	if r.SessionEpoch > 0 && s.asked == nil {
		return &kmsg.FetchResponse{ErrorCode: kerr.FetchSessionIDNotFound.Code}
	}
	for _, t := range r.Topics {
		s.asked = &t.Partitions[0]
		s.named++
	}
	p := kmsg.FetchResponseTopicPartition{HighWatermark: s.end, LogStartOffset: s.start}
	if s.asked.CurrentLeaderEpoch != s.epoch {
		p.ErrorCode = kerr.FencedLeaderEpoch.Code
	} else if s.asked.FetchOffset < s.start || s.asked.FetchOffset > s.end {
		p.ErrorCode = kerr.OffsetOutOfRange.Code
	}
	for _, b := range s.batches {
		if b.LastOffset() >= s.asked.FetchOffset && len(p.RecordBatches) < int(r.MaxBytes) && (!s.crowded || r.SessionEpoch < 0) {
			p.RecordBatches = append(p.RecordBatches, b...)
		}
	}
	out := &kmsg.FetchResponse{SessionID: 1}
	if s.id != [16]byte{} {
		out.Version = lastByName + 1
	}
	if now := [2]int64{s.start, s.end}; r.SessionEpoch <= 0 || now != s.told || p.ErrorCode != 0 || len(p.RecordBatches) > 0 {
		s.told, out.Topics = now, []kmsg.FetchResponseTopic{{Topic: "t", Partitions: []kmsg.FetchResponseTopicPartition{p}}}
	}
	return out
}
