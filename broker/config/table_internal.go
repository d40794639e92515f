package config

// The broker keys for tests and tuning. DescribeConfigs
// shows them only if they are set.
var (
	_ = brokerKey[int64]("controller.performance.always.log.threshold.ms", "2000", atLeast(0), Medium, ReadOnly,
		"The controller logs each event that takes longer than this time, in milliseconds.", internal, noEffect)
	_ = brokerKey[int64]("controller.performance.sample.period.ms", "60000", atLeast(100), Medium, ReadOnly,
		"The time between two reports on the performance of the controller, in milliseconds.", internal, noEffect)
	_ = brokerKey[int]("group.consumer.regex.refresh.interval.ms", "600000", atLeast(10000), Medium, ReadOnly,
		"How often the regular expressions of a group are matched against the topics, in milliseconds.", internal, noEffect)
	groupConsumerAssignorOffloadEnable = brokerKey[bool]("group.consumer.assignor.offload.enable", "true", Rule{}, Medium, ClusterWide,
		"Whether a background thread computes the assignments of consumer groups.", internal, noEffect)
	groupShareAssignorOffloadEnable = brokerKey[bool]("group.share.assignor.offload.enable", "true", Rule{}, Medium, ClusterWide,
		"Whether a background thread computes the assignments of share groups.", internal, noEffect)
	_ = brokerKey[string]("group.share.dlq.manager.class.name", "org.apache.kafka.server.share.dlq.DefaultShareGroupDLQManager", Rule{}, Medium, ReadOnly,
		"The Java class that writes to the dead-letter queues of share groups.", internal, noEffect)
	_ = brokerKey[int]("group.share.initialize.retry.interval.ms", "30000", atLeast(1), Low, ReadOnly,
		"The time before the coordinator tries again to initialize the state of a share group, in milliseconds.", internal, noEffect)
	_ = brokerKey[string]("group.share.persister.class.name", "org.apache.kafka.server.share.persister.DefaultStatePersister", Rule{}, Medium, ReadOnly,
		"The Java class that stores the state of share groups.", internal, noEffect)
	GroupStreamsAcceptableRecoveryLag = brokerKey[int64]("group.streams.acceptable.recovery.lag", "10000", atLeast(0), Medium, ReadOnly,
		"The maximum lag, in offsets, with which a streams client can get an active task.", internal)
	groupStreamsAssignorOffloadEnable = brokerKey[bool]("group.streams.assignor.offload.enable", "true", Rule{}, Medium, ClusterWide,
		"Whether a background thread computes the assignments of streams groups.", internal, noEffect)
	groupStreamsNumWarmupReplicas = brokerKey[int]("group.streams.num.warmup.replicas", "2", atLeast(0), Medium, ReadOnly,
		"The maximum number of warm-up tasks of a streams group.", internal, noEffect)
	groupStreamsMaxWarmupReplicas = brokerKey[int]("group.streams.max.warmup.replicas", "20", atLeast(0), Medium, ReadOnly,
		"The largest maximum that a streams group can set for its number of warm-up tasks.", internal, noEffect)
	GroupStreamsTaskOffsetIntervalMs = brokerKey[int]("group.streams.task.offset.interval.ms", "60000", atLeast(1), Medium, ReadOnly,
		"How often a streams client reports the offsets of its warm-up tasks, in milliseconds.", internal)
	GroupStreamsMinTaskOffsetIntervalMs = brokerKey[int]("group.streams.min.task.offset.interval.ms", "15000", atLeast(1), Medium, ReadOnly,
		"The shortest interval that a streams group can set for the reports on its warm-up tasks, in milliseconds.", internal)
	_ = brokerKey[int64]("internal.metadata.delete.delay.millis", "60000", Rule{}, Low, ReadOnly,
		"The time before a deleted metadata file is removed from the disk, in milliseconds. For tests.", internal, noEffect)
	_ = brokerKey[int]("internal.metadata.log.segment.bytes", null, Rule{}, Low, ReadOnly,
		"The size of a metadata log file, in bytes. For tests.", internal, noEffect)
	_ = brokerKey[int]("internal.metadata.max.batch.size.in.bytes", "8388608", Rule{}, Low, ReadOnly,
		"The largest batch of metadata records, in bytes. For tests.", internal, noEffect)
	LogInitialTaskDelayMs = brokerKey[int64]("log.initial.task.delay.ms", "30000", atLeast(0), Low, ReadOnly,
		"The time between the start of the broker and the first run of retention, in milliseconds. Unless this is set, it is at most log.retention.check.interval.ms.", internal)
	ProducerIDExpirationCheckIntervalMs = brokerKey[int]("producer.id.expiration.check.interval.ms", "600000", atLeast(1), Low, ReadOnly,
		"How often the broker looks for expired producers, in milliseconds.", internal)
	_ = brokerKey[int64]("remote.log.index.file.cache.ttl.ms", "900000", atLeast(-1), Low, ReadOnly,
		"How long an unused remote index stays in the cache, in milliseconds. -1 means no limit.", internal, noEffect)
	_ = brokerKey[int64]("remote.log.manager.task.retry.backoff.max.ms", "30000", atLeast(1), Low, ReadOnly,
		"The longest time before a failed task on remote segments is retried, in milliseconds.", internal, noEffect)
	_ = brokerKey[int64]("remote.log.manager.task.retry.backoff.ms", "500", atLeast(1), Low, ReadOnly,
		"The time before the first retry of a failed task on remote segments, in milliseconds.", internal, noEffect)
	_ = brokerKey[float64]("remote.log.manager.task.retry.jitter", "0.2", between(0, 0.5), Low, ReadOnly,
		"The random part of the time between two attempts of a task on remote segments.", internal, noEffect)
	_ = brokerKey[int64]("server.max.startup.time.ms", "9223372036854775807", atLeast(0), Medium, ReadOnly,
		"How long the start of the broker may take, in milliseconds. For tests.", internal, noEffect)
	_ = brokerKey[int]("share.coordinator.cold.partition.snapshot.interval.ms", "300000", atLeast(1), Low, ReadOnly,
		"The time between two snapshots of a share partition that does not change, in milliseconds.", internal, noEffect)
	ShareCoordinatorStateTopicPruneIntervalMs = brokerKey[int]("share.coordinator.state.topic.prune.interval.ms", "300000", atLeast(1), Low, ReadOnly,
		"How often old records are deleted from __share_group_state, in milliseconds.", internal)
	_ = brokerKey[int64]("unclean.leader.election.interval.ms", "300000", atLeast(1), Medium, ReadOnly,
		"How often the controller looks for partitions without a leader that need an unclean election, in milliseconds.", internal, noEffect)
	_ = brokerKey[bool]("unstable.api.versions.enable", "false", Rule{}, High, ReadOnly,
		"Whether the broker advertises API versions that are not final.", internal, noEffect)
	UnstableFeatureVersionsEnable = brokerKey[bool]("unstable.feature.versions.enable", "false", Rule{}, High, ReadOnly,
		"Whether the cluster can use feature levels that are not final.", internal)
)
