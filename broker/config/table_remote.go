package config

// The keys of remote (tiered) storage.
var (
	remoteLogStorageSystemEnable = brokerKey[bool]("remote.log.storage.system.enable", "false", Rule{}, Medium, ReadOnly,
		"Whether remote (tiered) storage is enabled. The reported value reflects whether blumfeld.tier is set.", noEffect)
	_ = brokerKey[string]("remote.log.storage.manager.class.name", null, Rule{kind: notEmpty}, Medium, ReadOnly,
		"The Java class that reads and writes remote segments.", noEffect)
	_ = brokerKey[string]("remote.log.storage.manager.class.path", null, Rule{}, Medium, ReadOnly,
		"The class path of the remote storage class.", noEffect)
	_ = brokerKey[string]("remote.log.storage.manager.impl.prefix", "rsm.config.", Rule{kind: notEmpty}, Medium, ReadOnly,
		"The property prefix for the remote storage class.", noEffect)
	_ = brokerKey[string]("remote.log.metadata.manager.class.name", "org.apache.kafka.server.log.remote.metadata.storage.TopicBasedRemoteLogMetadataManager", Rule{kind: notEmpty}, Medium, ReadOnly,
		"The Java class that stores the metadata of remote segments.", noEffect)
	_ = brokerKey[string]("remote.log.metadata.manager.class.path", null, Rule{}, Medium, ReadOnly,
		"The class path of the remote metadata class.", noEffect)
	_ = brokerKey[string]("remote.log.metadata.manager.impl.prefix", "rlmm.config.", Rule{kind: notEmpty}, Medium, ReadOnly,
		"The property prefix for the remote metadata class.", noEffect)
	_ = brokerKey[string]("remote.log.metadata.manager.listener.name", null, Rule{kind: notEmpty}, Medium, ReadOnly,
		"The listener that the remote metadata class uses to connect to the brokers.", noEffect)
	_ = brokerKey[int]("remote.log.metadata.custom.metadata.max.bytes", "128", atLeast(0), Low, ReadOnly,
		"The maximum size of the custom metadata that the remote storage class can attach to a segment, in bytes.", noEffect)
	_ = brokerKey[int64]("remote.log.index.file.cache.total.size.bytes", "1073741824", atLeast(1), Low, ClusterWide,
		"The local disk space for caching remote index files, in bytes.", noEffect)
	_ = brokerKey[int]("remote.log.manager.thread.pool.size", "2", atLeast(1), Medium, ReadOnly,
		"The number of threads that schedule tasks on remote segments.", noEffect, inKafka3("10"))
	RemoteLogManagerCopierThreadPoolSize = brokerKey[int]("remote.log.manager.copier.thread.pool.size", "10", atLeast(1), Medium, ClusterWide,
		"The number of threads that copy segments to remote storage.", unsetInKafka3("-1"))
	remoteLogManagerExpirationThreadPoolSize = brokerKey[int]("remote.log.manager.expiration.thread.pool.size", "10", atLeast(1), Medium, ClusterWide,
		"The number of threads that delete expired remote segments.", noEffect, unsetInKafka3("-1"))
	remoteLogManagerFollowerThreadPoolSize = brokerKey[int]("remote.log.manager.follower.thread.pool.size", "2", atLeast(1), Medium, ClusterWide,
		"The number of threads that read remote metadata for partitions whose leader is another broker.", noEffect)
	RemoteLogManagerTaskIntervalMs = brokerKey[int64]("remote.log.manager.task.interval.ms", "30000", atLeast(1), Low, ReadOnly,
		"How often the broker copies segments to remote storage and deletes expired segments, in milliseconds.")
	RemoteLogManagerCopyMaxBytesPerSecond = brokerKey[int64]("remote.log.manager.copy.max.bytes.per.second", "9223372036854775807", atLeast(1), Medium, ClusterWide,
		"The maximum number of bytes per second that are copied to remote storage.")
	_ = brokerKey[int]("remote.log.manager.copy.quota.window.num", "11", atLeast(1), Medium, ReadOnly,
		"The number of time windows used to measure the copy quota.", noEffect)
	_ = brokerKey[int]("remote.log.manager.copy.quota.window.size.seconds", "1", atLeast(1), Medium, ReadOnly,
		"The length of a time window for the copy quota, in seconds.", noEffect)
	RemoteLogManagerFetchMaxBytesPerSecond = brokerKey[int64]("remote.log.manager.fetch.max.bytes.per.second", "9223372036854775807", atLeast(1), Medium, ClusterWide,
		"The maximum number of bytes per second that are fetched from remote storage.")
	_ = brokerKey[int]("remote.log.manager.fetch.quota.window.num", "11", atLeast(1), Medium, ReadOnly,
		"The number of time windows used to measure the fetch quota.", noEffect)
	_ = brokerKey[int]("remote.log.manager.fetch.quota.window.size.seconds", "1", atLeast(1), Medium, ReadOnly,
		"The length of a time window for the fetch quota, in seconds.", noEffect)
	remoteLogReaderThreads = brokerKey[int]("remote.log.reader.threads", "10", atLeast(1), Medium, ClusterWide,
		"The number of threads that read from remote storage.", noEffect)
	_ = brokerKey[int]("remote.log.reader.max.pending.tasks", "100", atLeast(1), Medium, ReadOnly,
		"The maximum number of queued remote storage reads. Further reads are rejected.", noEffect)
	RemoteFetchMaxWaitMs = brokerKey[int]("remote.fetch.max.wait.ms", "500", atLeast(1), Medium, ClusterWide,
		"How long a fetch that has no records yet waits for remote storage, in milliseconds, even if the request's maximum wait is shorter.")
	RemoteListOffsetsRequestTimeoutMs = brokerKey[int64]("remote.list.offsets.request.timeout.ms", "30000", atLeast(1), Medium, ClusterWide,
		"The maximum time that a ListOffsets request waits for remote storage, in milliseconds.")
	_ = brokerKey[bool]("follower.fetch.last.tiered.offset.enable", "false", Rule{}, Medium, ClusterWide,
		"Whether an empty follower starts after the last offset in remote storage, instead of copying the whole partition.", noEffect)
)
