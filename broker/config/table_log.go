package config

// The keys of log directories, segments, retention and
// compaction. Most of them give a topic key its default.
var (
	LogDirs = brokerKey[[]string]("log.dirs", null, fullList(), High, ReadOnly,
		"The directories for partitions, separated by commas. If unset, log.dir applies.")
	LogDir = brokerKey[[]string]("log.dir", "/tmp/kafka-logs", fullList(), High, ReadOnly,
		"The directories for partitions, if log.dirs is not set.")
	CordonedLogDirs = brokerKey[[]string]("cordoned.log.dirs", "", list(), Medium, PerBroker,
		"The log directories that get no new partitions, or * for all.")
	_ = brokerKey[int64]("log.dir.failure.timeout.ms", "30000", atLeast(1), Low, ReadOnly,
		"How long a broker tries to report a failed log directory to the controller, in milliseconds. Then the broker stops.", noEffect)
	LogSegmentBytes = brokerKey[int]("log.segment.bytes", "1073741824", atLeast(1048576), High, ClusterWide,
		"The maximum size of a segment file, in bytes. When it is reached, the broker starts a new segment.")
	LogRollMs = brokerKey[int64]("log.roll.ms", null, Rule{}, High, ClusterWide,
		"The age of a segment at which the broker starts a new one, in milliseconds. If unset, log.roll.hours applies.")
	LogRollHours = brokerKey[int]("log.roll.hours", "168", atLeast(1), High, ReadOnly,
		"The age of a segment at which the broker starts a new one, in hours, if log.roll.ms is not set.")
	LogRollJitterMs = brokerKey[int64]("log.roll.jitter.ms", null, Rule{}, High, ClusterWide,
		"The maximum of the random time that the broker subtracts from log.roll.ms, in milliseconds. So not all segments end at the same time. If unset, log.roll.jitter.hours applies.")
	LogRollJitterHours = brokerKey[int]("log.roll.jitter.hours", "0", atLeast(0), High, ReadOnly,
		"The same maximum as log.roll.jitter.ms, but in hours. It applies only if log.roll.jitter.ms is not set.")
	LogRetentionMs = brokerKey[int64]("log.retention.ms", null, Rule{}, High, ClusterWide,
		"A segment is deleted when its newest record reaches this age, in milliseconds. -1 means no limit. If unset, log.retention.minutes applies.")
	LogRetentionMinutes = brokerKey[int]("log.retention.minutes", null, Rule{}, High, ReadOnly,
		"A segment is deleted when its newest record reaches this age, in minutes, if log.retention.ms is not set. If unset, log.retention.hours applies.")
	LogRetentionHours = brokerKey[int]("log.retention.hours", "168", Rule{}, High, ReadOnly,
		"A segment is deleted when its newest record reaches this age, in hours, if log.retention.ms and log.retention.minutes are not set.")
	LogRetentionBytes = brokerKey[int64]("log.retention.bytes", "-1", Rule{}, High, ClusterWide,
		"The size of a partition above which the broker deletes its oldest segments, in bytes. -1 means no limit.")
	LogRetentionCheckIntervalMs = brokerKey[int64]("log.retention.check.interval.ms", "300000", atLeast(1), Medium, ReadOnly,
		"How often the broker looks for segments to delete because of their age or size, in milliseconds.")
	LogCleanupPolicy = brokerKey[[]string]("log.cleanup.policy", "delete", list("compact", "delete"), Medium, ClusterWide,
		"How the broker cleans old segments: delete, compact, or both. An empty list keeps all segments.")
	LogIndexSizeMaxBytes = brokerKey[int]("log.index.size.max.bytes", "10485760", atLeast(4), Medium, ClusterWide,
		"The maximum size of an offset index or time index file, in bytes. If an index is full, the broker starts a new segment.")
	LogIndexIntervalBytes = brokerKey[int]("log.index.interval.bytes", "4096", atLeast(0), Medium, ClusterWide,
		"The number of bytes of records between two entries in the indexes of a segment.")
	LogFlushIntervalMessages = brokerKey[int64]("log.flush.interval.messages", "9223372036854775807", atLeast(1), High, ClusterWide,
		"The number of new records in a partition after which the broker flushes them to disk.")
	LogFlushIntervalMs = brokerKey[int64]("log.flush.interval.ms", null, Rule{}, High, ClusterWide,
		"The longest time before new records are flushed to disk, in milliseconds. If unset, log.flush.scheduler.interval.ms applies.")
	LogFlushSchedulerIntervalMs = brokerKey[int64]("log.flush.scheduler.interval.ms", "9223372036854775807", Rule{}, High, ReadOnly,
		"How often the broker looks for partitions to flush to disk, in milliseconds.")
	LogFlushOffsetCheckpointIntervalMs = brokerKey[int]("log.flush.offset.checkpoint.interval.ms", "60000", atLeast(0), High, ReadOnly,
		"How often the broker stores the recovery point of each partition, in milliseconds. After a crash, recovery starts at this point.")
	_ = brokerKey[int]("log.flush.start.offset.checkpoint.interval.ms", "60000", atLeast(0), High, ReadOnly,
		"How often the broker stores the log start offset of each partition, in milliseconds.", noEffect)
	LogSegmentDeleteDelayMs = brokerKey[int64]("log.segment.delete.delay.ms", "60000", atLeast(0), High, ClusterWide,
		"The time between the deletion of a segment and the removal of its files, in milliseconds.")
	LogPreallocate = brokerKey[bool]("log.preallocate", "false", Rule{}, Medium, ClusterWide,
		"Whether a segment of at most 64 MiB reserves its full size at once. Other segments reserve blocks as they grow.")
	LogMessageTimestampType = brokerKey[string]("log.message.timestamp.type", "CreateTime", oneOf("CreateTime", "LogAppendTime"), Medium, ClusterWide,
		"The source of a record's timestamp: the producer (CreateTime) or the broker (LogAppendTime).")
	LogMessageTimestampBeforeMaxMs = brokerKey[int64]("log.message.timestamp.before.max.ms", "9223372036854775807", atLeast(0), Medium, ClusterWide,
		"How far a record's CreateTime may be in the past, in milliseconds. The broker refuses batches with older records.")
	LogMessageTimestampAfterMaxMs = brokerKey[int64]("log.message.timestamp.after.max.ms", "3600000", atLeast(0), Medium, ClusterWide,
		"How far a record's CreateTime may be in the future, in milliseconds. The broker refuses batches with later records.")
	LogCleanerEnable = brokerKey[bool]("log.cleaner.enable", "true", Rule{}, Medium, ReadOnly,
		"Whether the broker compacts partitions.")
	LogCleanerThreads = brokerKey[int]("log.cleaner.threads", "1", atLeast(0), Medium, ClusterWide,
		"The number of threads that compact partitions.")
	LogCleanerIOMaxBytesPerSecond = brokerKey[float64]("log.cleaner.io.max.bytes.per.second", "1.7976931348623157E308", Rule{}, Medium, ClusterWide,
		"The maximum number of bytes per second that compaction reads and writes in total.")
	LogCleanerDedupeBufferSize = brokerKey[int64]("log.cleaner.dedupe.buffer.size", "134217728", Rule{}, Medium, ClusterWide,
		"The memory for the newest offset of each key during compaction, in bytes for all cleaner threads together. Each thread needs more than 1 MiB.")
	LogCleanerIOBufferSize = brokerKey[int]("log.cleaner.io.buffer.size", "524288", atLeast(0), Medium, ClusterWide,
		"The memory for reads and writes during compaction, in bytes for all cleaner threads together.")
	LogCleanerIOBufferLoadFactor = brokerKey[float64]("log.cleaner.io.buffer.load.factor", "0.9", Rule{}, Medium, ClusterWide,
		"The part of log.cleaner.dedupe.buffer.size that may be used, between 0 and 1.")
	LogCleanerBackoffMs = brokerKey[int64]("log.cleaner.backoff.ms", "15000", atLeast(0), Medium, ClusterWide,
		"How long a cleaner thread sleeps when it has nothing to compact, in milliseconds.")
	LogCleanerMinCleanableRatio = brokerKey[float64]("log.cleaner.min.cleanable.ratio", "0.5", between(0, 1), Medium, ClusterWide,
		"The broker compacts a partition when at least this part of its bytes is not compacted yet. The value is between 0 and 1.")
	LogCleanerDeleteRetentionMs = brokerKey[int64]("log.cleaner.delete.retention.ms", "86400000", atLeast(0), Medium, ClusterWide,
		"How long tombstones and transaction markers stay in a compacted partition, in milliseconds.")
	LogCleanerMinCompactionLagMs = brokerKey[int64]("log.cleaner.min.compaction.lag.ms", "0", atLeast(0), Medium, ClusterWide,
		"The minimum age at which compaction can remove a record, in milliseconds.")
	LogCleanerMaxCompactionLagMs = brokerKey[int64]("log.cleaner.max.compaction.lag.ms", "9223372036854775807", atLeast(1), Medium, ClusterWide,
		"The maximum time before a record is compacted, in milliseconds. After this time, log.cleaner.min.cleanable.ratio does not matter.")
	NumRecoveryThreadsPerDataDir = brokerKey[int]("num.recovery.threads.per.data.dir", "2", atLeast(1), High, ClusterWide,
		"The number of threads per log directory that recover partitions at the start and flush them when the broker stops. Each works on several logs at once.")
	ProducerIDExpirationMs = brokerKey[int]("producer.id.expiration.ms", "86400000", atLeast(1), Low, ClusterWide,
		"The time after which the broker forgets the sequence numbers of an idle producer, in milliseconds.")
	LogLocalRetentionMs = brokerKey[int64]("log.local.retention.ms", "-2", atLeast(-2), Medium, ClusterWide,
		"The age at which the broker deletes the local copy of a segment that is also in remote storage, in milliseconds. -2 means the retention time.")
	LogLocalRetentionBytes = brokerKey[int64]("log.local.retention.bytes", "-2", atLeast(-2), Medium, ClusterWide,
		"The size of a local partition, in bytes, above which the broker deletes local segments that are also in remote storage. -2 means the retention size.")
	LogRemoteCopyLagMs = brokerKey[int64]("log.remote.copy.lag.ms", "0", atLeast(-1), Medium, ClusterWide,
		"The age at which the broker copies a closed segment to remote storage, in milliseconds. 0 means immediately. -1 means log.local.retention.ms.")
	LogRemoteCopyLagBytes = brokerKey[int64]("log.remote.copy.lag.bytes", "-1", atLeast(-1), Medium, ClusterWide,
		"The broker copies a closed segment to remote storage when the partition has this many newer bytes. 0 means immediately. -1 means log.local.retention.bytes.")
)
