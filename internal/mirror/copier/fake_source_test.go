package copier

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/logstore"
	"blumfeld/logstore/epoch"
	"blumfeld/protocol/batch"
)

// fakeSource is a cluster with one partition of the topic "t", and one fetch session.
type fakeSource struct {
	mu         sync.Mutex
	id         [16]byte
	epoch      int32
	epochs     epoch.Cache
	start, end int64
	batches    []batch.Batch
	config     logstore.Config // its cleanup.policy and its retentions

	down      bool
	empty     bool  // answers have no records
	throttled bool  // the answers of the session have no partitions
	lenient   bool  // a fetch below the log start gets the first records
	coldTo    int64 // OffsetForLeaderEpoch knows no epoch below this offset, as if the tier were down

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

// add appends one batch. Each value is its own key, and a minus makes it a tombstone.
func (s *fakeSource) add(w *batch.Builder, values ...string) {
	w.BaseOffset, w.LeaderEpoch = s.end, s.epoch
	s.epochs.Assign(s.epoch, s.end)
	for _, v := range values {
		r := batch.Record{Timestamp: time.Now().UnixMilli(), Value: []byte(v)}
		key, deletes := strings.CutPrefix(v, "-")
		if r.Key = []byte(key); deletes {
			r.Value = nil
		}
		w.Add(r)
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
	s.epochs.TruncateFromEnd(end)
	s.end, s.asked = end, nil
}

// elect begins a leader epoch. After new metadata it is a lower one.
func (s *fakeSource) elect(epoch int32) {
	s.epoch = epoch
	s.epochs.Assign(epoch, s.end)
}

func (s *fakeSource) deleteBefore(start int64) {
	s.start = max(s.start, start)
	s.batches = slices.DeleteFunc(s.batches, func(b batch.Batch) bool { return b.LastOffset() < s.start })
	s.epochs.TruncateFromStart(s.start)
}

// retain applies the retention to each batch.
func (s *fakeSource) retain() {
	size := int64(len(slices.Concat(s.batches...)))
	for s.config.Delete && len(s.batches) > 0 {
		b, c := s.batches[0], s.config
		size -= int64(len(b))
		if (c.RetentionMs < 0 || time.Now().UnixMilli()-b.MaxTimestamp() <= c.RetentionMs) && (c.RetentionBytes < 0 || size < c.RetentionBytes) {
			return
		}
		s.deleteBefore(b.LastOffset() + 1)
	}
}

// clean compacts the batches below an offset. The last batch is in the active segment.
func (s *fakeSource) clean(to int64) {
	n, now := 0, time.Now().UnixMilli()
	for s.config.Compact && n < len(s.batches)-1 && s.batches[n].LastOffset() < to {
		n++
	}
	newest := make(map[string]int64)
	for _, b := range s.batches[:n] {
		for r := range b.Records() {
			newest[string(r.Key)] = r.Offset
		}
	}
	var kept []batch.Batch
	for _, b := range s.batches[:n] {
		rest, count, _ := b.AppendFiltered(nil, batch.Filter{DeleteHorizon: now + s.config.DeleteRetentionMs, Keep: func(r batch.Record) bool {
			horizon, has := b.DeleteHorizon()
			return newest[string(r.Key)] == r.Offset && (r.Value != nil || !has || now < horizon)
		}})
		if count > 0 {
			kept = append(kept, rest)
		}
	}
	s.batches = append(kept, s.batches[n:]...)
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
		var p kmsg.OffsetForLeaderEpochResponseTopicPartition
		s.elect(s.epoch)
		for _, t := range r.Topics {
			if p.LeaderEpoch, p.EndOffset = s.epochs.EndOffset(t.Partitions[0].LeaderEpoch, s.end); p.EndOffset >= 0 {
				p.EndOffset = max(p.EndOffset, s.coldTo)
			}
		}
		return &kmsg.OffsetForLeaderEpochResponse{Topics: []kmsg.OffsetForLeaderEpochResponseTopic{{Topic: "t", Partitions: []kmsg.OffsetForLeaderEpochResponseTopicPartition{p}}}}, nil
	case *kmsg.DescribeConfigsRequest:
		return &kmsg.DescribeConfigsResponse{Resources: []kmsg.DescribeConfigsResponseResource{{Configs: []kmsg.DescribeConfigsResponseResourceConfig{
			{Name: "cleanup.policy", Value: new(map[bool]string{true: "compact,"}[s.config.Compact] + map[bool]string{true: "delete"}[s.config.Delete])},
			{Name: "delete.retention.ms", Value: new(fmt.Sprint(s.config.DeleteRetentionMs))},
			{Name: "retention.ms", Value: new(fmt.Sprint(s.config.RetentionMs))}, {Name: "retention.bytes", Value: new(fmt.Sprint(s.config.RetentionBytes))},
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
	asked, inSession := s.asked, r.SessionEpoch >= 0
	for _, t := range r.Topics {
		if asked = &t.Partitions[0]; inSession {
			s.asked = asked
			s.named++
		}
	}
	p := kmsg.FetchResponseTopicPartition{HighWatermark: s.end, LogStartOffset: s.start}
	if asked.CurrentLeaderEpoch != s.epoch {
		p.ErrorCode = kerr.FencedLeaderEpoch.Code
	} else if asked.FetchOffset < s.start && !s.lenient || asked.FetchOffset > s.end {
		p.ErrorCode = kerr.OffsetOutOfRange.Code
	}
	for _, b := range s.batches {
		if b.LastOffset() >= asked.FetchOffset && len(p.RecordBatches) < int(r.MaxBytes) && !s.empty {
			p.RecordBatches = append(p.RecordBatches, b...)
		}
	}
	out := &kmsg.FetchResponse{SessionID: 1}
	if s.id != [16]byte{} {
		out.Version = lastByName + 1
	}
	switch now := [2]int64{s.start, s.end}; {
	case s.throttled && r.SessionEpoch > 0:
		out.ThrottleMillis = 100
	case r.SessionEpoch <= 0 || now != s.told || p.ErrorCode != 0 || len(p.RecordBatches) > 0:
		if out.Topics = []kmsg.FetchResponseTopic{{Topic: "t", Partitions: []kmsg.FetchResponseTopicPartition{p}}}; inSession {
			s.told = now
		}
	}
	return out
}
