// Package seed writes the seed records of a cluster file exactly once. It owns their assignment to partitions and the
// detection of earlier runs, and does not depend on transactions, groups or any state outside the topic itself.
//
// Every run derives the same producer ID from the records, and numbers each partition's records from 0. The broker's
// idempotence therefore discards what a concurrent run has already written. The log itself shows how far a run got: a
// partition contains nothing but seed records exactly if its last batch has that producer ID and its last sequence
// number equals its last offset. A run writes only if every partition is in that state or has never had a record. End
// offsets survive retention and compaction, so deleted seed records are not written again.
package seed

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"blumfeld/admin/jsonl"
	"blumfeld/internal/clusterfile"
	"blumfeld/protocol/batch"
)

// maxBatch is the size at which a batch ends, unless the topic's max.message.bytes is lower.
const maxBatch = 512 << 10

// layout is the assignment of a topic's seed records to its partitions.
type layout struct {
	producerID int64
	partitions map[int32][]clusterfile.Record
}

// newLayout places keyed records as the Java producer does. Records without a key go to partition 0, in order.
func newLayout(t clusterfile.Topic, partitions int) (layout, error) {
	l := layout{partitions: make(map[int32][]clusterfile.Record)}
	byKey := kgo.StickyKeyPartitioner(nil).ForTopic(t.Name)
	digest := sha256.New()
	fmt.Fprintln(digest, partitions)
	for _, r := range t.Records {
		if r.Partition < -1 || int(r.Partition) >= partitions {
			return l, r.Errorf("topic %s has no partition %d; its last partition is %d",
				t.Name, r.Partition, partitions-1)
		}
		partition := max(r.Partition, 0)
		if r.Partition == -1 && r.Key != nil {
			partition = int32(byKey.Partition(r.Record, partitions))
		}
		l.partitions[partition] = append(l.partitions[partition], r)
		jsonl.Write(digest, jsonl.Of(r.Record))
	}
	// No cluster allocates IDs from 2^62. The next bit stays clear, so that adding to the ID cannot overflow.
	l.producerID = 1<<62 | int64(binary.BigEndian.Uint64(digest.Sum(nil))>>3)
	return l, nil
}

// nextBatch encodes the records of a partition from sequence number first, and returns how many of them fit.
func (l layout) nextBatch(t Target, partition int32, first int, now time.Time) (batch.Batch, int) {
	limit := min(t.maxMessageBytes(), maxBatch)
	b := batch.NewBuilder()
	b.ProducerID, b.ProducerEpoch, b.BaseSequence = l.producerID, 0, int32(first)
	for _, r := range l.partitions[partition][first:] {
		record := t.convert(r, now)
		// The largest deltas give an upper bound of the encoded size.
		size := len(batch.AppendRecord(nil, 1<<30, 1<<62, record))
		if b.Len() > 0 && b.Size()+size > limit {
			break
		}
		b.Add(record)
	}
	return b.Build(), b.Len()
}

func (t Target) convert(r clusterfile.Record, now time.Time) batch.Record {
	headers := make([]batch.Header, len(r.Headers))
	for i, h := range r.Headers {
		headers[i] = batch.Header{Key: h.Key, Value: h.Value}
	}
	if !r.Timestamp.IsZero() {
		now = r.Timestamp
	}
	key, value := t.withPrefix(r.Key, r.KeySchema), t.withPrefix(r.Value, r.ValueSchema)
	return batch.Record{Timestamp: now.UnixMilli(), Key: key, Value: value, Headers: batch.NewHeaders(headers...)}
}

// withPrefix adds the magic byte and the schema ID, as a registry's serializers do.
func (t Target) withPrefix(part []byte, schema clusterfile.SchemaVersion) []byte {
	if schema.Subject == "" {
		return part
	}
	return append(binary.BigEndian.AppendUint32([]byte{0}, uint32(t.SchemaIDs[schema])), part...)
}

// Target is a topic with seed records, and its effective configuration as far as that is known.
type Target struct {
	clusterfile.Topic
	Effective clusterfile.Config
	SchemaIDs map[clusterfile.SchemaVersion]int // only Write needs them
}

func (t Target) number(key string, unknown int64) int64 {
	n, err := strconv.ParseInt(t.Effective[key], 10, 64)
	if err != nil {
		return unknown
	}
	return n
}

func (t Target) maxMessageBytes() int { return int(t.number("max.message.bytes", 1<<31-1)) }

// Check returns the first record that the broker would reject, as a *clusterfile.Problem. The warning, if any, says
// that retention will delete records soon after they are written.
func (t Target) Check(partitions int, now time.Time) (warning string, err error) {
	if _, err := newLayout(t.Topic, partitions); err != nil {
		return "", err
	}
	policy := t.Effective["cleanup.policy"]
	usesOwnTime := t.Effective["message.timestamp.type"] != "LogAppendTime"
	maxAge := t.number("message.timestamp.before.max.ms", 1<<63-1)
	maxAdvance := t.number("message.timestamp.after.max.ms", 1<<63-1)
	retention := t.number("retention.ms", -1)
	expires := strings.Contains(policy, "delete") && retention >= 0

	for _, r := range t.Records {
		record := t.convert(r, now)
		age := now.UnixMilli() - record.Timestamp
		isTimed := usesOwnTime && record.Timestamp != batch.NoTimestamp
		size := batch.HeaderSize + len(batch.AppendRecord(nil, 0, 0, record))
		switch {
		case r.Key == nil && strings.Contains(policy, "compact"):
			return "", r.Errorf("topic %s is compacted, so each record requires a key", t.Name)
		case size > t.maxMessageBytes():
			return "", r.Errorf("the record needs %d bytes, which exceeds max.message.bytes of topic %s", size, t.Name)
		case isTimed && (age > maxAge || -age > maxAdvance):
			return "", r.Errorf("the timestamp is outside the range that topic %s accepts", t.Name)
		case isTimed && expires && age > retention && warning == "":
			warning = r.Errorf("the timestamp is older than retention.ms of topic %s, so the record may be deleted "+
				"within minutes; remove the timestamps or set retention.ms to -1", t.Name).Error()
		}
	}
	return warning, nil
}
