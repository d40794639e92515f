package config

// The keys of log directories, segments, retention and
// compaction. Most of them give a topic key its default.
var (
	LogDirs = brokerKey[[]string]("log.dirs", null, fullList(), High, ReadOnly,
		"A comma-separated list of directories that store partition logs. If unset, log.dir applies.")
	LogDir = brokerKey[[]string]("log.dir", "/tmp/kafka-logs", fullList(), High, ReadOnly,
		"The directories that store partition logs, if log.dirs is not set.")
	CordonedLogDirs = brokerKey[[]string]("cordoned.log.dirs", "", list(), Medium, PerBroker,
		"The log directories excluded from new partition placement, or * for all.")
	_ = brokerKey[int64]("log.dir.failure.timeout.ms", "30000", atLeast(1), Low, ReadOnly,
		"How long a broker tries to report a failed log directory to the controller before shutting down, in milliseconds.", noEffect)
	LogSegmentBytes = brokerKey[int]("log.segment.bytes", "1073741824", atLeast(14), High, ClusterWide,
		"The maximum size of a segment file, in bytes. The broker rolls a new segment at this size.", minimumInKafka4(1<<20))
	LogRollMs = brokerKey[int64]("log.roll.ms", null, Rule{}, High, ClusterWide,
		"The segment age at which the broker rolls a new segment, in milliseconds. If unset, log.roll.hours applies.")
	LogRollHours = brokerKey[int]("log.roll.hours", "168", atLeast(1), High, ReadOnly,
		"The segment age at which the broker rolls a new segment, in hours, if log.roll.ms is not set.")
	LogRollJitterMs = brokerKey[int64]("log.roll.jitter.ms", null, Rule{}, High, ClusterWide,
		"The maximum random jitter subtracted from log.roll.ms so that segments do not all roll together, in milliseconds. If unset, log.roll.jitter.hours applies.")
	LogRollJitterHours = brokerKey[int]("log.roll.jitter.hours", "0", atLeast(0), High, ReadOnly,
		"The maximum segment roll jitter, in hours, if log.roll.jitter.ms is not set.")
	LogRetentionMs = brokerKey[int64]("log.retention.ms", null, Rule{}, High, ClusterWide,
		"A segment is deleted when its newest record reaches this age, in milliseconds. -1 means no limit. If unset, log.retention.minutes applies.")
	LogRetentionMinutes = brokerKey[int]("log.retention.minutes", null, Rule{}, High, ReadOnly,
		"A segment is deleted when its newest record reaches this age, in minutes, if log.retention.ms is not set. If unset, log.retention.hours applies.")
	LogRetentionHours = brokerKey[int]("log.retention.hours", "168", Rule{}, High, ReadOnly,
		"A segment is deleted when its newest record reaches this age, in hours, if log.retention.ms and log.retention.minutes are not set.")
	LogRetentionBytes = brokerKey[int64]("log.retention.bytes", "-1", Rule{}, High, ClusterWide,
		"The size of a partition above which the broker deletes its oldest segments, in bytes. -1 means no limit.")
	LogRetentionCheckIntervalMs = brokerKey[int64]("log.retention.check.interval.ms", "300000", atLeast(1), Medium, ReadOnly,
		"How often the broker checks for segments to delete because of their age or size, in milliseconds.")
	LogCleanupPolicy = brokerKey[[]string]("log.cleanup.policy", "delete", list("compact", "delete"), Medium, ClusterWide,
		"The cleanup policy for old segments: delete, compact, or both. An empty list retains all segments.")
	LogIndexSizeMaxBytes = brokerKey[int]("log.index.size.max.bytes", "10485760", atLeast(4), Medium, ClusterWide,
		"The maximum size of an offset index or time index file, in bytes. If an index is full, the broker rolls a new segment.")
	LogIndexIntervalBytes = brokerKey[int]("log.index.interval.bytes", "4096", atLeast(0), Medium, ClusterWide,
		"The number of log bytes between consecutive index entries.")
	LogFlushIntervalMessages = brokerKey[int64]("log.flush.interval.messages", "9223372036854775807", atLeast(1), High, ClusterWide,
		"The number of new records in a partition after which the broker flushes them to disk.")
	LogFlushIntervalMs = brokerKey[int64]("log.flush.interval.ms", null, Rule{}, High, ClusterWide,
		"The maximum time before new records are flushed to disk, in milliseconds. If unset, log.flush.scheduler.interval.ms applies.")
	LogFlushSchedulerIntervalMs = brokerKey[int64]("log.flush.scheduler.interval.ms", "9223372036854775807", Rule{}, High, ReadOnly,
		"How often the broker checks for partitions to flush to disk, in milliseconds.")
	LogFlushOffsetCheckpointIntervalMs = brokerKey[int]("log.flush.offset.checkpoint.interval.ms", "60000", atLeast(0), High, ReadOnly,
		"How often the broker checkpoints each partition's recovery point, in milliseconds. Crash recovery starts from that point.")
	_ = brokerKey[int]("log.flush.start.offset.checkpoint.interval.ms", "60000", atLeast(0), High, ReadOnly,
		"How often the broker checkpoints each partition's log start offset, in milliseconds.", noEffect)
	LogSegmentDeleteDelayMs = brokerKey[int64]("log.segment.delete.delay.ms", "60000", atLeast(0), High, ClusterWide,
		"The delay before a deleted segment's files are removed from disk, in milliseconds.")
	LogPreallocate = brokerKey[bool]("log.preallocate", "false", Rule{}, Medium, ClusterWide,
		"Whether segments of up to 64 MiB are preallocated at their full size. Other segments allocate blocks as they grow.")
	LogMessageTimestampType = brokerKey[string]("log.message.timestamp.type", "CreateTime", oneOf("CreateTime", "LogAppendTime"), Medium, ClusterWide,
		"The source of a record's timestamp: the producer (CreateTime) or the broker (LogAppendTime).")
	LogMessageTimestampBeforeMaxMs = brokerKey[int64]("log.message.timestamp.before.max.ms", "9223372036854775807", atLeast(0), Medium, ClusterWide,
		"How far a record's CreateTime may be in the past, in milliseconds. The broker rejects batches with older records.")
	LogMessageTimestampAfterMaxMs = brokerKey[int64]("log.message.timestamp.after.max.ms", "3600000", atLeast(0), Medium, ClusterWide,
		"How far a record's CreateTime may be in the future, in milliseconds. The broker rejects batches with later records.", inKafka3("9223372036854775807"))
	LogMessageTimestampDifferenceMaxMs = brokerKey[int64]("log.message.timestamp.difference.max.ms", "9223372036854775807", atLeast(0), Medium, ClusterWide,
		"How far a record's CreateTime may be from the broker's time, in milliseconds. It applies in each direction that has no limit of its own.", removedInKafka4)
	LogMessageDownconversionEnable = brokerKey[bool]("log.message.downconversion.enable", "true", Rule{}, Low, ClusterWide,
		"Whether the broker converts records to message format v0 or v1 for old consumers. If false, their fetches fail.", removedInKafka4)
	logMessageFormatVersion = brokerKey[string]("log.message.format.version", "3.0-IV1", Rule{}, Medium, ClusterWide,
		"The Kafka version whose message format the log uses. As in Kafka 3, the log always uses format v2.", removedInKafka4, noEffect)
	LogCleanerEnable = brokerKey[bool]("log.cleaner.enable", "true", Rule{}, Medium, ReadOnly,
		"Whether the broker compacts partitions.")
	LogCleanerThreads = brokerKey[int]("log.cleaner.threads", "1", atLeast(0), Medium, ClusterWide,
		"The number of threads that compact partitions.")
	LogCleanerIOMaxBytesPerSecond = brokerKey[float64]("log.cleaner.io.max.bytes.per.second", "1.7976931348623157E308", Rule{}, Medium, ClusterWide,
		"The maximum number of bytes per second that compaction reads and writes in total.")
	LogCleanerDedupeBufferSize = brokerKey[int64]("log.cleaner.dedupe.buffer.size", "134217728", Rule{}, Medium, ClusterWide,
		"The total memory for compaction's key-to-offset maps across all cleaner threads, in bytes. Each thread needs more than 1 MiB.")
	LogCleanerIOBufferSize = brokerKey[int]("log.cleaner.io.buffer.size", "524288", atLeast(0), Medium, ClusterWide,
		"The total memory for compaction I/O buffers across all cleaner threads, in bytes.")
	LogCleanerIOBufferLoadFactor = brokerKey[float64]("log.cleaner.io.buffer.load.factor", "0.9", Rule{}, Medium, ClusterWide,
		"The fraction of log.cleaner.dedupe.buffer.size that may be used, between 0 and 1.")
	LogCleanerBackoffMs = brokerKey[int64]("log.cleaner.backoff.ms", "15000", atLeast(0), Medium, ClusterWide,
		"How long a cleaner thread sleeps when it has nothing to compact, in milliseconds.")
	LogCleanerMinCleanableRatio = brokerKey[float64]("log.cleaner.min.cleanable.ratio", "0.5", between(0, 1), Medium, ClusterWide,
		"The fraction of a partition's bytes that must be uncompacted (dirty) before it is eligible for compaction, between 0 and 1.")
	LogCleanerDeleteRetentionMs = brokerKey[int64]("log.cleaner.delete.retention.ms", "86400000", atLeast(0), Medium, ClusterWide,
		"How long tombstones and transaction markers are retained in a compacted partition, in milliseconds.")
	LogCleanerMinCompactionLagMs = brokerKey[int64]("log.cleaner.min.compaction.lag.ms", "0", atLeast(0), Medium, ClusterWide,
		"The minimum age at which compaction can remove a record, in milliseconds.")
	LogCleanerMaxCompactionLagMs = brokerKey[int64]("log.cleaner.max.compaction.lag.ms", "9223372036854775807", atLeast(1), Medium, ClusterWide,
		"The maximum time before a record is compacted, in milliseconds. This deadline overrides log.cleaner.min.cleanable.ratio.")
	NumRecoveryThreadsPerDataDir = brokerKey[int]("num.recovery.threads.per.data.dir", "2", atLeast(1), High, ClusterWide,
		"The number of threads per log directory that recover logs at startup and flush them at shutdown. Each thread processes several logs concurrently.", inKafka3("1"))
	ProducerIDExpirationMs = brokerKey[int]("producer.id.expiration.ms", "86400000", atLeast(1), Low, ClusterWide,
		"The time after which an idle producer's sequence numbers expire, in milliseconds.")
	LogLocalRetentionMs = brokerKey[int64]("log.local.retention.ms", "-2", atLeast(-2), Medium, ClusterWide,
		"The age at which the broker deletes the local copy of a segment that is also in remote storage, in milliseconds. -2 means the retention time.")
	LogLocalRetentionBytes = brokerKey[int64]("log.local.retention.bytes", "-2", atLeast(-2), Medium, ClusterWide,
		"The size of a local partition, in bytes, above which the broker deletes local segments that are also in remote storage. -2 means the retention size.")
	LogRemoteCopyLagMs = brokerKey[int64]("log.remote.copy.lag.ms", "0", atLeast(-1), Medium, ClusterWide,
		"The age at which the broker copies a closed segment to remote storage, in milliseconds. 0 means immediately. -1 means log.local.retention.ms.")
	LogRemoteCopyLagBytes = brokerKey[int64]("log.remote.copy.lag.bytes", "-1", atLeast(-1), Medium, ClusterWide,
		"The number of bytes that must be appended after a closed segment before that segment is copied to remote storage. 0 means immediately. -1 means log.local.retention.bytes.")
)
