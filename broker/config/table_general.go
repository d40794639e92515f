package config

// The keys of the node itself, the defaults of new topics,
// and all keys that fit in no other table of this package.
var (
	NodeID = brokerKey[int]("node.id", null, atLeast(0), High, ReadOnly,
		"The ID of this node. It must be unique among the cluster's brokers and controllers.", unsetInKafka3("-1"))
	BrokerID = brokerKey[int]("broker.id", "-1", Rule{}, High, ReadOnly,
		"The legacy name of node.id. If both are set, they must be equal.")
	ProcessRoles = brokerKey[[]string]("process.roles", null, fullList("broker", "controller"), High, ReadOnly,
		"The roles of this node: broker, controller, or both.", unsetInKafka3(""))
	BrokerRack = brokerKey[string]("broker.rack", null, Rule{}, Medium, ReadOnly,
		"The rack or zone of this broker. Replicas are spread over racks, and consumers can read from a replica in their rack.")
	NumPartitions = brokerKey[int]("num.partitions", "1", atLeast(1), Medium, ReadOnly,
		"The number of partitions for a new topic, if the request does not specify it.")
	AutoCreateTopicsEnable = brokerKey[bool]("auto.create.topics.enable", "true", Rule{}, High, ReadOnly,
		"Whether a client's Metadata request for an unknown topic may create the topic.")
	DeleteTopicEnable = brokerKey[bool]("delete.topic.enable", "true", Rule{}, High, ReadOnly,
		"Whether clients can delete topics. If false, the broker rejects DeleteTopics.")
	MessageMaxBytes = brokerKey[int]("message.max.bytes", "1048588", atLeast(0), High, ClusterWide,
		"The largest record batch that the broker accepts, in bytes after compression. Topics override it with max.message.bytes.")
	MaxDecompressedMessageBytes = brokerKey[int]("max.decompressed.message.bytes", "2147483639", between(1, 2147483639), Medium, ClusterWide,
		"The largest record that the broker accepts in a compressed batch, in bytes after decompression.")
	CompressionType = brokerKey[string]("compression.type", "producer", oneOf("uncompressed", "zstd", "lz4", "snappy", "gzip", "producer"), High, ClusterWide,
		"The compression type of stored batches: a codec name, uncompressed, or producer to keep the codec that the producer used.")
	CompressionGzipLevel = brokerKey[int]("compression.gzip.level", "-1", Rule{kind: gzipRange}, Medium, ClusterWide,
		"The level used when the broker compresses with gzip: 1 to 9, or -1 for gzip's default.")
	CompressionLZ4Level = brokerKey[int]("compression.lz4.level", "9", between(1, 17), Medium, ClusterWide,
		"The level used when the broker compresses with lz4: 1 to 17.")
	CompressionZstdLevel = brokerKey[int]("compression.zstd.level", "3", between(-131072, 22), Medium, ClusterWide,
		"The level used when the broker compresses with zstd: -131072 to 22.")
	FetchMaxBytes = brokerKey[int]("fetch.max.bytes", "57671680", atLeast(1024), Medium, ReadOnly,
		"The maximum size of the records in a fetch response, in bytes. If the first batch is larger, the broker still sends it.")
	MaxIncrementalFetchSessionCacheSlots = brokerKey[int]("max.incremental.fetch.session.cache.slots", "1000", atLeast(0), Medium, ReadOnly,
		"The maximum number of incremental fetch sessions (KIP-227).")
	MaxRequestPartitionSizeLimit = brokerKey[int]("max.request.partition.size.limit", "2000", atLeast(1), Medium, ReadOnly,
		"The maximum number of partitions in a DescribeTopicPartitions response.")
	backgroundThreads = brokerKey[int]("background.threads", "10", atLeast(1), High, ClusterWide,
		"The number of threads for background work, such as deleting files.", noEffect)
	BrokerHeartbeatIntervalMs = brokerKey[int]("broker.heartbeat.interval.ms", "2000", Rule{}, Medium, ReadOnly,
		"How often a broker sends heartbeats to the controller, in milliseconds.")
	BrokerSessionTimeoutMs = brokerKey[int]("broker.session.timeout.ms", "9000", Rule{}, Medium, ReadOnly,
		"The time without a heartbeat after which the controller treats a broker as dead, in milliseconds.")
	InitialBrokerRegistrationTimeoutMs = brokerKey[int]("initial.broker.registration.timeout.ms", "60000", Rule{}, Medium, ReadOnly,
		"How long a starting broker tries to register with the controller, in milliseconds.")
	ControlledShutdownEnable = brokerKey[bool]("controlled.shutdown.enable", "true", Rule{}, Medium, ReadOnly,
		"Whether a broker transfers partition leadership to other brokers before it shuts down.")
	_ = brokerKey[int]("controller.socket.timeout.ms", "30000", Rule{}, Medium, ReadOnly,
		"How long a broker waits for a response from the controller, in milliseconds.", noEffect)
	_ = brokerKey[ClassName]("alter.config.policy.class.name", null, Rule{}, Low, ReadOnly,
		"A Java class that accepts or rejects configuration changes.", noEffect)
	_ = brokerKey[ClassName]("create.topic.policy.class.name", null, Rule{}, Low, ReadOnly,
		"A Java class that accepts or rejects new topics.", noEffect)
	ConfigProviders = brokerKey[[]string]("config.providers", "", list(), Low, ClusterWide,
		"The config providers that resolve placeholders such as ${env:NAME} at startup. Placeholders in dynamic settings are not resolved.")
	metricReporters = brokerKey[[]string]("metric.reporters", "org.apache.kafka.common.metrics.JmxReporter", list(), Low, ClusterWide,
		"Java classes that report metrics.", noEffect)
	_ = brokerKey[int]("metrics.num.samples", "2", atLeast(1), Low, ReadOnly,
		"The number of samples from which a rate or an average is computed.", noEffect)
	_ = brokerKey[int64]("metrics.sample.window.ms", "30000", atLeast(1), Low, ReadOnly,
		"The time window of each metric sample, in milliseconds.", noEffect)
	_ = brokerKey[string]("metrics.recording.level", "INFO", Rule{}, Low, ReadOnly,
		"The level of detail of the recorded metrics: INFO, DEBUG or TRACE.", noEffect)
	_ = brokerKey[[]string]("kafka.metrics.reporters", "", list(), Low, ReadOnly,
		"Java classes that report the server's Yammer metrics.", noEffect)
	_ = brokerKey[int]("kafka.metrics.polling.interval.secs", "10", atLeast(1), Low, ReadOnly,
		"How often a reporter reads the server's Yammer metrics, in seconds.", noEffect)
	TelemetryMaxBytes = brokerKey[int]("telemetry.max.bytes", "1048576", atLeast(1), Low, ReadOnly,
		"The largest batch of metrics that the broker accepts from a client (KIP-714), in bytes, before and after decompression.")
	_ = brokerKey[int]("producer.purgatory.purge.interval.requests", "1000", Rule{}, Medium, ReadOnly,
		"The number of completed produce requests that triggers a purge of the purgatory, which holds delayed requests.", noEffect)
	_ = brokerKey[int]("fetch.purgatory.purge.interval.requests", "1000", Rule{}, Medium, ReadOnly,
		"The number of completed fetch requests that triggers a purge of the purgatory, which holds delayed requests.", noEffect)
	_ = brokerKey[int]("delete.records.purgatory.purge.interval.requests", "1", Rule{}, Medium, ReadOnly,
		"The number of completed DeleteRecords requests that triggers a purge of the purgatory, which holds delayed requests.", noEffect)
	_ = brokerKey[int]("share.fetch.purgatory.purge.interval.requests", "1000", Rule{}, Medium, ReadOnly,
		"The number of completed share fetch requests that triggers a purge of the purgatory, which holds delayed requests.", noEffect)
)
