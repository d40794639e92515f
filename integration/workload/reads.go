package workload

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/integration/txncheck"
)

// follow reads the committed records of all partitions until ctx ends.
func (c *client) follow(ctx context.Context, name string) {
	cl, err := kgo.NewClient(c.options(
		kgo.ConsumePartitions(c.run.fromStart()), kgo.FetchIsolationLevel(kgo.ReadCommitted()), c.fetchWait())...)
	if err != nil {
		c.run.opts.Errorf("%s: %v", name, err)
		return
	}
	defer cl.Close()
	for ctx.Err() == nil {
		for _, r := range cl.PollFetches(ctx).Records() {
			if err := c.run.history.observe(name, r); err != nil {
				c.run.opts.Errorf("%s: %v", name, err)
			}
		}
	}
}

func (r *Run) fromStart() map[string]map[int32]kgo.Offset {
	all := make(map[string]map[int32]kgo.Offset)
	for _, tp := range r.partitions() {
		if all[tp.Topic] == nil {
			all[tp.Topic] = make(map[int32]kgo.Offset)
		}
		all[tp.Topic][tp.Partition] = kgo.NewOffset().AtStart()
	}
	return all
}

// ends returns the last stable offset and the high watermark of each partition.
func (r *Run) ends(ctx context.Context) (map[txncheck.TP]txncheck.End, error) {
	ends := make(map[txncheck.TP]txncheck.End)
	for _, isolation := range []int8{0, 1} {
		req := kmsg.NewPtrListOffsetsRequest()
		req.ReplicaID, req.IsolationLevel = -1, isolation
		topics := make(map[string]int)
		for _, tp := range r.partitions() {
			i, ok := topics[tp.Topic]
			if !ok {
				i = len(req.Topics)
				topics[tp.Topic] = i
				t := kmsg.NewListOffsetsRequestTopic()
				t.Topic = tp.Topic
				req.Topics = append(req.Topics, t)
			}
			p := kmsg.NewListOffsetsRequestTopicPartition()
			p.Partition, p.Timestamp = tp.Partition, -1
			req.Topics[i].Partitions = append(req.Topics[i].Partitions, p)
		}
		for _, shard := range r.cl.RequestSharded(ctx, req) {
			if shard.Err != nil {
				return nil, shard.Err
			}
			for _, t := range shard.Resp.(*kmsg.ListOffsetsResponse).Topics {
				for _, p := range t.Partitions {
					if err := kerr.ErrorForCode(p.ErrorCode); err != nil {
						return nil, fmt.Errorf("%s-%d: %w", t.Topic, p.Partition, err)
					}
					tp := txncheck.TP{Topic: t.Topic, Partition: p.Partition}
					end := ends[tp]
					if isolation == 0 {
						end.HighWatermark = p.Offset
					} else {
						end.LastStable = p.Offset
					}
					ends[tp] = end
				}
			}
		}
	}
	return ends, nil
}

// readAll reads all partitions from the beginning. The function `until` returns the end offset for a partition. readAll passes
// each record to the function `take`, including control records.
func (r *Run) readAll(ctx context.Context, level kgo.IsolationLevel, until func(txncheck.End) int64, take func(txncheck.TP, *kgo.Record)) error {
	ends, err := r.ends(ctx)
	if err != nil {
		return err
	}
	left := make(map[txncheck.TP]bool)
	for tp, end := range ends {
		left[tp] = until(end) > 0
	}
	cl, err := kgo.NewClient(append([]kgo.Opt{kgo.SeedBrokers(r.opts.Brokers...), kgo.ConsumePartitions(r.fromStart()), kgo.FetchIsolationLevel(level),
		kgo.KeepControlRecords()}, r.opts.Login...)...)
	if err != nil {
		return err
	}
	defer cl.Close()
	ctx, cancel := context.WithTimeout(ctx, 2*recoveryLimit)
	defer cancel()
	for {
		for tp := range left {
			if !left[tp] {
				delete(left, tp)
			}
		}
		if len(left) == 0 {
			return nil
		}
		poll, cancel := context.WithTimeout(ctx, 5*time.Second)
		fetches := cl.PollFetches(poll)
		cancel()
		err := fetches.Err()
		if silent := errors.Is(err, context.DeadlineExceeded) && ctx.Err() == nil; silent && allOpen(left, ends) {
			// This is no failure: the last records before an open transaction can belong to an aborted transaction. Readers never
			// get such records, so they cannot reach the end offset.
			return nil
		} else if err != nil && !silent {
			return fmt.Errorf("cannot read %v to the end: %w", left, err)
		}
		for _, record := range fetches.Records() {
			tp := txncheck.TP{Topic: record.Topic, Partition: record.Partition}
			take(tp, record)
			if record.Offset >= until(ends[tp])-1 {
				left[tp] = false
			}
		}
	}
}

// allOpen reports whether each partition in `list` has an open transaction.
func allOpen(list map[txncheck.TP]bool, ends map[txncheck.TP]txncheck.End) bool {
	for tp := range list {
		if ends[tp].LastStable == ends[tp].HighWatermark {
			return false
		}
	}
	return true
}

// visible returns the records that read_committed consumers get. If no transaction is open, each partition ends with a
// committed record or a marker, so the readers reach the end.
func (r *Run) visible(ctx context.Context) (map[txncheck.TP][]txncheck.Record, error) {
	all := make(map[txncheck.TP][]txncheck.Record)
	var wrong error
	err := r.readAll(ctx, kgo.ReadCommitted(), func(e txncheck.End) int64 { return e.LastStable }, func(tp txncheck.TP, record *kgo.Record) {
		if record.Attrs.IsControl() {
			return
		}
		read, err := recordOf(record)
		if err != nil {
			wrong = err
		}
		all[tp] = append(all[tp], read)
	})
	if err == nil {
		err = wrong
	}
	return all, err
}

// log returns all records of the partitions.
func (r *Run) log(ctx context.Context) (map[txncheck.TP][]txncheck.Entry, error) {
	all := make(map[txncheck.TP][]txncheck.Entry)
	for _, tp := range r.partitions() {
		all[tp] = nil
	}
	var wrong error
	err := r.readAll(ctx, kgo.ReadUncommitted(), func(e txncheck.End) int64 { return e.HighWatermark }, func(tp txncheck.TP, record *kgo.Record) {
		e := txncheck.Entry{Record: txncheck.Record{Offset: record.Offset}, ProducerID: record.ProducerID, Transactional: record.Attrs.IsTransactional()}
		var err error
		if record.Attrs.IsControl() {
			e.Control, err = markerOf(record)
		} else {
			e.Record, err = recordOf(record)
		}
		if err != nil {
			wrong = err
		}
		all[tp] = append(all[tp], e)
	})
	if err == nil {
		err = wrong
	}
	return all, err
}

func markerOf(record *kgo.Record) (txncheck.Control, error) {
	var key kmsg.ControlRecordKey
	if err := key.ReadFrom(record.Key); err != nil {
		return 0, fmt.Errorf("%s-%d, offset %d: invalid key of a control record: %w", record.Topic, record.Partition, record.Offset, err)
	}
	switch key.Type {
	case kmsg.ControlRecordKeyTypeAbort:
		return txncheck.AbortMarker, nil
	case kmsg.ControlRecordKeyTypeCommit:
		return txncheck.CommitMarker, nil
	}
	return 0, fmt.Errorf("%s-%d, offset %d: unexpected control record of type %v", record.Topic, record.Partition, record.Offset, key.Type)
}

// committed returns the committed offsets of a group. The offset is 0 for partitions without a committed offset.
func (r *Run) committed(ctx context.Context, group string) (map[txncheck.TP]int64, error) {
	req := kmsg.NewPtrOffsetFetchRequest()
	req.RequireStable = true
	g := kmsg.NewOffsetFetchRequestGroup()
	g.Group = group
	req.Groups = append(req.Groups, g)
	resp, err := req.RequestWith(ctx, r.cl)
	if err != nil {
		return nil, err
	}
	if err := kerr.ErrorForCode(resp.Groups[0].ErrorCode); err != nil {
		return nil, err
	}
	offsets := make(map[txncheck.TP]int64)
	for p := range int32(partitions) {
		offsets[txncheck.TP{Topic: r.source, Partition: p}] = 0
	}
	for _, t := range resp.Groups[0].Topics {
		for _, p := range t.Partitions {
			if err := kerr.ErrorForCode(p.ErrorCode); err != nil {
				return nil, fmt.Errorf("committed offset of group %s in %s-%d: %w", group, t.Topic, p.Partition, err)
			}
			offsets[txncheck.TP{Topic: t.Topic, Partition: p.Partition}] = p.Offset
		}
	}
	return offsets, nil
}
