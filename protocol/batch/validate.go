package batch

import (
	"fmt"
	"math"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
)

// RecordRules holds a partition's rules for appended batches. They are the rules of
// Kafka's LogValidator.
type RecordRules struct {
	// Topic and Partition name the partition in error messages.
	Topic     string
	Partition int32
	// MaxBytes is max.message.bytes: the size of the largest batch before
	// decompression, including the header. 0 means no limit.
	MaxBytes int
	// MaxRecordBytes is max.decompressed.message.bytes: the size of the largest record of
	// a compressed batch, without its length field. 0 means no limit.
	MaxRecordBytes int
	// Internal is set for batches of the broker's own coordinators
	// (AppendOrigin.COORDINATOR). They may contain control records.
	Internal bool
	// Compacted is set for cleanup.policy=compact: all records must have keys.
	Compacted bool
	// LogAppendTime is set for message.timestamp.type=LogAppendTime: the broker sets
	// the timestamps, so the producer's timestamps are not checked.
	LogAppendTime bool
	// Now is the current time in ms. A valid timestamp is at most TimestampBeforeMaxMs
	// earlier and at most TimestampAfterMaxMs later than Now
	// (message.timestamp.before.max.ms and .after.max.ms). math.MaxInt64 means no limit.
	// With two limits of 0, only Now itself is valid.
	Now                  int64
	TimestampBeforeMaxMs int64
	TimestampAfterMaxMs  int64
}

// RecordSummary is the result of ValidateRecords.
type RecordSummary struct {
	// MaxTimestamp is the largest timestamp of the records in ms, or NoTimestamp.
	// StampCreateTime writes it into the header.
	MaxTimestamp int64
	// MaxTimestampDelta is the offset of the first record whose timestamp is
	// MaxTimestamp. The offset is relative to the batch's base offset.
	MaxTimestampDelta int32
	// ExpandedBytes is the size of the records without compression.
	ExpandedBytes int64
}

// RecordError is the reason why one record was refused. Index is the record's position
// in the batch (KIP-467).
type RecordError struct {
	Index   int32
	Message string
}

// RecordErrors is the error for a batch with invalid records. As in Kafka, it unwraps
// to kerr.InvalidTimestamp if any record has an invalid timestamp. Otherwise it unwraps
// to kerr.InvalidRecord.
type RecordErrors struct {
	// Records holds the first maxRecordErrors errors. A record can be as small as 7
	// bytes, so errors for all records could be many times larger than the batch.
	Records []RecordError
	// Total is the number of invalid records.
	Total int

	err      *kerr.Error
	inFuture int // the number of records whose timestamp is too late
}

const maxRecordErrors = 100

func (e *RecordErrors) Error() string {
	if e.err == kerr.InvalidTimestamp {
		return "One or more records have been rejected due to invalid timestamp"
	}
	var shown []string
	for _, r := range e.Records[:min(len(e.Records), 3)] {
		shown = append(shown, fmt.Sprintf("RecordError(batchIndex=%d, message='%s')", r.Index, r.Message))
	}
	return fmt.Sprintf("One or more records have been rejected due to %d record errors in total, and only showing the first three errors at most: [%s]", e.Total, strings.Join(shown, ", "))
}

// Unwrap returns the Kafka error for the batch.
func (e *RecordErrors) Unwrap() error { return e.err }

// AllInFuture reports whether every invalid record has a timestamp too far in the future.
func (e *RecordErrors) AllInFuture() bool { return e.inFuture == e.Total }

// Invalid adds a record that is refused with INVALID_RECORD, and returns e. If e is nil, it returns a new error.
func (e *RecordErrors) Invalid(index int32, reason string) *RecordErrors {
	return e.add(index, kerr.InvalidRecord, "%s", reason)
}

func (e *RecordErrors) add(i int32, kind *kerr.Error, format string, args ...any) *RecordErrors {
	if e == nil {
		e = &RecordErrors{err: kerr.InvalidRecord}
	}
	e.Total++
	if kind == kerr.InvalidTimestamp {
		e.err = kind
	}
	if len(e.Records) < maxRecordErrors {
		e.Records = append(e.Records, RecordError{i, fmt.Sprintf(format, args...)})
	}
	return e
}

// ValidateRecords checks a batch before a leader appends it. Call Validate first.
// ValidateRecords checks that
//
//   - the header is valid for a producer,
//   - the payload has as many records as the header says, at offsets 0, 1, 2 and so on,
//   - each record is well-formed and follows `rules`.
//
// Compressed records are decompressed in small pieces. For uncompressed records
// ValidateRecords allocates nothing.
//
// The error is kerr.MessageTooLarge, kerr.InvalidRecord or a *RecordErrors.
//
// In three cases ValidateRecords differs from Kafka 4.4.0, so that all stored records are
// readable. ValidateRecords then returns kerr.InvalidRecord, and clients do not retry this
// error:
//
//   - Offsets are not consecutive. Kafka stores such records if they are not compressed.
//     For compressed records it returns UNKNOWN_SERVER_ERROR.
//   - Records do not decompress. Kafka returns UNKNOWN_SERVER_ERROR.
//   - A producer has an id and no epoch. Kafka accepts the batch.
func (b Batch) ValidateRecords(rules RecordRules) (RecordSummary, error) {
	if rules.MaxBytes > 0 && len(b) > rules.MaxBytes {
		return RecordSummary{}, fmt.Errorf("record batch of %d bytes exceeds the limit of %d: %w", len(b), rules.MaxBytes, kerr.MessageTooLarge)
	}
	if err := b.validateOrigin(rules.Internal); err != nil {
		return RecordSummary{}, err
	}
	s := newScanner(b)
	defer s.close()
	if rules.MaxRecordBytes > 0 {
		s.record = min(s.record, rules.MaxRecordBytes)
	}

	sum := RecordSummary{MaxTimestamp: NoTimestamp}
	baseTime, logAppend, appendTime := b.BaseTimestamp(), b.LogAppendTime(), b.MaxTimestamp()
	earliest, latest := rules.timestamps()
	var refused *RecordErrors
	var f fields
	count := b.Count()
	for i := range count {
		if err := s.check(&f); err != nil {
			return RecordSummary{}, b.recordError(i, err)
		}
		if f.offsetDelta != i {
			return RecordSummary{}, fmt.Errorf("record %d of %d has unexpected offset delta %d: %w", i, count, f.offsetDelta, kerr.InvalidRecord)
		}
		timestamp := baseTime + f.timestampDelta
		if logAppend {
			timestamp = appendTime
		}
		switch {
		case rules.Compacted && !f.hasKey:
			refused = refused.add(i, kerr.InvalidRecord, "Compacted topic cannot accept message without key in topic partition %s-%d", rules.Topic, rules.Partition)
			continue
		case !rules.LogAppendTime && timestamp != NoTimestamp:
			if timestamp < earliest || timestamp > latest {
				refused = refused.add(i, kerr.InvalidTimestamp, "Timestamp %d of message with offset %d is out of range. The timestamp should be within [%d, %d]", timestamp, i, earliest, latest)
				if timestamp > latest {
					refused.inFuture++
				}
				continue
			}
		case logAppend:
			refused = refused.add(i, kerr.InvalidTimestamp, "Producer should not set timestamp type to LogAppendTime")
			continue
		}
		if timestamp > sum.MaxTimestamp {
			sum.MaxTimestamp, sum.MaxTimestampDelta = timestamp, i
		}
	}
	if count > 0 {
		if err := s.end(); err != nil {
			return RecordSummary{}, b.recordError(count, err)
		}
	}
	if refused != nil {
		return RecordSummary{}, refused
	}
	sum.ExpandedBytes = s.total
	return sum, nil
}

// validateOrigin checks the header of a batch from a producer. If `internal` is set, the batch comes from one of the broker's
// coordinators, and fewer rules apply.
func (b Batch) validateOrigin(internal bool) error {
	if b.BaseOffset() != 0 {
		return fmt.Errorf("produced record batch has base offset %d, expected 0: %w", b.BaseOffset(), kerr.InvalidRecord)
	}
	if internal {
		return nil
	}
	switch {
	case b.Count() <= 0:
		return fmt.Errorf("record batch has invalid record count %d: %w", b.Count(), kerr.InvalidRecord)
	case int64(b.LastOffsetDelta())+1 != int64(b.Count()):
		return fmt.Errorf("record batch has %d records, but spans %d offsets: %w", b.Count(), int64(b.LastOffsetDelta())+1, kerr.InvalidRecord)
	case b.IsControl():
		return fmt.Errorf("clients are not allowed to write control records: %w", kerr.InvalidRecord)
	case b.HasProducerID() && b.BaseSequence() < 0:
		return fmt.Errorf("record batch from producer %d has invalid base sequence %d: %w", b.ProducerID(), b.BaseSequence(), kerr.InvalidRecord)
	case b.HasProducerID() && b.ProducerEpoch() < 0:
		return fmt.Errorf("record batch from producer %d has invalid epoch %d: %w", b.ProducerID(), b.ProducerEpoch(), kerr.InvalidRecord)
	}
	return nil
}

// timestamps returns the lowest and highest allowed timestamp. The broker's own coordinators may use any timestamp. For example,
// after an update from an older Blumfeld they move the committed offsets from the metadata store to __consumer_offsets, and keep the
// time of each commit.
func (r *RecordRules) timestamps() (earliest, latest int64) {
	earliest, latest = math.MinInt64, math.MaxInt64
	if r.Internal {
		return earliest, latest
	}
	if e := r.Now - r.TimestampBeforeMaxMs; e <= r.Now {
		earliest = e
	}
	if l := r.Now + r.TimestampAfterMaxMs; l >= r.Now {
		latest = l
	}
	return earliest, latest
}
