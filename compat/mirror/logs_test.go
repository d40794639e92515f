//go:build system

package mirror

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/integration/wait"
)

// brief is the form of a record in the events of apps.
func brief(r *kgo.Record) string {
	return fmt.Sprintf("%s %d %d %s", r.Topic, r.Partition, r.Offset, r.Value)
}

func parse(t *testing.T, event string) *kgo.Record {
	var r kgo.Record
	must(fmt.Sscan(event, &r.Topic, &r.Partition, &r.Offset, &r.Value))(t)
	return &r
}

// whole has all that a copy must keep.
func whole(r *kgo.Record) string {
	return fmt.Sprintf("%q, key %q, null %t, headers %q, time %d, attributes %v, leader epoch %d, producer %d/%d",
		brief(r), r.Key, r.Value == nil, r.Headers, r.Timestamp.UnixMilli(), r.Attrs, r.LeaderEpoch, r.ProducerID, r.ProducerEpoch)
}

func each(records []*kgo.Record, form func(*kgo.Record) string) (lines []string) {
	for _, r := range records {
		lines = append(lines, form(r))
	}
	return lines
}

func compare(got, want []string) error {
	i := 0
	for i < min(len(got), len(want)) && got[i] == want[i] {
		i++
	}
	if i == max(len(got), len(want)) {
		return nil
	}
	return fmt.Errorf("got %d, want %d; the first difference: got %v, want %v", len(got), len(want), got[i:min(i+1, len(got))], want[i:min(i+1, len(want))])
}

// The isolation levels. `everything` includes markers.
const everything, committed int8 = 0, 1

// read returns the records of a topic, in the order of partitions and offsets.
func (c cluster) read(t *testing.T, topic string, level int8) (records []*kgo.Record) {
	t.Helper()
	wait.For(t, func() (err error) {
		records, err = c.tryRead(t.Context(), topic, level)
		return err
	})
	return records
}

func (c cluster) tryRead(ctx context.Context, topic string, level int8) (records []*kgo.Record, _ error) {
	topics, err := c.admin.ListTopics(ctx, topic)
	if err := cmp.Or(err, topics.Error()); err != nil {
		return nil, err
	}
	starts, err := c.admin.ListStartOffsets(ctx, topic)
	if err := cmp.Or(err, starts.Error()); err != nil {
		return nil, err
	}
	for _, p := range topics[topic].Partitions.Sorted() {
		o := kgo.ProcessFetchPartitionOpts{Topic: topic, Partition: p.Partition, Offset: starts[topic][p.Partition].Offset, KeepControlRecords: level == everything}
		if level == committed {
			o.IsolationLevel = kgo.ReadCommitted()
		}
		for more := true; more; {
			request, part := kmsg.NewPtrFetchRequest(), kmsg.NewFetchRequestTopicPartition()
			part.Partition, part.FetchOffset, part.PartitionMaxBytes = p.Partition, o.Offset, 1<<20
			request.IsolationLevel = level
			request.Topics = []kmsg.FetchRequestTopic{{Topic: topic, TopicID: topics[topic].ID, Partitions: []kmsg.FetchRequestTopicPartition{part}}}
			response, err := request.RequestWith(ctx, c.client.Broker(int(p.Leader)))
			if err != nil {
				return nil, err
			} else if err := kerr.ErrorForCode(response.ErrorCode); err != nil {
				return nil, err
			}
			fetched, next := kgo.ProcessFetchPartition(o, &response.Topics[0].Partitions[0], kgo.DefaultDecompressor(), nil)
			if fetched.Err != nil {
				return nil, fetched.Err
			}
			records, more, o.Offset = append(records, fetched.Records...), o.Offset < next && next < fetched.HighWatermark, next
		}
	}
	return records, nil
}

// sameLog compares a topic that nobody writes to.
func sameLog(t *testing.T, source, here cluster, topic string) error {
	t.Helper()
	starts := must(source.admin.ListStartOffsets(t.Context(), topic))(t)[topic]
	for _, level := range []int8{everything, committed} {
		got := slices.DeleteFunc(here.read(t, topic, level), func(r *kgo.Record) bool { return r.Offset < starts[r.Partition].Offset })
		if err := compare(each(got, whole), each(source.read(t, topic, level), whole)); err != nil {
			return fmt.Errorf("%s at isolation level %d: %w", topic, level, err)
		}
	}
	return nil
}

// table returns what compaction cannot change: the last committed record of each key.
func (c cluster) table(t *testing.T, topic string) []string {
	last := make(map[string]string)
	for _, r := range c.read(t, topic, committed) {
		last[fmt.Sprint(r.Partition, r.Key)] = whole(r)
	}
	return slices.Sorted(maps.Values(last))
}

// awaitStable waits until no transaction is open.
func (c cluster) awaitStable(t *testing.T, topic string) {
	t.Helper()
	wait.For(t, func() error {
		stable, err1 := c.admin.ListCommittedOffsets(t.Context(), topic)
		ends, err2 := c.admin.ListEndOffsets(t.Context(), topic)
		for p, end := range ends[topic] {
			if stable[topic][p].Offset != end.Offset {
				return fmt.Errorf("a transaction is open at %+v", stable[topic][p])
			}
		}
		return cmp.Or(err1, err2, stable.Error(), ends.Error())
	})
}

// checkWrites looks for each acknowledged record at its offset. No record is there twice, and each transaction is whole.
func (c cluster) checkWrites(t *testing.T, a *app, topics ...string) {
	t.Helper()
	stored, seen, visible := make(map[string]bool), make(map[string]bool), make(map[string]int)
	for _, topic := range topics {
		c.awaitStable(t, topic)
		for _, r := range c.read(t, topic, everything) {
			if bytes.HasPrefix(r.Value, []byte(a.name()+"/")) {
				id := fmt.Sprint(r.Partition, r.Value)
				if seen[id] {
					t.Errorf("doubled: %s", whole(r))
				}
				stored[brief(r)], seen[id] = true, true
			}
		}
		for _, r := range c.read(t, topic, committed) {
			if round, ok := strings.CutPrefix(string(r.Value), a.name()+"/"); ok {
				visible[round]++
			}
		}
	}
	for _, r := range a.heard("record") {
		if !stored[r] {
			t.Errorf("acknowledged, but not in the log: %s", r)
		}
	}
	for _, round := range a.heard("committed") {
		if visible[round] == 0 {
			t.Errorf("the committed transaction %s is lost", round)
		}
	}
	for round, records := range visible {
		if a.kind == transactor && (records != partitions || must(strconv.Atoi(round))(t)%3 == 0) {
			t.Errorf("%d records of transaction %s are committed", records, round)
		}
	}
}

type offsets [partitions]int64

// commits returns the offsets of an app's group in its topic; 0 for none.
func (c cluster) commits(t *testing.T, a *app) (at offsets) {
	t.Helper()
	wait.For(t, func() error {
		all, err := c.admin.FetchOffsets(t.Context(), a.id())
		for p, o := range all[a.topic] {
			at[p] = max(o.At, 0)
		}
		return cmp.Or(err, all.Error())
	})
	return at
}

// awaitEnd waits until an app has committed all records of its topic, and returns them.
func (c cluster) awaitEnd(t *testing.T, a *app) []*kgo.Record {
	t.Helper()
	c.awaitStable(t, a.topic)
	records := c.read(t, a.topic, committed)
	fleet{a}.await(t, "commit the last record", func(*app) bool { return len(from(c.commits(t, a), records)) > 0 })
	return records
}

func from(at offsets, records []*kgo.Record) []*kgo.Record {
	return slices.DeleteFunc(slices.Clone(records), func(r *kgo.Record) bool { return r.Offset < at[r.Partition] })
}

// checkReads expects each committed record from `start` on, and no other. A consumer may repeat records.
func (c cluster) checkReads(t *testing.T, a *app, start offsets) {
	t.Helper()
	want := slices.Sorted(slices.Values(each(from(start, c.awaitEnd(t, a)), brief)))
	wait.For(t, func() error { return compare(slices.Compact(slices.Sorted(slices.Values(a.heard("record")))), want) })
}

// checkCounts expects the counts 1, 2, 3… for each key, up to the number of its records.
func (c cluster) checkCounts(t *testing.T, a *app) {
	t.Helper()
	want := make(map[string]int)
	for _, r := range c.awaitEnd(t, a) {
		want[string(r.Key)]++
	}
	wait.For(t, func() error {
		got := make(map[string]int)
		for _, r := range c.read(t, a.name()+"-out", committed) {
			if got[string(r.Key)]++; string(r.Value) != strconv.Itoa(got[string(r.Key)]) {
				t.Fatalf("want the count %d: %s", got[string(r.Key)], whole(r))
			}
		}
		if !maps.Equal(got, want) {
			return fmt.Errorf("the counts are %v, want %v", got, want)
		}
		return nil
	})
}
