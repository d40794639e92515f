package settings

import (
	"math"
	"strings"
	"time"

	"blumfeld/broker/config"
	"blumfeld/broker/fetcher"
	"blumfeld/broker/replica"
	"blumfeld/controller/group"
	"blumfeld/controller/txn"
	"blumfeld/logstore"
	"blumfeld/protocol/batch"
)

// Log returns the settings of a log.
func Log(c config.TopicConfig) logstore.Config {
	return logstore.Config{
		Tiered:               c.RemoteStorage,
		SegmentBytes:         c.SegmentBytes,
		SegmentMs:            c.SegmentMs,
		SegmentJitterMs:      c.SegmentJitterMs,
		SegmentIndexBytes:    c.SegmentIndexBytes,
		IndexIntervalBytes:   c.IndexIntervalBytes,
		RetentionMs:          c.RetentionMs,
		RetentionBytes:       c.RetentionBytes,
		MaxMessageBytes:      c.MaxMessageBytes,
		MaxDecompressedBytes: c.MaxDecompressedBytes,
		FlushMessages:        c.FlushMessages,
		FlushMs:              c.FlushMs,
		FileDeleteDelayMs:    c.FileDeleteDelayMs,
		MinCompactionLagMs:   c.MinCompactionLagMs,
		MaxCompactionLagMs:   c.MaxCompactionLagMs,
		DeleteRetentionMs:    c.DeleteRetentionMs,
		MinCleanableRatio:    c.MinCleanableDirtyRatio,
		Compact:              c.Compact && !c.RemoteStorage, // a default in the properties file passes no check
		Delete:               c.Delete,
		LogAppendTime:        c.LogAppendTime,
		TimestampBeforeMaxMs: c.TimestampBeforeMaxMs,
		TimestampAfterMaxMs:  c.TimestampAfterMaxMs,
		NoDownconversion:     !c.Downconversion,
		Compression:          compression(c),
		Preallocate:          c.Preallocate,
	}
}

// compression returns the codec and level for compression.type. It returns nil for
// "producer", which keeps the producer's compression.
func compression(c config.TopicConfig) *batch.Compression {
	codec, err := batch.ParseCodec(c.CompressionType)
	if err != nil {
		return nil // "producer" is the only other valid value
	}
	level := 0
	switch codec {
	case batch.Gzip:
		level = c.GzipLevel
	case batch.LZ4:
		level = c.LZ4Level
	case batch.Zstd:
		level = c.ZstdLevel
	}
	return &batch.Compression{Codec: codec, Level: level}
}

// Groups returns the static settings of the group coordinator.
func Groups(v config.Values) group.Config {
	policy := strings.ToLower(config.GroupConsumerMigrationPolicy.Of(v))
	c := group.Config{
		MinSessionTimeoutMs:     int32(config.GroupMinSessionTimeoutMs.Of(v)),
		MaxSessionTimeoutMs:     int32(config.GroupMaxSessionTimeoutMs.Of(v)),
		OffsetMetadataMaxBytes:  config.OffsetMetadataMaxBytes.Of(v),
		OffsetsRetentionMs:      (time.Duration(config.OffsetsRetentionMinutes.Of(v)) * time.Minute).Milliseconds(),
		OffsetsRetentionCheckMs: config.OffsetsRetentionCheckIntervalMs.Of(v),
		Upgrade:                 policy == "upgrade" || policy == "bidirectional",
		Downgrade:               policy == "downgrade" || policy == "bidirectional",
	}
	c.InitialRebalanceDelayMs, c.MaxSize = int32(config.GroupInitialRebalanceDelayMs.Of(v)), config.GroupMaxSize.Of(v)
	return c
}

// Cleaner returns the settings of log compaction. All threads together share the memory that the properties
// allow. As in Kafka, a thread uses at most 2 GiB for its map of keys.
func Cleaner(v config.Values) replica.CleanerSettings {
	threads := config.LogCleanerThreads.Of(v)
	if !config.LogCleanerEnable.Of(v) || threads == 0 {
		return replica.CleanerSettings{}
	}
	return replica.CleanerSettings{
		Threads: threads,
		Backoff: config.Millis(config.LogCleanerBackoffMs.Of(v)),
		Each: logstore.CleanerConfig{
			DedupeBufferBytes: min(config.LogCleanerDedupeBufferSize.Of(v)/int64(threads), math.MaxInt32),
			LoadFactor:        config.LogCleanerIOBufferLoadFactor.Of(v),
			IOBufferBytes:     config.LogCleanerIOBufferSize.Of(v) / threads,
			MaxBytesPerSecond: config.LogCleanerIOMaxBytesPerSecond.Of(v),
		},
	}
}

// Txns returns the settings of the transaction coordinator.
func Txns(v config.Values) txn.Config {
	return txn.Config{
		MaxTimeoutMs:            int32(config.TransactionMaxTimeoutMs.Of(v)),
		IDExpirationMs:          int64(config.TransactionalIDExpirationMs.Of(v)),
		AbortTimedOutIntervalMs: int64(config.TransactionAbortTimedOutTransactionCleanupIntervalMs.Of(v)),
		RemoveExpiredIntervalMs: int64(config.TransactionRemoveExpiredTransactionCleanupIntervalMs.Of(v)),
	}
}

// ReplicaFetch returns the limits of a follower's requests.
func ReplicaFetch(v config.Values) fetcher.Limits {
	return fetcher.Limits{
		PartitionMaxBytes: int32(config.ReplicaFetchMaxBytes.Of(v)),
		MaxBytes:          int32(config.ReplicaFetchResponseMaxBytes.Of(v)),
		MinBytes:          int32(config.ReplicaFetchMinBytes.Of(v)),
		MaxWait:           followerWait(v),
		MaxPause:          config.Millis(config.ReplicaFetchBackoffMs.Of(v)),
		Grow:              !config.ReplicaFetchMaxBytes.IsSet(v), // Deviation: Kafka's limit is fixed
	}
}

// FirstRetention returns the time from the start to the first run of retention. It is positive.
//
// Deviation: Kafka waits for the default delay even if the interval is shorter.
func FirstRetention(v config.Values) time.Duration {
	ms := config.LogInitialTaskDelayMs.Of(v)
	if !config.LogInitialTaskDelayMs.IsSet(v) {
		ms = min(ms, config.LogRetentionCheckIntervalMs.Of(v))
	}
	return config.Millis(max(ms, 1))
}

// followerWait returns how long a fetch of a follower waits for records. It is at most a third of broker.session.timeout.ms. The leader
// trusts a follower only if the fetch before its last fetch is not older than this timeout (isr.Replicas.Followed). That fetch can be two
// waits old, and the third part of the timeout is a reserve for delays.
func followerWait(v config.Values) time.Duration {
	return min(config.Millis(config.ReplicaFetchWaitMaxMs.Of(v)), SessionTimeout(v)/3)
}

// RequestTimeout returns how long a request to another broker may take.
func RequestTimeout(v config.Values) time.Duration {
	return config.Millis(config.RequestTimeoutMs.Of(v))
}
