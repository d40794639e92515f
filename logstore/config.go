package logstore

import (
	"errors"
	"fmt"
	"math"

	"blumfeld/protocol/batch"

	"github.com/twmb/franz-go/pkg/kerr"
)

// Config is the part of a topic's configuration that a log uses. Sizes are in bytes and times in ms. Negative
// RetentionMs and RetentionBytes mean no limit.
type Config struct {
	SegmentBytes         int     // segment.bytes
	SegmentMs            int64   // segment.ms
	SegmentJitterMs      int64   // segment.jitter.ms
	SegmentIndexBytes    int     // segment.index.bytes: maximum size of .index and .timeindex
	IndexIntervalBytes   int     // index.interval.bytes
	RetentionMs          int64   // retention.ms
	RetentionBytes       int64   // retention.bytes
	MaxMessageBytes      int     // max.message.bytes
	MaxDecompressedBytes int     // max.decompressed.message.bytes: maximum size of one record; 0 means no limit
	FlushMessages        int64   // flush.messages
	FlushMs              int64   // flush.ms
	FileDeleteDelayMs    int64   // file.delete.delay.ms
	MinCompactionLagMs   int64   // min.compaction.lag.ms
	MaxCompactionLagMs   int64   // max.compaction.lag.ms
	DeleteRetentionMs    int64   // delete.retention.ms: how long tombstones stay in a compacted log
	MinCleanableRatio    float64 // min.cleanable.dirty.ratio: a log is cleaned if its dirty ratio is higher
	Compact              bool    // cleanup.policy contains compact
	Delete               bool    // cleanup.policy contains delete
	LogAppendTime        bool    // message.timestamp.type is LogAppendTime
	TimestampBeforeMaxMs int64   // message.timestamp.before.max.ms
	TimestampAfterMaxMs  int64   // message.timestamp.after.max.ms
	NoDownconversion     bool    // message.downconversion.enable is false; enforced by the broker
	Preallocate          bool    // preallocate: fully preallocate segments of up to maxPreallocation bytes

	Tiered bool // remote.storage.enable: the leader applies retention by moving the log start offset
	// Compression is the codec and level of compression.type. nil means "producer": each batch keeps its codec.
	Compression *batch.Compression
}

// DefaultConfig returns the defaults of Apache Kafka 4.4 for a topic.
func DefaultConfig() Config {
	return Config{
		SegmentBytes:         1 << 30,
		SegmentMs:            7 * 24 * 3600 * 1000,
		SegmentIndexBytes:    10 << 20,
		IndexIntervalBytes:   4096,
		RetentionMs:          7 * 24 * 3600 * 1000,
		RetentionBytes:       -1,
		MaxMessageBytes:      1<<20 + 12,
		FlushMessages:        math.MaxInt64,
		FlushMs:              math.MaxInt64,
		FileDeleteDelayMs:    60_000,
		MaxCompactionLagMs:   math.MaxInt64,
		DeleteRetentionMs:    24 * 3600 * 1000,
		MinCleanableRatio:    0.5,
		Delete:               true,
		TimestampBeforeMaxMs: math.MaxInt64,
		TimestampAfterMaxMs:  3600 * 1000,
	}
}

// maxSegmentMs returns the age at which a segment rolls. In a compacted log the active segment must roll within
// max.compaction.lag.ms, because only inactive segments are cleaned (Kafka's LogConfig.maxSegmentMs).
func (c *Config) maxSegmentMs() int64 {
	if c.Compact && c.MaxCompactionLagMs > 0 {
		return min(c.MaxCompactionLagMs, c.SegmentMs)
	}
	return c.SegmentMs
}

// Offsets are the offsets of a log. LogStart <= LastStable <= HighWatermark <= LogEnd.
type Offsets struct {
	LogStart      int64 // the first offset that can be read
	LastStable    int64 // end offset for consumers with isolation.level=read_committed
	HighWatermark int64 // end offset for other consumers; all in-sync replicas have the records below it
	LogEnd        int64 // the next offset to assign
}

// AppendInfo is the result of an append.
type AppendInfo struct {
	BaseOffset    int64 // first offset of the batch
	LastOffset    int64 // last offset of the batch
	LogAppendTime int64 // ms; -1 if the batch keeps the producer's timestamps
	LogStart      int64
	MaxTimestamp  int64 // ms; -1 if the batch has no timestamp
	FlushDue      bool  // the caller must call FlushTo(LastOffset+1) before responding to the producer
	Duplicate     bool  // a retry of an idempotent producer: the log already has the batch at these offsets
}

// AbortedTxn is an aborted transaction. A read_committed consumer skips the records of the producer from FirstOffset to
// the abort marker.
type AbortedTxn struct {
	ProducerID  int64
	FirstOffset int64
}

// TimestampOffset is the timestamp and the offset of a record. LeaderEpoch is -1 if unknown.
type TimestampOffset struct {
	Offset      int64
	Timestamp   int64 // ms
	LeaderEpoch int32
}

// ErrClosed is returned by a log or Dir that was closed or deleted. The returned error also wraps
// kerr.KafkaStorageError.
var ErrClosed = errors.New("log is closed")

// ErrNoSpace is returned by appends when the disk is full or only the reserved space is free. The returned error also
// wraps kerr.KafkaStorageError. Reads still work. Appends work again when there is space.
var ErrNoSpace = errors.New("no space left on the file system")

// ErrNotOurs is returned if meta.properties belongs to another node or cluster, or cannot be parsed.
var ErrNotOurs = errors.New("log directory belongs to another broker")

// ErrOffline is returned by a directory that had an I/O error. The returned error also wraps kerr.KafkaStorageError.
var ErrOffline = errors.New("log directory is offline")

func errClosed(what string) error {
	return fmt.Errorf("%s: %w: %w", what, ErrClosed, kerr.KafkaStorageError)
}
