//go:build synctests && long

package bubble

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/integration/rawclient"
	"blumfeld/protocol/batch"
)

// The client of the error sweep. Its methods return the errors that a fault may cause, and fail the test on wrong data.

type sweepRecord struct {
	offset     int64
	key, value string
}

// sweepModel is what the partition must contain.
type sweepModel struct {
	topicID   [16]byte
	acked     []sweepRecord
	pending   []sweepRecord // a batch with an unknown outcome, which the next write repeats
	logEnd    int64         // the offset after the last acknowledged batch
	deleted   int64         // records below this offset must be gone
	deletable int64         // records below this offset may be gone
	compacted bool
}

// check compares the committed records between two offsets with the model.
func (m *sweepModel) check(got []sweepRecord, start, end int64) error {
	for i, want := range m.acked {
		if len(got) > 0 && got[0] == want {
			got = got[1:]
			continue
		}
		sameKey := func(r sweepRecord) bool { return r.key == want.key }
		superseded := m.compacted && slices.ContainsFunc(m.acked[i+1:], sameKey)
		if start <= want.offset && want.offset < end && !superseded {
			return fmt.Errorf("record %v is missing", want)
		}
	}
	sameValue := func(a, b sweepRecord) bool { return a.value == b.value }
	if len(got) > 0 && !slices.EqualFunc(got, m.pending, sameValue) {
		return fmt.Errorf("record %v is unexpected", got[0])
	}
	return nil
}

func (s *sweep) deadline() context.Context {
	ctx, cancel := context.WithTimeout(s.T.Context(), time.Second)
	s.T.Cleanup(cancel)
	return ctx
}

// onLeader tries a request on each broker that can have a replica, so it also reaches one that wrongly acts as leader.
func (s *sweep) onLeader(request func(*kgo.Broker) error) error {
	var errs []error
	for i, b := range s.brokers {
		err := request(b)
		if err == nil {
			return nil
		}
		errs = append(errs, fmt.Errorf("broker %d: %w", i+1, err))
	}
	return errors.Join(errs...)
}

func (s *sweep) produce(to *kgo.Broker, acks int16, records batch.Batch) (offset int64, err error) {
	req := rawclient.Produce(topic, 0, acks, records)
	req.Topics[0].TopicID = s.topicID
	resp, err := to.Request(s.deadline(), verbatimProduce{req})
	if err != nil {
		return 0, err
	}
	p := resp.(*kmsg.ProduceResponse).Topics[0].Partitions[0]
	return p.BaseOffset, kerr.ErrorForCode(p.ErrorCode)
}

// verbatimProduce keeps kgo from replacing the acks of a request with its own.
type verbatimProduce struct{ *kmsg.ProduceRequest }

// write appends one batch as an idempotent producer, so a retry must not duplicate it.
func (s *sweep) write() error {
	if s.pending == nil {
		for i := range 1 + s.Random.IntN(3) {
			value := fmt.Sprint(s.Random.Uint32(), strings.Repeat("v", 20+s.Random.IntN(40)))
			s.pending = append(s.pending, sweepRecord{key: sweepKey(len(s.acked) + i), value: value})
		}
	}
	b := batch.NewBuilder()
	b.ProducerID, b.ProducerEpoch, b.BaseSequence = s.producerID, 0, int32(len(s.acked))
	for _, r := range s.pending {
		b.Add(batch.Record{Timestamp: time.Now().UnixMilli(), Key: []byte(r.key), Value: []byte(r.value)})
	}
	records := b.Build()
	return s.onLeader(func(leader *kgo.Broker) error {
		offset, err := s.produce(leader, -1, records)
		if err != nil {
			return err
		}
		if offset < s.logEnd { // a gap is legal: a new coordinator can repeat a marker
			s.T.Fatalf("wrong data: a batch gets offset %d, want at least %d", offset, s.logEnd)
		}
		for i := range s.pending {
			s.pending[i].offset = offset + int64(i)
		}
		s.logEnd = offset + int64(len(s.pending))
		s.acked, s.pending = append(s.acked, s.pending...), nil
		return nil
	})
}

// sweepKey makes compaction keep every other record.
func sweepKey(sequence int) string {
	if sequence%2 == 0 {
		return "repeated"
	}
	return fmt.Sprint(sequence)
}

func (s *sweep) mustWrite(batches int) {
	for range batches {
		s.retry("write", s.write)
	}
}

// abortTransaction leaves a record that only the transaction index hides.
func (s *sweep) abortTransaction() {
	cl := s.Client(kgo.TransactionalID("aborted"))
	defer cl.Close()
	s.Check(cl.BeginTransaction())
	s.Check(cl.ProduceSync(s.T.Context(), &kgo.Record{Topic: topic, Key: []byte("aborted")}).FirstErr())
	s.Check(cl.EndTransaction(s.T.Context(), kgo.TryAbort))
	s.logEnd += 2 // with the marker
	s.awaitRecords("abort")
}

func (s *sweep) awaitRecords(what string) {
	s.T.Helper()
	s.retry(what, func() error {
		_, err := s.read()
		return err
	})
}

// read checks and returns what a read_committed consumer gets.
func (s *sweep) read() (records []sweepRecord, err error) {
	err = s.onLeader(func(leader *kgo.Broker) error {
		start, err := s.logStart(leader)
		if err != nil {
			return err
		}
		if start < s.deleted || start > s.deletable {
			s.T.Fatalf("wrong data: the log starts at offset %d, want %d to %d", start, s.deleted, s.deletable)
		}
		records, err = s.readFrom(leader, start)
		return err
	})
	return records, err
}

func (s *sweep) logStart(leader *kgo.Broker) (int64, error) {
	earliest := kmsg.NewListOffsetsRequestTopicPartition()
	earliest.Timestamp = -2
	req := kmsg.NewPtrListOffsetsRequest()
	req.Topics = []kmsg.ListOffsetsRequestTopic{{Topic: topic}}
	req.Topics[0].Partitions = append(req.Topics[0].Partitions, earliest)
	resp, err := req.RequestWith(s.deadline(), leader)
	if err != nil {
		return 0, err
	}
	p := resp.Topics[0].Partitions[0]
	return p.Offset, kerr.ErrorForCode(p.ErrorCode)
}

func (s *sweep) readFrom(leader *kgo.Broker, start int64) (records []sweepRecord, err error) {
	for offset := start; ; {
		req := rawclient.Fetch(topic, 0, offset, 0, 0)
		req.Topics[0].TopicID, req.IsolationLevel = s.topicID, 1
		resp, err := req.RequestWith(s.deadline(), leader)
		if err != nil {
			return nil, err
		}
		options := kgo.ProcessFetchPartitionOpts{Offset: offset, IsolationLevel: kgo.ReadCommitted()}
		p, next := kgo.ProcessFetchPartition(options, &resp.Topics[0].Partitions[0], kgo.DefaultDecompressor(), nil)
		if p.Err != nil {
			return nil, p.Err
		}
		for _, r := range p.Records {
			records = append(records, sweepRecord{r.Offset, string(r.Key), string(r.Value)})
		}
		if err := s.check(records, start, next); err != nil {
			s.T.Fatalf("wrong data: %v", err)
		}
		if next >= max(p.HighWatermark, s.logEnd) {
			return records, nil
		}
		if next == offset {
			if len(s.node) == 1 && p.HighWatermark < s.logEnd && !s.syncsWrites() { // elsewhere it can lag
				s.T.Fatalf("wrong data: the log ends at offset %d, want %d", p.HighWatermark, s.logEnd)
			}
			return nil, fmt.Errorf("the records end at offset %d, want %d", next, s.logEnd)
		}
		offset = next
	}
}

func (s *sweep) deleteRecords(below int64) error {
	s.deletable = below
	req := kmsg.NewPtrDeleteRecordsRequest()
	partitions := []kmsg.DeleteRecordsRequestTopicPartition{{Offset: below}}
	req.Topics = []kmsg.DeleteRecordsRequestTopic{{Topic: topic, Partitions: partitions}}
	return s.onLeader(func(leader *kgo.Broker) error {
		resp, err := req.RequestWith(s.deadline(), leader)
		if err != nil {
			return err
		}
		if err := kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode); err != nil {
			return err
		}
		s.deleted = below
		return nil
	})
}

// reassign returns nil when a broker has the only replica.
func (s *sweep) reassign(broker int32) error {
	req := kmsg.NewPtrAlterPartitionAssignmentsRequest()
	partitions := []kmsg.AlterPartitionAssignmentsRequestTopicPartition{{Replicas: []int32{broker}}}
	req.Topics = []kmsg.AlterPartitionAssignmentsRequestTopic{{Topic: topic, Partitions: partitions}}
	if _, err := req.RequestWith(s.deadline(), s.Admin); err != nil {
		return err
	}
	return s.partitionIs(func(p sweepPartition) bool { return len(p.Replicas) == 1 && p.Leader == broker })
}

type sweepPartition = kmsg.MetadataResponseTopicPartition

func (s *sweep) partitionIs(wanted func(sweepPartition) bool) error {
	resp, err := s.Metadata(s.brokers[1], topic)
	if err != nil {
		return err
	}
	if p := resp.Topics[0].Partitions[0]; !wanted(p) {
		return fmt.Errorf("the partition has leader %d, replicas %v and ISR %v", p.Leader, p.Replicas, p.ISR)
	}
	return nil
}

func (s *sweep) moveTo(dir string) error {
	req := kmsg.NewPtrAlterReplicaLogDirsRequest()
	topics := []kmsg.AlterReplicaLogDirsRequestDirTopic{{Topic: topic, Partitions: []int32{0}}}
	req.Dirs = []kmsg.AlterReplicaLogDirsRequestDir{{Dir: dir, Topics: topics}}
	resp, err := req.RequestWith(s.deadline(), s.brokers[0])
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode)
}
