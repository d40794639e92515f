package config

// The keys of the group coordinator: classic groups, consumer
// groups (KIP-848) and committed offsets.
var (
	GroupMinSessionTimeoutMs = brokerKey[int]("group.min.session.timeout.ms", "6000", Rule{}, Medium, ReadOnly,
		"The minimum session timeout that a member of a classic group can request, in milliseconds.")
	GroupMaxSessionTimeoutMs = brokerKey[int]("group.max.session.timeout.ms", "1800000", Rule{}, Medium, ReadOnly,
		"The maximum session timeout that a member of a classic group can request, in milliseconds.")
	GroupInitialRebalanceDelayMs = brokerKey[int]("group.initial.rebalance.delay.ms", "3000", Rule{}, Medium, ReadOnly,
		"How long an empty classic group waits for more members before its first rebalance, in milliseconds.")
	GroupMaxSize = brokerKey[int]("group.max.size", "2147483647", atLeast(1), Medium, ReadOnly,
		"The maximum number of members in a classic group.")
	_ = brokerKey[int]("group.coordinator.threads", "4", atLeast(1), High, ReadOnly,
		"The number of threads that handle requests for groups.", noEffect, inKafka3("1"))
	_ = brokerKey[int]("group.coordinator.background.threads", "2", atLeast(1), High, ReadOnly,
		"The number of threads for background coordinator work, such as resolving regular expressions.", noEffect)
	_ = brokerKey[int]("group.coordinator.append.linger.ms", "-1", atLeast(-1), Medium, ReadOnly,
		"How long a coordinator batches writes before committing them, in milliseconds. -1 adapts the time to the load.", noEffect, inKafka3("10"))
	_ = brokerKey[int]("group.coordinator.cached.buffer.max.bytes", "1048588", atLeast(524288), Medium, ClusterWide,
		"The largest write buffer that a coordinator keeps for reuse, in bytes.", noEffect)
	GroupCoordinatorRebalanceProtocols = brokerKey[[]string]("group.coordinator.rebalance.protocols", "classic,consumer,streams", fullList("consumer", "classic", "share", "streams"), Medium, ReadOnly,
		"The enabled group protocols: classic, consumer, share, streams.")
	GroupConsumerSessionTimeoutMs = brokerKey[int]("group.consumer.session.timeout.ms", "45000", atLeast(1), Medium, ReadOnly,
		"The time without a heartbeat after which a member is removed from a consumer group (KIP-848), in milliseconds.")
	GroupConsumerMinSessionTimeoutMs = brokerKey[int]("group.consumer.min.session.timeout.ms", "45000", atLeast(1), Medium, ReadOnly,
		"The minimum session timeout allowed for a consumer group, in milliseconds.")
	GroupConsumerMaxSessionTimeoutMs = brokerKey[int]("group.consumer.max.session.timeout.ms", "60000", atLeast(1), Medium, ReadOnly,
		"The maximum session timeout allowed for a consumer group, in milliseconds.")
	GroupConsumerHeartbeatIntervalMs = brokerKey[int]("group.consumer.heartbeat.interval.ms", "5000", atLeast(1), Medium, ReadOnly,
		"The heartbeat interval for members of a consumer group, in milliseconds.")
	GroupConsumerMinHeartbeatIntervalMs = brokerKey[int]("group.consumer.min.heartbeat.interval.ms", "5000", atLeast(1), Medium, ReadOnly,
		"The minimum heartbeat interval allowed for a consumer group, in milliseconds.")
	GroupConsumerMaxHeartbeatIntervalMs = brokerKey[int]("group.consumer.max.heartbeat.interval.ms", "15000", atLeast(1), Medium, ReadOnly,
		"The maximum heartbeat interval allowed for a consumer group, in milliseconds.")
	GroupConsumerAssignmentIntervalMs = brokerKey[int]("group.consumer.assignment.interval.ms", "1000", atLeast(0), Medium, ClusterWide,
		"The interval between assignment computations for a consumer group, in milliseconds.")
	GroupConsumerMinAssignmentIntervalMs = brokerKey[int]("group.consumer.min.assignment.interval.ms", "0", atLeast(0), Medium, ReadOnly,
		"The minimum assignment interval allowed for a consumer group, in milliseconds.")
	GroupConsumerMaxAssignmentIntervalMs = brokerKey[int]("group.consumer.max.assignment.interval.ms", "15000", atLeast(0), Medium, ReadOnly,
		"The maximum assignment interval allowed for a consumer group, in milliseconds.")
	GroupConsumerMaxSize = brokerKey[int]("group.consumer.max.size", "2147483647", atLeast(1), Medium, ReadOnly,
		"The maximum number of members in a consumer group.")
	GroupConsumerAssignors = brokerKey[[]string]("group.consumer.assignors", "uniform,range", fullList(), Medium, ReadOnly,
		"The server-side assignors of consumer groups: uniform and range. The first one is the default.")
	GroupConsumerMigrationPolicy = brokerKey[string]("group.consumer.migration.policy", "bidirectional", oneOfFold("DISABLED", "DOWNGRADE", "UPGRADE", "BIDIRECTIONAL"), Medium, ReadOnly,
		"The directions in which a group may migrate between the classic and consumer protocols: disabled, upgrade, downgrade or bidirectional.")
	OffsetMetadataMaxBytes = brokerKey[int]("offset.metadata.max.bytes", "4096", Rule{}, High, ReadOnly,
		"The maximum size of the metadata string in an offset commit, in bytes.")
	_ = brokerKey[int]("offsets.load.buffer.size", "5242880", atLeast(1), High, ReadOnly,
		"The number of bytes that a coordinator reads at a time when loading committed offsets.", noEffect)
	OffsetsTopicReplicationFactor = brokerKey[int16]("offsets.topic.replication.factor", "3", atLeast(1), High, ReadOnly,
		"The replication factor of __consumer_offsets.")
	OffsetsTopicNumPartitions = brokerKey[int]("offsets.topic.num.partitions", "50", atLeast(1), High, ReadOnly,
		"The number of partitions for __consumer_offsets. Do not change it after the topic is created.")
	OffsetsTopicSegmentBytes = brokerKey[int]("offsets.topic.segment.bytes", "104857600", atLeast(1), High, ReadOnly,
		"The segment size of __consumer_offsets, in bytes.")
	OffsetsTopicCompressionCodec = brokerKey[int]("offsets.topic.compression.codec", "0", Rule{}, High, ReadOnly,
		"The compression codec for __consumer_offsets: 0 none, 1 gzip, 2 snappy, 3 lz4, 4 zstd.")
	OffsetsRetentionMinutes = brokerKey[int]("offsets.retention.minutes", "10080", atLeast(1), High, ReadOnly,
		"How long committed offsets are kept when their group has no members, in minutes.")
	OffsetsRetentionCheckIntervalMs = brokerKey[int64]("offsets.retention.check.interval.ms", "600000", atLeast(1), High, ReadOnly,
		"How often the coordinator checks for expired offsets, in milliseconds.")
	_ = brokerKey[int]("offsets.commit.timeout.ms", "5000", atLeast(1), High, ReadOnly,
		"The timeout for storing an offset commit, in milliseconds.", noEffect)
)
