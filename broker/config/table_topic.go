package config

// The topic keys in Kafka's order. If several values are
// invalid, the client gets the error of the first key in this order.
var (
	TopicSegmentBytes = topicKey[int]("segment.bytes", "1073741824", atLeast(14), Medium,
		"The maximum size of a segment file, in bytes. The broker rolls a new segment at this size.", from(LogSegmentBytes), minimumInKafka4(1<<20))
	TopicSegmentMs = topicKey[int64]("segment.ms", "604800000", atLeast(1), Medium,
		"The segment age at which the broker rolls a new segment, in milliseconds.", from(LogRollMs), fromUnit(LogRollHours, hourMs))
	TopicSegmentJitterMs = topicKey[int64]("segment.jitter.ms", "0", atLeast(0), Medium,
		"The maximum random jitter subtracted from segment.ms so that segments do not all roll together, in milliseconds.", from(LogRollJitterMs), fromUnit(LogRollJitterHours, hourMs))
	TopicSegmentIndexBytes = topicKey[int]("segment.index.bytes", "10485760", atLeast(4), Medium,
		"The maximum size of an offset index or time index file, in bytes. If an index is full, the broker rolls a new segment.", from(LogIndexSizeMaxBytes))
	TopicFlushMessages = topicKey[int64]("flush.messages", "9223372036854775807", atLeast(1), Medium,
		"The number of new records in a partition after which the broker flushes them to disk. With blumfeld.durable, 1 always applies.", from(LogFlushIntervalMessages))
	TopicFlushMs = topicKey[int64]("flush.ms", "9223372036854775807", atLeast(0), Medium,
		"The maximum time before new records are flushed to disk, in milliseconds.", from(LogFlushIntervalMs), from(LogFlushSchedulerIntervalMs))
	TopicRetentionBytes = topicKey[int64]("retention.bytes", "-1", Rule{}, Medium,
		"The size of a partition above which the broker deletes its oldest segments, in bytes. -1 means no limit.", from(LogRetentionBytes))
	TopicRetentionMs = topicKey[int64]("retention.ms", "604800000", atLeast(-1), Medium,
		"A segment is deleted when its newest record reaches this age, in milliseconds. -1 means no limit.", from(LogRetentionMs), fromUnit(LogRetentionMinutes, minuteMs), fromUnit(LogRetentionHours, hourMs))
	TopicMaxMessageBytes = topicKey[int]("max.message.bytes", "1048588", atLeast(0), Medium,
		"The largest record batch that the broker accepts, in bytes after compression.", from(MessageMaxBytes))
	TopicMaxDecompressedMessageBytes = topicKey[int]("max.decompressed.message.bytes", "2147483639", between(1, 2147483639), Medium,
		"The largest record that the broker accepts in a compressed batch, in bytes after decompression.", from(MaxDecompressedMessageBytes))
	TopicIndexIntervalBytes = topicKey[int]("index.interval.bytes", "4096", atLeast(0), Medium,
		"The number of log bytes between consecutive index entries.", from(LogIndexIntervalBytes))
	TopicDeleteRetentionMs = topicKey[int64]("delete.retention.ms", "86400000", atLeast(0), Medium,
		"How long tombstones and transaction markers are retained in a compacted topic, in milliseconds.", from(LogCleanerDeleteRetentionMs))
	TopicMinCompactionLagMs = topicKey[int64]("min.compaction.lag.ms", "0", atLeast(0), Medium,
		"The minimum age at which compaction can remove a record, in milliseconds.", from(LogCleanerMinCompactionLagMs))
	TopicMaxCompactionLagMs = topicKey[int64]("max.compaction.lag.ms", "9223372036854775807", atLeast(1), Medium,
		"The maximum time before a record is compacted, in milliseconds. This deadline overrides min.cleanable.dirty.ratio.", from(LogCleanerMaxCompactionLagMs))
	TopicFileDeleteDelayMs = topicKey[int64]("file.delete.delay.ms", "60000", atLeast(0), Medium,
		"The delay before a deleted segment's files are removed from disk, in milliseconds.", from(LogSegmentDeleteDelayMs))
	TopicMinCleanableDirtyRatio = topicKey[float64]("min.cleanable.dirty.ratio", "0.5", between(0, 1), Medium,
		"The fraction of a partition's bytes that must be uncompacted (dirty) before it is eligible for compaction, between 0 and 1.", from(LogCleanerMinCleanableRatio))
	TopicCleanupPolicy = topicKey[[]string]("cleanup.policy", "delete", list("compact", "delete"), Medium,
		"The cleanup policy for old segments: delete, compact, or both. An empty list retains all segments.", from(LogCleanupPolicy))
	TopicUncleanLeaderElectionEnable = topicKey[bool]("unclean.leader.election.enable", "false", Rule{}, Medium,
		"Whether an out-of-sync replica can become leader when no in-sync replica is available. Enabling this risks data loss.", from(UncleanLeaderElectionEnable))
	TopicMinInSyncReplicas = topicKey[int]("min.insync.replicas", "1", atLeast(1), Medium,
		"The minimum number of in-sync replicas, including the leader, required for a write with acks=all.", from(MinInSyncReplicas))
	TopicCompressionType = topicKey[string]("compression.type", "producer", oneOf("uncompressed", "zstd", "lz4", "snappy", "gzip", "producer"), Medium,
		"The compression type of stored batches: a codec name, uncompressed, or producer to keep the codec that the producer used.", from(CompressionType))
	TopicCompressionGzipLevel = topicKey[int]("compression.gzip.level", "-1", Rule{kind: gzipRange}, Medium,
		"The level used when the broker compresses with gzip: 1 to 9, or -1 for gzip's default.", from(CompressionGzipLevel))
	TopicCompressionLZ4Level = topicKey[int]("compression.lz4.level", "9", between(1, 17), Medium,
		"The level used when the broker compresses with lz4: 1 to 17.", from(CompressionLZ4Level))
	TopicCompressionZstdLevel = topicKey[int]("compression.zstd.level", "3", between(-131072, 22), Medium,
		"The level used when the broker compresses with zstd: -131072 to 22.", from(CompressionZstdLevel))
	TopicPreallocate = topicKey[bool]("preallocate", "false", Rule{}, Medium,
		"Whether segments of up to 64 MiB are preallocated at their full size. Other segments allocate blocks as they grow.", from(LogPreallocate))
	TopicMessageTimestampType = topicKey[string]("message.timestamp.type", "CreateTime", oneOf("CreateTime", "LogAppendTime"), Medium,
		"The source of a record's timestamp: the producer (CreateTime) or the broker (LogAppendTime).", from(LogMessageTimestampType))
	TopicMessageTimestampBeforeMaxMs = topicKey[int64]("message.timestamp.before.max.ms", "9223372036854775807", atLeast(0), Medium,
		"How far a record's CreateTime may be in the past, in milliseconds. The broker rejects batches with older records.", from(LogMessageTimestampBeforeMaxMs))
	TopicMessageTimestampAfterMaxMs = topicKey[int64]("message.timestamp.after.max.ms", "3600000", atLeast(0), Medium,
		"How far a record's CreateTime may be in the future, in milliseconds. The broker rejects batches with later records.", from(LogMessageTimestampAfterMaxMs), inKafka3("9223372036854775807"))
	TopicLeaderReplicationThrottledReplicas = topicKey[[]string]("leader.replication.throttled.replicas", "", Rule{kind: throttledReplicas}, Medium,
		"The replicas that are throttled to leader.replication.throttled.rate as leaders, given as partition:broker pairs. * means all replicas.")
	TopicFollowerReplicationThrottledReplicas = topicKey[[]string]("follower.replication.throttled.replicas", "", Rule{kind: throttledReplicas}, Medium,
		"The replicas that are throttled to follower.replication.throttled.rate as followers, given as partition:broker pairs. * means all replicas.")
	TopicRemoteStorageEnable = topicKey[bool]("remote.storage.enable", "false", Rule{}, Medium,
		"Whether the segments of the topic are copied to remote (tiered) storage.")
	TopicTierUploadMs = topicKey[int]("blumfeld.tier.upload.ms", "300000", atLeast(100), Medium,
		"The maximum time before a record is uploaded, even if its segment is not full, in milliseconds.", from(TierUploadMs))
	TopicLocalRetentionMs = topicKey[int64]("local.retention.ms", "-2", atLeast(-2), Medium,
		"The age at which the broker deletes the local copy of a segment that is also in remote storage, in milliseconds. -2 means retention.ms.", from(LogLocalRetentionMs))
	TopicLocalRetentionBytes = topicKey[int64]("local.retention.bytes", "-2", atLeast(-2), Medium,
		"The size of a local partition, in bytes, above which the broker deletes local segments that are also in remote storage. -2 means retention.bytes.", from(LogLocalRetentionBytes))
	TopicRemoteLogCopyDisable = topicKey[bool]("remote.log.copy.disable", "false", Rule{}, Medium,
		"Whether the broker stops copying to remote storage. Clients can still read the segments in remote storage.")
	TopicRemoteCopyLagMs = topicKey[int64]("remote.copy.lag.ms", "0", atLeast(-1), Medium,
		"The age at which the broker copies a closed segment to remote storage, in milliseconds. 0 means immediately. -1 means local.retention.ms.", from(LogRemoteCopyLagMs))
	TopicRemoteCopyLagBytes = topicKey[int64]("remote.copy.lag.bytes", "-1", atLeast(-1), Medium,
		"The number of bytes that must be appended after a closed segment before that segment is copied to remote storage. 0 means immediately. -1 means local.retention.bytes.", from(LogRemoteCopyLagBytes))
	TopicRemoteLogDeleteOnDisable = topicKey[bool]("remote.log.delete.on.disable", "false", Rule{}, Medium,
		"Whether remote segments are deleted when remote storage is disabled.")
	TopicErrorsDeadLetterQueueGroupEnable = topicKey[bool]("errors.deadletterqueue.group.enable", "false", Rule{}, Medium,
		"Whether share groups may use this topic as their dead-letter queue (KIP-1191).")
)

// The topic keys that Kafka 4.0 removed.
var (
	TopicMessageTimestampDifferenceMaxMs = topicKey[int64]("message.timestamp.difference.max.ms", "9223372036854775807", atLeast(0), Medium,
		"How far a record's CreateTime may be from the broker's time, in milliseconds. It applies in each direction that has no limit of its own.", from(LogMessageTimestampDifferenceMaxMs), removedInKafka4)
	TopicMessageDownconversionEnable = topicKey[bool]("message.downconversion.enable", "true", Rule{}, Low,
		"Whether the broker converts records to message format v0 or v1 for old consumers. If false, their fetches fail.", from(LogMessageDownconversionEnable), removedInKafka4)
	_ = topicKey[string]("message.format.version", "3.0-IV1", Rule{}, Medium,
		"The Kafka version whose message format the log uses. As in Kafka 3, the log always uses format v2.", from(logMessageFormatVersion), removedInKafka4, noEffect)
)

// The topic keys for tests and tuning.
var (
	TopicInternalSegmentBytes = topicKey[int]("internal.segment.bytes", null, Rule{}, Medium,
		"The size of a segment, in bytes, without a minimum. For tests.", internal)
)
