package operator

import (
	"context"
	"encoding/base64"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sr"

	"blumfeld/integration/txncheck"
)

// reading is all that a cluster serves.
type reading struct {
	served   map[int]int64 // see audit
	txns     txncheck.History
	topicIDs []string
}

// read reads all partitions and schemas. It fails while a transaction is open.
func (l *load) read(ctx context.Context, targets []target) (*reading, error) {
	ctx, cancel := context.WithTimeout(ctx, longRound)
	defer cancel()
	r := &reading{served: map[int]int64{}, txns: txncheck.History{Txns: l.txns,
		Log: map[txncheck.TP][]txncheck.Entry{}, Visible: map[txncheck.TP][]txncheck.Record{}, Ends: map[txncheck.TP]txncheck.End{}}}
	at := targets[l.rounds%len(targets)]
	err := l.use(ctx, "reader", []target{at}, func(cl *kgo.Client) error {
		meta, err := kmsg.NewPtrMetadataRequest().RequestWith(ctx, cl)
		if err != nil {
			return err
		}
		for _, t := range filter(meta.Topics, func(t kmsg.MetadataResponseTopic) bool {
			return *t.Topic != schemas && !slices.Contains(l.ignored, t.TopicID)
		}) {
			r.topicIDs = append(r.topicIDs, base64.RawURLEncoding.EncodeToString(t.TopicID[:]))
			if !l.owns(*t.Topic) {
				continue
			}
			for _, p := range t.Partitions {
				tp := txncheck.TP{Topic: *t.Topic, Partition: p.Partition}
				if err := l.readPartition(ctx, r, cl.Broker(int(p.Leader)), tp, t.TopicID); err != nil {
					return fmt.Errorf("%v: %w", tp, err)
				}
			}
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	if l.standby {
		return r, nil
	}
	return r, at.registry(func(cl *sr.Client) error {
		all, err := cl.AllSchemas(ctx)
		for _, s := range all {
			for _, number := range numbersIn([]byte(s.Schema.Schema)) {
				r.served[number] = int64(s.ID)
			}
		}
		return err
	})
}

func (l *load) readPartition(ctx context.Context, r *reading, leader *kgo.Broker, tp txncheck.TP, id [16]byte) error {
	for at := int64(0); ; {
		p, err := fetch(ctx, leader, tp, id, at, readCommitted)
		if err != nil {
			return err
		}
		if p.ErrorCode == kerr.OffsetOutOfRange.Code && at == 0 { // the audit judges what a trim has removed
			if at, err = earliest(ctx, leader, tp); err != nil {
				return err
			} else if at > 0 {
				continue
			}
		}
		all, next := kgo.ProcessFetchPartition(kgo.ProcessFetchPartitionOpts{Offset: at, KeepControlRecords: true}, p, kgo.DefaultDecompressor(), nil)
		if all.Err != nil {
			return all.Err
		}
		for _, record := range all.Records {
			for _, number := range numbersIn(record.Value) {
				r.served[number] = record.Offset
			}
		}
		if tp.Topic == transacted {
			visible, _ := kgo.ProcessFetchPartition(kgo.ProcessFetchPartitionOpts{Offset: at, IsolationLevel: kgo.ReadCommitted()}, p, kgo.DefaultDecompressor(), nil)
			for _, record := range all.Records {
				r.txns.Log[tp] = append(r.txns.Log[tp], l.entryOf(record))
			}
			for _, record := range visible.Records {
				r.txns.Visible[tp] = append(r.txns.Visible[tp], l.entryOf(record).Record)
			}
			r.txns.Ends[tp] = txncheck.End{LastStable: p.LastStableOffset, HighWatermark: p.HighWatermark}
		}
		if next >= p.HighWatermark {
			return nil
		} else if next == at {
			return fmt.Errorf("no record at offset %d; the last stable offset is %d, and the high watermark %d", at, p.LastStableOffset, p.HighWatermark)
		}
		at = next
	}
}

const readUncommitted, readCommitted = 0, 1

func fetch(ctx context.Context, leader *kgo.Broker, tp txncheck.TP, id [16]byte, at int64, isolation int8) (*kmsg.FetchResponseTopicPartition, error) {
	req, from := kmsg.NewPtrFetchRequest(), kmsg.NewFetchRequestTopicPartition()
	from.Partition, from.FetchOffset, from.PartitionMaxBytes = tp.Partition, at, 1<<20
	req.IsolationLevel, req.Topics = isolation, []kmsg.FetchRequestTopic{{Topic: tp.Topic, TopicID: id, Partitions: []kmsg.FetchRequestTopicPartition{from}}}
	resp, err := req.RequestWith(ctx, leader)
	if err != nil {
		return nil, err
	} else if len(resp.Topics) == 0 {
		return nil, fmt.Errorf("an empty response: %v", kerr.ErrorForCode(resp.ErrorCode))
	}
	return &resp.Topics[0].Partitions[0], nil
}

func earliest(ctx context.Context, leader *kgo.Broker, tp txncheck.TP) (int64, error) {
	req, p := kmsg.NewPtrListOffsetsRequest(), kmsg.NewListOffsetsRequestTopicPartition()
	p.Partition, p.Timestamp = tp.Partition, -2
	req.Topics = []kmsg.ListOffsetsRequestTopic{{Topic: tp.Topic, Partitions: []kmsg.ListOffsetsRequestTopicPartition{p}}}
	resp, err := req.RequestWith(ctx, leader)
	if err != nil {
		return 0, err
	}
	return resp.Topics[0].Partitions[0].Offset, kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode)
}

func (l *load) entryOf(record *kgo.Record) txncheck.Entry {
	e := txncheck.Entry{Record: txncheck.Record{Txn: -1}, ProducerID: record.ProducerID, Transactional: record.Attrs.IsTransactional()}
	for _, number := range numbersIn(record.Value) {
		e.Record = l.inTxn[number]
	}
	var key kmsg.ControlRecordKey
	if record.Attrs.IsControl() && key.ReadFrom(record.Key) == nil {
		if e.Control = txncheck.AbortMarker; key.Type == kmsg.ControlRecordKeyTypeCommit {
			e.Control = txncheck.CommitMarker
		}
	}
	e.Offset = record.Offset
	return e
}
